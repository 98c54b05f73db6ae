//! Proofs about the ledger, which anyone can verify with the genesis alone (docs/spec/proofs.md).
//!
//! Every proof is verified against an [`Anchor`]: the genesis, and the [`ConfigChange`]s learned since. The
//! anchor gives each height's voters, whose signatures make a header final. Merkle paths lead from that
//! header to the proven fact.
//!
//! ```text
//! genesis ─► ConfigChange ─► ... ─► FinalHeaderProof
//!                                     ├─ transactions_root ─► Receipt, OutcomeProof
//!                                     └─ state_root ────────► StateValueProof, LogPageProof,
//!                                                             SenderHeadProof, AncestryProof
//! ```
//!
//! [`Evidence`] proves that a member has signed two conflicting messages. An [`Auditor`] checks a whole
//! ledger, and a [`Report`] summarises a peer's ledger for a resume.

mod ancestry;
mod anchor;
mod auditor;
mod collector_approval;
mod config_change;
mod config_version;
mod error;
mod evidence;
mod final_header;
mod log_page;
mod outcome;
mod receipt;
mod report;
mod sender_head;
mod state_value;

pub use crate::state::{MapProof, perfect_root, prove_range, prove_range_with, verify_range};
pub use ancestry::{AncestryProof, HeaderRange};
pub use anchor::Anchor;
pub use auditor::{AuditError, Auditor};
pub use collector_approval::{CollectorApproval, last_collector_change};
pub use config_change::{ConfigChange, KnownChange};
pub use config_version::ConfigVersion;
pub use error::ProofError;
pub use evidence::{Equivocation, Evidence, Signed};
pub use final_header::{FinalHeader, FinalHeaderProof, WINDOW};
pub use log_page::{LogPage, LogPageProof, PageEntry};
pub use outcome::OutcomeProof;
pub use receipt::{Receipt, Subject, VerifiedTransaction};
pub use report::{REPORTED_HEADERS, Report};
pub use sender_head::SenderHeadProof;
pub use state_value::StateValueProof;
