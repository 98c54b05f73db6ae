//! Three peers as processes, and everything that a network or a hostile member can send them: each is refused
//! with an error of its own, nothing of it is stored, and the peers go on.

mod batches;
mod caller;
mod fixture;
mod frames;
mod greed;
mod messages;
mod outsiders;
mod peers;
mod ports;
mod roles;

pub use fixture::issue;
