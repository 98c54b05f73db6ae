//! Previews the effect of an exclusion, before either side agrees to it.

use super::book::scopes;
use super::evidence::Recordings;
use super::lines::amounts;
use super::lines::run_parts::parts;
use crate::money::{Exact, fixed};
use e2l_usage::Interval;
use std::collections::BTreeMap;

/// The effect of an exclusion on the cost of all usage so far, billed or not. Each pair has the value before
/// the exclusion is applied, and then the value after.
#[derive(Debug, Default)]
pub struct Preview {
    /// The total cost before and after the exclusion, as decimal numbers in the tariff's currency.
    pub total: [String; 2],
    /// The containers that lose events or whose cost changes, by id.
    pub containers: BTreeMap<String, Affected>,
}

/// The effect of an exclusion on one container. Each pair has the value before the exclusion is applied, and
/// then the value after.
#[derive(Debug, Default)]
pub struct Affected {
    /// The container's name.
    pub name: String,
    /// The number of the container's events, before and after the exclusion.
    pub events: [u64; 2],
    /// The container's cost before and after the exclusion. It is not rounded, and ignores free units and
    /// tiers.
    pub cost: [Exact; 2],
}

impl Preview {
    /// Computes the cost of all usage up to `until_nano` from the recordings with and without the events of an
    /// exclusion.
    pub fn of(cases: &[Recordings; 2], until_nano: i64) -> Self {
        let mut preview = Self::default();
        for (case, recordings) in cases.iter().enumerate() {
            let (scopes, book) = (
                scopes(&recordings.versions, Interval::new(0, until_nano)),
                recordings.book(),
            );
            preview.total[case] = fixed(&amounts::sum(&scopes, &book), recordings.decimals());
            for recording in recordings.containers() {
                let container = preview.containers.entry(recording.id.clone()).or_default();
                recording.name().clone_into(&mut container.name);
                container.events[case] += recording.events();
            }
            for part in parts(&scopes, &book).into_iter().flatten() {
                preview.containers.entry(part.container).or_default().cost[case] += part.exact * part.price;
            }
        }
        preview
            .containers
            .retain(|_, one| one.events[0] != one.events[1] || one.cost[0] != one.cost[1]);
        preview
    }
}
