//! What this peer is about to execute, and what it remembers of the other peers' questions and answers.

use e2l_ledger::SignedProposal;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// See the module. Peers are named by their Raft ids.
pub struct Intentions {
    /// Proposals of consecutive heights, without their envelopes.
    run: Mutex<Arc<[SignedProposal]>>,
    /// The highest height that each peer has asked about.
    asked: Mutex<BTreeMap<u64, u64>>,
    /// A height that any peer may have asked about before this process began.
    asked_before: u64,
    /// Peers whose last answer did not come in time.
    silent: Mutex<BTreeSet<u64>>,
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
    pub(super) fn publish(&self, run: Vec<SignedProposal>) {
        *self.run.lock() = run.into();
    }

    /// The proposals are executed, or will not be.
    pub fn withdraw(&self) {
        self.publish(Vec::new());
    }

    /// Notes that a peer asks about heights up to this one, and returns what is published. The note comes first: either that
    /// peer sees the next run, or this peer sees the note when it publishes the run.
    pub(super) fn on_question(&self, peer: u64, height: u64) -> Arc<[SignedProposal]> {
        let mut asked = self.asked.lock();
        let highest = asked.entry(peer).or_default();
        *highest = height.max(*highest);
        drop(asked);
        self.on_answer(peer, true);
        self.run.lock().clone()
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
