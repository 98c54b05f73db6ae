//! Decides which collectors a statement must wait for (docs/spec/billing.md, "Waiting for collectors").

use crate::statement::Reporting;
use crate::tariff::terms::Terms;
use e2l_reader::rfc3339;
use e2l_usage::{DAY, Recorder, Watch};
use std::collections::BTreeMap;

/// The time of the last report of each collector that the tariff's `recorded_by` names.
///
/// If a collector's last report is a day or more older than the newest report of any collector, it may be
/// gone for good, so statements do not wait for it. What it reports later becomes a correction.
pub struct LastReports<'a> {
    /// Time of each collector's last report, in nanoseconds since the Unix epoch. `None` if the collector has
    /// never reported.
    last: BTreeMap<&'a Recorder, Option<i64>>,
    /// Time of the newest report of any collector.
    newest: i64,
}

impl<'a> LastReports<'a> {
    pub fn of(all: impl Iterator<Item = (&'a Recorder, &'a Watch)>, versions: &[Terms]) -> Self {
        let counts = |recorder: &Recorder| {
            let mut counting = versions.iter().map(|terms| &terms.tariff.recorded_by);
            counting.any(|recorded_by| recorder.is(recorded_by))
        };
        let counting = all.filter(|(recorder, _)| counts(recorder));
        let last: BTreeMap<_, _> = counting
            .map(|(recorder, watch)| (recorder, watch.last_report()))
            .collect();
        let newest = last.values().flatten().max().copied().unwrap_or_default();
        Self { last, newest }
    }

    /// Returns whether statements wait for a collector, or a witness, whose last report was at `last`.
    pub fn is_waited_for(&self, last: i64) -> bool {
        self.newest.saturating_sub(last) < DAY
    }

    /// Returns the time up to which all collectors have reported, except those that statements do not wait
    /// for. `None` if no collector has reported.
    pub fn all(&self) -> Option<i64> {
        let times = self.last.values().flatten().copied();
        times.filter(|last| self.is_waited_for(*last)).min()
    }

    /// Returns each collector's entry for a statement that ends at `until`.
    pub fn reporting(&self, until: i64) -> Vec<Reporting> {
        let each = self.last.iter().map(|(recorder, last)| Reporting {
            collector: recorder.to_string(),
            until: last.map(rfc3339),
            is_awaited: last.is_some_and(|last| last < until && self.is_waited_for(last)),
        });
        each.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_collector_that_is_gone_for_good_is_not_waited_for() {
        let recorders = ["gone", "slow", "alive"].map(|name| Recorder {
            actor: "provider".to_owned(),
            name: name.to_owned(),
        });
        let now = 40 * DAY;
        let last = [Some(now - 2 * DAY), Some(now - DAY / 2), Some(now)];
        let times = LastReports {
            last: recorders.iter().zip(last).collect(),
            newest: now,
        };
        assert_eq!(times.all(), Some(now - DAY / 2));
        let awaited = |until: i64| {
            let reporting = times.reporting(until).into_iter();
            let awaited = reporting.filter(|one| one.is_awaited).map(|one| one.collector);
            awaited.collect::<Vec<_>>()
        };
        assert_eq!(awaited(now), ["provider/slow"]);
        assert_eq!(awaited(now - DAY / 2), [""; 0]);
    }
}
