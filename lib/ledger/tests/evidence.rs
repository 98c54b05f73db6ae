//! Evidence convicts who signed two stories, and nobody else.

use crate::support::{Identity, Ledger, add_voter};
use e2l_ledger::proof::{Anchor, Evidence, ProofError, Signed, WINDOW};
use e2l_ledger::*;

fn signed<T>(statement: T, digest: Digest, by: &Identity) -> Signed<T> {
    Signed {
        statement,
        signature: by.sign(&digest),
        certificate: by.certificate().der().to_vec(),
    }
}

fn endorsement(ledger: &Ledger, height: u64, header: u8, by: &Identity) -> SignedVote {
    let vote = Vote {
        network: ledger.members.network(),
        height,
        header: Digest([header; 32]),
    };
    SignedVote::sign(vote, by.signing_key())
}

fn votes(lower: SignedVote, upper: SignedVote) -> Evidence {
    Evidence::Votes {
        lower,
        upper,
        headers: Vec::new(),
    }
}

/// The headers of a chain. Chains of different containers differ from the first block on.
fn chain(container: &str, length: u64) -> Vec<Header> {
    let mut ledger = Ledger::new();
    (0..length).for_each(|_| ledger.add(&[&[container]]));
    ledger.blocks.into_iter().map(|block| block.header).collect()
}

/// A peer's votes for `lower` and for the last of `headers`.
fn votes_apart(by: &Identity, lower: &Header, headers: &[Header]) -> Evidence {
    Evidence::Votes {
        lower: by.vote(lower),
        upper: by.vote(headers.last().unwrap()),
        headers: headers.to_vec(),
    }
}

fn setup() -> (Ledger, Anchor) {
    let mut ledger = Ledger::new();
    ledger.add(&[&["web"]]);
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    (ledger, anchor)
}

#[test]
fn two_endorsements_of_one_height_convict_their_peer() {
    let (ledger, anchor) = setup();
    let peer = ledger.members.peer("user");
    let (one, other) = (
        endorsement(&ledger, 5, 1, &peer),
        endorsement(&ledger, 5, 2, &peer),
    );
    let evidence = votes(one, other);
    let guilt = Evidence::decode(&evidence.encode())
        .unwrap()
        .verify(&anchor)
        .unwrap();
    assert_eq!(guilt.member.to_string(), "user/peer/peer");
    assert_eq!(guilt.what, "endorsed two headers at height 5");
}

#[test]
fn votes_on_two_chains_convict_within_the_window_and_votes_on_one_chain_never() {
    let (ledger, anchor) = setup();
    let peer = ledger.members.peer("user");
    let (long, forked) = (chain("web", WINDOW + 2), &chain("db", 1)[0]);
    for apart in 1..=WINDOW + 1 {
        let headers = &long[1..=apart as usize];
        match votes_apart(&peer, forked, headers).verify(&anchor) {
            Ok(guilt) if apart <= WINDOW => assert_eq!(guilt.what, "endorsed two headers at height 1"),
            Err(ProofError::NoContradiction(_)) if apart > WINDOW => {}
            verdict => panic!("{apart} apart: {verdict:?}"),
        }
        let honest = votes_apart(&peer, &long[0], headers).verify(&anchor);
        assert!(
            matches!(honest, Err(ProofError::NoContradiction(_))),
            "{honest:?}"
        );
    }
    // Nobody is framed with a header that its vote does not rest on.
    let mut invented = long[1..3].to_vec();
    invented[0].previous = forked.digest();
    let framed = votes_apart(&peer, &long[0], &invented).verify(&anchor);
    assert_eq!(framed, Err(ProofError::Chain { height: 2 }));
}

#[test]
fn two_conflicting_certificates_name_exactly_those_who_signed_both() {
    let (ledger, anchor) = setup();
    let mut peers = ["developer", "provider", "user"]
        .map(|actor| ledger.members.peer(actor))
        .to_vec();
    let mut config = ledger.in_force().clone();
    peers.push(add_voter(&mut config, "auditor"));
    anchor.know(2, config.clone());
    // Four voters from height 2 on, where the chains part.
    let proof = |container, certified, signers: &[Identity]| {
        let mut ledger = Ledger::new();
        ledger.add_change(&config);
        (2..=certified).for_each(|_| ledger.add(&[&[container]]));
        let proof = ledger.finality(2, &Vec::from_iter(signers));
        proof.verify(&anchor).unwrap();
        proof
    };
    for (one, other) in [(2, 2), (4, 4), (2, 5), (5, 3), (2, 1 + WINDOW)] {
        let first = proof("web", one, &peers[..3]);
        let pieces = Evidence::of_conflict(&first, &proof("db", other, &peers[1..]), &config);
        let guilty = pieces
            .iter()
            .map(|piece| piece.verify(&anchor).unwrap().member.actor);
        assert_eq!(
            Vec::from_iter(guilty),
            ["provider", "user"],
            "heights {one} and {other}"
        );

        for piece in Evidence::of_conflict(&first, &proof("web", other, &peers[1..]), &config) {
            assert!(matches!(
                piece.verify(&anchor),
                Err(ProofError::NoContradiction(_))
            ));
        }
    }
}

#[test]
fn a_key_convicts_from_the_change_that_gives_it_a_vote_and_after_its_removal() {
    let (mut ledger, anchor) = setup();
    let peers = ["developer", "provider", "user"].map(|actor| ledger.members.peer(actor));
    let mut config = ledger.in_force().clone();
    let auditor = add_voter(&mut config, "auditor");
    let evidence = votes(
        endorsement(&ledger, 3, 1, &auditor),
        endorsement(&ledger, 3, 2, &auditor),
    );
    assert!(matches!(
        evidence.verify(&anchor),
        Err(ProofError::NoContradiction(_))
    ));
    let admission = ledger.change(&peers.each_ref(), |next| *next = config);
    let removal = ledger.change(&peers.each_ref(), |next| {
        next.actors.retain(|actor| actor.name != "auditor")
    });
    for change in [admission, removal] {
        anchor.learn(&change).unwrap();
        assert_eq!(evidence.verify(&anchor).unwrap().member.actor, "auditor");
        assert_eq!(evidence.height(&anchor), 3);
    }
}

#[test]
fn nobody_else_is_convicted() {
    let (ledger, anchor) = setup();
    let peer = ledger.members.peer("user");
    let other = ledger.members.peer("developer");
    let impostor = ledger.members.impostor("user", Role::Peer, "peer");
    let e = |height, header, by: &Identity| endorsement(&ledger, height, header, by);
    let innocent = [
        ("the same twice", e(5, 1, &peer), e(5, 1, &peer)),
        ("two heights", e(5, 1, &peer), e(6, 2, &peer)),
        ("two peers", e(5, 1, &peer), e(5, 2, &other)),
        ("a wrong key", e(5, 1, &peer), e(5, 2, &impostor)),
        ("nobody's key", e(5, 1, &impostor), e(5, 2, &impostor)),
    ];
    for (what, one, two) in innocent {
        let error = votes(one, two).verify(&anchor).unwrap_err();
        assert!(matches!(error, ProofError::NoContradiction(_)), "{what}: {error}");
    }
    let mut altered = e(5, 2, &peer);
    altered.signature[3] ^= 1;
    let altered = votes(e(5, 1, &peer), altered).verify(&anchor);
    assert!(
        matches!(altered, Err(ProofError::Signature { .. })),
        "{altered:?}"
    );
    let mut borrowed = e(5, 2, &peer);
    borrowed.signature = e(5, 3, &peer).signature;
    assert!(votes(e(5, 1, &peer), borrowed).verify(&anchor).is_err());
}

fn proposal(ledger: &Ledger, term: u64, time: i64) -> Signed<ProposalHeader> {
    let mut header = ledger.blocks[0].proposal.header.clone();
    header.term = term;
    header.time_nano += time;
    let digest = header.digest();
    signed(header, digest, &ledger.members.peer("user"))
}

fn batch(ledger: &Ledger, container: &str) -> Signed<BatchHeader> {
    let collector = ledger.members.one("provider", Role::Collector, "collector");
    let header = ledger.batch(&[container]).header;
    let digest = header.digest();
    signed(header, digest, &collector)
}

#[test]
fn no_byte_of_evidence_can_change_into_another_conviction() {
    let (ledger, anchor) = setup();
    let peer = ledger.members.peer("user");
    let pieces = [
        votes(
            endorsement(&ledger, 5, 1, &peer),
            endorsement(&ledger, 5, 2, &peer),
        ),
        votes_apart(&peer, &chain("db", 1)[0], &chain("web", 3)[1..]),
        Evidence::Proposals(proposal(&ledger, 3, 1), proposal(&ledger, 3, 2)),
        Evidence::Batches(batch(&ledger, "web"), batch(&ledger, "db")),
    ];
    for evidence in pieces {
        let what = evidence.verify(&anchor).unwrap().what;
        let encoded = evidence.encode();
        for at in 0..encoded.len() {
            for flip in [1, 0x80, 0xff] {
                let mut mutated = encoded.clone();
                mutated[at] ^= flip;
                let accepted =
                    Evidence::decode(&mutated).is_ok_and(|evidence| evidence.verify(&anchor).is_ok());
                assert!(!accepted, "{what}: byte {at}");
            }
        }
    }
}

#[test]
fn a_collector_that_numbers_two_batches_alike_is_convicted() {
    let (ledger, anchor) = setup();
    let collector = ledger.members.one("provider", Role::Collector, "collector");
    let (one, other) = (batch(&ledger, "web"), batch(&ledger, "db"));
    let guilt = Evidence::Batches(one.clone(), other).verify(&anchor).unwrap();
    assert_eq!(guilt.member.to_string(), "provider/collector/collector");

    let mut next = ledger.batch(&["db"]);
    next.header.sequence += 1;
    let digest = next.header.digest();
    let innocent = Evidence::Batches(one, signed(next.header, digest, &collector)).verify(&anchor);
    assert!(matches!(innocent, Err(ProofError::NoContradiction(_))));
}

#[test]
fn a_leader_that_proposes_twice_in_a_term_is_convicted() {
    let (ledger, anchor) = setup();
    let proposal = |term, time| proposal(&ledger, term, time);
    let guilt = Evidence::Proposals(proposal(3, 1), proposal(3, 2))
        .verify(&anchor)
        .unwrap();
    assert_eq!(guilt.what, "proposed two blocks at height 1 in term 3");
    let lawful = Evidence::Proposals(proposal(3, 1), proposal(4, 2)).verify(&anchor);
    assert!(matches!(lawful, Err(ProofError::NoContradiction(_))));

    let beside = |by: Identity| {
        let header = proposal(3, 2).statement;
        let digest = header.digest();
        Evidence::Proposals(proposal(3, 1), signed(header, digest, &by)).verify(&anchor)
    };
    // A certificate that was renewed, or has expired since, is the same peer's.
    for year in [2099, 2026] {
        beside(ledger.members.until("user", Role::Peer, "peer", year)).unwrap();
    }
    let forged = beside(ledger.members.impostor("user", Role::Peer, "peer"));
    assert!(matches!(forged, Err(ProofError::Certificate(_))), "{forged:?}");
}
