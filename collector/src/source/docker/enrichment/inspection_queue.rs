//! Decides which container is inspected next, while events wait in order.
//!
//! A customer can make the inspections of its own containers hang, which must not block other inspections. So
//! each container has at most one inspection at a time, and the result is used for all its events that were
//! read before the inspection began. A slow inspection keeps running, but no longer counts against the
//! concurrency limit.

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::time::Duration;
use tokio::time::Instant;

/// While more events than this are queued, the first one is released without waiting for its inspection. A
/// later snapshot of the container engine's state supplies the missing data.
const BACKLOG: usize = 4096;
/// Most concurrent inspections, not counting slow ones.
const SLOTS: usize = 16;
/// After this time an inspection no longer counts against [`SLOTS`]. Each times out after five seconds, so
/// about 320 can run at once.
const SLOW: Duration = Duration::from_millis(250);

struct Queued<T> {
    event: T,
    /// Id of the container whose inspection this event waits for.
    awaited: Option<String>,
    since: Instant,
}

/// A queue of events that wait for inspections. Events are numbered in order of arrival.
pub struct InspectionQueue<T> {
    events: VecDeque<Queued<T>>,
    /// Number of the first event.
    first: u64,
    /// Container and number of each event whose inspection has not started.
    unserved: BTreeSet<(String, u64)>,
    /// The numbers of the `unserved` events whose container is not being inspected.
    due: BTreeSet<u64>,
    /// The containers that are being inspected, each with the numbers of the events that wait for the result.
    running: HashMap<String, Vec<u64>>,
    /// The inspections that count against [`SLOTS`], oldest first, each with the time at which it stops
    /// counting.
    slots: VecDeque<(String, Instant)>,
}

impl<T> Default for InspectionQueue<T> {
    fn default() -> Self {
        Self {
            events: VecDeque::new(),
            first: 0,
            unserved: BTreeSet::new(),
            due: BTreeSet::new(),
            running: HashMap::new(),
            slots: VecDeque::new(),
        }
    }
}

impl<T> InspectionQueue<T> {
    /// Appends an event, which waits for an inspection if `container` names one.
    pub fn push(&mut self, container: Option<String>, event: T, now: Instant) {
        let number = self.first + self.events.len() as u64;
        if let Some(id) = &container {
            self.unserved.insert((id.clone(), number));
            self.due
                .extend((!self.running.contains_key(id)).then_some(number));
        }
        self.events.push_back(Queued {
            event,
            awaited: container,
            since: now,
        });
    }

    /// Returns the next container to inspect, if the concurrency limit allows. The caller must
    /// [`finish`](Self::finish) the inspection.
    pub fn start(&mut self, now: Instant) -> Option<String> {
        let number = *self.due.first()?;
        self.slots.retain(|(_, slow_at)| now < *slow_at);
        if self.slots.len() >= SLOTS {
            return None;
        }
        let id = self.event(number)?.awaited.clone()?;
        let served = self.unserved_of(&id);
        for number in &served {
            self.unserved.remove(&(id.clone(), *number));
            self.due.remove(number);
        }
        self.running.insert(id.clone(), served);
        self.slots.push_back((id.clone(), now + SLOW));
        Some(id)
    }

    /// If the concurrency limit holds an inspection back, returns the latest time at which that inspection
    /// can start.
    pub fn next_start(&self) -> Option<Instant> {
        self.due
            .first()
            .and(self.slots.front())
            .map(|(_, slow_at)| *slow_at)
    }

    /// Ends a container's inspection, and calls `serve` for each event that waited for the result.
    pub fn finish(&mut self, id: &str, mut serve: impl FnMut(&mut T)) {
        self.slots.retain(|(holder, _)| holder != id);
        for number in self.running.remove(id).unwrap_or_default() {
            if let Some(Queued { awaited, event, .. }) = self.event(number) {
                *awaited = None;
                serve(event);
            }
        }
        self.due.extend(self.unserved_of(id));
    }

    /// Returns when the first event may be released, or `None` while it must wait for its inspection. If
    /// memory is short, the event does not wait for a slow inspection, because later events would be lost.
    pub fn next_pop(&self, is_memory_short: bool) -> Option<Instant> {
        let first = self.events.front()?;
        match first.awaited.is_none() || self.events.len() > BACKLOG {
            true => Some(first.since),
            false => is_memory_short.then_some(first.since + SLOW),
        }
    }

    /// Removes the first event, even if its inspection has not finished.
    pub fn pop(&mut self) -> Option<T> {
        let Queued { awaited, event, .. } = self.events.pop_front()?;
        if let Some(id) = awaited {
            self.unserved.remove(&(id, self.first));
            self.due.remove(&self.first);
        }
        self.first += 1;
        Some(event)
    }

    fn event(&mut self, number: u64) -> Option<&mut Queued<T>> {
        self.events
            .get_mut(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }

    fn unserved_of(&self, id: &str) -> Vec<u64> {
        let all = self
            .unserved
            .range((id.to_owned(), 0)..=(id.to_owned(), u64::MAX));
        all.map(|(_, number)| *number).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each event is its own index.
    fn queue(containers: impl IntoIterator<Item: ToString>) -> InspectionQueue<usize> {
        let mut queue = InspectionQueue::default();
        for (index, id) in containers.into_iter().enumerate() {
            queue.push(Some(id.to_string()), index, Instant::now());
        }
        queue
    }

    fn started(queue: &mut InspectionQueue<usize>, now: Instant) -> Vec<String> {
        std::iter::from_fn(|| queue.start(now)).collect()
    }

    fn served(queue: &mut InspectionQueue<usize>, id: &str) -> Vec<usize> {
        let mut served = Vec::new();
        queue.finish(id, |event| served.push(*event));
        served
    }

    #[test]
    fn an_inspection_serves_only_the_events_that_were_read_before_it() {
        let (mut queue, now) = (queue(["a", "b", "a"]), Instant::now());
        assert_eq!(started(&mut queue, now), ["a", "b"]);
        queue.push(Some("a".to_owned()), 3, now);
        assert_eq!(queue.start(now), None);
        assert_eq!(served(&mut queue, "b"), [1]);
        assert!(queue.next_pop(false).is_none());
        assert_eq!(served(&mut queue, "a"), [0, 2]);
        assert!(queue.next_pop(false).is_some());
        assert_eq!(started(&mut queue, now), ["a"]);
        assert_eq!(served(&mut queue, "a"), [3]);
    }

    #[test]
    fn slow_inspections_give_up_their_places() {
        let (mut queue, now) = (queue(0..=SLOTS), Instant::now());
        assert_eq!(started(&mut queue, now).len(), SLOTS);
        assert_eq!(queue.next_start(), Some(now + SLOW));
        assert_eq!(started(&mut queue, now + SLOW), [SLOTS.to_string()]);
        assert_eq!(queue.next_start(), None);
    }

    #[test]
    fn a_backlog_goes_on_without_facts_and_is_not_inspected_afterwards() {
        let (mut queue, now) = (queue(0..BACKLOG + 2), Instant::now());
        assert_eq!(queue.start(now).unwrap(), "0");
        while queue.next_pop(false).is_some() {
            queue.pop();
        }
        assert!(served(&mut queue, "0").is_empty());
        assert_eq!(queue.start(now).unwrap(), "2");
    }
}
