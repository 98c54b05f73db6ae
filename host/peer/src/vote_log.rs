//! This peer's own newest votes, in order, for whoever has not heard them.

use bytes::Bytes;
use e2l_identity::Identity;
use e2l_ledger::{Canonical, SignedVote, Signer, Vote};
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use tokio::sync::watch;

/// Votes kept: a peer that missed more hears the newest, which cover all below.
pub const KEPT: usize = 512;

struct Told {
    number: u64,
    vote: Vote,
    signed: Bytes,
}

struct Log {
    votes: VecDeque<Told>,
    /// All of them are signed with this one's key: one message has one certificate.
    signer: Arc<Identity>,
}

impl Log {
    fn push(&mut self, vote: SignedVote) {
        let number = self.votes.back().map_or(1, |told| told.number + 1);
        let vote = if vote.signature.certificate == self.signer.certificate().digest() {
            vote
        } else {
            // It was signed just before the certificate changed.
            SignedVote::sign(vote.vote, &*self.signer)
        };
        self.votes.push_back(Told {
            number,
            signed: vote.encode().into(),
            vote: vote.vote,
        });
        if self.votes.len() > KEPT {
            self.votes.pop_front();
        }
    }

    fn last(&self) -> u64 {
        self.votes.back().map_or(0, |told| told.number)
    }
}

/// Votes, and the certificate of the key that signed them, DER.
pub struct SignedVotes {
    /// Canonical encodings.
    pub votes: Vec<Bytes>,
    /// The certificate.
    pub certificate: Bytes,
    /// Number of the last vote.
    pub last: u64,
}

/// The votes, numbered.
pub struct VoteLog {
    log: Mutex<Log>,
    newest: watch::Sender<u64>,
}

impl VoteLog {
    /// None yet; those to come are signed by `signer`.
    pub fn new(signer: Arc<Identity>) -> Self {
        Self {
            log: Mutex::new(Log {
                votes: VecDeque::new(),
                signer,
            }),
            newest: watch::Sender::new(0),
        }
    }

    /// Adds a vote.
    pub fn push(&self, vote: &SignedVote) {
        let mut log = self.log.lock();
        log.push(vote.clone());
        let last = log.last();
        drop(log);
        self.newest.send_replace(last);
    }

    /// This peer signs with another key from now on. Its newest vote is told again, signed with that: what the old one
    /// has signed may be refused from now on, and the newest covers all below.
    pub fn sign_with(&self, signer: Arc<Identity>) {
        let mut log = self.log.lock();
        log.signer = signer;
        if let Some(newest) = std::mem::take(&mut log.votes).pop_back() {
            let signed = SignedVote::sign(newest.vote.clone(), &*log.signer)
                .encode()
                .into();
            log.votes.push_back(Told {
                number: newest.number + 1,
                signed,
                ..newest
            });
        }
        let last = log.last();
        drop(log);
        self.newest.send_replace(last);
    }

    /// The first votes after number `after`, at most `limit` of them.
    pub fn since(&self, after: u64, limit: usize) -> SignedVotes {
        let log = self.log.lock();
        let found = Vec::from_iter(log.votes.iter().filter(|told| told.number > after).take(limit));
        SignedVotes {
            votes: found.iter().map(|told| told.signed.clone()).collect(),
            certificate: log.signer.certificate().der().to_vec().into(),
            last: found.last().map_or(after, |told| told.number),
        }
    }

    /// The newest vote, if there is one.
    pub fn newest(&self) -> SignedVotes {
        let last = self.log.lock().last();
        self.since(last.saturating_sub(1), 1)
    }

    /// Follows the number of the newest vote.
    pub fn watch(&self) -> watch::Receiver<u64> {
        self.newest.subscribe()
    }
}
