//! When a certificate expires, and when its renewal is due.

use super::current::CurrentIdentity;
use e2l_ledger::{Certificate, Signer};
use std::fmt;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Seconds in a day.
const DAY: i64 = 86_400;
/// How long before expiry renewal is due, in seconds. A short-lived certificate is due later, when a third of
/// its lifetime is left. Automatic renewal has normally happened by then.
const NOTICE: i64 = 60 * DAY;
/// Shortest interval between two expiry checks, in seconds.
const SHORTEST_LOOK: i64 = 60;

/// A certificate's expiry and renewal times, in seconds since the Unix epoch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Expiry {
    /// Last second of the certificate's validity.
    pub ends: i64,
    /// When renewal becomes due: 60 days before expiry, or a third of the lifetime if that is less.
    pub due: i64,
}

impl Expiry {
    /// Computes both times from a certificate's validity period.
    pub fn of(certificate: &Certificate) -> Self {
        Self::between(certificate.not_before(), certificate.not_after())
    }

    fn between(begins: i64, ends: i64) -> Self {
        let life = ends.saturating_sub(begins).max(0);
        Self {
            ends,
            due: ends.saturating_sub(NOTICE.min(life / 3)),
        }
    }

    /// Whether the certificate should be replaced by now.
    pub fn is_due(self, now: i64) -> bool {
        now >= self.due
    }

    /// Whether renewal is urgent: at most an eighth of the time from `due` to `ends` is left. That is usually
    /// about a week.
    pub fn is_urgent(self, now: i64) -> bool {
        now >= self.ends.saturating_sub(self.ends.saturating_sub(self.due) / 8)
    }

    /// Returns the time until the next expiry check: a day, or less for a short-lived certificate.
    fn pause(self) -> Duration {
        let pause = (self.ends.saturating_sub(self.due) / 10).clamp(SHORTEST_LOOK, DAY);
        Duration::from_secs(pause.unsigned_abs())
    }
}

/// Displays an expiry relative to now: `ends in 59 days`, `ended 3 hours ago`.
#[derive(Debug, Clone, Copy)]
pub struct EndsIn {
    /// Last second of the certificate's validity, since the Unix epoch.
    pub ends: i64,
    /// The current time, in seconds since the Unix epoch.
    pub now: i64,
}

impl fmt::Display for EndsIn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let left = self.ends.saturating_sub(self.now);
        let (number, unit) = match left.unsigned_abs() {
            seconds if seconds >= 2 * DAY.unsigned_abs() => (seconds / DAY.unsigned_abs(), "days"),
            seconds if seconds >= 2 * 3600 => (seconds / 3600, "hours"),
            seconds => (seconds / 60, "minutes"),
        };
        if left < 0 {
            write!(f, "ended {number} {unit} ago")
        } else {
            write!(f, "ends in {number} {unit}")
        }
    }
}

/// Returns the system time in seconds since the Unix epoch.
pub fn unix_now() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_secs()).unwrap_or(i64::MAX)
}

/// Logs a warning, at least daily, while the certificate in use is due for renewal. Runs until it is dropped.
///
/// Calls `tell` with the certificate's expiry at the start, after each rotation, and at each check.
pub async fn watch_expiry(identity: Arc<CurrentIdentity>, tell: impl Fn(Expiry)) {
    let mut current = identity.watch();
    loop {
        let expiry = Expiry::of(current.borrow_and_update().certificate());
        tell(expiry);
        let now = unix_now();
        if expiry.is_due(now) {
            tracing::warn!(
                member = %identity.member(),
                "the certificate of this process {}: renew it, for example with `e2l network cert renew`; \
                 other members refuse an expired certificate",
                EndsIn { ends: expiry.ends, now }
            );
        }
        tokio::select! {
            changed = current.changed() => if changed.is_err() {
                return;
            },
            () = tokio::time::sleep(expiry.pause()) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_certificate_is_due_sixty_days_before_its_end_or_when_a_third_of_a_short_life_is_left() {
        let days = |days: i64| days * DAY;
        let long = Expiry::between(days(100), days(925));
        assert!(!long.is_due(days(925 - 60) - 1));
        assert!(long.is_due(days(925 - 60)));
        assert!(!long.is_urgent(days(925 - 8)));
        assert!(long.is_urgent(days(925 - 7)));
        assert_eq!(long.pause(), Duration::from_secs(86_400));
        let hour = Expiry::between(0, 3600);
        assert!(!hour.is_due(2399));
        assert!(hour.is_due(2400));
        assert_eq!(hour.pause(), Duration::from_secs(120));
        let backwards = Expiry::between(i64::MAX, i64::MIN);
        assert!(backwards.is_due(0) && backwards.pause() >= Duration::from_secs(1));
    }

    #[test]
    fn an_end_is_told_in_days_hours_or_minutes() {
        let told = |ends: i64| EndsIn { ends, now: 10 * DAY }.to_string();
        assert_eq!(told(70 * DAY - 1), "ends in 59 days");
        assert_eq!(told(11 * DAY), "ends in 24 hours");
        assert_eq!(told(10 * DAY + 90), "ends in 1 minutes");
        assert_eq!(told(7 * DAY), "ended 3 days ago");
    }
}
