//! Progress bars for long reads.

use e2l_reader::OnProgress;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// Work that ends within this time shows no bar.
const DELAY: Duration = Duration::from_millis(200);
/// Maximum number of redraws per second.
const REDRAWS: u8 = 5;
const TEMPLATE: &str = "{prefix:<12} [{bar:30}] {msg} {pos} of {len}";

/// A lock that gives standard error to one progress bar at a time.
static IS_TAKEN: AtomicBool = AtomicBool::new(false);

/// A progress bar on standard error, if that is a terminal. It is erased when it is complete or dropped. A bar that is
/// created while another is active stays hidden.
pub struct Progress {
    bar: ProgressBar,
    is_shown: bool,
    unit: &'static str,
    /// The total number of units, as far as it is known.
    pub all: u64,
}

impl Progress {
    /// Creates a bar with the label `what`, for `all` units.
    pub fn new(what: &str, unit: &'static str, all: u64) -> Self {
        let style = ProgressStyle::with_template(TEMPLATE).unwrap_or_else(|_| ProgressStyle::default_bar());
        let is_shown = !IS_TAKEN.swap(true, Ordering::Relaxed);
        let target = match is_shown {
            true => ProgressDrawTarget::stderr_with_hz(REDRAWS),
            false => ProgressDrawTarget::hidden(),
        };
        let bar = ProgressBar::with_draw_target(Some(all), target)
            .with_style(style.progress_chars("# "))
            .with_prefix(what.to_owned())
            .with_message(unit);
        Self {
            bar,
            is_shown,
            unit,
            all,
        }
    }

    /// Sets the number of finished units.
    pub fn show(&mut self, done: u64) {
        if done >= self.all {
            return self.finish();
        }
        if self.is_shown && self.bar.elapsed() >= DELAY {
            self.bar.update(|state| {
                state.set_len(self.all);
                state.set_pos(done);
            });
        }
    }

    /// Erases the bar for good.
    pub fn finish(&mut self) {
        if std::mem::take(&mut self.is_shown) {
            self.bar.finish_and_clear();
            IS_TAKEN.store(false, Ordering::Relaxed);
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.finish();
    }
}

/// Returns a verifier's progress callback, which begins a new bar for each read.
pub fn reading() -> Arc<OnProgress> {
    let shown: Mutex<Option<Progress>> = Mutex::default();
    Arc::new(move |unit, done, all| {
        let mut shown = shown.lock().unwrap_or_else(PoisonError::into_inner);
        shown.take_if(|before| before.unit != unit || done >= all);
        if done < all {
            let bar = shown.get_or_insert_with(|| Progress::new("reading", unit, all));
            bar.all = all;
            bar.show(done);
        }
    })
}
