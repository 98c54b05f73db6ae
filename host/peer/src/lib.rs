//! The daemon an actor runs: takes envelopes, orders them with the other actors' peers, executes, endorses,
//! stores and serves them.
//!
//! | part | what it does |
//! |---|---|
//! | [`Peer`] | puts everything together; `daemon` runs it as a process |
//! | `node` | what the parts share |
//! | `admission`, `pool`, `forwarder`, `proposer` | an envelope's way to the leader's proposal |
//! | `ordering` | the Raft group of the configuration in force |
//! | `application`, `chain`, `chain_thread`, `catch_up` | a proposal's way to a block |
//! | `lookahead`, `proposal_budget` | bounds on what a leader can leave behind |
//! | `agreement`, `votes_in`, `announcer`, `certificates` | a block's way to finality |
//! | `evidence`, `evidence_book` | conflicting signatures |
//! | `api`, `waiters`, `chain_query` | what callers see |
//! | `links`, `membership`, `join` | connections to other peers, who votes, and those that do not |
//! | `soundness`, `proofs`, `read_check`, `scrubber`, `repair`, `incident_log` | nothing unproven is served, and what is damaged is mended |
//! | `lookout`, `outlook`, `situation`, `silence`, `alarms`, `metrics` | what an operator is told |
//! | `open_ledger`, `restore`, `own_files` | a start after damage or a rollback |
//! | `resume` | this peer's part in `e2l network resume` |
//! | `program`, `engine`, `releases` | the command line; which release executes what the network has agreed on |

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod admission;
mod agreement;
mod alarms;
mod announcer;
mod api;
mod application;
mod backdating;
mod block_time;
mod catch_up;
mod certificates;
mod chain;
mod chain_query;
mod chain_thread;
mod clocks;
mod collector_code;
mod collectors;
mod components;
mod config_changes;
mod daemon;
mod decision_pace;
mod downloads;
mod engine;
mod evidence;
mod evidence_book;
mod fault;
mod fetched;
mod first_good;
mod forwarder;
mod header_tree;
mod incident;
mod incident_log;
mod index_check;
#[doc(hidden)]
pub mod inside;
mod join;
mod link;
mod links;
mod log_references;
mod log_roots;
mod lookahead;
mod lookout;
mod membership;
mod metrics;
mod moved_peers;
mod node;
mod off_workers;
pub mod offline;
mod open_ledger;
mod options;
mod ordering;
mod outlook;
mod own_files;
mod own_request;
mod peer;
mod pool;
mod program;
mod proofs;
mod proposal_budget;
mod proposal_cache;
mod proposer;
mod reach;
mod read_check;
mod releases;
mod repair;
mod restore;
mod resume;
mod rotation;
mod scrubber;
mod signed_tip;
mod signer_history;
mod silence;
mod situation;
mod soundness;
mod stale;
mod votes_in;
mod waiters;

pub use daemon::GRACE;
pub use e2l_store::wait_until_closed;
pub use engine::Engine;
pub use incident::Incident;
pub use options::{MovedPeer, OptionsError, PeerOptions, RaftSettings};
pub use peer::{Decisions, Peer};
pub use pool::PoolOptions;
pub use program::program;
pub use scrubber::ScrubOptions;
