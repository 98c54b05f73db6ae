//! Quorum certificates: whose signatures count, how many are needed, and how far down they reach.

use crate::support::{Identity, Ledger, START, add_voter, new_network, place};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::{FinalHeaderProof, ProofError, WINDOW};
use e2l_ledger::*;

#[test]
fn a_proof_has_at_most_63_descendants() {
    let (mut ledger, anchor, peers) = new_network();
    (0..=WINDOW).for_each(|_| ledger.add(&[]));
    let [longer, longest] = [1, 2].map(|height| ledger.finality(height, &peers.each_ref()));
    assert_eq!((longest.descendants.len(), longer.descendants.len()), (63, 64));
    longest.verify(&anchor).unwrap();
    assert_eq!(longer.verify(&anchor), Err(ProofError::Chain { height: 65 }));
}

#[test]
fn a_proof_may_end_at_a_change_and_may_not_run_past_it() {
    let (mut ledger, anchor, peers) = new_network();
    let peers = peers.each_ref();
    ledger.add(&[&["web"]]);
    let change = ledger.change(&peers, |next| next.limits.block_max_transactions = 400);
    ledger.add(&[&["web"]]);
    let check = |ledger: &Ledger| {
        ledger.finality_by(1, 2, &peers).verify(&anchor).unwrap();
        for height in [1, 2] {
            let past = ledger.finality(height, &peers).verify(&anchor);
            assert_eq!(past, Err(ProofError::Chain { height: 3 }));
        }
    };
    check(&ledger);
    anchor.learn(&change).unwrap();
    check(&ledger);
    // Nor if the header above ignores the change.
    ledger.blocks[2].header.config_root = ledger.blocks[1].header.config_root;
    check(&ledger);
}

#[test]
fn a_configuration_certifies_nothing_above_its_known_end() {
    let (mut ledger, anchor, peers) = new_network();
    let peers = peers.each_ref();
    let change = ledger.change(&peers, |next| next.limits.block_max_transactions = 400);
    let mut fork = Ledger::new();
    (0..2).for_each(|_| fork.add(&[&["web"]]));
    for height in [1, 2] {
        let (proof, anchor) = (fork.finality(height, &peers), anchor.afresh());
        proof.verify(&anchor).unwrap();
        anchor.learn(&change).unwrap();
        let refused = proof.verify(&anchor).unwrap_err();
        assert!(
            matches!(refused, ProofError::Configuration { height: 2, .. }),
            "{refused}"
        );
    }
}

#[test]
fn two_thirds_are_a_quorum_and_one_signature_less_is_not() {
    for (voters, quorum) in [(3, 2), (4, 3), (5, 4), (6, 4), (7, 5)] {
        let (mut ledger, anchor, founders) = new_network();
        let mut peers = founders.to_vec();
        let change = ledger.change(&founders.each_ref(), |next| {
            next.limits.block_max_transactions = 400;
            peers.extend((3..voters).map(|number| add_voter(next, &format!("actor-{number}"))));
        });
        anchor.learn(&change).unwrap();
        ledger.add(&[&["web"]]);
        let by = |count| {
            ledger
                .finality(2, &Vec::from_iter(&peers[..count]))
                .verify(&anchor)
        };
        assert!(!by(quorum).unwrap().is_sealed());
        assert!(by(voters).unwrap().is_sealed());
        let too_few = ProofError::TooFewEndorsements {
            height: 2,
            found: quorum - 1,
            required: quorum,
            voters,
        };
        assert_eq!(by(quorum - 1), Err(too_few));
    }
}

#[test]
fn only_the_signing_keys_of_the_current_voters_count() {
    let (mut ledger, anchor, [developer, provider, former]) = new_network();
    let new = ledger.members.one("user", Role::Peer, "peer-2");
    let mut staging = None;
    let change = ledger.change(&[&developer, &former], |next| {
        let (actor, peer) = ("user".to_owned(), place("user", "peer-2", "127.0.0.1:4"));
        Change::ReplacePeer { actor, peer }.apply(next).unwrap();
        next.actors[1].suffrage = Suffrage::Nonvoter;
        staging = Some(add_voter(next, "auditor"));
        next.actors[0].suffrage = Suffrage::Staging;
    });
    anchor.learn(&change).unwrap();
    ledger.add(&[&["web"]]);
    let valid = ledger.finality(2, &[&developer, &new]);
    valid.verify(&anchor).unwrap();
    for (what, other) in [
        ("an actor without a vote", provider),
        ("an actor that does not vote yet", staging.unwrap()),
        ("a former key", former),
        (
            "a wrong key",
            ledger.members.impostor("user", Role::Peer, "peer-2"),
        ),
    ] {
        let refused = ledger.finality(2, &[&developer, &other]).verify(&anchor);
        assert!(
            matches!(refused, Err(ProofError::Endorsement { .. })),
            "{what}: {refused:?}"
        );

        // A proof that is put together from votes leaves it out, and a vote for another header too.
        let header = &valid.header;
        let votes = [
            developer.vote(header),
            new.vote(header),
            other.vote(header),
            new.vote(&change.finality.header),
        ];
        assert_eq!(
            FinalHeaderProof::new(header.clone(), Vec::new(), &anchor.newest(), votes),
            valid,
            "{what}"
        );
    }
}

#[test]
fn finality_outlives_the_x509_certificates_of_the_peers() {
    let (mut ledger, anchor, peers) = new_network();
    let keys = peers.each_ref().map(|peer| peer.certificate().key_digest());
    let change = ledger.change(&peers.each_ref(), |next| next.revoke(&keys.into()));
    anchor.learn(&change).unwrap();
    ledger.add(&[&["web"]]);
    let after_expiry = START + 150 * 365 * 86_400 * 1_000_000_000;
    for time in [ledger.blocks[1].header.time_nano, after_expiry] {
        ledger.blocks[1].header.time_nano = time;
        assert!(
            ledger
                .finality(2, &peers.each_ref())
                .verify(&anchor)
                .unwrap()
                .is_sealed()
        );
    }
    for certificate in peers.iter().map(Identity::certificate) {
        assert!(anchor.newest().revokes(certificate));
        assert!(certificate.check(&anchor.config_at(1), after_expiry).is_err());
    }
}

#[test]
fn two_peers_cannot_share_a_signing_key() {
    let mut config = Ledger::new().in_force().clone();
    let key = config.actors[0].peer.as_ref().unwrap().signing_key;
    config.actors[2].peer.as_mut().unwrap().signing_key = key;
    for suffrage in [Suffrage::Voter, Suffrage::Staging, Suffrage::Nonvoter] {
        config.actors[2].suffrage = suffrage;
        assert_eq!(
            config.check(),
            Err(ConfigError::Twice {
                what: "signing key",
                name: key.to_string()
            })
        );
    }
}

#[test]
fn the_finality_policy_is_never_a_number() {
    let mut config = Ledger::new().in_force().clone();
    for policy in [Policy::All, Policy::Majority, Policy::TwoThirds] {
        config.finality = policy;
        config.check().unwrap();
    }
    for count in 0..=3 {
        config.finality = Policy::AtLeast(count);
        let refused = config.check().unwrap_err().to_string();
        assert!(refused.contains("cannot be a number"), "{refused}");
    }
}

#[test]
fn a_weak_key_has_signed_nothing() {
    // The neutral point as key and as R, with S = 0, passes a lax check for every message.
    let (mut key, mut signature) = ([0; 32], [0; 64]);
    (key[0], signature[0]) = (1, 1);
    assert!(!PublicKey(key).verifies(&Digest([7; 32]), &signature));
}
