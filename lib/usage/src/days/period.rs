//! Collects the containers of a period from several days, or from indexes.

use super::events::DayEvents;
use super::totals::{DayTotals, id_prefix};
use crate::collector::recorder::Recorder;
use crate::interval::Interval;
use crate::metering::usage::Usage;
use crate::recording::container::Container;
use e2l_reader::ENTRY_BYTES;
use std::collections::{BTreeMap, BTreeSet};

/// The containers found so far for a period, and the totals of those that were already added up.
pub struct PeriodContainers {
    /// Each container's events, by collector and id. `None` if so far only an index or an inventory has named
    /// the container. The values are boxed to keep such entries small, because an inventory can name any
    /// number of invented ids.
    containers: BTreeMap<(Recorder, String), Option<Box<Container>>>,
    /// Collectors that have recorded anything.
    pub recorders: BTreeSet<Recorder>,
    /// Totals of the containers that were added up day by day.
    pub sum: Usage,
    /// The first 64 bits of the id of each container in `sum`.
    folded: Vec<u64>,
    /// How many of the containers in `sum` were recorded by several collectors.
    pub doubled: u64,
    /// The collectors for which an inventory was read.
    pub inventoried: BTreeSet<Recorder>,
    /// Estimated memory of `containers`, in bytes.
    size: u64,
}

impl PeriodContainers {
    /// Creates an empty collection for a period.
    pub fn within(period: Interval) -> Self {
        Self {
            containers: BTreeMap::new(),
            recorders: BTreeSet::new(),
            sum: Usage::within(period),
            folded: Vec::new(),
            doubled: 0,
            inventoried: BTreeSet::new(),
            size: 0,
        }
    }

    /// Adds a container of which only the id is known, unless it is present already.
    pub fn name(&mut self, recorder: Recorder, id: String) {
        self.containers
            .entry((recorder, id))
            .or_insert_with_key(|(_, id)| {
                self.size += 2 * ENTRY_BYTES + id.len() as u64;
                None
            });
    }

    /// Marks a container as one whose whole history must be read. Drops any of its events that were collected
    /// from daily logs.
    pub fn lacks_events(&mut self, recorder: Recorder, id: String) {
        self.containers.insert((recorder, id), None);
    }

    /// Marks an actor's containers that still exist as lacking events, because some of its days are not read.
    pub fn interrupt(&mut self, actor: &str) {
        for (_, known) in self
            .containers
            .iter_mut()
            .filter(|((recorder, _), _)| recorder.actor == actor)
        {
            let dropped = known.take_if(|container| !container.life_events.is_removed());
            self.size -= dropped.map_or(0, |container| container.size);
        }
    }

    /// Adds the next day's totals and events.
    pub fn note(&mut self, day: DayTotals) {
        self.sum.append(day.usage);
        self.folded.extend(day.folded);
        self.doubled += day.doubled;
        let mut rest = day.rest;
        for day_events in std::mem::take(&mut rest.recordings) {
            if let Some(recorder) = rest.recorder(day_events.recorder) {
                self.size += self.note_events(recorder, &day_events);
            }
        }
        for (number, id) in std::mem::take(&mut rest.present) {
            if let Some(recorder) = rest.recorder(number) {
                self.name(recorder.clone(), id);
            }
        }
        self.recorders.extend(rest.recorders);
        self.inventoried.extend(rest.inventoried);
    }

    /// Adds a day's events to their container. Returns the growth of its memory, in bytes.
    fn note_events(&mut self, recorder: &Recorder, day_events: &DayEvents) -> u64 {
        let key = (recorder.clone(), day_events.id.clone());
        let known = self.containers.entry(key).or_default();
        let size = |known: &Option<Box<Container>>| known.as_ref().map_or(0, |container| container.size);
        let before = size(known);
        match known {
            Some(known) => day_events.add_to(known),
            None => *known = day_events.container(recorder.clone()).map(Box::new),
        }
        size(known) - before
    }

    /// Returns the number of recordings that are not added up.
    pub fn count(&self) -> u64 {
        self.containers.len() as u64
    }

    /// Returns the estimated memory, in bytes.
    pub fn size(&self) -> u64 {
        self.size + self.sum.size() + size_of_val(self.folded.as_slice()) as u64
    }

    /// Finds the containers that were added to one day's totals, although another day mentions them too.
    /// Returns the first 64 bits of their ids.
    pub fn spanning_days(&mut self) -> BTreeSet<u64> {
        self.folded.sort_unstable();
        let pairs = self.folded.windows(2);
        let twice = pairs.filter_map(|pair| pair.first().filter(|first| pair.last() == Some(first)));
        let others = self.containers.keys().filter_map(|(_, id)| id_prefix(id));
        let others = others.filter(|number| self.folded.binary_search(number).is_ok());
        twice.copied().chain(others).collect()
    }

    /// Keeps only the collectors for which `counts` is true, and their containers.
    pub fn retain(&mut self, counts: impl Fn(&Recorder) -> bool) {
        self.containers.retain(|(recorder, _), _| counts(recorder));
        self.recorders.retain(counts);
    }

    /// Keeps only the containers that `listed` has, and takes their collectors in place of its own.
    pub fn narrow_to(&mut self, listed: &Self) {
        for (_, other) in self
            .containers
            .extract_if(.., |key, _| !listed.containers.contains_key(key))
        {
            self.size -= other.map_or(0, |container| container.size);
        }
        let recorders = BTreeSet::from_iter(listed.containers.keys().map(|(recorder, _)| recorder));
        self.recorders = recorders.into_iter().cloned().collect();
    }

    /// Removes all containers. Returns the complete ones, and the ids of those whose whole histories must
    /// still be read.
    pub fn split(
        &mut self,
        is_complete: impl Fn(&Container) -> bool,
    ) -> (Vec<Container>, BTreeSet<(Recorder, String)>) {
        let (mut whole, mut others) = (Vec::new(), BTreeSet::new());
        for (key, container) in std::mem::take(&mut self.containers) {
            match container {
                Some(container) if is_complete(&container) => whole.push(*container),
                partial => {
                    self.size -= partial.map_or(0, |container| container.size);
                    others.insert(key);
                }
            }
        }
        (whole, others)
    }
}
