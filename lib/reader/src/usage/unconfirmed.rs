//! The open runs that a collector cannot confirm, because it may have missed their ends.
//!
//! Each heartbeat and each inventory has the whole list, because readers may skip all of these but the last.

use std::collections::BTreeMap;

/// Stands in the list for all containers that it does not name.
const OTHERS: &str = "*";

/// Since when each run is unconfirmed, in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Default)]
pub struct Unconfirmed(BTreeMap<String, i64>);

impl Unconfirmed {
    /// Reads entries of the form `SINCE:ID`, separated by spaces. It ignores malformed entries, and containers that are not `wanted`.
    pub fn parse(list: &str, wanted: impl Fn(&str) -> bool) -> Self {
        let entries = list.split(' ').filter_map(|entry| entry.split_once(':'));
        let entries = entries.filter(|(_, id)| *id == OTHERS || wanted(id));
        Self(
            entries
                .filter_map(|(since, id)| Some((id.to_owned(), since.parse().ok()?)))
                .collect(),
        )
    }

    /// Since when a container's open run is unconfirmed; `None` if it is confirmed.
    pub fn since(&self, id: &str) -> Option<i64> {
        self.0.get(id).or_else(|| self.0.get(OTHERS)).copied()
    }
}
