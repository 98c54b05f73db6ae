//! The rules that concern more than one account: each has a plan, and no two have an owner at the same time.

use crate::exchange::{Exchange, Refused};
use crate::message::{Message, MessageOrigin, TariffAction};
use crate::plan::PlanState;
use crate::tariff::say;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The accounts that have had an owner, or will have it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holders {
    /// Each account's [holdings](crate::Account::holdings), by handle.
    pub holdings: BTreeMap<String, Vec<(i64, i64)>>,
    /// The accounts that know of an earlier holder.
    heirs: BTreeSet<String>,
}

impl Holders {
    /// Replaces an account's holdings. Returns the accounts that now have an earlier holder for the first time.
    fn set(&mut self, owner: &str, handle: &str, times: Vec<(i64, i64)>) -> Result<Vec<String>, Refused> {
        self.holdings.remove(handle);
        let overlaps = |(from, to): &(i64, i64)| times.iter().any(|own| own.0 < *to && *from < own.1);
        if let Some((other, _)) = self.holdings.iter().find(|(_, held)| held.iter().any(overlaps)) {
            return Err(format!("{owner} belongs to {other} on some of those days"));
        }
        self.holdings
            .extend((!times.is_empty()).then(|| (handle.to_owned(), times)));
        let first = self.holdings.values().min();
        let later = self.holdings.iter().filter(|(_, held)| Some(*held) != first);
        let new = later.filter(|(heir, _)| self.heirs.insert((*heir).clone()));
        Ok(new.map(|(heir, _)| heir.clone()).collect())
    }
}

/// One issuer's plans and owners: the contract's state, or a copy of it on which a program tries its messages.
pub trait Registry {
    /// Returns a plan's state, which has no versions if there is no such plan.
    ///
    /// # Errors
    /// What was kept cannot be read.
    fn plan(&self, name: &str) -> Result<PlanState, Refused>;
    /// Replaces a plan's state.
    fn set_plan(&mut self, name: &str, plan: PlanState);
    /// Returns an owner's holders.
    ///
    /// # Errors
    /// What was kept cannot be read.
    fn holders(&self, owner: &str) -> Result<Holders, Refused>;
    /// Replaces an owner's holders.
    fn set_holders(&mut self, owner: &str, holders: Holders);
}

/// The owners that accounts have from an earlier holder, by handle.
pub type Inheritances = BTreeMap<String, BTreeSet<String>>;

impl Exchange {
    /// Like [`apply`](Self::apply), but also checks and updates the registry. Returns the new inheritances.
    ///
    /// # Errors
    /// The message breaks a rule. The registry is then unchanged, but the exchange must be dropped.
    pub fn register(
        &mut self,
        registry: &mut impl Registry,
        (actor, message): (&str, &Message),
        place: MessageOrigin,
    ) -> Result<Inheritances, Refused> {
        self.apply(actor, message, place)?;
        let (Some(account), mut chosen) = (&mut self.account, None) else {
            return Ok(Inheritances::new());
        };
        match &message.deed {
            TariffAction::Change(change) => {
                if let Some(name) = &change.plan {
                    let plan = registry.plan(name)?;
                    match plan.version_at(change.from_nano) {
                        _ if plan.versions.is_empty() => return Err(format!("there is no plan `{name}`")),
                        None => return Err(format!("the plan `{name}` begins after that day")),
                        Some(_) if self.currency.is_empty() => {
                            (self.currency, account.decimals) = (plan.currency.clone(), plan.decimals);
                        }
                        Some(_) => say(
                            (&self.currency, account.decimals) == (&plan.currency, plan.decimals),
                            "an account keeps its currency and decimals: end it, and add a new one",
                        )?,
                    }
                    chosen = (!plan.has_accounts).then_some((name, plan));
                }
            }
            TariffAction::Charge(extra) => {
                let (_, fraction) = extra.amount.split_once('.').unwrap_or_default();
                return match fraction.trim_end_matches('0').len() <= account.decimals.into() {
                    true => Ok(Inheritances::new()),
                    false => Err(format!(
                        "amounts in {} have {} decimals",
                        self.currency, account.decimals
                    )),
                };
            }
            TariffAction::Issue(issued) => {
                for name in &account.plans {
                    say(
                        registry.plan(name)?.height <= issued.height,
                        "a plan has changed meanwhile: compute the statement again",
                    )?;
                }
                return Ok(Inheritances::new());
            }
            TariffAction::End { .. } => {}
            _ => return Ok(Inheritances::new()),
        }
        let (mut inheritances, mut changed) = (Inheritances::new(), Vec::new());
        for owner in account.owners.keys() {
            let before = registry.holders(owner)?;
            let mut holders = before.clone();
            for heir in holders.set(owner, &message.tariff, account.holdings(owner, self.until_nano))? {
                inheritances.entry(heir).or_default().insert(owner.clone());
            }
            changed.extend((holders != before).then_some((owner, holders)));
        }
        for (owner, holders) in changed {
            registry.set_holders(owner, holders);
        }
        if let Some((name, plan)) = chosen {
            let has_accounts = true;
            registry.set_plan(name, PlanState { has_accounts, ..plan });
        }
        Ok(inheritances)
    }
}
