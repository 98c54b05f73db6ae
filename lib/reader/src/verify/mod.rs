//! Fetches answers from an untrusted [`Source`], and verifies them.
//!
//! A [`Verifier`] checks that each answer has a valid proof up to a final block, that it answers the request,
//! and that the block belongs to the chain of the [`Checkpoint`]. It learns configuration changes when a
//! proof needs them. Most reads are of append-only logs: whole, in ranges, or as a cached [`Summary`].

mod answers;
mod block_bounds;
mod chained;
mod checkpoint;
mod configurations;
mod growth;
mod log_pages;
mod log_ranges;
mod pieces;
mod shared_pages;
mod source;
mod stored_page;
mod summary;
mod verifier;

pub use answers::{Answers, RecordingSource};
pub use block_bounds::{BlockBound, Holes, Surroundings};
pub use chained::Chained;
pub use checkpoint::Checkpoint;
pub use configurations::{actors_of, learn_changes, learn_changes_from};
pub use growth::{SeenLog, SeenLogs};
pub use log_pages::{LogPages, Page};
pub use log_ranges::SHORT_LOGS_AT_ONCE;
pub use shared_pages::SharedPages;
pub use source::{Heights, SentBlock, SentCode, SentHead, Source};
pub use summary::{Summary, VerifiedCache};
pub use verifier::{LogRead, OnProgress, SenderPlace, Verifier};
