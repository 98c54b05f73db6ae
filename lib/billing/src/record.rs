//! What the ledger has of a tariff and its statements.

use crate::statement::Statement;
use crate::terms::Terms;
use billing_terms::{Deed, Exchange, Exclusion, Issued, Message, Place, ROLES, StatementState};
use e2l_ledger::{Digest, Domain, LogEntry, Member};
use e2l_reader::actor_of;
use e2l_usage::DAY;
use std::collections::BTreeSet;
use std::fmt;
use std::str::FromStr;

/// Which tariff: `ISSUER/NAME`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct TariffName {
    /// The actor who issues it.
    pub issuer: String,
    /// Its name.
    pub name: String,
}

impl fmt::Display for TariffName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.issuer, self.name)
    }
}

impl FromStr for TariffName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (issuer, name) = text
            .split_once('/')
            .filter(|(issuer, name)| !issuer.is_empty() && !name.is_empty() && !name.contains('/'))
            .ok_or("a tariff is named ISSUER/NAME, such as provider/shop")?;
        Ok(Self {
            issuer: issuer.to_owned(),
            name: name.to_owned(),
        })
    }
}

/// One thing that was said.
#[derive(Debug, Clone)]
pub struct Said {
    /// What.
    pub deed: Deed,
    /// By whom.
    pub by: Member,
    /// In which transaction.
    pub transaction: Digest,
    /// At which height.
    pub height: u64,
    /// Time of that block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
}

/// All that was said about one tariff, in the order of the ledger.
#[derive(Debug, Clone)]
pub struct Record {
    /// The tariff.
    pub name: TariffName,
    /// What was said.
    pub said: Vec<Said>,
    /// What has become of it.
    pub exchange: Exchange,
    /// All of that is so as of this height.
    pub height: u64,
    /// Each exclusion that has begun or ended, with the height at which it did.
    exclusion_changes: Vec<(u64, Exclusion)>,
}

/// The number of the statement that a message is about; `None` if it is about the tariff.
pub fn statement_of(deed: &Deed) -> Option<u32> {
    match deed {
        Deed::Issue(issued) => Some(issued.number),
        Deed::Accept { statement, .. }
        | Deed::Cancel { statement }
        | Deed::Dispute { statement, .. }
        | Deed::Answer { statement, .. }
        | Deed::Withdraw { statement, .. } => Some(*statement),
        _ => None,
    }
}

/// Whether `wide` excludes every event that `narrow` does.
fn covers(wide: &Exclusion, narrow: &Exclusion) -> bool {
    let names = [narrow.recorded_by.as_str(), actor_of(&narrow.recorded_by)];
    names.contains(&wide.recorded_by.as_str()) && wide.first <= narrow.first && narrow.last <= wide.last
}

impl Record {
    /// From the entries of its log. What breaks the rules counts for nothing: another version of the contract may have taken it.
    pub fn of(name: TariffName, entries: &[LogEntry], height: u64) -> Self {
        let mut record = Self {
            name,
            said: Vec::new(),
            exchange: Exchange::default(),
            height,
            exclusion_changes: Vec::new(),
        };
        entries.iter().for_each(|entry| record.push(entry));
        record
    }

    fn push(&mut self, entry: &LogEntry) {
        let place = &entry.provenance;
        let Ok(message) = serde_json::from_slice::<Message>(&entry.value) else {
            return;
        };
        let block = Place {
            digest: Domain::Value.hash(&entry.value).0,
            height: place.height,
            time_nano: place.block_time_nano,
        };
        let is_here = (&message.issuer, &message.tariff) == (&self.name.issuer, &self.name.name);
        let may_speak = ROLES.contains(&place.sender.role.as_str());
        let in_force = self.exchange.exclusions.in_force().count();
        if is_here && may_speak && self.exchange.apply(&place.sender.actor, &message, block).is_ok() {
            if let Deed::Exclude(exclusion) | Deed::Include(exclusion) = &message.deed
                && self.exchange.exclusions.in_force().count() != in_force
            {
                self.exclusion_changes.push((place.height, exclusion.clone()));
            }
            self.said.push(Said {
                deed: message.deed,
                by: Member::clone(&place.sender),
                transaction: place.transaction,
                height: place.height,
                time_nano: place.block_time_nano,
            });
        }
    }

    /// The messages about a statement.
    pub fn said_about(&self, number: u32) -> impl DoubleEndedIterator<Item = &Said> {
        self.said
            .iter()
            .filter(move |said| statement_of(&said.deed) == Some(number))
    }

    /// The exclusions that only one side wants, each with the actor who has not agreed.
    pub fn requested_exclusions(&self) -> impl Iterator<Item = (&Exclusion, &str)> {
        let wanted = &self.exchange.exclusions;
        let requested = wanted.of_issuer.symmetric_difference(&wanted.of_customer);
        requested.map(|exclusion| match wanted.of_issuer.contains(exclusion) {
            true => (exclusion, self.exchange.customer.as_str()),
            false => (exclusion, self.name.issuer.as_str()),
        })
    }

    /// The exclusions that `actor` wants and a statement does not apply. The other side may have ended them just for this statement.
    pub fn unapplied_exclusions<'a>(&'a self, actor: &str, statement: &'a Statement) -> Vec<&'a Exclusion> {
        let wanted = &self.exchange.exclusions;
        let wanted = match actor {
            _ if actor == self.name.issuer => &wanted.of_issuer,
            _ if actor == self.exchange.customer => &wanted.of_customer,
            _ => return Vec::new(),
        };
        let unapplied = wanted
            .iter()
            .filter(|one| !statement.excluded.iter().any(|applied| covers(applied, one)));
        unapplied.filter(|one| one.first <= statement.height).collect()
    }

    /// The exclusions that were in force after the block at this height.
    pub(crate) fn exclusions_at(&self, height: u64) -> BTreeSet<Exclusion> {
        let mut in_force = BTreeSet::new();
        for (_, exclusion) in self.exclusion_changes.iter().take_while(|(at, _)| *at <= height) {
            if !in_force.remove(exclusion) {
                in_force.insert(exclusion);
            }
        }
        in_force.into_iter().cloned().collect()
    }

    /// Whether a statement is accepted. It cannot be cancelled then, so its issuer's choice of rules, height and time is not judged any more.
    pub(crate) fn is_accepted(&self, number: u32) -> bool {
        self.state(number).is_some_and(|state| state.is_accepted)
    }

    /// A collector for which the issuer of a statement should have waited. `None` if the statement is not issued, or is accepted.
    pub fn not_waited_for<'s>(&self, statement: &'s Statement) -> Option<&'s str> {
        let (_, said) = self
            .issued(statement.number)
            .filter(|_| !self.is_accepted(statement.number))?;
        // A leader can backdate the block by half a day.
        statement
            .awaited_at(said.time_nano.saturating_add(DAY / 2))
            .next()
    }

    /// Versions on which both sides had agreed before statement `number` was issued, or have agreed now; ascending.
    ///
    /// # Errors
    /// One cannot be computed with.
    pub fn agreed(&self, number: u32) -> Result<Vec<Terms>, String> {
        let (mut proposed, mut agreed) = (Vec::new(), Vec::new());
        for said in self.said_before(number) {
            match &said.deed {
                Deed::Propose(tariff) => proposed.push(tariff),
                Deed::Agree { version, .. } => {
                    let tariff = proposed.iter().find(|tariff| tariff.version == *version);
                    agreed.extend(tariff.map(|tariff| Terms::of(tariff.as_ref().clone())));
                }
                _ => {}
            }
        }
        // An end lies after its block, so it changes no statement that was issued before.
        let until = self.exchange.until_nano.unwrap_or(i64::MAX);
        agreed
            .into_iter()
            .map(|terms| Ok(Terms { until, ..terms? }))
            .collect()
    }

    /// Numbers of the statements before this one that were not cancelled when it was issued, or are not now; ascending.
    pub fn valid_before(&self, number: u32) -> impl DoubleEndedIterator<Item = u32> {
        let mut valid = BTreeSet::new();
        for said in self.said_before(number) {
            match &said.deed {
                Deed::Issue(issued) => drop(valid.insert(issued.number)),
                Deed::Cancel { statement } => drop(valid.remove(statement)),
                _ => {}
            }
        }
        valid.into_iter()
    }

    /// The number of the last valid statement that corrects this one, as its issuer has signed it.
    pub fn corrected_by(&self, number: u32) -> Option<u32> {
        let corrects = |later: &u32| {
            self.issued(*later)
                .is_some_and(|(issued, _)| issued.corrects.contains(&number))
        };
        self.valid_before(u32::MAX).rfind(corrects)
    }

    /// The customer's agreements on which a statement rests.
    pub fn agreements(&self, number: u32) -> impl Iterator<Item = &Said> {
        self.said_before(number)
            .filter(|said| matches!(said.deed, Deed::Agree { .. }))
    }

    /// What was said before a statement was issued; all, if it was not.
    fn said_before(&self, number: u32) -> impl Iterator<Item = &Said> {
        let is_issue =
            move |said: &&Said| matches!(&said.deed, Deed::Issue(issued) if issued.number == number);
        self.said.iter().take_while(move |said| !is_issue(said))
    }

    /// The last of them, as it was issued.
    pub fn before(&self, number: u32) -> Option<&Issued> {
        let before = self.valid_before(number).next_back()?;
        self.issued(before).map(|(issued, _)| issued)
    }

    /// How far a statement has come; `None` if it was not issued.
    pub fn state(&self, number: u32) -> Option<&StatementState> {
        let place = (number as usize).checked_sub(1)?;
        self.exchange.statements.get(place)
    }

    /// Who has taken a statement back, and when; `None` if nobody has.
    pub fn cancelled(&self, number: u32) -> Option<&Said> {
        let is_cancel = |said: &&Said| matches!(said.deed, Deed::Cancel { statement } if statement == number);
        self.said.iter().find(is_cancel)
    }

    /// A statement as it was issued, and by whom.
    pub fn issued(&self, number: u32) -> Option<(&Issued, &Said)> {
        self.said.iter().find_map(|said| match &said.deed {
            Deed::Issue(issued) if issued.number == number => Some((issued, said)),
            _ => None,
        })
    }
}
