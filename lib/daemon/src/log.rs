//! A daemon's rate-limited log. A lasting condition is logged when it begins and then rarely, so that an
//! absent peer cannot fill the other peers' disks.

use crate::log_writer::{Log, LogLines};
use std::collections::HashMap;
use std::error::Error;
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::io::Write;
use std::process::ExitCode;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::EnvFilter;
use tracing_subscriber::fmt::format::{Format, Full, Writer};
use tracing_subscriber::fmt::time::{FormatTime, SystemTime};
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields, format};
use tracing_subscriber::registry::LookupSpan;

/// A token-bucket limit on log lines.
#[derive(Debug, Clone, Copy)]
struct Rate {
    /// Lines that may be written in a burst.
    burst: u32,
    /// After a burst, one more line is allowed per this interval.
    pause: Duration,
}

/// The limit for repeats of the same line.
const OF_REPEATS: Rate = Rate {
    burst: 5,
    pause: Duration::from_secs(600),
};
/// The limit for all lines from one call site. It is needed because a malicious peer can vary the lines'
/// text, and so evade the limit for repeats.
const OF_CALL_SITE: Rate = Rate {
    burst: 500,
    pause: Duration::from_secs(10),
};
/// Most distinct lines or call sites that are tracked.
const KINDS: usize = 1024;
/// Longest line, in bytes. A line may quote what a malicious peer has sent.
const MAX_LINE: usize = 8 << 10;
/// The prefix of this project's log targets.
const OURS: &str = "e2l_";

/// Why logging could not be started.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The filter's syntax is invalid.
    #[error("the setting `log` is not a valid filter: {0}; write one like `info` or `info,openraft=warn`")]
    Filter(#[from] tracing_subscriber::filter::ParseError),
    /// The writer thread could not be started.
    #[error("no thread can be started for the log: {0}; raise the limit of processes")]
    Thread(#[from] std::io::Error),
}

/// Starts logging to standard error. `RUST_LOG` overrides `filter`, which has the same syntax.
///
/// Logging never blocks: lines that cannot be written are dropped. Keep the returned guard until the program
/// ends.
///
/// # Errors
/// The filter is invalid, or the writer thread cannot be started.
pub fn start_log(filter: &str) -> Result<Log, LogError> {
    let filter = EnvFilter::try_from_default_env().or_else(|_| EnvFilter::try_new(filter))?;
    let lines = LogLines::to(std::io::stderr())?;
    let log = Log(lines.clone());
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(move || lines.clone())
        .with_ansi(false)
        // Internal errors would be printed to standard error, which panics if that cannot be written.
        .log_internal_errors(false)
        .event_format(RateLimitedFormat::default())
        .init();
    Ok(log)
}

/// Prints `ready` and the details in `known` on standard output, for the process that started this daemon. A
/// write error is only logged.
pub fn say_ready(known: &str) {
    let line = format!("ready {known}");
    let mut output = std::io::stdout();
    if let Err(error) = writeln!(output, "{}", line.trim_end()).and_then(|()| output.flush()) {
        tracing::warn!(%error, "standard output cannot be written");
    }
}

/// Converts a daemon's result to its exit code. An error is printed as one line on standard error, with each
/// cause that the message does not already contain.
pub fn exit_code(result: Result<(), impl AsRef<dyn Error>>) -> ExitCode {
    let Err(error) = result else {
        return ExitCode::SUCCESS;
    };
    let causes = std::iter::successors(error.as_ref().source(), |cause| (*cause).source());
    let mut line = error.as_ref().to_string();
    for cause in causes.map(ToString::to_string) {
        if !line.contains(&cause) {
            line = format!("{line}: {cause}");
        }
    }
    // There is nowhere left to report a write error.
    let _ = writeln!(std::io::stderr(), "error: {line}");
    ExitCode::FAILURE
}

/// A log formatter that suppresses repeated lines. Debug and trace lines are never suppressed.
struct RateLimitedFormat {
    format: Format<Full, ()>,
    limits: Mutex<Limits>,
}

impl Default for RateLimitedFormat {
    fn default() -> Self {
        Self {
            format: format().without_time(),
            limits: Mutex::new(Limits::new()),
        }
    }
}

impl<S, N> FormatEvent<S, N> for RateLimitedFormat
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let mut line = String::new();
        self.format.format_event(context, Writer::new(&mut line), event)?;
        line.truncate(line.floor_char_boundary(MAX_LINE));
        let mut left_out = 0;
        if *event.metadata().level() <= Level::INFO {
            let kind = kind(event.metadata().target(), &line);
            // The metadata's address identifies the call site. Lines from the `log` crate share one address
            // for each level.
            let site = std::ptr::from_ref(event.metadata()).addr() as u64;
            let mut limits = self.limits.lock().unwrap_or_else(PoisonError::into_inner);
            let Some(before) = limits.admit(kind, site, Instant::now()) else {
                return Ok(());
            };
            left_out = before;
        }
        SystemTime.format_time(&mut writer)?;
        write!(writer, " {}", line.trim_end())?;
        if left_out > 0 {
            write!(writer, " (and {left_out} more like it before)")?;
        }
        writeln!(writer)
    }
}

/// Returns the hash under which lines count as repeats. Numbers are ignored in other crates' lines, which
/// often contain attempt counts and delays.
fn kind(target: &str, line: &str) -> u64 {
    let mut hasher = DefaultHasher::new();
    if target.starts_with(OURS) {
        line.hash(&mut hasher);
    } else {
        line.split(|letter: char| letter.is_ascii_digit())
            .filter(|part| !part.is_empty())
            .for_each(|part| part.hash(&mut hasher));
    }
    hasher.finish()
}

/// The token bucket of one kind of line.
#[derive(Debug)]
struct Bucket {
    /// Written lines that still count against the burst.
    written: u32,
    /// When the bucket was last refilled.
    since: Instant,
    left_out: u64,
}

/// Both limits that a line must pass.
struct Limits {
    alike: Repeats,
    sites: Repeats,
}

impl Limits {
    fn new() -> Self {
        Self {
            alike: Repeats::new(OF_REPEATS),
            sites: Repeats::new(OF_CALL_SITE),
        }
    }

    /// Applies both limits. Returns the same as [`Repeats::admit`].
    fn admit(&mut self, kind: u64, site: u64, now: Instant) -> Option<u64> {
        Some(self.alike.admit(kind, now)? + self.sites.admit(site, now)?)
    }
}

#[derive(Debug)]
struct Repeats {
    rate: Rate,
    kinds: HashMap<u64, Bucket>,
}

impl Repeats {
    fn new(rate: Rate) -> Self {
        Self {
            rate,
            kinds: HashMap::new(),
        }
    }

    /// Returns `None` if the line must be suppressed. Otherwise returns how many similar lines were
    /// suppressed since the last one written.
    fn admit(&mut self, kind: u64, now: Instant) -> Option<u64> {
        let Rate { burst, pause } = self.rate;
        if self.kinds.len() >= KINDS && !self.kinds.contains_key(&kind) {
            self.kinds.retain(|_, bucket| bucket.since + pause > now);
            if self.kinds.len() >= KINDS {
                self.kinds.clear();
            }
        }
        let bucket = self.kinds.entry(kind).or_insert(Bucket {
            written: 0,
            since: now,
            left_out: 0,
        });
        let pauses = now.saturating_duration_since(bucket.since).as_secs() / pause.as_secs();
        if pauses > 0 {
            bucket.written = bucket
                .written
                .saturating_sub(u32::try_from(pauses).unwrap_or(u32::MAX));
            bucket.since = now;
        }
        if bucket.written >= burst {
            bucket.left_out += 1;
            return None;
        }
        bucket.written += 1;
        Some(std::mem::take(&mut bucket.left_out))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_goes_on_all_day_is_said_when_it_begins_and_then_rarely() {
        let (mut repeats, start) = (Repeats::new(OF_REPEATS), Instant::now());
        // A line ten times a second for a day.
        let written: Vec<u64> = (0..864_000)
            .filter_map(|tenth| repeats.admit(1, start + Duration::from_millis(100 * tenth)))
            .collect();
        assert_eq!(written.len(), 5 + 143, "at once, and one each ten minutes");
        assert_eq!(written[..6], [0, 0, 0, 0, 0, 5995]);
        assert_eq!(written[6], 5999);
        // Another kind is not held back, and after a quiet day nothing is.
        assert_eq!(repeats.admit(2, start), Some(0));
        let later = start + Duration::from_secs(3 * 86_400);
        assert_eq!(repeats.admit(1, later), Some(5999));
        assert_eq!(repeats.admit(1, later), Some(0));
    }

    #[test]
    fn lines_that_all_differ_are_bounded_by_their_call_site() {
        let (mut limits, start) = (Limits::new(), Instant::now());
        // A thousand lines a second for a minute.
        let written =
            (0..60_000).filter_map(|kind| limits.admit(kind, 1, start + Duration::from_millis(kind)));
        assert_eq!(written.count(), 500 + 5);
        assert_eq!(
            limits.admit(u64::MAX, 2, start),
            Some(0),
            "another site is not held back"
        );
    }

    #[test]
    fn kinds_without_end_fill_no_memory() {
        let (mut repeats, now) = (Repeats::new(OF_REPEATS), Instant::now());
        for kind in 0..10 * KINDS as u64 {
            assert_eq!(repeats.admit(kind, now), Some(0));
        }
        assert!(repeats.kinds.len() <= KINDS);
    }

    #[test]
    fn lines_of_others_are_alike_if_they_differ_in_numbers_only() {
        let waits = "WARN openraft::replication: backoff interval=99.998ms";
        let again = "WARN openraft::replication: backoff interval=100.1ms";
        assert_eq!(
            kind("openraft::replication", waits),
            kind("openraft::replication", again)
        );
        assert_ne!(
            kind("openraft::replication", waits),
            kind("openraft::replication", "other")
        );
        assert_ne!(kind("e2l_peer::chain", waits), kind("e2l_peer::chain", again));
    }
}
