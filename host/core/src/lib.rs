//! The rules of the peers' agreement. Pure: no clock, disk or network.
//!
//! Raft orders blocks and tolerates crashes. Safety does not depend on it, nor on any timer: it follows from
//! counting signatures (docs/decisions/0020-safety-by-counting.md). With `n` voters and a quorum of `q`, two
//! conflicting blocks are both final only if `2q − n` keys have signed both chains. An honest key signs one
//! chain.
//!
//! ```text
//!    Raft, fetched blocks            other peers
//!            │ may_execute               │ on_signature, on_proof
//!            ▼                           ▼
//!      ┌───────────┐  on_executed  ┌───────────┐  next_action   sync the signer file, sign,
//!      │   Chain   │──────────────►│  Replica  │──────────────► store a quorum certificate,
//!      └───────────┘               └───────────┘◄────────────── create a Raft group
//!                                                  complete
//! ```
//!
//! | rule | where |
//! |---|---|
//! | A key signs one chain, and syncs its signer file first. | [`SignerFile`] |
//! | A block is *final* with a quorum's signatures, and *sealed* with every voter's. | [`QuorumCertificate`] |
//! | A peer executes at most [`WINDOW`] blocks above its final one. | [`Replica::may_execute`] |
//! | Nobody executes above a change of the configuration before that block is final. | [`Replica::may_execute`] |
//! | Each configuration has a Raft group of its own. | [`Group`], [`Replica::group`] |
//! | A peer executes a fetched block only under a quorum certificate. | [`Replica::on_proof`] |
//! | A peer halts for a conflicting quorum certificate, never for one signature. | [`Halt`] |
//! | Conflicting quorum certificates name the keys that have signed both. | [`FinalityProof::double_signers`] |
//! | Two thirds of the actors can resume a ledger from a block that each computes itself. | [`choose_base`] |
//!
//! The caller does all cryptography. It verifies each signature, and computes each header's digest, before it
//! passes them in. `tests/model` checks these rules in every state of small networks, with one resume. The
//! peer retires a key, and makes evidence of two certificates, with code of its own that works on files and
//! signatures.
//!
//! ```
//! use e2l_core::{Configuration, Key, Policy};
//! use e2l_ledger::Digest;
//!
//! let voter = |name: &str, byte| (name.to_owned(), Key(Digest([byte; 32])));
//! let configuration = Configuration {
//!     epoch: 0,
//!     voters: [voter("provider", 1), voter("developer", 2), voter("user", 3)].into(),
//!     policy: Policy::TwoThirds,
//! };
//! assert_eq!(configuration.quorum(), 2);
//! ```

mod certificate;
mod chain;
mod configuration;
mod replica;
mod resume;
mod signer;
mod tally;

pub use certificate::{FinalityProof, InvalidProof, QuorumCertificate};
pub use chain::{BlockId, Chain, Group, Header};
pub use configuration::{Configuration, Key};
pub use e2l_ledger::Policy;
pub use e2l_ledger::proof::WINDOW;
pub use replica::{Action, Halt, Refusal, Replica, Source, Stored, Verdict};
pub use resume::{Report, ResumeError, choose_base};
pub use signer::SignerFile;
