//! What a container might use, as its events tell it.

use super::interval::Interval;
use super::measure::Share;
use e2l_ledger::event::{Event, Resources};

/// The container's own share from a moment on; `None`: that is not known.
pub type Held = (i64, Option<Share>);

/// What one event says.
#[derive(Debug, Clone)]
struct Told {
    since: i64,
    limits: Option<Resources>,
    /// When the collector received the event. It inspected the container after that, and found what held then.
    read: i64,
    /// Whether the limits may have been others before this event. A start does not change them.
    is_change: bool,
    /// Whether the event records a start again, long after it.
    is_repeat: bool,
}

impl Told {
    /// The time between this event and the next, if the limits changed in it and no event says so.
    fn untold_change(&self, next: &Self) -> Option<Interval> {
        let is_untold = !next.is_change && self.limits != next.limits;
        is_untold.then(|| Interval::new(self.read.clamp(self.since, next.since), next.since))
    }
}

/// See the module. Takes the events in the order of the ledger.
#[derive(Debug, Clone, Default)]
pub struct LimitsTold(Vec<Told>);

impl LimitsTold {
    /// Takes what an event says; it holds since a moment.
    pub fn note(&mut self, event: &Event, limits: &Resources, since: i64, is_repeat: bool) {
        let is_update = event.action == "update";
        if is_update {
            self.forget_read_after(event.time_nano);
        }
        self.0.push(Told {
            since,
            limits: Some(limits.clone()),
            read: event.received_nano,
            is_change: is_update || self.0.is_empty(),
            is_repeat,
        });
    }

    /// What was read after a change says nothing of the time before it.
    fn forget_read_after(&mut self, change: i64) {
        let mut unknown = None;
        while let Some(last) = self.0.pop_if(|last| last.read >= change && last.since < change) {
            unknown = last.is_change.then_some(last.since).or(unknown);
        }
        self.0.extend(unknown.map(|since| Told {
            since,
            limits: None,
            read: i64::MIN,
            is_change: true,
            is_repeat: false,
        }));
    }

    /// A start that is recorded again has the limits of the moment when it was read. They did not hold from the start.
    pub fn date_repeats(&mut self) {
        for told in self.0.iter_mut().filter(|told| told.is_repeat) {
            told.since = told.since.max(told.read);
        }
    }

    /// What held when, ascending; and within which times it was changed without an event that tells it.
    pub fn held(mut self) -> (Vec<Held>, Vec<Interval>) {
        self.0.sort_by_key(|told| told.since);
        let pairs = self.0.iter().zip(self.0.iter().skip(1));
        let untold = pairs
            .filter_map(|(told, next)| told.untold_change(next))
            .collect();
        self.0.dedup_by(|next, before| next.limits == before.limits);
        // A set of CPUs can be a long text. It is parsed only here.
        let held = |told: &Told| (told.since, told.limits.as_ref().map(Share::own));
        (self.0.iter().map(held).collect(), untold)
    }
}
