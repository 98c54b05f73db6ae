//! A plan's published versions, and those that bind an account.

use super::record::origin;
use super::terms::Terms;
use billing_terms::{Message, MessageOrigin, PlanState, ROLES, Tariff, TariffAction};
use e2l_ledger::LogEntry;

/// A version of a plan, with its place on the ledger.
#[derive(Debug, Clone)]
pub struct Publication {
    /// The version.
    pub tariff: Tariff,
    /// Its message.
    pub place: MessageOrigin,
}

impl Publication {
    /// Returns the version that an entry's message publishes, if it does so for `issuer`.
    pub(crate) fn of(issuer: &str, entry: &LogEntry, message: &Message) -> Option<Self> {
        let sender = &entry.provenance.sender;
        let is_issuers =
            sender.actor == issuer && message.issuer == issuer && ROLES.contains(&sender.role.as_str());
        match &message.deed {
            TariffAction::Publish(tariff) if is_issuers => Some(Self {
                tariff: Tariff::clone(tariff),
                place: origin(entry),
            }),
            _ => None,
        }
    }
}

/// All that an issuer has published under one name, in ledger order.
#[derive(Debug, Clone, Default)]
pub struct Plan {
    /// The publications, including any that break a rule.
    pub publications: Vec<Publication>,
}

impl Plan {
    /// Replays the publications below the height `until`. Those above `chosen`, where an account has chosen the plan, must
    /// give notice. Returns the state, and the publication of each number from 1.
    pub(crate) fn replay(&self, name: &str, chosen: u64, until: u64) -> (PlanState, Vec<&Publication>) {
        let (mut state, mut valid) = (PlanState::default(), Vec::new());
        for one in self
            .publications
            .iter()
            .take_while(|one| one.place.height < until)
        {
            state.has_accounts = one.place.height > chosen;
            valid.extend(state.publish(&one.tariff, name, one.place).is_ok().then_some(one));
        }
        (state, valid)
    }

    /// Returns the version that applies at a moment, or else the first. `None` if this release cannot compute it.
    pub fn terms_at(&self, nano: i64) -> Option<Terms> {
        let (state, valid) = self.replay(&self.publications.first()?.tariff.name, u64::MAX, u64::MAX);
        let version = state.version_at(nano).or(state.versions.first())?;
        Terms::of_plan(valid.get(version.number as usize - 1)?.tariff.clone()).ok()
    }
}
