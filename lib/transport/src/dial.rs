//! The calling side. A [`Target`](crate::Target) names a peer, and a [`Channel`](crate::Channel) connects to it again whenever a call needs that.

pub(crate) mod channel;
pub(crate) mod target;
pub(crate) mod watched_stream;
