//! Selects events from blocks.
//!
//! [`block`] applies a [`filter`] to one block. Peers use it to serve events, and [`verified`] uses it on
//! blocks whose proofs it has checked.

pub(crate) mod block;
pub(crate) mod filter;
pub(crate) mod verified;
