//! Verified reading. A peer's answer counts only as far as it is proven from the genesis.
//!
//! - [`Source`]: who sends answers. The gRPC client is one, the proofs in an export are another.
//! - [`Verifier`]: reads from a source, and checks every proof.
//! - [`Answers`]: what a source has sent, kept so that others can check it with no peer.
//! - [`proof_file`]: one proof as JSON, which [`strict_json`] reads.
//! - [`EventRecord`]: an event of the ledger as every output shows it.
//!
//! ```
//! use e2l_reader::{Source, Verifier};
//!
//! async fn length<S: Source>(verifier: &Verifier<S>, log: &[u8]) -> Result<usize, S::Error> {
//!     // An omitted, added or altered entry is an error.
//!     Ok(verifier.log("eventdb", log).await?.entries.len())
//! }
//! ```
//!
//! Nothing here knows a clock, a disk or a network, so the same code runs in `e2l` and in a browser. All times are nanoseconds since the Unix
//! epoch, in UTC.

mod member_name;
pub mod proof_file;
mod read_limit;
mod record;
pub mod strict_json;
mod verify;

pub use member_name::{actor_of, is_by};
pub use read_limit::{ENTRY_BYTES, MemoryUse, decoded_size};
pub use record::{EVENT_FIELDS, Endorsers, EventRecord, Place, lateness, nano_of, rfc3339};
pub use verify::{
    Answers, Chained, Checkpoint, Heights, Keeping, LogPages, LogRead, Page, SHORT_LOGS_AT_ONCE, SenderPlace,
    SentBlock, SentCode, SentHead, Shelf, Source, Summary, Unproven, Verifier, actors_of, is_sender,
    learn_changes, learn_changes_from,
};
