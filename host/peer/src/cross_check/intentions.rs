//! What this peer is about to execute or has just executed, and what it remembers of the other peers' questions and answers.

use e2l_ledger::proof::Signed;
use e2l_ledger::{Digest, ProposalHeader};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// How many executed proposals are kept, so that questions about them need no disk.
const KEPT: u64 = 1024;

/// A committed proposal, ready to be shown to another peer.
pub(super) struct Intention {
    pub digest: Digest,
    pub signed: Signed<ProposalHeader>,
}

/// See the module. Peers are named by their Raft ids.
pub struct Intentions {
    published: Mutex<Published>,
    /// The highest height that each peer has asked about.
    asked: Mutex<BTreeMap<u64, u64>>,
    /// A height that any peer may have asked about before this process began.
    asked_before: u64,
    /// Peers whose last answer did not come in time.
    silent: Mutex<BTreeSet<u64>>,
}

#[derive(Default)]
struct Published {
    /// By height.
    proposals: BTreeMap<u64, Arc<Intention>>,
    /// Digests of the proposals that no other peer contests.
    cleared: Vec<Digest>,
}

impl Intentions {
    /// Starts with nothing published. `newest` is the height of the ledger's newest block.
    pub fn new(newest: u64) -> Self {
        Self {
            published: Mutex::default(),
            asked: Mutex::default(),
            asked_before: newest.saturating_add(1),
            silent: Mutex::default(),
        }
    }

    /// Shows these proposals to every peer that asks, in place of all others above the newest height. None of them is cleared.
    pub(super) fn publish(&self, newest: u64, run: &[Arc<Intention>]) {
        let mut published = self.published.lock();
        let Published { proposals, cleared } = &mut *published;
        cleared.clear();
        proposals.split_off(&newest.saturating_add(1));
        while proposals
            .first_key_value()
            .is_some_and(|(height, _)| height + KEPT <= newest)
        {
            proposals.pop_first();
        }
        proposals.extend(
            run.iter()
                .map(|next| (next.signed.statement.height, next.clone())),
        );
    }

    /// The published proposals with these digests may be executed.
    pub(super) fn clear(&self, digests: Vec<Digest>) {
        self.published.lock().cleared = digests;
    }

    /// Whether a proposal may be executed.
    pub fn is_cleared(&self, digest: &Digest) -> bool {
        self.published.lock().cleared.contains(digest)
    }

    /// Whether a proposal for this height may be executed.
    pub fn is_cleared_at(&self, height: u64) -> bool {
        self.at(height).is_some_and(|next| self.is_cleared(&next.digest))
    }

    /// Nothing that is published above the newest height will be executed.
    pub fn withdraw(&self, newest: u64) {
        self.publish(newest, &[]);
    }

    /// No block comes of the entry with this index. If it has the next published proposal, none comes of the later ones either.
    pub fn on_void(&self, newest: u64, index: u64) {
        if self
            .at(newest + 1)
            .is_some_and(|next| next.signed.statement.raft_index == index)
        {
            self.withdraw(newest);
        }
    }

    /// What is published for a height. A fetched block may have taken its place.
    pub(super) fn at(&self, height: u64) -> Option<Arc<Intention>> {
        self.published.lock().proposals.get(&height).cloned()
    }

    /// Notes that a peer asks about heights up to this one. Call it before [`at`](Self::at): either that peer then sees the next
    /// run, or this peer sees the note when it publishes the run.
    pub(super) fn on_question(&self, peer: u64, height: u64) {
        let mut asked = self.asked.lock();
        let highest = asked.entry(peer).or_default();
        *highest = height.max(*highest);
        drop(asked);
        self.on_answer(peer, true);
    }

    /// Whether a peer has asked about a height above this one.
    pub(super) fn has_asked_above(&self, peer: u64, height: u64) -> bool {
        self.asked_before > height || self.asked.lock().get(&peer).is_some_and(|asked| *asked > height)
    }

    /// Notes whether a peer has answered in time.
    pub(super) fn on_answer(&self, peer: u64, has_answered: bool) {
        let mut silent = self.silent.lock();
        if has_answered {
            silent.remove(&peer);
        } else {
            silent.insert(peer);
        }
    }

    /// Whether a peer is not waited for.
    pub(super) fn is_silent(&self, peer: u64) -> bool {
        self.silent.lock().contains(&peer)
    }
}
