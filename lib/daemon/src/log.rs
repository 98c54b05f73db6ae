//! The log of a daemon. What goes on for hours is said when it begins, and then rarely: a peer that is away must not fill
//! the others' disks.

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

/// How many lines of a kind are written.
#[derive(Debug, Clone, Copy)]
struct Rate {
    /// So many at once.
    burst: u32,
    /// After those, one more each time that this has passed.
    pause: Duration,
}

/// Of lines that are alike.
const ALIKE: Rate = Rate {
    burst: 5,
    pause: Duration::from_secs(600),
};
/// Of all lines from one place in the code. A liar can make each of them differ.
const OF_CALL_SITE: Rate = Rate {
    burst: 500,
    pause: Duration::from_secs(10),
};
/// Kinds of lines that are remembered.
const KINDS: usize = 1024;
/// Most bytes of a line. It may quote what a liar has sent.
const MAX_LINE: usize = 8 << 10;
/// Beginning of the targets of our own crates.
const OURS: &str = "e2l_";

/// Why there is no log.
#[derive(Debug, thiserror::Error)]
pub enum LogError {
    /// The filter is none.
    #[error("`log` is no filter, such as `info` or `info,openraft=warn`: {0}")]
    Filter(#[from] tracing_subscriber::filter::ParseError),
    /// The system gives no thread.
    #[error("no thread can be started for the log: {0}; raise the limit of processes")]
    Thread(#[from] std::io::Error),
}

/// Begins to log to standard error, as `RUST_LOG` says or else `filter`, in the same syntax. What cannot be written, because a disk
/// is full or its reader has gone or does not read, is left out. The log ends when what this returns is dropped.
///
/// # Errors
/// The filter is none, or the system gives no thread.
pub fn start_log(filter: &str) -> Result<Log, LogError> {
    let filter = EnvFilter::try_from_default_env().or_else(|_| EnvFilter::try_new(filter))?;
    let lines = LogLines::to(std::io::stderr())?;
    let log = Log(lines.clone());
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(move || lines.clone())
        .with_ansi(false)
        // They would be told to standard error with a panic if it cannot be written.
        .log_internal_errors(false)
        .event_format(Sparing::default())
        .init();
    Ok(log)
}

/// Says on standard output that this daemon is ready, for whoever has started it and waits, and what of it is to be known. As the
/// log is often there, too, the daemon works all the same if it cannot be written.
pub fn say_ready(known: &str) {
    let line = format!("ready {known}");
    let mut output = std::io::stdout();
    if let Err(error) = writeln!(output, "{}", line.trim_end()).and_then(|()| output.flush()) {
        tracing::warn!(%error, "standard output cannot be written");
    }
}

/// How a daemon ends. An error is one line on standard error, with each cause that it does not name yet.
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
    // Nobody is left to tell if this fails.
    let _ = writeln!(std::io::stderr(), "error: {line}");
    ExitCode::FAILURE
}

/// Writes lines as they come, but few of those that are alike. Debug output is written whole: who asks for it wants all.
struct Sparing {
    format: Format<Full, ()>,
    limits: Mutex<Limits>,
}

impl Default for Sparing {
    fn default() -> Self {
        Self {
            format: format().without_time(),
            limits: Mutex::new(Limits::new()),
        }
    }
}

impl<S, N> FormatEvent<S, N> for Sparing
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
            // Events of the `log` crate share one call site for each level.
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

/// What lines are alike in: those of our own crates in everything, those of others in all but numbers. They count
/// attempts and name how long they wait.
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

/// One kind of line.
#[derive(Debug)]
struct Seen {
    /// Lines that were written and still count.
    written: u32,
    /// When one of them last ceased to.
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
            alike: Repeats::new(ALIKE),
            sites: Repeats::new(OF_CALL_SITE),
        }
    }

    /// As [`Repeats::admit`].
    fn admit(&mut self, kind: u64, site: u64, now: Instant) -> Option<u64> {
        Some(self.alike.admit(kind, now)? + self.sites.admit(site, now)?)
    }
}

#[derive(Debug)]
struct Repeats {
    rate: Rate,
    kinds: HashMap<u64, Seen>,
}

impl Repeats {
    fn new(rate: Rate) -> Self {
        Self {
            rate,
            kinds: HashMap::new(),
        }
    }

    /// Whether a line may be written now; if so, how many alike were left out since the last one.
    fn admit(&mut self, kind: u64, now: Instant) -> Option<u64> {
        let Rate { burst, pause } = self.rate;
        if self.kinds.len() >= KINDS && !self.kinds.contains_key(&kind) {
            self.kinds.retain(|_, seen| seen.since + pause > now);
            if self.kinds.len() >= KINDS {
                self.kinds.clear();
            }
        }
        let seen = self.kinds.entry(kind).or_insert(Seen {
            written: 0,
            since: now,
            left_out: 0,
        });
        let pauses = now.saturating_duration_since(seen.since).as_secs() / pause.as_secs();
        if pauses > 0 {
            seen.written = seen
                .written
                .saturating_sub(u32::try_from(pauses).unwrap_or(u32::MAX));
            seen.since = now;
        }
        if seen.written >= burst {
            seen.left_out += 1;
            return None;
        }
        seen.written += 1;
        Some(std::mem::take(&mut seen.left_out))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_goes_on_all_day_is_said_when_it_begins_and_then_rarely() {
        let (mut repeats, start) = (Repeats::new(ALIKE), Instant::now());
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
        let (mut repeats, now) = (Repeats::new(ALIKE), Instant::now());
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
