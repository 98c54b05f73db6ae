//! Who stands behind a bill besides its issuer (docs/spec/stamps.md, "Who vouches").

use crate::bill::VerifiedBill;
use crate::verdict::ReasonKind;
use e2l_billing::{DailyAmounts, Stamp, StampedDifference};
use e2l_ledger::{Digest, Domain};
use e2l_timestamp::{Error, Roots, Token};
use serde::Serialize;
use std::collections::BTreeSet;

/// What the reader of a bill trusts.
#[derive(Debug, Clone, Default)]
pub struct Trust {
    /// The roots of time-stamping authorities.
    pub roots: Roots,
    /// The actors that it knows not to be the issuer's own.
    pub independent: Vec<String>,
    /// Whether it knows the network: by its genesis, its fingerprint, or an earlier bill.
    pub knows_network: bool,
}

/// Those who stand behind a bill besides its issuer.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Vouchers {
    /// The other actors whose signatures count.
    pub actors: BTreeSet<String>,
    /// The authorities whose time stamps count.
    pub authorities: BTreeSet<String>,
    /// The amount before tax that those authorities do not vouch for.
    pub unstamped: Option<String>,
}

/// Reads a network's fingerprint as people copy it.
///
/// # Errors
/// It is none.
pub fn parse_fingerprint(text: &str) -> Result<Digest, String> {
    let digits = String::from_iter(text.split_whitespace());
    digits
        .parse()
        .map_err(|_| "a fingerprint has 64 of the characters 0-9 and a-f".to_owned())
}

impl VerifiedBill {
    /// Returns the name under which a reader remembers the network. It includes the seller, so that one provider that the
    /// reader knows cannot bill in the name of another.
    pub fn sender_id(&self) -> Digest {
        Domain::Value.hash_encoded(&(self.statement.network, &self.statement.issuer, self.seller()))
    }

    /// Returns the seller's name, or else the issuer's.
    pub fn seller(&self) -> &str {
        let invoice = self.statement.invoice.as_ref();
        invoice.map_or(&self.statement.issuer, |invoice| &invoice.seller.name)
    }

    /// Adjusts the verdict to what a reader trusts. Call it once.
    pub fn weigh(&mut self, trust: &Trust) {
        self.vouchers.actors = self.vouching_actors(trust);
        let stamps = self.stamps.take().filter(|_| self.vouchers.actors.is_empty());
        if let Some((stamps, amounts)) = stamps {
            self.weigh_stamps(&stamps, &amounts, &trust.roots);
        }
        if !self.vouchers.actors.is_empty() || !self.vouchers.authorities.is_empty() {
            self.verdict
                .reasons
                .retain(|reason| reason.code != ReasonKind::IssuerOnly);
        }
        let text = format!(
            "its network is NEW to you, and anybody can found one in the name of {}",
            self.seller()
        );
        self.verdict
            .add(ReasonKind::UnknownNetwork, (!trust.knows_network).then_some(text));
    }

    fn vouching_actors(&self, trust: &Trust) -> BTreeSet<String> {
        let issuer = &self.statement.issuer;
        if !self.record.is_account() {
            let is_alone = self
                .verdict
                .reasons
                .iter()
                .any(|reason| reason.code == ReasonKind::IssuerOnly);
            let signers = self.block.endorsed_by.iter();
            return signers
                .filter(|actor| !is_alone && *actor != issuer)
                .cloned()
                .collect();
        }
        let is_named = |actor: &String| actor != issuer && trust.independent.contains(actor);
        let is_always_needed = self.anchor.versions().iter().all(|version| {
            let others = version
                .config
                .voters()
                .filter(|(actor, _)| !is_named(&actor.name));
            others.count() < version.config.quorum()
        });
        // The file of an owner that was handed over may leave out entries, whoever has signed the others.
        let counts = is_always_needed && !self.record.shares_an_owner();
        let signers = self.block.endorsed_by.iter();
        signers
            .filter(|actor| counts && is_named(actor))
            .cloned()
            .collect()
    }

    fn weigh_stamps(&mut self, stamps: &[Stamp], amounts: &DailyAmounts, roots: &Roots) {
        let (mut stamped, mut faults) = (Vec::new(), BTreeSet::new());
        for Stamp { leaf, token } in stamps {
            let token = Token::verify(token, leaf.root().as_bytes());
            let token = token.and_then(|token| match amounts.is_like(&leaf.amounts) {
                true => token.check_chain(roots).map(|()| token),
                false => Err(Error::OtherMessage),
            });
            match token {
                Ok(token) => {
                    stamped.push((token.time_nano(), &leaf.amounts));
                    self.vouchers.authorities.insert(token.authority);
                }
                Err(why) => drop(faults.insert(why.to_string())),
            }
        }
        let faults = faults
            .iter()
            .map(|why| format!("a time stamp does not count: {why}"));
        if stamped.is_empty() {
            return self.verdict.add(ReasonKind::IssuerOnly, faults);
        }
        let (statement, currency) = (&self.statement, &self.statement.currency);
        let StampedDifference {
            unstamped,
            days,
            lowered,
        } = amounts.beyond(statement, &stamped);
        if let Some(amount) = &unstamped {
            let text = format!("{amount} {currency} before tax have NO TIME STAMP from within seven days");
            let days = (!days.is_empty()).then(|| format!(": {}", statement.days_in_words(&days)));
            self.verdict.add(
                ReasonKind::Unstamped,
                [text + &days.unwrap_or_default()].into_iter().chain(faults),
            );
        }
        let lowered = lowered.map(|amount| {
            format!(
                "its time stamps have {amount} {currency} more than it bills: its days were lowered later"
            )
        });
        self.verdict.add(ReasonKind::Lowered, lowered);
        self.verdict.waive(|kind| kind == ReasonKind::Lowered);
        self.vouchers.unstamped = unstamped;
    }

    /// Returns what a bookkeeper needs besides the verdict, as labelled lines.
    pub fn summary(&self) -> Vec<(&'static str, String)> {
        let (
            statement,
            Vouchers {
                actors,
                authorities,
                unstamped,
            },
        ) = (&self.statement, &self.vouchers);
        let list = |names: &BTreeSet<String>| Vec::from_iter(names.iter().map(String::as_str)).join(", ");
        let amount = format!(
            "{} {}, from {}, for {}",
            statement.total,
            statement.currency,
            self.seller(),
            statement.period_in_words()
        );
        let vouching = match (actors.is_empty(), authorities.is_empty()) {
            (false, _) => format!("{}, by signing the record", list(actors)),
            (true, false) => format!(
                "{}, by time stamps: {} was raised more than seven days after its day",
                list(authorities),
                unstamped.as_ref().map_or("nothing", |_| "no other amount")
            ),
            (true, true) => format!("nobody but {}", self.seller()),
        };
        let unshown = "that the hosts have reported the truth, that the taxes are right, or that it was not cancelled, corrected or paid later";
        let mut lines = vec![("amount", amount), ("vouching", vouching)];
        lines.extend(self.continuity.clone().map(|text| ("earlier", text)));
        lines.extend([
            ("not shown", unshown.to_owned()),
            ("fingerprint", statement.network.to_string()),
        ]);
        lines
    }
}
