//! Estimates what the usage that nobody pays for is worth: at list prices, without free units, tiers and fees.

use super::coverage::Coverage;
use super::statement::Pricing;
use crate::money::{Exact, whole};
use crate::statement::Statement;
use crate::tariff::measure::Window;
use crate::tariff::terms::Terms;
use e2l_ledger::event::logs::Owner;
use e2l_reader::nano_of;
use e2l_usage::{Container, Gathered, Interval, Life, Watch};
use std::collections::{BTreeMap, BTreeSet};

/// The containers of one owner, or of none, that ran while they were no customer's.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Unassigned {
    /// Their number.
    pub containers: u64,
    /// Their names.
    pub names: BTreeSet<String>,
    /// How long they ran then, in nanoseconds.
    pub run_nano: u128,
    /// What that is worth.
    pub worth: Exact,
}

fn worth(terms: &Terms, (container, life, watch): (&Container, &Life, &Watch), time: Interval) -> Exact {
    let mut sum = whole(0);
    for line in &terms.lines {
        let selected = line
            .of
            .as_ref()
            .map_or_else(|| vec![time], |of| of.times(container, watch));
        for period in time.common_with(&selected) {
            let window = Window {
                since: period.from,
                period,
                earliest: |_, _| i64::MIN,
            };
            for quantity in line.measure.of_runs(life, watch, &window) {
                sum += quantity.in_units(&line.measure).0 * &line.price;
            }
        }
    }
    sum
}

impl Coverage {
    /// Returns the usage within `period` that belongs to none of the tariffs, by owner. `plan` prices it.
    pub fn unassigned(
        &self,
        gathered: &Gathered,
        period: Interval,
        plan: &Terms,
    ) -> BTreeMap<Option<Owner>, Unassigned> {
        let mut all = BTreeMap::<_, Unassigned>::new();
        for container in &gathered.containers {
            let watch = gathered.watch(container);
            let left = period.without(&self.assigned(container, watch, period));
            if left.is_empty() {
                continue;
            }
            let life = gathered.life(container);
            let ran = life.runs.iter().flat_map(|run| run.time.common_with(&left));
            let run_nano: u128 = ran.map(|time| u128::from(time.length())).sum();
            if run_nano > 0 {
                let group = all.entry(Owner::of(|key| container.attribute(key))).or_default();
                group.containers += 1;
                group.names.insert(container.name().to_owned());
                group.run_nano += run_nano;
                for time in left {
                    group.worth += worth(plan, (container, &life, watch), time);
                }
            }
        }
        all
    }
}

impl Pricing<'_> {
    /// Returns what the late runs of `statement`, which this pricing yields, are worth.
    pub fn late_worth(&self, statement: &Statement) -> Exact {
        let Some(&scope) = self.scopes.last().filter(|_| !statement.late.is_empty()) else {
            return whole(0);
        };
        let all = self.book.recorded_for(scope).iter();
        let usage = BTreeMap::from_iter(all.map(|usage| (&usage.container.id, usage)));
        let each = statement.late.iter().filter_map(|run| {
            let (usage, time) = (
                usage.get(&run.container)?,
                Interval::new(nano_of(&run.since)?, nano_of(&run.until)?),
            );
            Some(worth(
                scope.terms,
                (usage.container, &usage.life, usage.watch),
                time,
            ))
        });
        each.sum()
    }
}
