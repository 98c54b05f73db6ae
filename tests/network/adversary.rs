//! A malicious peer, built from our own code and with the good certificate of an actor, leads two honest ones: they
//! make no conflicting blocks final while they hear each other, sealed ones never, and prove who lied.

mod aftermath;
mod backdated_blocks;
mod backdated_changes;
mod change_pages;
mod claims;
mod copies;
mod engine_change;
mod equivocation;
mod lagging_dispute;
mod leaving;
mod leftovers;
mod malicious_peer;
mod messages;
mod outgoing;
mod outvoted;
mod padded_changes;
mod padded_votes;
mod proven_change;
mod quotas;
mod restarts;
mod retired_keys;
mod split_logs;
mod stage;
mod stalling;
mod stuck;
mod times;
mod two_faced;
mod unprovable;
mod withholding;
