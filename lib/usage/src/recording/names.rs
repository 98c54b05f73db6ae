//! A container's names, and when it had each.

use crate::collector::watch::Watch;
use crate::interval::{Interval, merged};
use crate::text::shortened;
use e2l_ledger::Action;
use e2l_ledger::event::{Event, Observation};

/// One name, with the times of the first and the last event that show it.
#[derive(Debug, Clone)]
struct Name {
    /// A long name is shortened, because a statement repeats the name for each run.
    text: String,
    seen: Interval,
    /// Whether the first of these events is the `rename` itself.
    is_from_rename: bool,
}

/// A container's names, oldest first.
#[derive(Debug, Clone, Default)]
pub struct Names(Vec<Name>);

impl Names {
    /// Adds the name that an event shows, if any. Returns the growth of the memory, in bytes.
    pub fn note(&mut self, event: &Event) -> u64 {
        let Some(text) = event.attributes.get("name").map(|name| shortened(name)) else {
            return 0;
        };
        // An inferred event may be dated in the past, but has the name that the container had when it was read.
        let shown = match (event.observation, Action::of(&event.action)) {
            (Observation::Inferred, Action::Running) | (Observation::Observed, _) => event.time_nano,
            _ => event.received_nano,
        };
        let shown = self.0.last().map_or(shown, |last| last.seen.to.max(shown));
        if let Some(last) = self.0.last_mut().filter(|last| last.text == text) {
            last.seen.to = shown;
            return 0;
        }
        let size = text.len() as u64;
        self.0.reserve_exact(usize::from(self.0.is_empty()));
        self.0.push(Name {
            text: text.into_owned(),
            seen: Interval::new(shown, shown),
            is_from_rename: Action::of(&event.action) == Action::Rename,
        });
        size
    }

    /// Returns the current name.
    pub fn last(&self) -> Option<&str> {
        self.0.last().map(|name| name.text.as_str())
    }

    /// Returns whether `text` is a current or former name.
    pub fn contains(&self, text: &str) -> bool {
        let text = shortened(text);
        self.0.iter().any(|name| name.text == text)
    }

    /// Returns the times in which the container is known to have had the name `text`, ascending.
    pub fn times(&self, text: &str, watch: &Watch) -> Vec<Interval> {
        let text = shortened(text);
        let each = self.0.iter().enumerate().filter(|(_, name)| name.text == text);
        let times = each.map(|(at, name)| {
            let from = match at.checked_sub(1).and_then(|before| self.0.get(before)) {
                Some(before) => change(before, name, watch).to,
                None if name.is_from_rename => name.seen.from,
                None => i64::MIN,
            };
            let next = self.0.get(at + 1);
            Interval::new(from, next.map_or(i64::MAX, |next| change(name, next, watch).from))
        });
        merged(times.collect())
    }
}

/// Returns the interval within which one name has replaced another. A collector misses a `rename` only in a
/// gap.
fn change(before: &Name, after: &Name, watch: &Watch) -> Interval {
    let between = Interval::new(before.seen.to, after.seen.from);
    let gaps = watch.gaps_within(between);
    match gaps.first().zip(gaps.last()).filter(|_| !after.is_from_rename) {
        Some((first, last)) => Interval::new(first.from.max(between.from), last.to.min(between.to)),
        None => Interval::new(between.to, between.to),
    }
}
