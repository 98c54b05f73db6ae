//! The serving side. A connection passes four bounds before one of its calls runs:
//!
//! ```text
//! TCP ─► handshakes ─► fair_turns ─► admission ─► bounded ─► service
//!        per source    CPU for TLS   per member   per call
//! ```

pub(crate) mod admission;
pub(crate) mod bounded;
pub(crate) mod caller;
pub(crate) mod connection;
pub(crate) mod fair_turns;
pub(crate) mod handshakes;
pub(crate) mod incoming;
pub(crate) mod open_files;
pub(crate) mod serve;
