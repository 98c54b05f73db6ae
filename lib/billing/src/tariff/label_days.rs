//! Determines when a tariff's selectors match a container. A selector on a label matches only on the days for
//! which the actors had agreed to record that label.

use super::terms::{PricedLine, Terms};
use e2l_ledger::event::labels::is_always_recorded;
use e2l_ledger::proof::Anchor;
use e2l_usage::{Filter, Interval, Key, label_days, merged};
use std::collections::BTreeMap;

/// For each label that a tariff selects by, the days for which the actors had agreed to record that label.
pub struct LabelDays(BTreeMap<String, Vec<Interval>>);

impl LabelDays {
    /// Looks up the days of all labels that `versions` use, in the configurations up to `height`.
    pub fn of(versions: &[Terms], anchor: &Anchor, height: u64) -> Self {
        let mut days = BTreeMap::new();
        for terms in versions {
            for filter in terms
                .containers
                .iter()
                .chain(terms.lines.iter().flat_map(|line| &line.of))
            {
                if let Key::Label(key) = &filter.key {
                    days.entry(key.clone())
                        .or_insert_with(|| label_days(anchor, key, height));
                }
            }
        }
        Self(days)
    }

    /// Returns the parts of `time` in which a line bills a container, ascending. `matches` returns the
    /// ascending times in which a selector matches that container.
    pub fn billed(
        &self,
        terms: &Terms,
        line: &PricedLine,
        time: Interval,
        matches: impl Fn(&Filter) -> Vec<Interval>,
    ) -> Vec<Interval> {
        let narrowed = match &line.of {
            None => vec![time],
            // A line's selector only narrows down the tariff's containers, so it needs no index. It can
            // therefore use a label that collectors always record, even on days when the actors had not agreed
            // on that label.
            Some(of) if matches!(&of.key, Key::Label(key) if is_always_recorded(key)) => {
                time.common_with(&matches(of)).collect()
            }
            Some(of) => self.within(of, time, &matches(of)),
        };
        let mut selected = Vec::new();
        for time in narrowed {
            for filter in &terms.containers {
                selected.extend(self.within(filter, time, &matches(filter)));
            }
        }
        merged(selected)
    }

    /// Returns the parts of `time` in which a selector selects a container that it matches at `times`. A label
    /// selects only on the agreed days.
    pub fn within(&self, filter: &Filter, time: Interval, times: &[Interval]) -> Vec<Interval> {
        let times = time.common_with(times);
        match &filter.key {
            Key::Label(key) => {
                let days = self.0.get(key).map_or(&[][..], Vec::as_slice);
                times.flat_map(|time| time.common_with(days)).collect()
            }
            _ => times.collect(),
        }
    }
}
