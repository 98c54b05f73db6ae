//! What this peer is about to execute, and what it remembers of the other peers' questions and answers.

use e2l_ledger::{Digest, SignedProposal};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// See the module. Peers are named by their Raft ids.
pub struct Intentions {
    run: Mutex<Run>,
    /// The highest height that each peer has asked about.
    asked: Mutex<BTreeMap<u64, u64>>,
    /// A height that any peer may have asked about before this process began.
    asked_before: u64,
    /// Peers whose last answer did not come in time.
    silent: Mutex<BTreeSet<u64>>,
}

/// Committed proposals of consecutive heights, without their envelopes. Some may be executed already.
#[derive(Default)]
struct Run {
    proposals: Arc<[SignedProposal]>,
    /// Digests of the proposals that no other peer contests.
    cleared: Vec<Digest>,
}

impl Intentions {
    /// Those of a peer that starts with this newest height.
    pub fn new(newest: u64) -> Self {
        Self {
            run: Mutex::default(),
            asked: Mutex::default(),
            asked_before: newest.saturating_add(1),
            silent: Mutex::default(),
        }
    }

    /// Shows these proposals to every peer that asks from now on.
    pub(super) fn publish(&self, proposals: &[SignedProposal]) {
        *self.run.lock() = Run {
            proposals: proposals.into(),
            cleared: Vec::new(),
        };
    }

    /// The published proposals with these digests may be executed.
    pub(super) fn clear(&self, digests: Vec<Digest>) {
        self.run.lock().cleared = digests;
    }

    /// Whether a proposal may be executed.
    pub fn is_cleared(&self, digest: &Digest) -> bool {
        self.run.lock().cleared.contains(digest)
    }

    /// Nothing more of what is published will be executed.
    pub fn withdraw(&self) {
        self.publish(&[]);
    }

    /// No block comes of the entry with this index. If its proposal is published, none comes of the later ones either.
    pub fn on_void(&self, index: u64) {
        let run = self.run.lock().proposals.clone();
        if run.iter().any(|proposal| proposal.header.raft_index == index) {
            self.withdraw();
        }
    }

    /// Notes that a peer asks about heights up to this one, and returns what is published. The note comes first: either that
    /// peer sees the next run, or this peer sees the note when it publishes the run.
    pub(super) fn on_question(&self, peer: u64, height: u64) -> Arc<[SignedProposal]> {
        let mut asked = self.asked.lock();
        let highest = asked.entry(peer).or_default();
        *highest = height.max(*highest);
        drop(asked);
        self.on_answer(peer, true);
        self.run.lock().proposals.clone()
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
