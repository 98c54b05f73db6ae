//! The checks before a customer accepts a statement, which cannot be undone.

use crate::check::{CheckedStatement, Depth};
use crate::error::QueryResult;
use crate::reader::Reader;
use crate::verdict::{ReasonKind, Verdict};
use e2l_billing::contract::TariffAction;
use e2l_billing::{Coverage, Pricing, State, Statement, TariffName, accepted_periods};
use e2l_reader::Source;

/// The result of the checks before accepting a statement.
pub struct Acceptance {
    /// The statement.
    pub statement: Statement,
    /// The statement should be accepted only if this verdict is valid.
    pub verdict: Verdict,
    /// The earlier statements that are not accepted, and that cannot be cancelled once this one is.
    pub made_final: Vec<u32>,
    /// The messages to send, in order: they withdraw the answered disputes, and accept the statement.
    pub messages: Vec<TariffAction>,
}

impl<S: Source> Reader<'_, S> {
    /// Makes all checks before accepting a statement, as of the newest block.
    ///
    /// # Errors
    /// There is no such statement, or this release cannot compute it.
    pub async fn acceptance(&self, name: &TariffName, number: u32) -> QueryResult<Acceptance, S> {
        let mut checked = self.check(name, number).await?;
        self.check_other_tariffs(&mut checked).await?;
        let CheckedStatement {
            record,
            statement,
            mut verdict,
            ..
        } = checked;
        let earlier = record.valid_before(number).rev();
        let made_final = Vec::from_iter(earlier.take_while(|earlier| !record.is_accepted(*earlier)));
        // A false one among them may have left out a credit.
        for &earlier in &made_final {
            let evidence = self.fetcher(name).issued(&record, earlier).await?;
            let pricing = Pricing::of(&evidence);
            let found = self
                .verdict(&record, &pricing, &pricing.statement(), (0, Depth::Amounts))
                .await?;
            let falsehoods = found
                .reasons
                .iter()
                .filter(|reason| reason.code == ReasonKind::False);
            let texts = falsehoods.map(|reason| {
                format!(
                    "accepting it makes {name}/{earlier} final, which is not valid: {}",
                    reason.text
                )
            });
            verdict.add(ReasonKind::False, texts);
        }
        let mut messages = Vec::new();
        if let Some(State::Answered(lines)) = record.state_of(number) {
            messages.extend(lines.into_iter().map(|line| TariffAction::Withdraw {
                statement: number,
                line,
            }));
            verdict
                .reasons
                .retain(|reason| reason.code != ReasonKind::Disputed);
        }
        let digest = record
            .state(number)
            .map(|state| state.digest.clone())
            .unwrap_or_default();
        messages.push(TariffAction::Accept {
            statement: number,
            digest,
        });
        Ok(Acceptance {
            statement,
            verdict,
            made_final,
            messages,
        })
    }

    /// Adds to a verdict the containers for whose run time the customer has already accepted a statement of
    /// another tariff. A bill cannot prove that, because it holds no other tariff.
    ///
    /// # Errors
    /// This release cannot read one of the customer's agreed tariffs.
    pub async fn check_other_tariffs(&self, checked: &mut CheckedStatement) -> QueryResult<(), S> {
        let CheckedStatement {
            record, statement, ..
        } = &*checked;
        if record.is_accepted(statement.number) {
            return Ok(());
        }
        let time = checked.evidence.billed_time();
        let mut others = Vec::new();
        for name in self
            .names_of(&statement.customer)
            .await?
            .iter()
            .filter(|name| **name != record.name)
        {
            // Any actor can propose a very large tariff, so read the contract's short summary first.
            let is_concerned = self.fetcher(name).summary().await?.is_none_or(|summary| {
                summary.customer == statement.customer
                    && time.common_with(&accepted_periods(&summary)).next().is_some()
            });
            if is_concerned {
                others.push(self.fetcher(name).record().await?);
            }
        }
        if !others.is_empty() {
            let accepted = Coverage::of_accepted(&others, self.verifier.anchor());
            let overlaps = Pricing::of(&checked.evidence).findings(&accepted).overlaps;
            let texts = overlaps.iter().flat_map(|(other, containers)| {
                containers.values().map(move |name| {
                    format!("{name} is BILLED TWICE: an accepted statement of {other} covers the same time")
                })
            });
            checked.verdict.add(ReasonKind::BilledTwice, texts);
        }
        Ok(())
    }
}
