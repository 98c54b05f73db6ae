//! What several days tell, put together.

use super::container::Container;
use super::fold::{Folded, FoldedDay, number_of};
use super::recorder::Recorder;
use super::told::Told;
use crate::budget::{Budget, COLLECTOR, Costs, ENTRY, FOREIGN_CONTAINER};
use crate::usage::{Interval, Usage};
use crate::verify::Unproven;
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};

/// Bytes of memory that a line of usage takes, without its name.
const GROUP: u64 = 8 * ENTRY;

/// See the module.
pub struct Seen {
    /// Containers; `None` where only a list or an inventory names one. Boxed, because an inventory can name any number of made-up ids.
    containers: BTreeMap<(Recorder, String), Option<Box<Container>>>,
    /// Collectors that have recorded anything.
    pub recorders: BTreeSet<Recorder>,
    /// Totals of the containers that were added up day by day.
    pub sum: Usage,
    /// These containers. Their collectors' numbers are places in `actors`.
    folded: Vec<Folded>,
    /// The actors that have recorded them.
    actors: Vec<String>,
    /// How many of them had several recordings.
    pub doubled: u64,
    /// What all this takes of each actor's budget.
    costs: Costs,
}

impl Seen {
    /// Nothing yet, within a period.
    pub fn within(period: Interval) -> Self {
        Self {
            containers: BTreeMap::new(),
            recorders: BTreeSet::new(),
            sum: Usage::within(period),
            folded: Vec::new(),
            actors: Vec::new(),
            doubled: 0,
            costs: Costs::default(),
        }
    }

    /// A container of which nothing else is known.
    pub fn name(&mut self, recorder: Recorder, id: String) {
        if let Entry::Vacant(place) = self.containers.entry((recorder, id)) {
            let (Recorder { actor, name }, id) = place.key();
            self.costs
                .add(actor, ENTRY + (actor.len() + name.len() + id.len()) as u64);
            place.insert(None);
        }
    }

    /// A container whose whole history must be read, whatever the days have said about it.
    pub fn lacks_events(&mut self, recorder: Recorder, id: String) {
        self.containers.insert((recorder, id), None);
    }

    /// Takes the next day.
    ///
    /// # Errors
    /// An actor has reached its limit.
    pub fn note(&mut self, day: FoldedDay, budget: &Budget) -> Result<(), Unproven> {
        for (group, actor) in day.usage.new_groups(&self.sum) {
            self.costs.add(actor, GROUP + group.len() as u64);
        }
        self.sum.append(day.usage);
        self.note_folded(day.folded, &day.rest.recorders);
        self.doubled += day.doubled;
        for (actor, bytes) in day.costs.iter() {
            self.costs.add(actor, bytes);
        }
        let mut rest = day.rest;
        for told in std::mem::take(&mut rest.told) {
            if let Some(recorder) = rest.recorder(told.recorder) {
                let grown = self.note_events(recorder, &told);
                budget.check(&recorder.actor, self.costs.add(&recorder.actor, grown))?;
            }
        }
        for (number, id) in std::mem::take(&mut rest.present) {
            if let Some(recorder) = rest.recorder(number) {
                self.name(recorder.clone(), id);
            }
        }
        for recorder in rest.recorders {
            if !self.recorders.contains(&recorder) {
                self.costs.add(&recorder.actor, COLLECTOR);
                self.recorders.insert(recorder);
            }
        }
        self.costs
            .iter()
            .try_for_each(|(actor, bytes)| budget.check(actor, bytes))
    }

    /// Remembers the containers that a day has added up. `recorders` are that day's collectors.
    fn note_folded(&mut self, folded: Vec<Folded>, recorders: &[Recorder]) {
        let mut place_of = |actor: &String| {
            let known = self.actors.iter().position(|known| known == actor);
            let place = known.unwrap_or_else(|| {
                self.actors.push(actor.clone());
                self.actors.len() - 1
            });
            u32::try_from(place).unwrap_or(u32::MAX)
        };
        let places: Vec<u32> = recorders.iter().map(|one| place_of(&one.actor)).collect();
        self.folded.extend(folded.into_iter().map(|one| Folded {
            recorder: places.get(one.recorder as usize).copied().unwrap_or(u32::MAX),
            ..one
        }));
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

    /// What all this takes of each actor's budget.
    pub fn costs(&self) -> &Costs {
        &self.costs
    }

    /// Containers that were added up for one day although another day mentions them too, by the first 64 bits of their ids. They must be
    /// kept whole. Each actor that mentions such a container after another actor has recorded it pays for that.
    ///
    /// # Errors
    /// An actor has reached its limit.
    pub fn several_days(&mut self, budget: &Budget) -> Result<BTreeSet<u64>, Unproven> {
        self.folded.sort_unstable();
        let mention = |one: &Folded| Some((one.height, self.actors.get(one.recorder as usize)?.as_str()));
        // Height and actor of each mention.
        let mut shared: BTreeMap<u64, BTreeSet<(u64, &str)>> = BTreeMap::new();
        for same in self.folded.chunk_by(|one, next| one.number == next.number) {
            if let [first, _, ..] = same {
                shared.insert(first.number, same.iter().filter_map(mention).collect());
            }
        }
        for ((recorder, id), container) in &self.containers {
            let place = number_of(id)
                .and_then(|number| self.folded.binary_search_by_key(&number, |one| one.number).ok());
            if let Some(folded) = place.and_then(|place| self.folded.get(place)) {
                let height = container
                    .as_ref()
                    .map_or(u64::MAX, |container| container.begun().0);
                let mentions = shared.entry(folded.number).or_default();
                mentions.extend(
                    mention(folded)
                        .into_iter()
                        .chain([(height, recorder.actor.as_str())]),
                );
            }
        }
        for mentions in shared.values() {
            let mut actors = mentions.iter().map(|(_, actor)| *actor);
            let first = actors.next();
            for later in BTreeSet::from_iter(actors.filter(|actor| Some(*actor) != first)) {
                budget.charge(later, FOREIGN_CONTAINER)?;
            }
        }
        Ok(shared.into_keys().collect())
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
            match container {
                Some(container) if container.is_whole() => whole.push(*container),
                partial => {
                    self.costs
                        .subtract(&key.0.actor, partial.map_or(0, |container| container.size));
                    others.insert(key);
                }
            }
        }
        (whole, others)
    }
}
