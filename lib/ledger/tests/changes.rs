//! Changes of the configuration are learned in order, each by its own quorum certificate, and no revoked key comes back.

use crate::support::{Ledger, START, authority, issued_by, new_network};
use e2l_ledger::proof::{Anchor, ConfigChange, Evidence, ProofError, Signed};
use e2l_ledger::*;
use std::collections::BTreeSet;

fn limit(to: u64) -> impl Fn(&mut InForce) {
    move |next| next.limits.block_max_transactions = to
}

#[test]
fn changes_are_learned_in_order() {
    let (mut ledger, anchor, peers) = new_network();
    let changes = [400, 401, 402].map(|to| ledger.change(&peers.each_ref(), limit(to)));
    ledger.add(&[&["web"]]);
    let newest = ledger.finality(4, &peers.each_ref());
    for (known, next) in changes.iter().enumerate() {
        assert!(newest.verify(&anchor).unwrap_err().is_undecided());
        for later in &changes[known + 1..] {
            let refused = anchor.learn(later).unwrap_err();
            assert!(
                matches!(
                    refused,
                    ProofError::Configuration {
                        changed_later: true,
                        ..
                    }
                ),
                "{refused}"
            );
        }
        assert_eq!(anchor.count(), known + 1);
        anchor.learn(next).unwrap();
    }
    newest.verify(&anchor).unwrap();

    // Each configuration stays known for its own heights, and a known change adds nothing.
    for change in &changes {
        change.finality.verify(&anchor).unwrap();
        anchor.learn(change).unwrap();
    }
    assert_eq!((anchor.count(), anchor.newest_from()), (4, 4));
}

#[test]
fn a_stranger_is_given_all_changes_below_a_height() {
    let (mut ledger, anchor, peers) = new_network();
    let changes = [400, 401, 402].map(|to| ledger.change(&peers.each_ref(), limit(to)));
    changes.iter().for_each(|change| anchor.learn(change).unwrap());
    ledger.add(&[&["web"]]);
    for height in 1..=4 {
        let (needed, stranger) = (anchor.changes_up_to(height), anchor.afresh());
        assert_eq!(needed, changes[..height as usize - 1]);
        needed.iter().for_each(|change| stranger.learn(change).unwrap());
        ledger
            .finality_by(height, height, &peers.each_ref())
            .verify(&stranger)
            .unwrap();
    }
}

#[test]
fn a_change_that_conflicts_with_a_known_one_is_refused() {
    let change_at = |height, to| {
        let (mut ledger, _, peers) = new_network();
        (1..height).for_each(|_| ledger.add(&[&["web"]]));
        ledger.change(&peers.each_ref(), limit(to))
    };
    let (_, anchor, _) = new_network();
    let known = change_at(2, 400);
    anchor.learn(&known).unwrap();
    for (height, to) in [(1, 400), (1, 401), (2, 401), (3, 401)] {
        let (rival, other) = (change_at(height, to), anchor.afresh());
        other.learn(&rival).unwrap();
        match anchor.learn(&rival).unwrap_err() {
            ProofError::Inconsistent(_) if height <= 2 => {}
            ProofError::Configuration { .. } if height == 3 => {}
            refused => panic!("height {height}: {refused}"),
        }
        anchor.learn_all(&other);
        assert_eq!(anchor.changes_up_to(u64::MAX), std::slice::from_ref(&known));
    }
}

#[test]
fn neither_a_change_nor_a_genesis_begins_another_epoch() {
    let (mut ledger, anchor, peers) = new_network();
    let change = ledger.change(&peers.each_ref(), |next| next.epoch = 1);
    let refused = anchor.learn(&change).unwrap_err().to_string();
    assert!(refused.contains("another epoch"), "{refused}");
    assert_eq!(anchor.count(), 1);

    ledger.members.genesis.genesis.config.epoch = 1;
    ledger.members.approve();
    let refused = Anchor::new(&ledger.members.genesis).unwrap_err().to_string();
    assert!(refused.contains("epoch 0"), "{refused}");
}

#[test]
fn a_removal_needs_the_quorum_of_the_voters_before_it() {
    let (mut ledger, anchor, peers) = new_network();
    let all = ledger.change(&peers.each_ref(), |next| next.finality = Policy::All);
    anchor.learn(&all).unwrap();
    let removal = ledger.change(&peers.each_ref(), |next| {
        next.actors.retain(|actor| actor.name != "user")
    });
    let mut without = removal.clone();
    without.finality.signatures.remove("user");
    let refused = anchor.learn(&without).unwrap_err();
    assert!(
        matches!(
            refused,
            ProofError::TooFewEndorsements {
                found: 2,
                required: 3,
                ..
            }
        ),
        "{refused}"
    );
    anchor.learn(&removal).unwrap();
    ledger.add(&[&["web"]]);
    assert!(
        ledger
            .finality(3, &[&peers[0], &peers[1]])
            .verify(&anchor)
            .unwrap()
            .is_sealed()
    );
}

#[test]
fn changes_are_restored_without_their_proofs() {
    let (mut ledger, anchor, peers) = new_network();
    let stolen = Digest([7; 32]);
    let changes = [
        ledger.change(&peers.each_ref(), |next| next.revoke(&[stolen].into())),
        ledger.change(&peers.each_ref(), limit(400)),
        ledger.change(&peers.each_ref(), limit(401)),
    ];
    changes[..2]
        .iter()
        .for_each(|change| anchor.learn(change).unwrap());
    let restored = anchor.afresh();
    restored.restore(anchor.known_changes()).unwrap();
    assert_eq!(restored.newest(), anchor.newest());
    assert!(restored.newest().revokes_key(&stolen));
    restored.learn(&changes[2]).unwrap();
    assert_eq!(restored.newest_from(), 4);

    // It passes changes on up to the first one whose proof it lacks.
    for (change, passed_on) in changes.iter().zip([0, 1, 3]) {
        assert_eq!(restored.changes_up_to(4), changes[..passed_on]);
        restored.learn(change).unwrap();
    }
}

#[test]
fn a_revoked_key_does_not_come_back_with_another_certificate() {
    let (mut ledger, anchor, peers) = new_network();
    let peer = |year| ledger.members.until("user", Role::Peer, "peer", year);
    let (stolen, fresh) = (peer(2100), peer(2101));
    // The authority has issued a certificate twice for one key: another digest, and the same key.
    let twin = ledger.members.twin("user", Role::Peer, "peer", (2105, 2100));
    assert_ne!(stolen.certificate().digest(), twin.certificate().digest());
    assert_eq!(stolen.certificate().key_digest(), twin.certificate().key_digest());
    let revoked = BTreeSet::from([stolen.certificate().key_digest()]);
    let change = ledger.change(&peers.each_ref(), |next| next.revoke(&revoked));
    anchor.learn(&change).unwrap();
    for bad in [&stolen, &twin] {
        bad.certificate().check(&anchor.config_at(1), START).unwrap();
        let refused = bad.certificate().check(&anchor.newest(), START);
        assert!(
            matches!(refused, Err(CertificateError::Revoked { .. })),
            "{refused:?}"
        );
    }
    fresh.certificate().check(&anchor.newest(), START).unwrap();
}

/// A check of the certificate against each configuration takes about a minute here.
#[test]
fn moves_do_not_slow_down_the_check_of_evidence() {
    const MOVES: u64 = 10_000;
    let mut ledger = Ledger::new();
    ledger.add(&[]);
    let (anchor, mut config) = (
        Anchor::new(&ledger.members.genesis).unwrap(),
        ledger.in_force().clone(),
    );
    for height in 1..=MOVES {
        config.actors[2].peer.as_mut().unwrap().address = format!("moved:{height}");
        anchor.know(height, config.clone());
    }
    config.actors[2].authorities = vec![authority("new")].into();
    anchor.know(MOVES + 1, config.clone());
    config.revoke(&[Digest::ZERO].into());
    anchor.know(MOVES + 2, config);
    assert!(
        anchor
            .trust_versions()
            .iter()
            .map(|version| version.from)
            .eq([0, MOVES + 1, MOVES + 2])
    );

    let liar = issued_by("new", Member::peer("user", "peer"), 2100);
    let proposal = |time_nano| {
        let statement = ProposalHeader {
            time_nano,
            ..ledger.blocks[0].proposal.header.clone()
        };
        Signed {
            signature: liar.sign(&statement.digest()),
            statement,
            certificate: liar.certificate().der().to_vec(),
        }
    };
    let evidence = Evidence::Proposals(proposal(1), proposal(2));
    for _ in 0..1000 {
        evidence.verify(&anchor).unwrap();
    }
    assert_eq!(evidence.height(&anchor), MOVES + 1);
}

#[test]
fn unchanged_authorities_are_in_memory_once() {
    let (mut ledger, learned, peers) = new_network();
    let first = ledger.change(&peers.each_ref(), |next| {
        next.actors[2].authorities.push(authority("new"))
    });
    let others = (400..409).map(|to| ledger.change(&peers.each_ref(), limit(to)));
    for change in [first].into_iter().chain(others) {
        // As it arrives from a peer.
        learned
            .learn(&ConfigChange::decode(&change.encode()).unwrap())
            .unwrap();
    }
    let (saved, restored) = (borsh::to_vec(&learned.known_changes()).unwrap(), learned.afresh());
    restored.restore(borsh::from_slice(&saved).unwrap()).unwrap();
    for anchor in [learned, restored] {
        assert_eq!(*anchor.newest(), *ledger.in_force());
        let versions = anchor.versions();
        let actors = versions.iter().flat_map(|version| &version.config.actors);
        let copies = BTreeSet::from_iter(actors.map(|actor| actor.authorities.as_ptr()));
        assert_eq!(copies.len(), 4, "three lists of the genesis, and the changed one");
    }
}
