//! What a [`RaftNode`](crate::RaftNode) needs from its host, and what it reports back.
//!
//! The host provides an [`Application`](crate::Application), a [`Transport`](crate::Transport) and a
//! [`Scheduler`](crate::Scheduler), and watches the [`Leadership`](crate::Leadership).

pub(crate) mod application;
pub(crate) mod error;
pub(crate) mod leadership;
pub(crate) mod options;
pub(crate) mod scheduler;
pub(crate) mod transport;
