//! Why the lowest and the highest amount of a line differ.

use e2l_reader::{Interval, Life, Recorder, Watch, Why, merged};
use std::collections::{BTreeMap, BTreeSet};

/// See the module.
pub struct Reasons<'a> {
    time: Interval,
    of_containers: BTreeSet<&'a Why>,
    /// For each collector, the runs that its gaps overlap. Its gaps are read once for all of them.
    runs: BTreeMap<&'a Recorder, (&'a Watch, Vec<Interval>)>,
}

impl<'a> Reasons<'a> {
    /// No reasons yet, for a line that bills this time.
    pub fn within(time: Interval) -> Self {
        Self {
            time,
            of_containers: BTreeSet::new(),
            runs: BTreeMap::new(),
        }
    }

    /// Adds the reasons of a container. `watch` is what `recorder` says of itself.
    pub fn add(&mut self, recorder: &'a Recorder, life: &'a Life, watch: &'a Watch) {
        let unknown = [&life.unknown, &life.unknown_pauses, &life.unknown_limits]
            .into_iter()
            .flatten();
        let unknown = unknown.filter(|unknown| unknown.time.common(self.time).is_some());
        self.of_containers.extend(unknown.map(|unknown| &unknown.why));
        let (_, runs) = self.runs.entry(recorder).or_insert((watch, Vec::new()));
        runs.extend(&life.runs_with_gaps);
    }

    /// Each reason once, as a statement writes it.
    pub fn codes(self) -> Vec<String> {
        let mut all: BTreeSet<Why> = self.of_containers.into_iter().cloned().collect();
        for (watch, runs) in self.runs.into_values() {
            let runs = merged(runs);
            let counts =
                |gap: Interval| gap.common(self.time).is_some() && gap.common_with(&runs).next().is_some();
            let gaps = watch.gaps().iter().filter(|(gap, _)| counts(*gap));
            all.extend(gaps.map(|(_, reason)| Why::Gap(reason.clone())));
        }
        all.iter().map(Why::code).collect()
    }
}
