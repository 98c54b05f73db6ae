//! The changes of the configuration are learned in order, from peers that may lie.

use crate::support::{Ledger, new_network, place};
use bytes::Bytes;
use e2l_ledger::governance::{Resume, ResumeSigner};
use e2l_ledger::proof::{Anchor, ConfigChange, FinalHeaderProof, StateValueProof};
use e2l_ledger::{Canonical, Digest, Header, Role, Signer, StateKey};
use e2l_reader::{RecordingSource, Source, Unproven, Verifier, learn_changes, learn_changes_from};
use futures::executor::block_on;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::ready;
use std::sync::Arc;

/// An anchor that has only the genesis, and the changes in blocks 1, 2 and 3. Each sets a label that begins with `prefix`.
fn history(prefix: &str) -> (Anchor, Vec<ConfigChange>) {
    let mut ledger = Ledger::new();
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    let peers = ["provider", "user"].map(|actor| ledger.members.peer(actor));
    let changes = (1..=3).map(|number| {
        ledger.change(&peers.each_ref(), |config| {
            config.labels = BTreeSet::from([format!("{prefix}{number}")]).into();
        })
    });
    (anchor, changes.collect())
}

/// Learns from a peer. Returns the result, and the heights after which the peer was asked.
fn learn(anchor: &Anchor, answer: impl Fn(u64) -> Vec<ConfigChange>) -> (Result<bool, Unproven>, Vec<u64>) {
    let asked = RefCell::new(Vec::new());
    let learned = block_on(learn_changes_from(anchor, |after, _| {
        asked.borrow_mut().push(after);
        let encoded = answer(after)
            .into_iter()
            .map(|change| Bytes::from(change.encode()));
        ready(Ok(encoded.collect()))
    }));
    (learned, asked.into_inner())
}

#[test]
fn changes_are_asked_for_until_none_is_new() {
    let (anchor, changes) = history("team");
    let two_at_once = |after| {
        let next = changes
            .iter()
            .filter(|change| change.finality.header.height >= after);
        next.take(2).cloned().collect()
    };
    let (learned, asked) = learn(&anchor, two_at_once);
    assert_eq!((learned.unwrap(), asked), (true, vec![0, 3, 4]));
    assert_eq!(anchor.changes_up_to(u64::MAX), changes);
    let (learned, asked) = learn(&anchor, two_at_once);
    assert_eq!((learned.unwrap(), asked), (false, vec![4]));
}

#[test]
fn a_change_after_a_withheld_one_is_refused() {
    let (anchor, changes) = history("team");
    let (learned, _) = learn(&anchor, |_| vec![changes[0].clone(), changes[2].clone()]);
    learned.unwrap_err();
    assert_eq!(anchor.newest_from(), 2);
    assert!(learn(&anchor, |_| changes.clone()).0.unwrap());
    assert_eq!(anchor.newest_from(), 4);
}

#[test]
fn changes_below_the_newest_known_one_are_neither_verified_nor_asked_for_again() {
    let (anchor, changes) = history("team");
    learn(&anchor, |_| changes.clone()).0.unwrap();
    // Verifying any of these would fail.
    let mut repeated = [changes.clone(), history("other").1].concat();
    repeated[0].finality.signatures.clear();
    let (learned, asked) = learn(&anchor, |_| repeated.clone());
    assert_eq!((learned.unwrap(), asked), (false, vec![4]));
    assert_eq!(anchor.changes_up_to(u64::MAX), changes);
}

#[test]
fn kept_answers_prove_all_changes_to_somebody_who_has_only_the_genesis() {
    let (anchor, changes) = history("team");
    learn(&anchor, |_| changes.clone()).0.unwrap();
    let stranger = anchor.afresh();
    assert!(
        block_on(learn_changes(
            &RecordingSource::new(()).answers(&anchor),
            &stranger
        ))
        .unwrap()
    );
    assert_eq!(stranger.known_changes(), anchor.known_changes());
}

/// A peer whose newest block is a resume.
struct Resumed {
    resume: ConfigChange,
    value: StateValueProof,
}

impl Resumed {
    /// The provider and the user resume from the ledger's newest block. The resume leaves the state as it is.
    fn on(ledger: &Ledger) -> Self {
        let (before, members) = (ledger.in_force(), &ledger.members);
        let (base, actors) = (&ledger.blocks.last().unwrap().header, ["provider", "user"]);
        let signers = actors.iter().zip(7000..).map(|(actor, port)| {
            let peer = place(actor, "new", &format!("127.0.0.1:{port}"));
            ((*actor).to_owned(), ResumeSigner { newest: None, peer })
        });
        let resume = Resume {
            epoch: 1,
            base: base.clone(),
            time_nano: base.time_nano,
            signers: signers.collect(),
            dropped: BTreeSet::new(),
            revoked: BTreeSet::new(),
        };
        let approvals = actors.map(|actor| {
            let admin = members.one(actor, Role::Admin, "admin");
            (resume.sign(before, &admin), admin.certificate().der().to_vec())
        });
        let (proposal, next) = (
            resume.proposal(approvals.into()).unwrap(),
            resume.apply(before).unwrap(),
        );
        let header = Header {
            height: resume.height(),
            previous: base.digest(),
            proposal: proposal.header.digest(),
            config_root: before.root(),
            next_config_root: next.root(),
            ..base.clone()
        };
        let votes = actors.map(|actor| members.one(actor, Role::Peer, "new").vote(&header));
        let finality = FinalHeaderProof::new(header, Vec::new(), &next, votes);
        Self {
            value: StateValueProof {
                finality: finality.clone(),
                ..ledger.value(&Self::key(), &[])
            },
            resume: ConfigChange {
                resume: Some(proposal),
                ..ConfigChange::new(before, &next, finality)
            },
        }
    }

    fn key() -> StateKey {
        StateKey::proposal(&Digest::ZERO)
    }
}

impl Source for Resumed {
    type Error = Unproven;

    async fn log_page(&self, _: &str, _: &[u8], _: u64, _: u32) -> Result<Bytes, Unproven> {
        unreachable!()
    }

    async fn state_value(&self, _: &StateKey) -> Result<Bytes, Unproven> {
        Ok(self.value.encode().into())
    }

    async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, Unproven> {
        let is_new = after <= self.resume.finality.header.height || epoch < self.resume.config.epoch;
        Ok(Vec::from_iter(is_new.then(|| Bytes::from(self.resume.encode()))))
    }
}

#[test]
fn a_reader_follows_a_resume_whatever_it_knows_of_the_abandoned_chain() {
    // With one abandoned change, the newest configuration begins at the same height before and after the resume.
    for abandoned in 0..3 {
        let (mut ledger, anchor, peers) = new_network();
        ledger.add(&[&["web"]]);
        let resumed = Resumed::on(&ledger);
        for number in 0..abandoned {
            let change = ledger.change(&peers.each_ref(), |config| {
                config.labels = BTreeSet::from([format!("team{number}")]).into();
            });
            anchor.learn(&change).unwrap();
        }
        let verifier = Verifier::new(resumed, Arc::new(anchor));
        let (_, block) = block_on(verifier.state_value(&Resumed::key())).unwrap();
        let anchor = verifier.anchor();
        assert_eq!(
            (block.header.height, anchor.newest_from(), anchor.newest().epoch),
            (2, 3, 1)
        );
    }
}
