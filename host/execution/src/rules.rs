//! Which version of the rules a block is executed under.
//!
//! A peer executes only blocks of its own engine profile. `e2l audit --replay` also executes those from before an upgrade.

use e2l_ledger::NetworkConfig;

/// The configuration digests of engine profile 15, for x86_64 and aarch64 (docs/format/governance.md, "Another engine").
const PROFILE_15: [&str; 2] = [
    "a2e4b9201dd83a8ab2e78a86f377759012d48f89638a8de34d81935b78e91d7f",
    "84c056f9ee6e331a88334004d3c9466c50a3964ba95b120d7ad955d20b762d1f",
];

/// A version of the rules.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rules {
    /// Resets no quota, and lets a peer take a former peer's name.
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
}
