//! What several days tell, put together.

use super::container::Container;
use super::fold::{FoldedDay, number_of};
use super::recorder::Recorder;
use crate::usage::{Interval, Usage};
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
        }
    }

    /// A container of which nothing else is known.
    pub fn name(&mut self, recorder: Recorder, id: String) {
        self.containers.entry((recorder, id)).or_default();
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
        let rest = day.rest;
        for told in &rest.told {
            let Some(recorder) = rest.recorder(told.recorder) else {
                continue;
            };
            let known = self
                .containers
                .entry((recorder.clone(), told.id.clone()))
                .or_default();
            match known {
                Some(known) => told.events.iter().for_each(|event| known.note(event)),
                None => *known = told.container(recorder.clone()).map(Box::new),
            }
        }
        for (number, id) in &rest.present {
            if let Some(recorder) = rest.recorder(*number) {
                self.name(recorder.clone(), id.clone());
            }
        }
        self.recorders.extend(rest.recorders);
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
    pub fn split(&mut self) -> (Vec<Container>, BTreeSet<(Recorder, String)>) {
        let (mut whole, mut others) = (Vec::new(), BTreeSet::new());
        for (key, container) in std::mem::take(&mut self.containers) {
            match container.filter(|container| container.is_whole()) {
                Some(container) => whole.push(*container),
                None => drop(others.insert(key)),
            }
        }
        (whole, others)
    }
}
