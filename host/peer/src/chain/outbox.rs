//! This peer's newest votes, queued for announcing to the other peers.

use bytes::Bytes;
use e2l_ledger::{Canonical, SignedVote};
use std::collections::VecDeque;
use tokio::sync::watch;

/// Most votes that are kept. Another peer that has missed more votes fetches quorum certificates instead.
pub const MAX_OUTBOX_VOTES: usize = 512;

/// The canonical encodings of the votes, by ascending height.
#[derive(Default)]
pub struct Outbox(watch::Sender<VecDeque<(u64, Bytes)>>);

impl Outbox {
    pub(super) fn push(&self, vote: &SignedVote) {
        self.0.send_modify(|votes| {
            votes.push_back((vote.vote.height, vote.encode().into()));
            if votes.len() > MAX_OUTBOX_VOTES {
                votes.pop_front();
            }
        });
    }

    /// Returns the first `limit` votes above `height`, each with its height.
    pub fn above(&self, height: u64, limit: usize) -> Vec<(u64, Bytes)> {
        let votes = self.0.borrow();
        let first = votes.partition_point(|(at, _)| *at <= height);
        votes.range(first..).take(limit).cloned().collect()
    }

    /// Returns the newest vote, with its height.
    pub fn newest(&self) -> Option<(u64, Bytes)> {
        self.0.borrow().back().cloned()
    }

    /// Waits until there is a vote above a height.
    pub async fn wait_above(&self, height: u64) {
        let is_above = |votes: &VecDeque<(u64, Bytes)>| votes.back().is_some_and(|(at, _)| *at > height);
        // The sender is a part of `self`, so the channel stays open.
        let _ = self.0.subscribe().wait_for(is_above).await;
    }
}
