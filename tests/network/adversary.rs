//! A malicious peer, built from our own code and with an actor's valid certificate, leads two honest ones. They never seal
//! conflicting blocks, keep within their bounds, and prove who lied.

mod aftermath;
mod backdated_blocks;
mod backdated_changes;
mod change_pages;
mod claims;
mod copies;
mod engine_change;
mod equivocation;
mod leaving;
mod leftovers;
mod malicious_peer;
mod messages;
mod outgoing;
mod outvoted;
mod padded_changes;
mod quotas;
mod restarts;
mod retired_keys;
mod stage;
mod stalling;
mod times;
mod unprovable;
mod withholding;
