//! Changes of the configuration: who has the genesis learns as few as prove themselves, and no revoked key comes back.

use crate::support::{Identity, Ledger, authority, issued_by};
use e2l_ledger::proof::{Anchor, ConfigChange, Evidence, ProofError, Signed};
use e2l_ledger::*;
use std::collections::BTreeSet;

/// What was in force from height 1 on, and since each change: the ledger has one change for each of these.
fn changed(ledger: &mut Ledger, changes: &[&dyn Fn(&mut InForce)]) -> Vec<InForce> {
    let mut known = vec![ledger.in_force().clone()];
    for change in changes {
        let mut next = ledger.in_force().clone();
        change(&mut next);
        ledger.add_change(&next);
        known.push(next);
    }
    known
}

/// An anchor that has learned each change, as peers tell them.
fn follower(ledger: &Ledger, known: &[InForce], endorsers: &[&Identity]) -> Anchor {
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    for (pair, height) in known.windows(2).zip(1..) {
        let finality = ledger.finality_by(height, height, endorsers);
        anchor
            .learn(&ConfigChange::new(&pair[0], &pair[1], finality))
            .unwrap();
    }
    anchor
}

fn limit(to: u64) -> impl Fn(&mut InForce) {
    move |next| next.limits.block_max_transactions = to
}

#[test]
fn a_receipt_does_not_grow_with_the_age_of_the_network() {
    let mut ledger = Ledger::new();
    let limits: Vec<_> = (400..420).map(limit).collect();
    let changes: Vec<&dyn Fn(&mut InForce)> = limits
        .iter()
        .map(|change| change as &dyn Fn(&mut InForce))
        .collect();
    let known = changed(&mut ledger, &changes);
    ledger.add(&[&["web"]]);
    let peers = ["developer", "provider", "user"].map(|actor| ledger.members.peer(actor));
    let anchor = follower(&ledger, &known, &peers.each_ref());
    assert_eq!((anchor.epochs().len(), anchor.known_from()), (21, 21));

    let proof = ledger.finality(21, &peers.each_ref());
    let needed = anchor.changes_for(&proof.heights().collect());
    assert_eq!(needed.len(), 1, "the newest proves itself to who has the genesis");
    let stranger = Anchor::new(&ledger.members.genesis).unwrap();
    assert!(proof.verify(&stranger).unwrap_err().is_undecided());
    stranger.learn(&needed[0]).unwrap();
    proof.verify(&stranger).unwrap();

    // What was skipped stays unknown, and can be learned later.
    let between = ledger.finality_by(9, 9, &peers.each_ref());
    assert!(between.verify(&stranger).unwrap_err().is_undecided());
    assert_eq!((stranger.known_from(), stranger.newest_from()), (0, 21));
    for epoch in anchor.epochs() {
        epoch
            .proof
            .iter()
            .for_each(|change| stranger.learn(change).unwrap());
    }
    assert_eq!(stranger.known_from(), 21);
    between.verify(&stranger).unwrap();
    // The genesis's is still known for its own heights.
    ledger
        .finality_by(1, 1, &peers.each_ref())
        .verify(&stranger)
        .unwrap();
}

#[test]
fn changes_are_restored_without_their_proofs_and_a_gap_stays_open() {
    let mut ledger = Ledger::new();
    let stolen = Digest([7; 32]);
    let revoke = |next: &mut InForce| next.revoke(&[stolen].into());
    let known = changed(&mut ledger, &[&revoke, &limit(400), &limit(401)]);
    let peers = ["developer", "provider", "user"].map(|actor| ledger.members.peer(actor));
    let change = |from: usize, height: u64| {
        let finality = ledger.finality_by(height, height, &peers.each_ref());
        ConfigChange::new(&known[from], &known[height as usize], finality)
    };
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    anchor.learn(&change(0, 1)).unwrap();
    anchor.learn(&change(1, 3)).unwrap();
    anchor.limit_proofs(0);
    assert!(anchor.epochs().iter().all(|epoch| epoch.proof.is_none()));

    let restored = anchor.afresh();
    restored.restore(anchor.known_changes()).unwrap();
    for anchor in [anchor, restored] {
        assert_eq!((anchor.known_from(), anchor.newest_from()), (2, 4));
        assert!(anchor.newest().revokes_key(&stolen));
        anchor.learn(&change(1, 2)).unwrap();
        assert_eq!(anchor.known_from(), 4);
    }
}

#[test]
fn changes_are_skipped_only_as_far_as_known_voters_have_endorsed_them() {
    let mut ledger = Ledger::new();
    let votes = |actor: &'static str, suffrage| {
        move |next: &mut InForce| {
            let actor = next.actors.iter_mut().find(|known| known.name == actor);
            actor.unwrap().suffrage = suffrage;
        }
    };
    let known = changed(
        &mut ledger,
        &[
            &votes("developer", Suffrage::Nonvoter),
            &votes("provider", Suffrage::Nonvoter),
            &limit(400),
        ],
    );
    ledger.add(&[&["web"]]);
    let peer = |actor| ledger.members.peer(actor);
    let (developer, provider, user) = (peer("developer"), peer("provider"), peer("user"));
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    let endorsers: [&[&Identity]; 3] = [&[&developer, &provider, &user], &[&provider, &user], &[&user]];
    for ((pair, height), endorsers) in known.windows(2).zip(1..).zip(endorsers) {
        let finality = ledger.finality_by(height, height, endorsers);
        let change = ConfigChange::new(&pair[0], &pair[1], finality);
        anchor.learn(&change).unwrap();
    }
    let proof = ledger.finality(4, &[&user]);
    let needed = anchor.changes_for(&proof.heights().collect());
    let heights: Vec<u64> = needed
        .iter()
        .map(|change| change.finality.header.height)
        .collect();
    // The user alone is no majority of the three, and is one of itself.
    assert_eq!(heights, [2, 3]);
    let stranger = Anchor::new(&ledger.members.genesis).unwrap();
    needed.iter().for_each(|change| stranger.learn(change).unwrap());
    proof.verify(&stranger).unwrap();

    // One alone does not take a stranger there.
    let alone = Anchor::new(&ledger.members.genesis).unwrap();
    let refused = alone.learn(&needed[1]).unwrap_err();
    assert!(refused.is_undecided(), "{refused}");
}

#[test]
fn a_revoked_key_does_not_come_back_with_another_certificate() {
    let mut ledger = Ledger::new();
    let peer = |year| ledger.members.until("user", Role::Peer, "peer", year);
    let (stolen, fresh) = (peer(2100), peer(2101));
    // The authority has issued a certificate twice for one key: another digest, and the same key.
    let twin = ledger.members.twin("user", Role::Peer, "peer", (2105, 2100));
    assert_ne!(stolen.certificate().digest(), twin.certificate().digest());
    assert_eq!(stolen.certificate().key_digest(), twin.certificate().key_digest());
    let revoked = BTreeSet::from([stolen.certificate().key_digest()]);
    let known = changed(&mut ledger, &[&|next: &mut InForce| next.revoke(&revoked)]);
    for bad in [&stolen, &twin] {
        assert!(bad.certificate().check(&known[0], crate::support::START).is_ok());
        let refused = bad.certificate().check(&known[1], crate::support::START);
        assert!(
            matches!(refused, Err(CertificateError::Revoked { .. })),
            "{refused:?}"
        );
    }
    fresh
        .certificate()
        .check(&known[1], crate::support::START)
        .unwrap();

    // Nor for somebody who learns the revocation together with what was endorsed with the key.
    changed(&mut ledger, &[&limit(400)]);
    let developer = ledger.members.peer("developer");
    let change = |by: &Identity| {
        let finality = ledger.finality_by(2, 2, &[&developer, by]);
        ConfigChange::new(&known[0], ledger.in_force(), finality)
    };
    let stranger = Anchor::new(&ledger.members.genesis).unwrap();
    for bad in [&stolen, &twin] {
        let refused = stranger.learn(&change(bad)).unwrap_err();
        assert!(matches!(refused, ProofError::Configuration { .. }), "{refused}");
    }
    stranger.learn(&change(&fresh)).unwrap();
    assert!(stranger.newest().revokes(twin.certificate()));
}

#[test]
fn an_actor_that_is_gone_is_not_waited_for_where_all_must_endorse() {
    let mut ledger = Ledger::new();
    let known = changed(
        &mut ledger,
        &[
            &|next: &mut InForce| next.finality = Policy::All,
            // Made while the user is away: nobody can prove it before the removal.
            &limit(400),
            &|next: &mut InForce| next.actors.retain(|actor| actor.name != "user"),
        ],
    );
    ledger.add(&[&["web"]]);
    let peer = |actor| ledger.members.peer(actor);
    let (developer, provider, user) = (peer("developer"), peer("provider"), peer("user"));
    let all = [&developer, &provider, &user];
    let rest = &all[..2];
    let first = ConfigChange::new(&known[0], &known[1], ledger.finality_by(1, 1, &all));
    let stranger = || {
        let anchor = Anchor::new(&ledger.members.genesis).unwrap();
        anchor.learn(&first).unwrap();
        anchor
    };

    // Below the removal, and without it, two of three are too few. So is one of those who stay, at the removal.
    let anchor = stranger();
    let before = ledger.finality_by(2, 2, rest).verify(&anchor).unwrap_err();
    assert!(before.is_undecided(), "{before}");
    let removal = |by: &[&Identity]| ConfigChange::new(&known[1], &known[3], ledger.finality_by(3, 3, by));
    for too_few in [&[&provider][..], &[&provider, &user]] {
        let refused = anchor.learn(&removal(too_few)).unwrap_err();
        assert!(refused.is_undecided(), "{refused}");
    }
    let limits = ConfigChange::new(&known[1], &known[2], ledger.finality_by(2, 3, rest));
    assert!(
        anchor.learn(&limits).unwrap_err().is_undecided(),
        "the removal is not known yet"
    );
    anchor.learn(&removal(rest)).unwrap();
    anchor.learn(&limits).unwrap();
    for height in 2..=4 {
        let proof = ledger.finality_by(height, height.max(3), rest);
        let proven = proof.verify(&anchor).unwrap();
        assert_eq!((proven.endorsed_by.len(), proven.is_sealed()), (2, height == 4));
    }

    // Who has the genesis alone is given the changes in an order in which they hold.
    let (peer, below) = (Anchor::new(&ledger.members.genesis).unwrap(), stranger());
    for (epoch, height) in known.iter().zip(1..) {
        peer.know(height, epoch.clone());
    }
    let epochs = peer.epochs().into_iter().filter(|epoch| epoch.from > 2);
    let proofs = epochs.map(|epoch| {
        let height = epoch.from - 1;
        (epoch, ledger.finality_by(height, height.max(3), rest))
    });
    let changes = below.reach_all(proofs.collect());
    assert_eq!(changes.len(), 2);
    let proof = ledger.finality_by(3, 3, rest);
    let needed = below.changes_for(&proof.heights().collect());
    let anew = Anchor::new(&ledger.members.genesis).unwrap();
    needed.iter().for_each(|change| anew.learn(change).unwrap());
    proof.verify(&anew).unwrap();
}

#[test]
fn a_change_that_rests_on_one_that_only_a_removal_proves_comes_with_that_removal() {
    let mut ledger = Ledger::new();
    let known = changed(
        &mut ledger,
        &[
            &|next: &mut InForce| next.finality = Policy::All,
            &|next: &mut InForce| {
                next.finality = Policy::Majority;
                limit(400)(next);
            },
            &limit(401),
            &|next: &mut InForce| next.actors.retain(|actor| actor.name != "user"),
        ],
    );
    let rest = ["developer", "provider"].map(|actor| ledger.members.peer(actor));
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    for (from, height, endorsed) in [(0, 1, 1), (1, 4, 4), (1, 2, 4), (2, 3, 3)] {
        let finality = ledger.finality_by(height, endorsed, &rest.each_ref());
        anchor
            .learn(&ConfigChange::new(
                &known[from],
                &known[height as usize],
                finality,
            ))
            .unwrap();
    }
    let stranger = anchor.afresh();
    for change in anchor.changes_for(&[2, 4].into()) {
        stranger.learn(&change).unwrap();
    }
    assert_eq!(stranger.config_at(4).limits.block_max_transactions, 401);
}

/// A proof that skips changes has only the endorsements that the earlier configuration counts. The skipped one may demand more.
#[test]
fn a_change_that_holds_only_before_a_lower_one_is_shown_first() {
    let mut ledger = Ledger::new();
    let known = changed(
        &mut ledger,
        &[&|next: &mut InForce| next.finality = Policy::All, &limit(400)],
    );
    let peers = ["developer", "provider"].map(|actor| ledger.members.peer(actor));
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    for height in [2, 1] {
        let finality = ledger.finality_by(height, height, &peers.each_ref());
        anchor
            .learn(&ConfigChange::new(&known[0], &known[height as usize], finality))
            .unwrap();
    }
    let stranger = anchor.afresh();
    for change in anchor.changes_for(&[2, 3].into()) {
        stranger.learn(&change).unwrap();
    }
    assert_eq!(stranger.known_from(), 3);
}

/// A check of the certificate against each configuration takes about a minute here.
#[test]
fn moves_do_not_slow_down_the_check_of_evidence() {
    const MOVES: u64 = 10_000;
    let ledger = Ledger::new();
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
            .trust_epochs()
            .iter()
            .map(|epoch| epoch.from)
            .eq([0, MOVES + 1, MOVES + 2])
    );

    let liar = issued_by("new", Member::peer("user", "peer"), 2100);
    let vote = |byte| {
        let statement = Vote::Endorsement(Endorsement {
            network: *anchor.network(),
            height: 1,
            header: Digest([byte; 32]),
        });
        Signed {
            signature: liar.sign(&statement.digest()),
            statement,
            certificate: liar.certificate().der().to_vec(),
        }
    };
    let evidence = Evidence::Votes(vote(1), vote(2));
    for _ in 0..1000 {
        evidence.verify(&anchor).unwrap();
    }
    assert_eq!(evidence.heights(&anchor), [MOVES + 1].into());
}

/// Trying every later change before each step would need minutes here.
#[test]
fn many_changes_that_cannot_be_skipped_are_passed_on() {
    const CHANGES: u64 = 1000;
    let mut ledger = Ledger::new();
    let (anchor, developer) = (
        Anchor::new(&ledger.members.genesis).unwrap(),
        ledger.members.peer("developer"),
    );
    for height in 1..=CHANGES {
        let (known, mut next) = (ledger.in_force().clone(), ledger.in_force().clone());
        let old = std::mem::replace(
            &mut next.actors[2].peer.as_mut().unwrap().name,
            format!("peer-{height}"),
        );
        ledger.add_change(&next);
        let finality = ledger.finality(
            height,
            &[&developer, &ledger.members.one("user", Role::Peer, &old)],
        );
        anchor.learn(&ConfigChange::new(&known, &next, finality)).unwrap();
    }
    assert_eq!(anchor.changes_for(&[CHANGES + 1].into()).len() as u64, CHANGES);
}

/// The proofs of ten changes, as they arrive from a peer. The first change gives an actor a second authority.
fn ten_received_changes() -> (Anchor, Vec<ConfigChange>) {
    let mut ledger = Ledger::new();
    let add_authority = |next: &mut InForce| next.actors[2].authorities.push(authority("new"));
    let raise = |next: &mut InForce| next.limits.block_max_transactions += 1;
    let mut changes: [&dyn Fn(&mut InForce); 10] = [&raise; 10];
    changes[0] = &add_authority;
    let known = changed(&mut ledger, &changes);
    let peers = ["developer", "provider"].map(|actor| ledger.members.peer(actor));
    let sender = follower(&ledger, &known, &peers.each_ref());
    let sent = sender.learned_changes().into_iter();
    (
        sender.afresh(),
        sent.map(|change| ConfigChange::decode(&change.encode()).unwrap())
            .collect(),
    )
}

#[test]
fn unchanged_authorities_are_in_memory_once() {
    let (genesis, changes) = ten_received_changes();
    let [forwards, backwards, restored] = [(); 3].map(|()| genesis.afresh());
    changes.iter().for_each(|change| forwards.learn(change).unwrap());
    changes
        .iter()
        .rev()
        .for_each(|change| backwards.learn(change).unwrap());
    let saved = borsh::to_vec(&forwards.known_changes()).unwrap();
    restored.restore(borsh::from_slice(&saved).unwrap()).unwrap();
    for anchor in [forwards, backwards, restored] {
        assert_eq!(*anchor.newest().config(), changes[9].config);
        let epochs = anchor.epochs();
        let actors = epochs.iter().flat_map(|epoch| &epoch.config.actors);
        let copies = BTreeSet::from_iter(actors.map(|actor| actor.authorities.as_ptr()));
        assert_eq!(copies.len(), 4, "three lists of the genesis, and the changed one");
    }
}

#[test]
fn only_the_newest_proofs_that_fit_the_limit_are_kept() {
    let (anchor, changes) = ten_received_changes();
    anchor.limit_proofs(3 * changes[9].encode().len());
    for place in [8, 0, 1, 2, 9, 7, 3, 4, 5, 6] {
        anchor.learn(&changes[place]).unwrap();
        assert!(anchor.learned_changes().len() <= 3);
    }
    for (epoch, change) in anchor.epochs()[1..].iter().zip(&changes) {
        assert_eq!(epoch.proof.is_some(), epoch.from > 8);
        assert_eq!(epoch.proven_proposal, Some(change.finality.header.proposal));
    }
}
