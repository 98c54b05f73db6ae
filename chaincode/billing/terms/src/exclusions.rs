//! Events that issuer and customer agree to leave out of their statements, such as those of a stolen key.

use crate::tariff::check_recorded_by;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Maximum number of exclusions that each side of a tariff can request at one time.
const MAX_WANTED: usize = 32;

/// A set of events to leave out of statements: those that the named collectors have recorded in a range of
/// blocks.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Exclusion {
    /// `ACTOR/COLLECTOR`, or `ACTOR` for all of its collectors.
    pub recorded_by: String,
    /// Height of the first block.
    pub first: u64,
    /// Height of the last block.
    pub last: u64,
}

impl fmt::Display for Exclusion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            recorded_by,
            first,
            last,
        } = self;
        match first == last {
            true => write!(f, "{recorded_by} at height {first}"),
            false => write!(f, "{recorded_by} at heights {first}-{last}"),
        }
    }
}

impl Exclusion {
    /// Checks that the exclusion is well formed and ends at or below `newest_height`, so that nobody can
    /// exclude future events.
    ///
    /// # Errors
    /// Returns a message that names the violated rule.
    pub fn check(&self, newest_height: u64) -> Result<(), String> {
        check_recorded_by(&self.recorded_by)?;
        if self.first > self.last {
            return Err("the first height is above the last".to_owned());
        }
        if self.last > newest_height {
            return Err(format!(
                "the ledger ends at height {newest_height}, and future events cannot be excluded"
            ));
        }
        Ok(())
    }
}

/// The exclusions that the issuer and the customer have requested. Each of them can end an exclusion alone,
/// so nobody stays bound by a request that was made with a stolen key.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exclusions {
    /// The exclusions that the issuer has requested.
    pub of_issuer: BTreeSet<Exclusion>,
    /// The exclusions that the customer has requested.
    pub of_customer: BTreeSet<Exclusion>,
}

/// The sender's side of a tariff. An actor that bills itself is both issuer and customer.
#[derive(Clone, Copy)]
pub(crate) struct Side {
    pub is_issuer: bool,
    pub is_customer: bool,
}

impl Exclusions {
    /// Whether neither side has requested an exclusion.
    pub fn is_empty(&self) -> bool {
        self.of_issuer.is_empty() && self.of_customer.is_empty()
    }

    /// Returns the exclusions that both sides have requested. Statements apply only these.
    pub fn in_force(&self) -> impl Iterator<Item = &Exclusion> {
        self.of_issuer.intersection(&self.of_customer)
    }

    fn wanted_by(&mut self, side: Side) -> impl Iterator<Item = &mut BTreeSet<Exclusion>> {
        let of_issuer = side.is_issuer.then_some(&mut self.of_issuer);
        of_issuer
            .into_iter()
            .chain(side.is_customer.then_some(&mut self.of_customer))
    }

    pub(crate) fn exclude(&mut self, side: Side, exclusion: &Exclusion, height: u64) -> Result<(), String> {
        exclusion.check(height.saturating_sub(1))?;
        for wanted in self.wanted_by(side) {
            if wanted.len() >= MAX_WANTED {
                return Err(format!(
                    "you have asked for {MAX_WANTED} exclusions: replace some by a wider one"
                ));
            }
            if !wanted.insert(exclusion.clone()) {
                return Err("you have asked for this exclusion already".to_owned());
            }
        }
        Ok(())
    }

    pub(crate) fn include(&mut self, side: Side, exclusion: &Exclusion) -> Result<(), String> {
        if !self.wanted_by(side).all(|wanted| wanted.remove(exclusion)) {
            return Err("you have no such exclusion to take back".to_owned());
        }
        Ok(())
    }
}
