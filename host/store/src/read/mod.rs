//! Reads the ledger through a [`View`](view::View), a snapshot as of one block.
//!
//! [`view`] reads blocks and indexes, [`state`] reads values, and [`logs`] reads log entries. Blocks are
//! verified against the header chain, and values against the state root.

pub(crate) mod caches;
pub(crate) mod logs;
pub(crate) mod origins;
pub(crate) mod state;
pub(crate) mod view;
