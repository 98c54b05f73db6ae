//! What several days tell, put together.

use super::container::Container;
use super::fold::{FoldedDay, number_of};
use super::recorder::Recorder;
use super::told::Told;
use crate::runs::{Interval, Usage};
use e2l_reader::ENTRY_BYTES;
use std::collections::{BTreeMap, BTreeSet};

/// See the module.
pub struct Seen {
    /// Containers; `None` where only a list or an inventory names one. Boxed, because an inventory can name any number of made-up ids.
    containers: BTreeMap<(Recorder, String), Option<Box<Container>>>,
    /// Collectors that have recorded anything.
    pub recorders: BTreeSet<Recorder>,
    /// Totals of the containers that were added up day by day.
    pub sum: Usage,
    /// The first 64 bits of their ids.
    folded: Vec<u64>,
    /// How many of them had several recordings.
    pub doubled: u64,
    /// The collectors of which an inventory was read.
    pub inventoried: BTreeSet<Recorder>,
    /// Bytes of memory that `containers` takes.
    size: u64,
}

impl Seen {
    /// Nothing yet, within a period.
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

    /// A container of which nothing else is known.
    pub fn name(&mut self, recorder: Recorder, id: String) {
        self.containers
            .entry((recorder, id))
            .or_insert_with_key(|(_, id)| {
                self.size += 2 * ENTRY_BYTES + id.len() as u64;
                None
            });
    }

    /// A container whose whole history must be read, whatever the days have said about it.
    pub fn lacks_events(&mut self, recorder: Recorder, id: String) {
        self.containers.insert((recorder, id), None);
    }

    /// Takes the next day.
    pub fn note(&mut self, day: FoldedDay) {
        self.sum.append(day.usage);
        self.folded.extend(day.folded);
        self.doubled += day.doubled;
        let mut rest = day.rest;
        for told in std::mem::take(&mut rest.told) {
            if let Some(recorder) = rest.recorder(told.recorder) {
                self.size += self.note_events(recorder, &told);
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

    /// Adds a day's events to their container. Returns by how many bytes it has grown.
    fn note_events(&mut self, recorder: &Recorder, told: &Told) -> u64 {
        let key = (recorder.clone(), told.id.clone());
        let known = self.containers.entry(key).or_default();
        let size = |known: &Option<Box<Container>>| known.as_ref().map_or(0, |container| container.size);
        let before = size(known);
        match known {
            Some(known) => told.add_to(known),
            None => *known = told.container(recorder.clone()).map(Box::new),
        }
        size(known) - before
    }

    /// Bytes of memory, estimated.
    pub fn size(&self) -> u64 {
        self.size + self.sum.size() + size_of_val(self.folded.as_slice()) as u64
    }

    /// Containers that were added up for one day although another day mentions them too, by the first 64 bits of their ids.
    pub fn several_days(&mut self) -> BTreeSet<u64> {
        self.folded.sort_unstable();
        let pairs = self.folded.windows(2);
        let twice = pairs.filter_map(|pair| pair.first().filter(|first| pair.last() == Some(first)));
        let others = self.containers.keys().filter_map(|(_, id)| number_of(id));
        let others = others.filter(|number| self.folded.binary_search(number).is_ok());
        twice.copied().chain(others).collect()
    }

    /// Leaves what some collectors have recorded.
    pub fn retain(&mut self, counts: impl Fn(&Recorder) -> bool) {
        self.containers.retain(|(recorder, _), _| counts(recorder));
        self.recorders.retain(counts);
    }

    /// Takes out the containers: first the complete ones, then those whose whole histories must still be read.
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
