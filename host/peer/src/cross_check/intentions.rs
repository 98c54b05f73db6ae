//! What this peer is about to execute or has just executed, and what it remembers of the other peers' questions and answers.

use e2l_ledger::proof::Signed;
use e2l_ledger::{Digest, ProposalHeader};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How many executed proposals are kept, so that questions about them need no disk.
const KEPT: u64 = 1024;
/// How long a peer's question shows what it may have executed. By then its acknowledgement has come, if it runs.
const QUESTION_COUNTS: Duration = Duration::from_secs(60);
/// Most heights of one peer's questions that are remembered.
const ASKED_HEIGHTS: usize = 2 * super::MAX_RUN;

/// A committed proposal, ready to be shown to another peer.
pub(super) struct Intention {
    pub digest: Digest,
    pub signed: Signed<ProposalHeader>,
}

/// See the module. Peers are named by their Raft ids.
pub struct Intentions {
    published: Mutex<Published>,
    asked: Mutex<BTreeMap<u64, Asked>>,
    /// A height that any peer may have asked about before this process began.
    asked_before: u64,
    /// Whether each peer's last answer has come in time. A peer that was not asked yet has no entry.
    answers: Mutex<BTreeMap<u64, bool>>,
}

/// What one peer has asked about.
struct Asked {
    /// The highest height of all its questions.
    highest: u64,
    /// The proposals of its last questions, by height.
    proposals: BTreeMap<u64, Digest>,
    /// When it last asked.
    at: Instant,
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
            answers: Mutex::default(),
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

    /// Notes that a peer asks about these proposals, by height. Call it before [`at`](Self::at): either that peer then sees the next
    /// run, or this peer sees the note when it publishes the run.
    pub(super) fn on_question(&self, peer: u64, proposals: BTreeMap<u64, Digest>) {
        let (Some(first), Some(last)) = (proposals.keys().next(), proposals.keys().next_back()) else {
            return;
        };
        let (mut asked, at) = (self.asked.lock(), Instant::now());
        let asked = asked.entry(peer).or_insert_with(|| Asked {
            highest: 0,
            proposals: BTreeMap::new(),
            at,
        });
        (asked.highest, asked.at) = (asked.highest.max(*last), at);
        // It has executed those below, and has withdrawn the others.
        asked.proposals.split_off(first);
        asked.proposals.extend(proposals);
        while asked.proposals.len() > ASKED_HEIGHTS {
            asked.proposals.pop_first();
        }
    }

    /// Forgets which proposals a peer has asked about. It was waited for in vain, and may be a liar that has gone.
    pub(super) fn forget_questions(&self, peer: u64) {
        if let Some(asked) = self.asked.lock().get_mut(&peer) {
            asked.proposals.clear();
        }
    }

    /// Forgets the questions of former peers once they no longer count. `is_former` takes a Raft id.
    pub fn forget_old_questions(&self, is_former: impl Fn(u64) -> bool, now: Instant) {
        self.asked
            .lock()
            .retain(|peer, asked| now < asked.at + QUESTION_COUNTS || !is_former(*peer));
    }

    /// Whether a peer has lately asked about other proposals than these, from `height` on. It may have executed them and crashed.
    pub(super) fn has_asked_about_rival(&self, peer: u64, height: u64, own: &[Digest]) -> bool {
        let asked = self.asked.lock();
        let recent = asked
            .get(&peer)
            .filter(|asked| asked.at.elapsed() < QUESTION_COUNTS);
        recent.is_some_and(|asked| {
            (height..)
                .zip(own)
                .any(|(height, own)| asked.proposals.get(&height).is_some_and(|other| other != own))
        })
    }

    /// Notes that a peer asks anything at all. It runs, so the next question waits for it.
    pub(super) fn on_sign_of_life(&self, peer: u64) {
        self.answers
            .lock()
            .entry(peer)
            .and_modify(|answers| *answers = true);
    }

    /// Whether a peer has asked about a height above this one.
    pub(super) fn has_asked_above(&self, peer: u64, height: u64) -> bool {
        self.asked_before > height
            || self
                .asked
                .lock()
                .get(&peer)
                .is_some_and(|asked| asked.highest > height)
    }

    /// Notes whether a peer has answered in time.
    pub(super) fn on_answer(&self, peer: u64, has_answered: bool) {
        self.answers.lock().insert(peer, has_answered);
    }

    /// Forgets which peers were silent. The next cross-check then waits for every peer, as it does after a start.
    pub fn forget_answers(&self) {
        self.answers.lock().clear();
    }

    /// Whether a peer has answered the last question, or has asked one since.
    pub fn has_answered(&self, peer: u64) -> bool {
        self.answers.lock().get(&peer) == Some(&true)
    }

    /// Whether a peer is not waited for.
    pub fn is_silent(&self, peer: u64) -> bool {
        self.answers.lock().get(&peer) == Some(&false)
    }

    /// Whether a peer is asked for the first time since this process began.
    pub(super) fn is_new(&self, peer: u64) -> bool {
        !self.answers.lock().contains_key(&peer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_questions_of_former_peers_are_forgotten() {
        let (intentions, before) = (Intentions::new(0), Instant::now());
        (1..=2).for_each(|peer| intentions.on_question(peer, [(9, Digest::ZERO)].into()));
        let remembered_at = |now| {
            intentions.forget_old_questions(|peer| peer == 1, now);
            [1, 2].map(|peer| intentions.has_asked_above(peer, 8))
        };
        assert_eq!(remembered_at(before), [true, true]);
        assert_eq!(remembered_at(Instant::now() + QUESTION_COUNTS), [false, true]);
    }
}
