//! The client side. A [`Target`](crate::Target) names a peer, and a [`Channel`](crate::Channel) keeps one
//! connection to it, reconnecting when a call needs that.

pub(crate) mod channel;
pub(crate) mod target;
pub(crate) mod watched_stream;
