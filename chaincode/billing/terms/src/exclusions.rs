//! Events that issuer and customer agree to leave out of their statements, such as those of a stolen key.

use crate::exchange::{Place, Refused};
use crate::tariff::check_recorded_by;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Most exclusions that each side of a tariff can want at one time.
const MAX_WANTED: usize = 32;

/// The events that some collectors have recorded in a range of blocks.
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
    /// Checks that it is well formed, and that it ends at `newest_height` at the latest. Nobody can exclude future events.
    ///
    /// # Errors
    /// Says what is wrong.
    pub fn check(&self, newest_height: u64) -> Result<(), Refused> {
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

/// The exclusions that each side of a tariff wants. Either side can end one alone, so a thief with its key cannot bind it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exclusions {
    /// Those that the issuer wants.
    pub of_issuer: BTreeSet<Exclusion>,
    /// Those that the customer wants.
    pub of_customer: BTreeSet<Exclusion>,
}

/// For whom an actor speaks. An actor that bills itself is both.
#[derive(Clone, Copy)]
pub(crate) struct Side {
    pub is_issuer: bool,
    pub is_customer: bool,
}

impl Exclusions {
    /// Whether neither side wants any.
    pub fn is_empty(&self) -> bool {
        self.of_issuer.is_empty() && self.of_customer.is_empty()
    }

    /// Those that statements apply, because both sides want them.
    pub fn in_force(&self) -> impl Iterator<Item = &Exclusion> {
        self.of_issuer.intersection(&self.of_customer)
    }

    fn wanted_by(&mut self, side: Side) -> impl Iterator<Item = &mut BTreeSet<Exclusion>> {
        let of_issuer = side.is_issuer.then_some(&mut self.of_issuer);
        of_issuer
            .into_iter()
            .chain(side.is_customer.then_some(&mut self.of_customer))
    }

    pub(crate) fn exclude(&mut self, side: Side, exclusion: &Exclusion, place: Place) -> Result<(), Refused> {
        exclusion.check(place.height.saturating_sub(1))?;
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

    pub(crate) fn include(&mut self, side: Side, exclusion: &Exclusion) -> Result<(), Refused> {
        if !self.wanted_by(side).all(|wanted| wanted.remove(exclusion)) {
            return Err("you have no such exclusion to take back".to_owned());
        }
        Ok(())
    }
}
