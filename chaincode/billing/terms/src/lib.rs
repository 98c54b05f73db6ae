//! What two actors say about money, as the contract `billing` keeps it (docs/spec/billing.md).
//!
//! An issuer proposes a [`Tariff`], its customer agrees, the issuer issues statements, and the customer accepts or disputes them. All of
//! that about one tariff is one list on the ledger, an [`Exchange`]. The contract and every reader apply the same rules to it.

mod calendar;
mod exchange;
mod exclusions;
mod tariff;

pub use calendar::Calendar;
pub use exchange::{Deed, Exchange, Issued, Message, Place, Refused, StatementState, VersionState};
pub use exclusions::{Exclusion, Exclusions};
pub use tariff::{Basis, Bills, Extra, Invoice, Party, Rate, Rounding, Tariff, Tax, Tier, Unit};

/// The roles whose members may speak about tariffs and statements.
pub const ROLES: [&str; 2] = ["admin", "finance"];
/// Most tariffs of one issuer that one customer has neither agreed to nor declined: anybody can propose tariffs to anybody.
pub const MAX_UNANSWERED: u32 = 16;
/// Most versions of a tariff after the last one that the customer has answered.
pub const MAX_OPEN_VERSIONS: usize = 8;
/// Most bytes of a message: its customer reads it, whether it wants to or not.
pub const MAX_MESSAGE: usize = 64 << 10;
/// Most bytes that each side may say about one tariff. Every statement file holds all that was said, so neither side may make it too large.
pub const MAX_SAID: u32 = 16 << 20;
/// What a message counts towards [`MAX_SAID`] besides its own bytes.
pub const EACH_MESSAGE: u32 = 256;

/// Names of the logs.
pub mod logs {
    /// The tariffs that an actor issues or is to pay, as `ISSUER/NAME`, in the order in which they were proposed first.
    pub fn tariffs(actor: &str) -> Vec<u8> {
        ["tariffs/", actor].concat().into_bytes()
    }

    /// All that was said about one tariff.
    pub fn exchange(issuer: &str, tariff: &str) -> Vec<u8> {
        ["exchange/", issuer, "/", tariff].concat().into_bytes()
    }
}
