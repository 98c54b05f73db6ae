//! A malicious peer, built from our own code and with an actor's valid keys, leads two honest ones. They never seal
//! conflicting blocks, keep within their bounds, and prove who lied.

mod aftermath;
mod backdated_blocks;
mod changes;
mod claims;
mod copies;
mod engine_change;
mod equivocation;
mod fixture;
mod leaving;
mod leftovers;
mod malicious_peer;
mod messages;
mod outvoted;
mod quotas;
mod restarts;
mod stalling;
mod times;
mod window;
mod withholding;
