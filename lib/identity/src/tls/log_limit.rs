//! Rate limiting for log lines that unauthenticated clients can cause.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Initial interval between two lines with the same reason. It doubles while lines are being suppressed.
const PAUSE: Duration = Duration::from_secs(1);
/// Maximum interval between two lines with the same reason.
const LONGEST: Duration = Duration::from_secs(60);

#[derive(Debug)]
struct Slot {
    written: Instant,
    pause: Duration,
    suppressed: u64,
}

/// Rate-limits log lines by reason, and counts the suppressed ones. Without it, anyone who can connect could
/// fill the disk with refusals.
///
/// Reasons are static strings, so that an attacker cannot escape the limit by inventing new ones.
#[derive(Debug, Default)]
pub struct LogLimit {
    slots: Mutex<BTreeMap<&'static str, Slot>>,
}

impl LogLimit {
    /// Returns `None` if a line with this reason must be suppressed. Otherwise returns how many were
    /// suppressed since the last one.
    pub fn admit(&self, reason: &'static str) -> Option<u64> {
        self.admit_at(reason, Instant::now())
    }

    fn admit_at(&self, reason: &'static str, now: Instant) -> Option<u64> {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(slot) = slots.get_mut(reason) else {
            let slot = Slot {
                written: now,
                pause: PAUSE,
                suppressed: 0,
            };
            slots.insert(reason, slot);
            return Some(0);
        };
        if now.saturating_duration_since(slot.written) < slot.pause {
            slot.suppressed += 1;
            return None;
        }
        slot.written = now;
        slot.pause = match slot.suppressed {
            0 => PAUSE,
            _ => LONGEST.min(slot.pause * 2),
        };
        Some(std::mem::take(&mut slot.suppressed))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_costs_few_lines_per_reason_and_is_counted() {
        let limit = LogLimit::default();
        let start = Instant::now();
        let at = |millis| start + Duration::from_millis(millis);
        // A line every millisecond for ten seconds.
        let passed: Vec<u64> = (0..10_000)
            .filter_map(|millis| limit.admit_at("expired", at(millis)))
            .collect();
        assert_eq!(passed, [0, 999, 1999, 3999], "after 1, 2 and 4 seconds");
        // Another reason is not held back by the first, nor does it take its count.
        assert_eq!(limit.admit_at("revoked", at(9_999)), Some(0));
        assert_eq!(limit.admit_at("revoked", at(9_999)), None);
        // What was counted last is told with the next line, whenever that is.
        assert_eq!(limit.admit_at("expired", at(60_000)), Some(2999));
        assert_eq!(limit.admit_at("revoked", at(60_000)), Some(1));
        // After a quiet time each second may have its line again.
        assert_eq!(limit.admit_at("expired", at(80_000)), Some(0));
        assert_eq!(limit.admit_at("expired", at(81_000)), Some(0));
        // A year of attempts costs a line a minute.
        let minutes = (0..600).filter(|tenth| limit.admit_at("for ever", at(100 * tenth)).is_some());
        assert_eq!(minutes.count(), 6);
        let hour = (600..36_000).filter(|tenth| limit.admit_at("for ever", at(100 * tenth)).is_some());
        assert_eq!(hour.count(), 59);
    }
}
