//! Decides which peer serves a call.
//!
//! [`failover`] tries a call at each [`link`] of the [`roster`] in turn, each within a [`timeout`]. When
//! peers are unreachable or untrusted, an [`introduction`] fetches proven configuration changes, which update
//! the roster.

pub(crate) mod failover;
pub(crate) mod introduction;
pub(crate) mod link;
pub(crate) mod options;
pub(crate) mod roster;
pub(crate) mod timeout;
