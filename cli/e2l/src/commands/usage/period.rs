//! Parses the options that select a period. Times are in UTC unless a time zone is named.

use crate::error::{CliError, CliResult};
use crate::output::{from_local, parse_moment_in, stamp, to_local};
use crate::values::month::Month;
use crate::values::time_zone::time_zone;
use e2l_usage::{DAY, Interval};
use jiff::tz::TimeZone;

/// Options that select a period.
#[derive(Debug, Clone, clap::Args)]
pub struct PeriodArgs {
    /// Start of the period, such as 2026-11-01, yesterday or 2h [default: the beginning of today]
    #[arg(long, value_name = "MOMENT", conflicts_with_all = ["month", "today"])]
    since: Option<String>,
    /// End of the period, written as for --since; a date is the first day that is left out [default: now]
    #[arg(long, value_name = "MOMENT", conflicts_with_all = ["month", "today"])]
    until: Option<String>,
    /// A whole month, such as 2026-11, nov or last
    #[arg(long, value_name = "MONTH", conflicts_with = "today")]
    month: Option<Month>,
    /// Today, up to now (the default)
    #[arg(long)]
    today: bool,
    /// Time zone of the period, such as Europe/Zurich; the output stays in UTC [default: UTC]
    #[arg(long, value_name = "ZONE", value_parser = time_zone)]
    time_zone: Option<TimeZone>,
}

/// Returns the interval from the last midnight (UTC) to `now_nano`.
fn today(now_nano: i64) -> Interval {
    Interval::new(now_nano.div_euclid(DAY) * DAY, now_nano)
}

impl PeriodArgs {
    /// Resolves the options to an interval. Relative times count from `now_nano`.
    ///
    /// # Errors
    /// A time or month is malformed, or the period is empty or has not begun.
    pub fn read(&self, now_nano: i64) -> CliResult<Interval> {
        let zone = self.time_zone.clone().unwrap_or(TimeZone::UTC);
        let out_of_range = || CliError::usage("the period is out of range", "name years from 1678 to 2261");
        let typed = |text: &Option<String>| match text {
            Some(text) => parse_moment_in(text, now_nano, &zone)
                .map(Some)
                .map_err(|why| CliError::usage(why, "correct --since or --until")),
            None => Ok(None),
        };
        let (from, to) = match &self.month {
            Some(month) => {
                let time = month.time(now_nano, &zone).ok_or_else(out_of_range)?;
                (time.from, time.to)
            }
            None => {
                let shown = to_local(now_nano, &zone).unwrap_or(now_nano);
                let midnight = from_local(today(shown).from, &zone).ok_or_else(out_of_range)?;
                (
                    typed(&self.since)?.unwrap_or(midnight),
                    typed(&self.until)?.unwrap_or(now_nano),
                )
            }
        };
        if from >= now_nano {
            return Err(CliError::usage(
                format!("the period begins at {} UTC, which is in the future", stamp(from)),
                "name one that has begun",
            ));
        }
        if from >= to {
            return Err(CliError::usage(
                format!("the period is empty: from {} to {} UTC", stamp(from), stamp(to)),
                "name an end after its beginning with --until",
            ));
        }
        Ok(Interval::new(from, to))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn args() -> PeriodArgs {
        PeriodArgs {
            since: None,
            until: None,
            month: None,
            today: false,
            time_zone: None,
        }
    }

    #[test]
    fn a_month_is_that_of_utc_and_today_ends_now() {
        let now = 1_797_750_000 * 1_000_000_000;
        let of = |month: &str| {
            let month = month.parse().ok();
            PeriodArgs { month, ..args() }.read(now)
        };
        let november = of("2026-11").unwrap();
        assert_eq!(
            (stamp(november.from), november.length() / DAY.unsigned_abs()),
            ("2026-11-01 00:00:00.000".to_owned(), 30)
        );
        assert_eq!(stamp(of("2025-12").unwrap().to), "2026-01-01 00:00:00.000");
        assert!(of("2027-01").unwrap_err().to_string().contains("in the future"));
        let today = args().read(now).unwrap();
        assert_eq!((today.from % DAY, today.to), (0, now));
        let backwards = PeriodArgs {
            since: Some("1h".to_owned()),
            until: Some("2h".to_owned()),
            ..args()
        };
        assert!(backwards.read(now).unwrap_err().to_string().contains("is empty"));
    }

    #[test]
    fn a_named_zones_clocks_say_when_a_day_or_a_month_begins() {
        let zone = time_zone("Europe/Zurich").unwrap();
        let read = |args: PeriodArgs, now: &str| {
            let now = crate::output::parse_moment(now, 0).unwrap();
            let time_zone = Some(zone.clone());
            let period = PeriodArgs { time_zone, ..args }.read(now).unwrap();
            (stamp(period.from), stamp(period.to))
        };
        let month = |month: &str| PeriodArgs {
            month: month.parse().ok(),
            ..args()
        };
        // Clocks were put back on the 25th, at three in the morning.
        let october = read(month("2026-10"), "2026-12-01");
        assert_eq!(
            (october.0.as_str(), october.1.as_str()),
            ("2026-09-30 22:00:00.000", "2026-10-31 23:00:00.000")
        );
        let late = read(args(), "2026-12-20T23:30:00Z");
        assert_eq!(late.0, "2026-12-20 23:00:00.000", "it is the 21st there");
        let since = PeriodArgs {
            since: Some("2026-07-01 08:00".to_owned()),
            until: Some("2026-07-01T08:00:00Z".to_owned()),
            ..args()
        };
        let summer = read(since, "2026-12-01");
        assert_eq!(
            (summer.0.as_str(), summer.1.as_str()),
            ("2026-07-01 06:00:00.000", "2026-07-01 08:00:00.000")
        );
        assert!(time_zone("Zurich").unwrap_err().contains("is not a time zone"));
    }
}
