//! Shows what an exclusion changes, before anybody agrees to it.

use super::{Biller, View, decimals, recordings};
use crate::book::scopes;
use crate::error::BillingError;
use crate::lines::{amount, parts, priced};
use crate::money::{Exact, fixed};
use crate::record::Record;
use billing_terms::Exclusion;
use e2l_reader::Source;
use e2l_usage::Interval;
use std::collections::BTreeMap;

/// What all usage of a tariff costs so far, billed or not. Each pair has the cost with some events, and then without them.
#[derive(Debug, Default)]
pub struct Preview {
    /// Decimal numbers, in the tariff's currency.
    pub total: [String; 2],
    /// The containers that lose events or whose cost changes, by id.
    pub containers: BTreeMap<String, Affected>,
}

/// One container of a [`Preview`].
#[derive(Debug, Default)]
pub struct Affected {
    /// Its name, as a collector has recorded it.
    pub name: String,
    /// How many events it has.
    pub events: [u64; 2],
    /// Not rounded, and without free units and tiers.
    pub cost: [Exact; 2],
}

impl<S: Source> Biller<'_, S> {
    /// Computes the usage up to `until_nano` with and without the events of `exclusion`. The other exclusions in force apply to both.
    ///
    /// # Errors
    /// As for [`record`](Self::record); nobody has agreed to the tariff.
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
        let mut views = [(); 2].map(|()| View::new(record, record.height, 0));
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
