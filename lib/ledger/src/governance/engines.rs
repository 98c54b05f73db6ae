//! The engines that a peer could execute with.

use crate::canonical::{Canonical, DecodeError};
use crate::config::EngineProfile;
use borsh::{BorshDeserialize, BorshSerialize};

/// Most engines that a peer may name.
const MOST: usize = 8;

/// Argument of [`CAN_EXECUTE`](super::function::CAN_EXECUTE): the engines of the releases that are installed beside a peer, each ready to take
/// its place. The default is what the ledger assumes of a peer that has declared nothing.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Engines {
    /// Counts the peer's declarations from 1, so that a liar cannot bring an older one back.
    sequence: u64,
    profiles: Vec<EngineProfile>,
}

impl Canonical for Engines {
    const WHAT: &'static str = "engines of a peer";
}

impl Engines {
    /// Decodes a peer's declaration in the state. `None` means that it has declared nothing.
    ///
    /// # Errors
    /// The value is not a canonical encoding.
    pub fn stored(value: Option<&[u8]>) -> Result<Self, DecodeError> {
        value.map_or_else(|| Ok(Self::default()), Self::decode)
    }

    /// The declaration that replaces this one. It names each engine once, and at most eight.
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

    /// The engines that it names.
    pub fn profiles(&self) -> &[EngineProfile] {
        &self.profiles
    }

    /// Checks that it may replace the declaration that is on the ledger.
    ///
    /// # Errors
    /// It names more than 8 engines, or was signed to replace another declaration.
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
