//! The limits that every peer enforces alike (docs/spec/README.md, "Configuration and genesis").
//!
//! The actors can change the [`Limits`], but not the constants in this module. Those are fixed so that a
//! batch, once signed, never becomes too large. The limits on a contract's memory, output and writes belong
//! to the engine profile.

use super::contracts::GOVERNANCE;
use super::error::ConfigError;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Maximum total size of a block's envelopes, in bytes. With certificates and results, a block can be 18
/// times as large, and must still fit into a message of 64 MiB.
pub const BLOCK_MAX_BYTES: u64 = 2 << 20;
/// Maximum number of transactions in a batch.
pub const BATCH_MAX_TRANSACTIONS: u64 = 500;
/// Maximum size of a batch, in bytes.
pub const BATCH_MAX_BYTES: u64 = 1 << 20;
/// Maximum size of a call's argument, in bytes, except in governance calls.
pub const ARGUMENT_MAX_BYTES: u64 = 256 << 10;
/// Maximum size of a contract's WebAssembly component, in bytes.
pub const COMPONENT_MAX_BYTES: u64 = 4 << 20;
/// Maximum size of an encoded governance proposal in bytes, excluding its components.
pub const PROPOSAL_MAX_BYTES: u64 = 65_536;
/// Maximum size of a request's argument, in bytes. It allows for a governance proposal with its components.
pub const REQUEST_MAX_BYTES: u64 = COMPONENT_MAX_BYTES + PROPOSAL_MAX_BYTES;
/// Maximum number of blocks between a request's execution and its `expires_at`.
pub const REQUEST_LIFETIME_BLOCKS: u64 = 100_000;
/// Maximum lifetime of a governance proposal, in blocks. It is longer than a request's, because people must
/// review the proposal and a busy network makes many blocks a day.
pub const PROPOSAL_LIFETIME_BLOCKS: u64 = 1_000_000;

/// Returns the `expires_at` for a request that is signed at `height`. It uses only half of the maximum
/// lifetime, because a peer that lags behind would otherwise refuse the expiry as too far ahead.
pub fn request_expiry(height: u64) -> u64 {
    height.saturating_add(REQUEST_LIFETIME_BLOCKS / 2)
}

/// Returns the maximum size, in bytes, of the argument of a call to this contract.
pub fn argument_max_bytes(chaincode: &str) -> u64 {
    if chaincode == GOVERNANCE {
        REQUEST_MAX_BYTES
    } else {
        ARGUMENT_MAX_BYTES
    }
}

macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident: $default:literal, $min:literal..=$max:literal;)*) => {
        /// The limits that the actors can change by a governance proposal.
        #[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub struct Limits { $($(#[$doc])* pub $name: u64,)* }

        impl Default for Limits {
            fn default() -> Self {
                Self { $($name: $default,)* }
            }
        }

        impl Limits {
            /// Checks all limits.
            ///
            /// # Errors
            /// A limit is outside its range.
            pub fn check(&self) -> Result<(), ConfigError> {
                $(if !($min..=$max).contains(&self.$name) {
                    return Err(ConfigError::Limit { name: stringify!($name), value: self.$name, min: $min, max: $max });
                })*
                Ok(())
            }
        }
    };
}

limits! {
    /// Maximum number of transactions in a block that has more than one envelope.
    block_max_transactions: 4000, 1..=100_000;
    /// Maximum time that a transaction waits for its block to fill, in milliseconds. With 0, the leader
    /// proposes a block as soon as the earlier blocks are final.
    block_timeout_ms: 500, 0..=60_000;
    /// How far a block's time may be ahead of a follower's clock, milliseconds.
    clock_drift_ms: 5000, 1000..=3_600_000;
    /// An event is marked late if its time differs from its block's by more than this, in milliseconds.
    collection_window_ms: 60_000, 1000..=86_400_000;
    /// Fuel limit of one contract call.
    fuel_per_call: 50_000_000, 1_000_000..=10_000_000_000;
    /// Maximum number of writes by the contract migrations in one block, and also by a whole preparation. The
    /// other limits on migrations and preparations are derived from this one.
    migration_writes: 1_000_000, 1..=16_000_000;
    /// How long batches of a replaced collector component are still accepted, in milliseconds of block time.
    collector_grace_ms: 3_600_000, 0..=2_592_000_000;
    /// Maximum time between two inventories of one collector, in milliseconds.
    inventory_interval_ms: 3_600_000, 1000..=31_536_000_000;
    /// The daily quota of one actor's collectors, in bytes. The actor's administrators and its peer have
    /// separate quotas of the same size. Each transaction, and each entry that it writes, counts 256 bytes
    /// extra. The quota refills at a constant rate.
    actor_daily_bytes: 8_589_934_592, 67_108_864..=1_125_899_906_842_624;
}

impl Limits {
    /// Maximum number of bytes written by the contract migrations in one block, and also by a whole
    /// preparation.
    pub fn migration_write_bytes(&self) -> u64 {
        self.migration_writes.saturating_mul(256)
    }

    /// Fuel limit of a migration, which runs once when a contract is replaced.
    pub fn migration_fuel(&self) -> u64 {
        self.migration_writes
            .saturating_mul(20_000)
            .max(self.fuel_per_call)
    }

    /// Fuel limit of one step of a new contract version's preparation. Each block runs one step.
    pub fn preparation_fuel(&self) -> u64 {
        self.fuel_per_call / 5 * 2
    }

    /// Maximum number of steps of a preparation.
    pub fn preparation_steps(&self) -> u64 {
        (self.migration_writes / 10).max(100)
    }
}
