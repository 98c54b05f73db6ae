//! The bounds that every peer enforces alike (docs/spec/README.md, "Configuration and genesis").
//!
//! The actors agree on the [`Limits`]. The constants are part of the format, so a signed batch stays acceptable for ever. The bounds on
//! a contract's memory, output and writes belong to the engine profile.

use crate::config::ConfigError;
use crate::governance::{GOVERNANCE, PROPOSAL_MAX_BYTES};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Most bytes of envelopes in a block. Certificates and results can make a block 18 times as large, and it must fit into a message of 64 MiB.
pub const BLOCK_MAX_BYTES: u64 = 2 << 20;
/// Most transactions in a batch.
pub const BATCH_MAX_TRANSACTIONS: u64 = 500;
/// Most bytes of a batch.
pub const BATCH_MAX_BYTES: u64 = 1 << 20;
/// Most bytes of a call's argument, except for a governance proposal.
pub const ARGUMENT_MAX_BYTES: u64 = 256 << 10;
/// Most bytes of a contract's component.
pub const COMPONENT_MAX_BYTES: u64 = 4 << 20;
/// Most bytes of a request's argument: a governance proposal brings its components.
pub const REQUEST_MAX_BYTES: u64 = COMPONENT_MAX_BYTES + PROPOSAL_MAX_BYTES;
/// How far ahead a request's last height may lie, blocks.
pub const REQUEST_LIFETIME_BLOCKS: u64 = 100_000;
/// The same for a governance proposal. People have to read it, and a busy network makes many blocks a day.
pub const PROPOSAL_LIFETIME_BLOCKS: u64 = 1_000_000;

/// The last height to give a request that is signed at `height`. It is half of the lifetime ahead, because the peer that judges the
/// request may be behind.
pub fn request_expiry(height: u64) -> u64 {
    height.saturating_add(REQUEST_LIFETIME_BLOCKS / 2)
}

/// Most bytes of the argument of a call to this chaincode.
pub fn argument_max_bytes(chaincode: &str) -> u64 {
    if chaincode == GOVERNANCE {
        REQUEST_MAX_BYTES
    } else {
        ARGUMENT_MAX_BYTES
    }
}

macro_rules! limits {
    ($($(#[$doc:meta])* $name:ident: $default:literal, $min:literal..=$max:literal;)*) => {
        /// The bounds that the actors can change together.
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
    /// Most transactions in a block of several envelopes.
    block_max_transactions: 4000, 1..=100_000;
    /// Longest wait of a transaction for its block to fill, milliseconds. With 0 a block is cut as soon as those before it are final.
    block_timeout_ms: 500, 0..=60_000;
    /// How far a block's time may be ahead of a follower's clock, milliseconds.
    clock_drift_ms: 5000, 1000..=3_600_000;
    /// An event is marked late if its time is further from its block's, milliseconds.
    collection_window_ms: 60_000, 1000..=86_400_000;
    /// Fuel of one call to a contract.
    fuel_per_call: 50_000_000, 1_000_000..=10_000_000_000;
    /// Most writes of one block's migrations, and of a whole preparation. Their other bounds grow with it.
    migration_writes: 1_000_000, 1..=16_000_000;
    /// How long batches of the collectors' previous component are still accepted, milliseconds of block time.
    collector_grace_ms: 3_600_000, 0..=2_592_000_000;
    /// Longest time between two inventories of one collector, milliseconds.
    inventory_interval_ms: 3_600_000, 1000..=31_536_000_000;
    /// Most bytes that one actor's collectors may put on the ledger in a day. Its admins and its peer may put as many each. Each
    /// transaction, and each entry that it writes, counts 256 more. The quota refills evenly.
    actor_daily_bytes: 8_589_934_592, 67_108_864..=1_125_899_906_842_624;
}

impl Limits {
    /// Most bytes that one block's migrations write, and a whole preparation.
    pub fn migration_write_bytes(&self) -> u64 {
        self.migration_writes.saturating_mul(256)
    }

    /// Fuel of a migration, which runs once when a contract is replaced.
    pub fn migration_fuel(&self) -> u64 {
        self.migration_writes
            .saturating_mul(20_000)
            .max(self.fuel_per_call)
    }

    /// Fuel of one step of a preparation. Each block runs one.
    pub fn preparation_fuel(&self) -> u64 {
        self.fuel_per_call / 5 * 2
    }

    /// Most steps of a preparation.
    pub fn preparation_steps(&self) -> u64 {
        (self.migration_writes / 10).max(100)
    }
}
