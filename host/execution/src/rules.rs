//! Which version of the rules a block is executed under.
//!
//! A peer executes only blocks of its own engine profile. `e2l audit --replay` also executes those from before an upgrade.

use crate::host::static_limits;
use e2l_ledger::{Limits, NetworkConfig};
use e2l_runtime::StaticLimits;

/// The configuration digests of engine profile 15, for x86_64 and aarch64 (docs/spec/governance.md, "Another engine").
const PROFILE_15: [&str; 2] = [
    "a2e4b9201dd83a8ab2e78a86f377759012d48f89638a8de34d81935b78e91d7f",
    "84c056f9ee6e331a88334004d3c9466c50a3964ba95b120d7ad955d20b762d1f",
];

/// A version of the rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Resets no quota, lets a peer take a former peer's name, and lacks two limits on components.
    Profile15,
    /// The rules of this release.
    Current,
}

impl Rules {
    /// The rules of a block with this configuration. A change of the engine counts only from the next block on.
    pub(crate) fn of(config: &NetworkConfig) -> Self {
        match PROFILE_15.contains(&config.engine.configuration.to_string().as_str()) {
            true => Self::Profile15,
            false => Self::Current,
        }
    }

    /// The limits on a component that a proposal brings.
    pub(crate) fn component_limits(self, limits: &Limits) -> StaticLimits {
        match self {
            Self::Profile15 => StaticLimits {
                imported_functions: u32::MAX,
                late_lowerings: u32::MAX,
                ..static_limits(limits)
            },
            Self::Current => static_limits(limits),
        }
    }
}
