//! The subscription to live events, which either proves that it missed nothing or records a gap.
//!
//! The [`reader`] task first reads the [`backlog`] of past events, as far back as [`history`] says, and
//! searches it for the last event read. The task then subscribes, and hands the stream to the [`follower`]
//! thread. That thread parses lines in a [`batch`]. It checks whether events were lost before the stream
//! began ([`overlap`]), or because it read too slowly ([`lag`]).

pub(super) mod backlog;
pub(super) mod batch;
pub(super) mod follower;
pub(super) mod history;
pub(super) mod lag;
pub(super) mod overlap;
pub(super) mod reader;
