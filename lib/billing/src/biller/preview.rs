//! Previews the effect of an exclusion, before either side agrees to it.

use super::reading::LedgerView;
use super::{Biller, decimals, recordings};
use crate::error::BillingError;
use crate::money::{Exact, fixed};
use crate::pricing::book::scopes;
use crate::pricing::lines::{amount, parts, priced};
use crate::tariff::record::Record;
use billing_terms::Exclusion;
use e2l_reader::Source;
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

impl<S: Source> Biller<'_, S> {
    /// Computes the cost of all usage up to `until_nano` twice: with and without the events that `exclusion`
    /// covers. All other exclusions in force apply to both results.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, or the customer has not agreed to the tariff.
    pub async fn preview(
        &self,
        record: &Record,
        exclusion: &Exclusion,
        until_nano: i64,
    ) -> Result<Preview, BillingError<S::Error>> {
        let versions = self.versions(record, u32::MAX)?;
        if versions.is_empty() {
            return Err(self.nobody_agreed(record));
        }
        let scopes = scopes(&versions, Interval::new(0, until_nano));
        let mut views = [(); 2].map(|()| LedgerView::new(record, record.height, 0));
        views[0].excluded.remove(exclusion);
        views[1].excluded.insert(exclusion.clone());
        let mut preview = Preview::default();
        for (case, view) in views.iter().enumerate() {
            let read = self.read(&versions, view).await?;
            let book = self.book(&versions, &read, record.height);
            let total: Exact = priced(&scopes)
                .map(|(scope, line)| amount(scope, line, &book).0)
                .sum();
            preview.total[case] = fixed(&total, decimals(&versions));
            for recording in recordings(&read) {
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
        Ok(preview)
    }
}
