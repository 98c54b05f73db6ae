//! Progress bars for long reads.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressFinish, ProgressStyle};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

/// Work that ends within this time shows no bar.
const DELAY: Duration = Duration::from_millis(200);
/// Maximum number of redraws per second.
const REDRAWS: u8 = 5;
const TEMPLATE: &str = "{prefix:<12} [{bar:30}] {msg} {pos} of {len}";

/// A progress bar on standard error, if that is a terminal. It is erased when it is complete or dropped.
pub struct Progress {
    bar: ProgressBar,
    unit: &'static str,
    /// The total number of units, as far as it is known.
    pub all: u64,
}

impl Progress {
    /// Creates a bar with the label `what`, for `all` units.
    pub fn new(what: &str, unit: &'static str, all: u64) -> Self {
        let style = ProgressStyle::with_template(TEMPLATE).unwrap_or_else(|_| ProgressStyle::default_bar());
        let bar = ProgressBar::with_draw_target(Some(all), ProgressDrawTarget::stderr_with_hz(REDRAWS))
            .with_style(style.progress_chars("# "))
            .with_prefix(what.to_owned())
            .with_message(unit)
            .with_finish(ProgressFinish::AndClear);
        Self { bar, unit, all }
    }

    /// Sets the number of finished units.
    pub fn show(&mut self, done: u64) {
        if done >= self.all {
            return self.bar.finish_and_clear();
        }
        if !self.bar.is_finished() && self.bar.elapsed() >= DELAY {
            self.bar.update(|state| {
                state.set_len(self.all);
                state.set_pos(done);
            });
        }
    }
}

/// Returns a `Gatherer`'s progress callback, which begins a new bar whenever the unit changes.
pub fn reading() -> impl Fn(&'static str, u64, u64) + Sync {
    let shown: Mutex<Option<Progress>> = Mutex::default();
    move |unit, done, all| {
        let mut shown = shown.lock().unwrap_or_else(PoisonError::into_inner);
        // Also replace a finished bar, because the next read may have the same unit.
        shown.take_if(|before| before.unit != unit || before.bar.is_finished());
        shown
            .get_or_insert_with(|| Progress::new("reading", unit, all))
            .show(done);
    }
}
