//! The daemon an actor runs: takes envelopes, orders them with the other actors' peers, executes, endorses,
//! stores and serves them.
//!
//! | part | what it does |
//! |---|---|
//! | [`Peer`] | puts everything together; `daemon` runs it as a process |
//! | `node` | what the parts share |
//! | `admission`, `pool`, `forwarder`, `proposer` | an envelope's way to the leader's proposal |
//! | `application`, `chain`, `chain_thread`, `catch_up` | a proposal's way to a block |
//! | `cross_check`, `mend_log`, `unproven_blocks`, `unfinal`, `proposal_budget` | what a leader that lies cannot leave behind |
//! | `finality`, `vote_log`, `votes_in`, `announcer`, `standpoint` | a block's way to finality |
//! | `inquiry`, `evidence`, `evidence_book`, `dispute`, `dispute_book`, `lone_dispute` | who told two stories, and what comes of it |
//! | `api`, `waiters`, `chain_query` | what callers see |
//! | `election`, `told_standing` | who has voted for a leader |
//! | `links`, `membership`, `join` | connections to other peers, who votes, and those that do not |
//! | `soundness`, `proofs`, `read_check`, `scrubber`, `repair`, `incident_log` | nothing unproven is served, and what is damaged is mended |
//! | `lookout`, `outlook`, `situation`, `silence`, `alarms`, `metrics` | what an operator is told |
//! | `open_ledger`, `restore`, `standing`, `take_part` | a start after damage or a rollback |
//! | `program`, `engine`, `releases` | the command line; which release executes what the network has agreed on |

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod absence;
mod admission;
mod alarms;
mod announcer;
mod api;
mod application;
mod backdating;
mod below_change;
mod block_time;
mod catch_up;
mod chain;
mod chain_query;
mod chain_thread;
mod change_proofs;
mod clocks;
mod collector_code;
mod collectors;
mod components;
mod config_changes;
mod cross_check;
mod daemon;
mod decision_pace;
mod dispute;
mod dispute_book;
mod divergence;
mod downloads;
mod election;
mod endorsement_history;
mod engine;
mod evidence;
mod evidence_book;
mod evidence_queue;
mod fault;
mod fetched;
mod finality;
mod finalizing_votes;
mod first_good;
mod forwarder;
mod header_tree;
mod heard_votes;
mod incident;
mod incident_log;
mod index_check;
mod inquiry;
#[doc(hidden)]
pub mod inside;
mod join;
mod left_out;
mod link;
mod links;
mod log_references;
mod log_roots;
mod lone_dispute;
mod long_proofs;
mod lookahead;
mod lookout;
mod lost_data;
mod membership;
mod mend_log;
mod metrics;
mod missed_proofs;
mod moved_peers;
mod node;
mod obsolete_votes;
mod off_workers;
pub mod offline;
mod open_ledger;
mod options;
mod outlook;
mod own_request;
mod peer;
mod pinned_blocks;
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
mod retired_keys;
mod rotation;
mod scattered_votes;
mod scrubber;
mod short_proofs;
mod signed_ahead;
mod signed_tip;
mod signer_history;
mod silence;
mod situation;
mod soundness;
mod stale;
mod standing;
mod standpoint;
mod take_part;
mod told_standing;
mod unfinal;
mod unfinal_changes;
mod unproven_blocks;
mod vote_copies;
mod vote_list;
mod vote_log;
mod votes_in;
mod waiters;
mod withheld;

pub use daemon::GRACE;
pub use e2l_store::wait_until_closed;
pub use engine::Engine;
pub use finality::{Disputed, Divergence, Finality, Own, SUSPECT_AFTER};
pub use incident::Incident;
pub use options::{MovedPeer, OptionsError, PeerOptions, RaftSettings};
pub use peer::{Decisions, Peer};
pub use pool::PoolOptions;
pub use program::program;
pub use scrubber::ScrubOptions;
