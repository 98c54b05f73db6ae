//! Determines when a tariff's selectors match a container. A selector on a label matches only on the days for
//! which the actors had agreed to record that label.

use super::terms::{PricedLine, Terms};
use e2l_ledger::event::labels::{OWNER, is_always_recorded};
use e2l_ledger::proof::Anchor;
use e2l_usage::{Container, Filter, Interval, Key, Watch, label_days, merged};
use std::collections::BTreeMap;

/// For each label that a tariff selects by, the days for which the actors had agreed to record that label.
pub struct LabelDays {
    days: BTreeMap<String, Vec<Interval>>,
    /// For an account, the days on which the owners' label takes a container out of its project.
    of_owners: Vec<Interval>,
}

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
        let is_account = versions.iter().any(|terms| terms.subscription.is_some());
        let of_owners = is_account.then(|| label_days(anchor, OWNER, height));
        Self {
            days,
            of_owners: of_owners.unwrap_or_default(),
        }
    }

    /// Returns the times in which a line's `of` or one of the `containers` matches a container, ascending.
    pub fn matches(&self, filter: &Filter, container: &Container, watch: &Watch) -> Vec<Interval> {
        let times = filter.times(container, watch);
        let has_label = || container.attribute(OWNER).is_some_and(|value| !value.is_empty());
        match filter.key == Key::Project && !self.of_owners.is_empty() && has_label() {
            true => times
                .iter()
                .flat_map(|time| time.without(&self.of_owners))
                .collect(),
            false => times,
        }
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
                let days = self.days.get(key).map_or(&[][..], Vec::as_slice);
                times.flat_map(|time| time.common_with(days)).collect()
            }
            _ => times.collect(),
        }
    }
}
