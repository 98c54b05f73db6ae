//! Keeps one customer's containers from using up the quota and the spool, which all customers share.
//!
//! Everything is recorded while there is room. When room runs out, a throttled container keeps only the
//! events that bills need.
//!
//! The rate limit applies per container, not per customer, because only labels identify a customer, and
//! customers choose their labels.
//!
//! Skipped events are counted in an attribute, not recorded as a gap. A gap would make the container's run
//! time uncertain, so a customer could lower its bill by flooding the collector.

use e2l_ledger::Action;
use e2l_ledger::attributes::THROTTLED;
use e2l_ledger::event::{Event, EventKind, Observation};
use std::collections::HashMap;
use std::time::{Duration, Instant};

/// Actions that are never skipped. Usage, bills and searches by name depend on them.
const ESSENTIAL: [Action; 9] = [
    Action::Create,
    Action::Start,
    Action::Die,
    Action::Inspect,
    Action::Destroy,
    Action::Pause,
    Action::Unpause,
    Action::Update,
    Action::Rename,
];
/// Estimated bytes of quota that an event's transaction and writes take, besides the event itself.
const OVERHEAD: u64 = 1 << 10;
/// Bytes that a container may record at once under [`Pressure::High`].
const BURST: u64 = 64 << 10;
/// Bytes per second by which a container's allowance refills. That is enough for a health check every three
/// seconds.
const RATE: u64 = 2 << 10;
/// A throttled container still records one event per this interval. That event shows that the container is
/// alive, and carries the count of skipped events.
const SAMPLE_EVERY: Duration = Duration::from_secs(300);
/// Most containers that are tracked. Each takes about 150 bytes.
const MOST_TRACKED: usize = 32_768;

/// How close the quota or the spool is to being full.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Pressure {
    /// Up to half is used. No container is throttled.
    #[default]
    Normal,
    /// Up to three quarters are used. Containers that exceed their allowance are throttled.
    High,
    /// More than three quarters are used. All containers are throttled, because a customer can spread its
    /// events over many containers.
    Critical,
}

impl Pressure {
    /// The pressure when `used` of `capacity` bytes are taken.
    pub fn of(used: u64, capacity: u64) -> Self {
        match used {
            _ if used <= capacity / 2 => Self::Normal,
            _ if used <= capacity / 4 * 3 => Self::High,
            _ => Self::Critical,
        }
    }
}

/// The throttle's decision on an event.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The event is recorded.
    Whole,
    /// The event is recorded, and marked as throttled.
    Throttled,
    /// The event is only counted.
    Skipped,
}

/// One container's token bucket.
#[derive(Debug)]
struct Allowance {
    bytes: u64,
    refilled: Instant,
    /// When its last event was recorded, if that event was marked as throttled.
    marked: Option<Instant>,
    /// Events that were skipped since the last recorded one.
    skipped: u64,
}

impl Allowance {
    fn full(now: Instant) -> Self {
        Self {
            bytes: BURST,
            refilled: now,
            marked: None,
            skipped: 0,
        }
    }

    /// Deducts the cost, and returns whether the allowance covered it. If not, the allowance is emptied, so a
    /// container stays throttled while it floods.
    fn pay(&mut self, cost: u64, now: Instant) -> bool {
        let earned = now.duration_since(self.refilled).as_millis() * u128::from(RATE) / 1000;
        let available = BURST.min(self.bytes.saturating_add(earned.try_into().unwrap_or(BURST)));
        (self.bytes, self.refilled) = (available.saturating_sub(cost), now);
        cost <= available
    }
}

/// Decides which containers are throttled.
#[derive(Debug, Default)]
pub struct Throttle {
    /// The current pressure. The caller keeps it up to date.
    pub pressure: Pressure,
    allowances: HashMap<String, Allowance>,
}

impl Throttle {
    /// Decides whether an event is recorded. If its container is throttled, the event gets the attribute
    /// [`THROTTLED`].
    ///
    /// A container's events are skipped only after one was recorded with that attribute. So its history shows
    /// where events may be missing, even if a crash loses the count of skipped events.
    pub fn judge(&mut self, event: &mut Event, now: Instant) -> Verdict {
        if event.kind != EventKind::Container {
            return Verdict::Whole;
        }
        let tracked = self.allowances.remove(&event.actor_id);
        let mut allowance = tracked.unwrap_or_else(|| Allowance::full(now));
        let is_covered = match self.pressure {
            Pressure::Normal => true,
            Pressure::High => allowance.pay(cost(event), now),
            Pressure::Critical => false,
        };
        let is_sampled = allowance.marked.is_some_and(|at| now < at + SAMPLE_EVERY);
        let verdict = match is_covered {
            true => Verdict::Whole,
            false if is_sampled && !is_essential(event) => Verdict::Skipped,
            false => Verdict::Throttled,
        };
        if verdict == Verdict::Skipped {
            allowance.skipped += 1;
        } else {
            let skipped = std::mem::take(&mut allowance.skipped);
            allowance.marked = (!is_covered).then_some(now);
            if !is_covered || skipped > 0 {
                event.attributes.insert(THROTTLED.to_owned(), skipped.to_string());
            }
        }
        if self.pressure != Pressure::Normal && Action::of(&event.action) != Action::Destroy {
            self.track(event.actor_id.clone(), allowance);
        }
        verdict
    }

    fn track(&mut self, id: String, allowance: Allowance) {
        if self.allowances.len() >= MOST_TRACKED {
            self.allowances.clear();
        }
        self.allowances.insert(id, allowance);
    }
}

/// About how many bytes of the quota an event takes.
pub fn cost(event: &Event) -> u64 {
    event.encoded_len() as u64 + OVERHEAD
}

fn is_essential(event: &Event) -> bool {
    event.observation != Observation::Observed || ESSENTIAL.contains(&Action::of(&event.action))
}

#[cfg(test)]
mod tests;
