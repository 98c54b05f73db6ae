//! What two actors say about money, as the contract `billing` keeps it (docs/spec/billing.md).
//!
//! An issuer proposes a [`Tariff`], its customer agrees, the issuer issues statements, and the customer
//! accepts or disputes them. All of that about one tariff is one list on the ledger, an [`Exchange`]. The
//! contract and every reader apply the same rules to it.

mod calendar;
mod exchange;
mod exclusions;
mod tariff;

pub use calendar::Calendar;
pub use exchange::{Deed, Exchange, Issued, Message, Place, Refused, StatementState, VersionState};
pub use exclusions::{Exclusion, Exclusions};
pub use tariff::{Basis, Bills, Extra, Invoice, Party, Rate, Rounding, Tariff, Tax, Tier, Unit};

/// The member roles that may send messages about tariffs and statements.
pub const ROLES: [&str; 2] = ["admin", "finance"];
/// Maximum number of one issuer's tariffs that one customer has neither agreed to nor declined. This limits
/// spam, since any actor can propose a tariff to any other.
pub const MAX_UNANSWERED: u32 = 16;
/// Maximum number of a tariff's versions that are proposed since the customer's last answer.
pub const MAX_OPEN_VERSIONS: usize = 8;
/// Maximum size of a message, in bytes. It protects the customer, who must read every message.
pub const MAX_MESSAGE: usize = 64 << 10;
/// Maximum bytes of messages that each side may send about one tariff. Every statement file contains all of
/// the tariff's messages, so neither side may inflate them.
pub const MAX_SAID: u32 = 16 << 20;
/// Overhead in bytes that each message counts towards [`MAX_SAID`], besides its own size.
pub const EACH_MESSAGE: u32 = 256;

/// Names of the billing contract's logs.
pub mod logs {
    /// Names the log of the tariffs that an actor issues or pays. Its entries are `ISSUER/NAME`, in the order
    /// of first proposal.
    pub fn tariffs(actor: &str) -> Vec<u8> {
        ["tariffs/", actor].concat().into_bytes()
    }

    /// Names the log of all messages about one tariff.
    pub fn exchange(issuer: &str, tariff: &str) -> Vec<u8> {
        ["exchange/", issuer, "/", tariff].concat().into_bytes()
    }
}
