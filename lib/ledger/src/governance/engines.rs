//! A peer's declaration of the engine profiles to which it could switch.

use crate::config::EngineProfile;
use crate::encoding::{Canonical, DecodeError};
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum number of engine profiles in a declaration.
const MOST: usize = 8;

/// A peer's declaration of the engine profiles to which it could switch, because other releases are installed
/// on its host. The argument of [`CAN_EXECUTE`](super::function::CAN_EXECUTE).
///
/// The default value stands for a peer that has declared nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Engines {
    /// Number of the declaration, counted from 1. It prevents the replay of an older one.
    sequence: u64,
    profiles: Vec<EngineProfile>,
}

impl Canonical for Engines {
    const WHAT: &'static str = "engines of a peer";
}

impl Engines {
    /// Decodes a peer's declaration from the state. `None` gives the empty default.
    ///
    /// # Errors
    /// The value is not a canonical encoding.
    pub fn stored(value: Option<&[u8]>) -> Result<Self, DecodeError> {
        value.map_or_else(|| Ok(Self::default()), Self::decode)
    }

    /// Returns the declaration that replaces this one. It keeps the first eight distinct engine profiles.
    pub fn next(&self, engines: impl IntoIterator<Item = EngineProfile>) -> Self {
        let mut profiles = Vec::new();
        for engine in engines {
            if profiles.len() < MOST && !profiles.contains(&engine) {
                profiles.push(engine);
            }
        }
        let sequence = self.sequence.saturating_add(1);
        Self { sequence, profiles }
    }

    /// Returns the declared engine profiles.
    pub fn profiles(&self) -> &[EngineProfile] {
        &self.profiles
    }

    /// Checks that this declaration may replace the one on the ledger.
    ///
    /// # Errors
    /// It has more than 8 engine profiles, or its sequence number does not follow that of `replaced`.
    pub fn check(&self, replaced: &Self) -> Result<(), String> {
        if self.profiles.len() > MOST {
            return Err(format!(
                "{} engines are named, at most {MOST} may be",
                self.profiles.len()
            ));
        }
        if self.sequence.checked_sub(1) != Some(replaced.sequence) {
            return Err(format!(
                "declaration {} does not follow declaration {} on the ledger",
                self.sequence, replaced.sequence
            ));
        }
        Ok(())
    }
}
