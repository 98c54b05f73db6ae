//! A container's share of its host: its limits and its Kubernetes requests.

use crate::meters::{Meter, Missing, PerMeter};
use crate::text::decimal;
use e2l_ledger::event::Resources;

/// A container's amount of each [`Meter`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Share(PerMeter<Option<u64>>);

impl Share {
    /// Returns the share of a container with these limits and requests.
    pub fn of(resources: &Resources) -> Self {
        Self(PerMeter::from_fn(|meter| {
            let row = meter.definition();
            (row.read)(resources).or((row.missing == Missing::Zero).then_some(0))
        }))
    }

    /// Returns the share of a container without limits and requests.
    pub(crate) fn unlimited() -> Self {
        Self::of(&Resources::default())
    }

    /// Returns the amount of a meter; `None` if the container has no limit, and may use the whole host.
    pub fn amount(&self, meter: Meter) -> Option<u64> {
        self.0[meter]
    }

    /// Returns this share, with `amount` in place of a missing limit of `meter`.
    pub fn or(mut self, meter: Meter, amount: u64) -> Self {
        self.0[meter].get_or_insert(amount);
        self
    }

    /// Returns whether the container has any Kubernetes request.
    pub fn has_requests(&self) -> bool {
        self.stated(true).next().is_some()
    }

    /// Formats the container's own limits for people: `0.5 CPU, 256 MiB`, or `none`.
    pub fn limits_in_words(&self) -> String {
        in_words(self.stated(false))
    }

    /// Formats the container's Kubernetes requests for people: `0.5 CPU, 256 MiB`, or `none`.
    pub fn requests_in_words(&self) -> String {
        in_words(self.stated(true))
    }

    /// Returns the requests, or the limits, that the container has.
    fn stated(&self, is_request: bool) -> impl Iterator<Item = (Meter, u64)> {
        Meter::ALL.into_iter().filter_map(move |meter| {
            let (row, amount) = (meter.definition(), self.amount(meter)?);
            let is_missing = amount == 0 && row.missing == Missing::Zero;
            (row.is_request == is_request && !is_missing).then_some((meter, amount))
        })
    }
}

fn in_words(amounts: impl Iterator<Item = (Meter, u64)>) -> String {
    let each = amounts.map(|(meter, amount)| {
        let (name, size) = meter.definition().unit;
        let thousandths = (u128::from(amount) * 1000 + u128::from(size) / 2) / u128::from(size);
        format!("{} {name}", decimal(thousandths, 3))
    });
    each.reduce(|all, next| format!("{all}, {next}"))
        .unwrap_or_else(|| "none".to_owned())
}
