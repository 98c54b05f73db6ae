//! The options that describe one load.

use crate::format::figures::{figure, grouped};
use e2l_cli::error::{CliError, CliResult};
use std::path::PathBuf;
use std::time::Duration;

/// The duration of a load when neither `--events` nor `--duration` is given.
const DEFAULT_SECONDS: u64 = 20;
/// The number of short-lived containers that run at a time.
const RUNNING: u32 = 1000;

/// One load.
#[derive(Debug, Clone, clap::Args)]
pub struct LoadArgs {
    /// Collectors, spread over the three actors
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=300))]
    pub collectors: u32,
    /// Events a second of all collectors together [default: closed loop, as fast as they become final]
    #[arg(long, value_name = "R")]
    pub rate: Option<f64>,
    /// Stop after so many events of all collectors together
    #[arg(long, value_name = "N", conflicts_with = "duration")]
    pub events: Option<u64>,
    /// Stop after so many seconds [default: 20]
    #[arg(long, value_name = "SECS")]
    pub duration: Option<u64>,
    /// The events are about so many containers that live for ever [default: each has four events, and 1,000 run at a time]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    pub containers: Option<u32>,
    /// Whether the collectors run until they are stopped, for scenarios that end the load themselves.
    #[arg(skip)]
    pub endless: bool,
    /// Keep network, ledgers and logs in this new directory
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
}

impl Default for LoadArgs {
    fn default() -> Self {
        Self {
            collectors: 3,
            rate: None,
            events: None,
            duration: None,
            containers: None,
            endless: false,
            dir: None,
        }
    }
}

impl LoadArgs {
    /// Validates the options beyond what clap checks.
    ///
    /// # Errors
    /// The rate or the duration is not positive, or there are fewer events than collectors.
    pub fn check(&self) -> CliResult<()> {
        if self.rate.is_some_and(|rate| !rate.is_finite() || rate <= 0.0) {
            return Err(CliError::usage(
                "--rate must be above 0",
                "leave it out for a closed loop",
            ));
        }
        if self
            .events
            .is_some_and(|events| events < u64::from(self.collectors))
        {
            return Err(CliError::usage(
                "--events is less than --collectors",
                "give every collector at least one event",
            ));
        }
        if self.duration == Some(0) {
            return Err(CliError::usage(
                "--duration 0 measures nothing",
                "give at least a second",
            ));
        }
        Ok(())
    }

    /// Returns how many containers exist at a time.
    pub fn containers_at_once(&self) -> u32 {
        self.containers.unwrap_or(RUNNING)
    }

    /// Returns how many containers of each collector exist at a time.
    pub fn containers_of_each(&self) -> u32 {
        (self.containers_at_once() / self.collectors).max(1)
    }

    /// Returns each collector's events per second; `None` for a closed loop.
    pub fn rate_of_each(&self) -> Option<f64> {
        self.rate.map(|rate| rate / f64::from(self.collectors))
    }

    /// Returns collector `index`'s share of `--events`.
    pub fn share(&self, index: u32) -> Option<u64> {
        let collectors = u64::from(self.collectors);
        self.events
            .map(|all| all / collectors + u64::from(u64::from(index) < all % collectors))
    }

    /// Returns for how long events are generated. `None` if the load is endless or ends after a number of
    /// events.
    pub fn time(&self) -> Option<Duration> {
        match self.events {
            _ if self.endless => None,
            Some(_) => None,
            None => Some(Duration::from_secs(self.duration.unwrap_or(DEFAULT_SECONDS))),
        }
    }

    /// Describes the load for reports.
    pub fn words(&self) -> String {
        let load = match self.rate {
            Some(rate) => format!("open loop, {} events/s offered", figure(rate)),
            None => "closed loop".to_owned(),
        };
        let collectors = match self.collectors {
            1 => "1 collector".to_owned(),
            many => format!("{many} collectors"),
        };
        let containers = self
            .containers
            .map_or("short-lived".to_owned(), |count| grouped(count.into()));
        format!("{load}, {collectors}, {containers} containers")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shares_add_up() {
        let args = LoadArgs {
            events: Some(11),
            ..LoadArgs::default()
        };
        let shares: Vec<u64> = (0..3).map(|i| args.share(i).unwrap()).collect();
        assert_eq!(shares, [4, 4, 3]);
        assert_eq!(args.time(), None);
    }
}
