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

    /// Returns the parts of `time` in which a line bills a container, ascending. `holds` says whether a
    /// selector matches that container.
    pub fn billed(
        &self,
        terms: &Terms,
        line: &PricedLine,
        time: Interval,
        holds: impl Fn(&Filter) -> bool,
    ) -> Vec<Interval> {
        if line.of.as_ref().is_some_and(|filter| !holds(filter)) {
            return Vec::new();
        }
        let matching = terms.containers.iter().filter(|filter| holds(filter));
        let selected = merged(matching.flat_map(|filter| self.within(filter, time)).collect());
        // A line's selector only narrows down the tariff's containers, so it needs no index. It can therefore
        // use a label that collectors always record, even on days when the actors had not agreed on that
        // label.
        let narrowing = line
            .of
            .as_ref()
            .filter(|of| !matches!(&of.key, Key::Label(key) if is_always_recorded(key)));
        match narrowing {
            Some(of) => selected
                .into_iter()
                .flat_map(|part| self.within(of, part))
                .collect(),
            None => selected,
        }
    }

    /// Returns the parts of `time` in which a selector can match: the agreed days for a label, and otherwise
    /// all of `time`.
    fn within(&self, filter: &Filter, time: Interval) -> Vec<Interval> {
        match &filter.key {
            Key::Label(key) => self
                .0
                .get(key)
                .into_iter()
                .flatten()
                .filter_map(|days| days.common(time))
                .collect(),
            _ => vec![time],
        }
    }
}
