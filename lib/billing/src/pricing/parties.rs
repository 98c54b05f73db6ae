//! Decides whom an invoice names.

use super::statement::Pricing;
use crate::statement::{Correction, Rules};
use billing_terms::{Invoice, Party};

/// A change of an invoice's buyer or seller within a statement's period.
#[derive(Debug, Clone, Copy)]
pub struct Succession<'a> {
    /// `buyer` or `seller`.
    pub role: &'static str,
    /// The party before the change.
    pub before: &'a Party,
    /// The party after the change.
    pub after: &'a Party,
    /// The first day of the new party, such as `2026-12-01`.
    pub from: &'a str,
}

/// Returns whether two entries name the same legal person. Its address may change.
fn is_same(one: &Party, other: &Party) -> bool {
    let numbers = one.tax_number.as_ref().zip(other.tax_number.as_ref());
    one.name == other.name && numbers.is_none_or(|(one, other)| one == other)
}

impl<'a> Pricing<'a> {
    /// Returns the invoice's details: the buyer of the period, and the rest from the newest version with the
    /// period's seller. So a new bank account is on the next invoice.
    pub(super) fn invoice(&self) -> Option<Invoice> {
        let mut versions = self
            .book
            .versions
            .iter()
            .rev()
            .map(|terms| terms.tariff.invoice.as_ref());
        let of_period = self.evidence.last_version.invoice.as_ref();
        let Some(of_period) = of_period.filter(|_| self.book.rules != Rules::V1) else {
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
        let versions = self.scopes.iter().map(|scope| &scope.terms.tariff);
        let invoices =
            Vec::from_iter(versions.filter_map(|tariff| Some((tariff.invoice.as_ref()?, &tariff.from))));
        let mut pairs = invoices.iter().zip(invoices.iter().skip(1));
        pairs.find_map(|((old, _), (new, from))| {
            let parties = [
                ("buyer", &old.buyer, &new.buyer),
                ("seller", &old.seller, &new.seller),
            ];
            let (role, before, after) = parties.into_iter().find(|(_, old, new)| !is_same(old, new))?;
            Some(Succession {
                role,
                before,
                after,
                from,
            })
        })
    }
}
