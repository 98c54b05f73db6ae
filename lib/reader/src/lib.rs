//! Verified reading of the ledger. An answer is used only if it is proven from the genesis.
//!
//! ```text
//! Source ──proofs──► Verifier ──► blocks, receipts, logs, state values
//! untrusted          trusts the genesis and a checkpoint
//! ```
//!
//! - [`Source`] supplies the proofs: a gRPC client, a browser page, or the files of an export.
//! - [`Verifier`] requests them and checks each one. A failed check is an [`Unproven`] error.
//! - [`RecordingSource`] records a source's [`Answers`], which others can replay without a peer.
//! - [`proof_file`] stores one proof as JSON, which [`strict_json`] parses.
//! - [`EventRecord`] is an event in the form that all outputs show.
//!
//! Nothing here uses a clock, a disk or a network, so the same code runs in `e2l` and in a browser. All times
//! are nanoseconds since the Unix epoch, in UTC.
//!
//! ```
//! use e2l_reader::{Source, Verifier};
//!
//! async fn length<S: Source>(verifier: &Verifier<S>, log: &[u8]) -> Result<usize, S::Error> {
//!     // An omitted, added or altered entry is an error.
//!     Ok(verifier.log("eventdb", log).await?.entries.len())
//! }
//! ```

mod event_record;
mod member_name;
pub mod proof_file;
mod read_limit;
pub mod strict_json;
mod unproven;
mod verify;

pub use event_record::{EVENT_FIELDS, Endorsers, EventOrigin, EventRecord, lateness, nano_of, rfc3339};
pub use member_name::{actor_of, is_by, is_sender};
pub use read_limit::{ENTRY_BYTES, MemoryUse, decoded_size};
pub use unproven::Unproven;
pub use verify::{
    Answers, BlockBound, Chained, Checkpoint, Heights, Holes, LogPages, LogRead, OnProgress, Page,
    RecordingSource, SHORT_LOGS_AT_ONCE, SeenLog, SeenLogs, SenderPlace, SentBlock, SentCode, SentHead,
    SharedPages, Source, Summary, Surroundings, VerifiedCache, Verifier, actors_of, learn_changes,
    learn_changes_from,
};
