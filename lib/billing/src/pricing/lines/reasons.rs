//! Collects the reasons why the lowest and the highest amount of a line differ.

use e2l_usage::{Interval, Life, Recorder, Uncertainty, Watch, merged};
use std::collections::{BTreeMap, BTreeSet};

/// The reasons why a line's usage is uncertain, collected container by container.
pub struct Reasons<'a> {
    time: Interval,
    of_containers: BTreeSet<&'a Uncertainty>,
    /// For each collector, the runs that overlap one of its gaps. Collecting the runs first lets us scan the
    /// collector's gaps once, not once per container.
    runs: BTreeMap<&'a Recorder, (&'a Watch, Vec<Interval>)>,
}

impl<'a> Reasons<'a> {
    /// Creates an empty set of reasons for a line that bills `time`.
    pub fn within(time: Interval) -> Self {
        Self {
            time,
            of_containers: BTreeSet::new(),
            runs: BTreeMap::new(),
        }
    }

    /// Adds the reasons of one container. `watch` has the reports of its collector, `recorder`.
    pub fn add(&mut self, recorder: &'a Recorder, life: &'a Life, watch: &'a Watch) {
        let unknown = [&life.unknown, &life.unknown_pauses, &life.unknown_limits]
            .into_iter()
            .flatten();
        let unknown = unknown.filter(|unknown| unknown.time.common(self.time).is_some());
        self.of_containers.extend(unknown.map(|unknown| &unknown.why));
        if life.repeated.iter().any(|time| time.common(self.time).is_some()) {
            self.of_containers.insert(&Uncertainty::ClockSet);
        }
        if life.has_unread_limits() && life.runs.iter().any(|run| run.is_within(self.time)) {
            self.of_containers.insert(&Uncertainty::LimitsNotRead);
        }
        let (_, runs) = self.runs.entry(recorder).or_insert((watch, Vec::new()));
        runs.extend(&life.runs_with_gaps);
    }

    /// Returns the code of each distinct reason, as statements write it.
    pub fn codes(self) -> Vec<String> {
        let mut all: BTreeSet<Uncertainty> = self.of_containers.into_iter().cloned().collect();
        for (watch, runs) in self.runs.into_values() {
            let runs = merged(runs);
            let counts =
                |gap: Interval| gap.common(self.time).is_some() && gap.common_with(&runs).next().is_some();
            let gaps = watch.gaps().iter().filter(|gap| counts(gap.time));
            all.extend(gaps.map(|gap| Uncertainty::Gap(gap.kind)));
        }
        all.iter().map(Uncertainty::code).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::{Event, EventKind, Observation};

    const MANY: i64 = 200_000;

    /// The gap with a number lasts from ten times that number for five nanoseconds. Its reason is the number.
    fn gap(number: i64) -> Event {
        let attributes = [("from", 10 * number), ("to", 10 * number + 5), ("reason", number)];
        Event {
            kind: EventKind::Collector,
            action: "gap".to_owned(),
            actor_id: "collector".to_owned(),
            attributes: attributes
                .map(|(name, value)| (name.to_owned(), value.to_string()))
                .into(),
            scope: String::new(),
            time: 0,
            time_nano: 0,
            received_nano: 0,
            sequence: 1,
            observation: Observation::Gap,
            facts: None,
        }
    }

    /// Code that reads all gaps for each container needs 40,000 million steps.
    #[test]
    fn many_containers_and_many_gaps_name_the_gaps_within_a_run_and_the_billed_time() {
        let mut watch = Watch::default();
        (0..MANY).for_each(|number| watch.note(&gap(number), |_| true));
        let recorder = Recorder {
            actor: "m".to_owned(),
            name: "liar".to_owned(),
        };
        let life = |number: i64| Life {
            runs_with_gaps: vec![Interval::new(number, 5 * MANY)],
            ..Life::default()
        };
        let lives: Vec<Life> = (0..MANY).map(life).collect();
        let mut reasons = Reasons::within(Interval::new(25, i64::MAX));
        lives.iter().for_each(|life| reasons.add(&recorder, life, &watch));
        assert_eq!(reasons.codes(), ["gap: unread"]);
    }
}
