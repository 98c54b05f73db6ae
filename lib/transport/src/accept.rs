//! The server side. A connection passes four limits before one of its calls runs:
//!
//! ```text
//! TCP ─► handshakes ─► fair_queue ─► admission ─► call ─► service
//!        per source    CPU for TLS   per member   per call
//! ```

pub(crate) mod admission;
pub(crate) mod call;
pub(crate) mod caller;
pub(crate) mod connection;
pub(crate) mod fair_queue;
pub(crate) mod handshakes;
pub(crate) mod incoming;
pub(crate) mod limits;
pub(crate) mod serve;
