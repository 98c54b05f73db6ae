//! Decides whom an invoice names.

use super::statement::Pricing;
use crate::statement::{Correction, Rules};
use crate::tariff::terms::Terms;
use billing_terms::{Invoice, Party, Tariff};

/// A change of an invoice's buyer or seller within a statement's period.
#[derive(Debug, Clone)]
pub struct Succession<'a> {
    /// `buyer` or `seller`.
    pub role: &'static str,
    /// The party before the change.
    pub before: &'a Party,
    /// The party after the change.
    pub after: &'a Party,
    /// The first day of the new party, such as `2026-12-01`.
    pub from: String,
}

/// Returns whether two entries name the same legal person. Its address may change.
fn is_same(one: &Party, other: &Party) -> bool {
    let numbers = one.tax_number.as_ref().zip(other.tax_number.as_ref());
    one.name == other.name && numbers.is_none_or(|(one, other)| one == other)
}

/// Returns an invoice's details: the buyer of the period's `last` version, and the rest from the newest of `versions` with
/// its seller. So a new bank account is on the next invoice.
pub(crate) fn invoice(rules: Rules, versions: &[Terms], last: &Tariff) -> Option<Invoice> {
    let mut versions = versions.iter().rev().map(|terms| terms.tariff.invoice.as_ref());
    let Some(of_period) = last.invoice.as_ref().filter(|_| rules != Rules::V1) else {
        return versions.next()?.cloned();
    };
    let newest = versions
        .flatten()
        .find(|newer| is_same(&newer.seller, &of_period.seller));
    Some(Invoice {
        buyer: of_period.buyer.clone(),
        ..newest?.clone()
    })
}

impl<'a> Pricing<'a> {
    /// Returns the corrections of time in which the buyer was another than the statement's, each with that buyer.
    pub fn corrections_of_other_buyers(&self) -> impl Iterator<Item = (&Correction, &Party)> {
        let invoice = self.evidence.last_version.invoice.as_ref();
        self.evidence.corrections.lines.iter().filter_map(move |line| {
            let buyer = line.buyer.as_ref()?;
            (!is_same(buyer, &invoice?.buyer)).then_some((&line.correction, buyer))
        })
    }

    /// Returns the first change of the buyer or the seller within the period. One invoice cannot name both.
    pub fn succession(&self) -> Option<Succession<'a>> {
        let versions = self.scopes.iter().map(|scope| scope.terms);
        let invoices =
            Vec::from_iter(versions.filter_map(|terms| Some((terms.tariff.invoice.as_ref()?, terms))));
        let mut pairs = invoices.iter().zip(invoices.iter().skip(1));
        pairs.find_map(|((old, _), (new, terms))| {
            let parties = [
                ("buyer", &old.buyer, &new.buyer),
                ("seller", &old.seller, &new.seller),
            ];
            let (role, before, after) = parties.into_iter().find(|(_, old, new)| !is_same(old, new))?;
            Some(Succession {
                role,
                before,
                after,
                from: format!("{:.10}", terms.calendar.show(terms.from)),
            })
        })
    }
}
