//! How far a long reading is.

use crate::output::Terminal;
use std::io::Write;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Between two changes of the line.
const EVERY: Duration = Duration::from_millis(200);
/// Width of the bar.
const BAR: u64 = 30;

/// One line on a terminal's standard error, which goes away at the end.
pub struct Progress {
    what: String,
    unit: &'static str,
    /// How many there are, as far as is known.
    pub all: u64,
    done: u64,
    shown: Instant,
    on: bool,
    /// Whether the line is there: what is done at once shows none.
    is_visible: bool,
}

impl Progress {
    /// Of `all` units.
    pub fn new(what: &str, unit: &'static str, all: u64) -> Self {
        Self {
            what: what.to_owned(),
            unit,
            all,
            done: 0,
            shown: Instant::now(),
            on: Terminal::stderr().width.is_some(),
            is_visible: false,
        }
    }

    /// So many are done.
    pub fn show(&mut self, done: u64) {
        self.done = done;
        let is_due = match done < self.all {
            true => self.shown.elapsed() >= EVERY,
            false => self.is_visible,
        };
        if !self.on || !is_due {
            return;
        }
        (self.shown, self.is_visible) = (Instant::now(), done < self.all);
        let filled = usize::try_from(done * BAR / self.all.max(1)).unwrap_or_default();
        let end = if done == self.all { "\r\x1b[K" } else { "" };
        // Progress that cannot be shown is no reason to stop.
        let _ = write!(
            std::io::stderr(),
            "\r{:<12} [{:<30}] {} {done} of {}{end}",
            self.what,
            "#".repeat(filled.min(BAR as usize)),
            self.unit,
            self.all
        );
    }

    /// One more is done.
    pub fn advance(&mut self) {
        self.show(self.done + 1);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_visible {
            let _ = write!(std::io::stderr(), "\r\x1b[K");
        }
    }
}

/// A callback for a `Gatherer` that shows its progress, with a new line for each unit.
pub fn reading() -> impl Fn(&'static str, u64, u64) + Sync {
    let shown: Mutex<Option<Progress>> = Mutex::default();
    move |unit, done, all| {
        let mut shown = shown.lock().unwrap_or_else(PoisonError::into_inner);
        shown.take_if(|before| before.unit != unit);
        shown
            .get_or_insert_with(|| Progress::new("reading", unit, all))
            .show(done);
    }
}
