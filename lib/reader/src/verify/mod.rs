//! What a peer says of the ledger, proven against a genesis.

mod answers;
mod chained;
mod checkpoint;
mod configurations;
mod log_pages;
mod log_parts;
mod short_logs;
mod source;
mod summary;
mod unproven;
mod verifier;

pub use answers::{Answers, Keeping};
pub use chained::Chained;
pub use checkpoint::Checkpoint;
pub use configurations::{actors_of, learn_changes, learn_changes_from};
pub use log_pages::{LogPages, Page};
pub use short_logs::SHORT_LOGS_AT_ONCE;
pub use source::{Heights, SentBlock, SentCode, SentHead, Source};
pub use summary::Shelf;
pub use summary::{Summary, is_sender};
pub use unproven::Unproven;
pub use verifier::{LogRead, SenderPlace, Verifier};
