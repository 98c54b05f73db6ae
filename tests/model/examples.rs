//! Example-based tests of the rules that the model's networks are too small to reach.

use super::peer::{Peer, Trace};
use super::rules::{
    BlockId, Chain, Halt, Header, InvalidProof, Policy, Refusal, Replica, Report, ResumeError, Source,
    Stored, Verdict, WINDOW, choose_base,
};
use super::world::{Ledger, child, configuration, key, opening};
use std::collections::BTreeMap;

/// Returns a ledger of the voters A, B and C with `blocks` blocks, numbered from `first`.
fn ledger(first: usize, blocks: usize) -> Ledger {
    let mut ledger = Ledger(vec![opening(None, 0, configuration("ABC", 0))]);
    (first..first + blocks).for_each(|number| ledger.0.push(child(&ledger.tip(), number, None)));
    ledger
}

/// Returns A's peer after Raft has offered it the blocks of `ledger`.
fn peer(ledger: &Ledger) -> Peer {
    let mut peer = Peer::new(key('A', 0), &ledger.0[0]);
    for header in &ledger.0[1..] {
        peer.execute(header, Source::Raft(header.group), &mut Trace::default());
    }
    peer
}

fn show(peer: &mut Peer, ledger: &Ledger, signers: &str) -> Result<Verdict, InvalidProof> {
    let proof = ledger.proof(signers.chars().map(|actor| key(actor, 0)).collect());
    peer.replica.on_proof(&peer.ledger, proof)
}

fn hear(peer: &mut Peer, actors: &str, block: BlockId) {
    actors
        .chars()
        .for_each(|actor| peer.hear(key(actor, 0), block, &mut Trace::default()));
}

#[test]
fn quorums_have_these_sizes() {
    let sizes = |policy: Policy| [1, 2, 3, 4, 5, 7].map(|voters| policy.required(voters));
    assert_eq!(sizes(Policy::TwoThirds), [1, 2, 2, 3, 4, 5]);
    assert_eq!(sizes(Policy::Majority), [1, 2, 2, 3, 3, 4]);
    assert_eq!(sizes(Policy::All), [1, 2, 3, 4, 5, 7]);
}

#[test]
fn a_peer_executes_one_window_above_its_final_block() {
    let ledger = ledger(1, 70);
    let (mut peer, source) = (peer(&ledger), Source::Raft(ledger.0[0].group));
    assert_eq!(peer.ledger.tip().id.height, WINDOW);
    assert_eq!(
        peer.replica.may_execute(&peer.ledger, source),
        Err(Refusal::Window)
    );
    hear(&mut peer, "B", ledger.0[1].id);
    assert_eq!(peer.replica.may_execute(&peer.ledger, source), Ok(()));
    assert_eq!(show(&mut peer, &ledger, "BC"), Err(InvalidProof::TooLong));
}

#[test]
fn signatures_that_come_before_their_block_count_and_those_of_strangers_do_not() {
    let ledger = ledger(1, 2);
    let mut peer = peer(&Ledger(ledger.0[..1].to_vec()));
    hear(&mut peer, "B", ledger.0[1].id);
    hear(&mut peer, "XYZ", ledger.0[2].id);
    for header in &ledger.0[1..] {
        peer.execute(header, Source::Raft(header.group), &mut Trace::default());
    }
    assert_eq!(
        (peer.replica.last_final().id.height, peer.replica.sealed_height()),
        (1, 0)
    );
    assert!(matches!(
        show(&mut peer, &ledger, "BXYZ"),
        Err(InvalidProof::NoQuorum { signed: 1, quorum: 2 })
    ));
    hear(&mut peer, "C", ledger.0[1].id);
    assert_eq!(peer.replica.sealed_height(), 1);
}

#[test]
fn a_proof_with_a_gap_shows_nothing() {
    let mut gapped = ledger(1, 3);
    gapped.0[2] = ledger(11, 2).tip();
    assert_eq!(
        show(&mut peer(&ledger(1, 0)), &gapped, "BC"),
        Err(InvalidProof::Unlinked)
    );
}

#[test]
fn a_conflicting_certificate_halts_a_peer_unless_its_own_block_is_sealed() {
    let (own, other) = (ledger(1, 1), ledger(11, 2));
    for (endorsers, halt) in [("B", Some(Halt::Conflict(other.tip().id))), ("BC", None)] {
        let mut peer = peer(&own);
        hear(&mut peer, endorsers, own.tip().id);
        assert_eq!(show(&mut peer, &other, "BC"), Ok(Verdict::Conflict));
        assert_eq!(peer.replica.halt(), halt);
    }
}

#[test]
fn a_certificate_of_an_earlier_epoch_halts_nobody() {
    let mut peer = peer(&ledger(1, 0));
    let resume = opening(Some(&peer.ledger.tip()), 1, configuration("AB", 1));
    assert!(peer.execute(&resume, Source::Resume, &mut Trace::default()));
    assert_eq!(show(&mut peer, &ledger(11, 2), "BC"), Ok(Verdict::Outdated));
    assert_eq!(peer.replica.halt(), None);
}

#[test]
fn a_peer_with_old_or_missing_files_neither_signs_nor_votes() {
    let ledger = ledger(1, 2);
    let mut old_copy = peer(&Ledger(ledger.0[..2].to_vec()));
    assert_eq!(old_copy.replica.group(), Some(ledger.0[0].group));
    let (disk, mut trace) = (
        Stored {
            group: None,
            ..old_copy.disk.clone()
        },
        Trace::default(),
    );
    let without_log = Peer::start(old_copy.key, ledger.clone(), disk, &mut trace);
    hear(&mut old_copy, "A", ledger.tip().id);
    for (peer, halt) in [
        (old_copy, Halt::OldCopy(ledger.tip().id)),
        (without_log, Halt::LostRaftLog),
    ] {
        assert_eq!((peer.replica.halt(), peer.replica.group()), (Some(halt), None));
    }
    assert_eq!(trace.signed, []);
}

#[test]
fn a_held_peer_repeats_signatures_and_stores_certificates_but_promises_nothing_new() {
    let mut ledger = ledger(1, 1);
    let mut peer = peer(&ledger);
    ledger
        .0
        .push(child(&ledger.tip(), 2, Some(configuration("AB", 0))));
    let (before, mut trace) = (peer.disk.clone(), Trace::default());
    peer.replica = Replica::start(peer.key, before.clone());
    peer.replica.hold(true);
    assert_eq!(peer.replica.group(), None);
    assert!(peer.execute(&ledger.tip(), Source::Raft(ledger.tip().group), &mut trace));
    hear(&mut peer, "BC", ledger.tip().id);
    assert_eq!(trace.signed, [ledger.0[1].id]);
    assert_eq!(peer.disk.last_final, ledger.tip());
    assert_eq!(
        (peer.disk.signer_file, peer.disk.group),
        (before.signer_file, before.group)
    );

    peer.replica.hold(false);
    peer.act(&mut trace);
    assert_eq!(trace.signed, [ledger.0[1].id, ledger.tip().id]);
    assert_eq!(peer.replica.group(), Some(ledger.tip().next_group()));
}

#[test]
fn a_group_runs_until_its_last_block_is_final_and_its_later_entries_are_void() {
    let mut ledger = ledger(1, 0);
    ledger
        .0
        .push(child(&ledger.tip(), 1, Some(configuration("AB", 0))));
    let (mut peer, [old, new]) = (peer(&ledger), [0, 1].map(|height| ledger.0[height].next_group()));
    let verdicts =
        |peer: &Peer| [old, new].map(|group| peer.replica.may_execute(&peer.ledger, Source::Raft(group)));
    assert_eq!(
        (peer.replica.group(), verdicts(&peer)),
        (Some(old), [Err(Refusal::OtherGroup), Err(Refusal::Barrier)])
    );
    hear(&mut peer, "C", ledger.tip().id);
    assert_eq!(
        (peer.replica.group(), verdicts(&peer)),
        (Some(new), [Err(Refusal::OtherGroup), Ok(())])
    );
}

/// Chooses a resume's base. Each report is an actor, its highest signed block and its final block.
fn base(known: &[&Header], reports: &[(char, Option<&Header>, &Header)]) -> Result<BlockId, ResumeError> {
    let reports = BTreeMap::from_iter(reports.iter().map(|(actor, signed, last_final)| {
        (
            actor.to_string(),
            Report {
                signed: signed.map(|header| header.id),
                last_final: last_final.id,
            },
        )
    }));
    let header = |block| {
        known
            .iter()
            .find(|header| header.id == block)
            .map(|header| (*header).clone())
    };
    choose_base(&reports, header).map(|base| base.id)
}

#[test]
fn a_resume_with_a_lost_disk_goes_on_from_the_other_signers_block() {
    let ledger = ledger(1, 2);
    let known @ [genesis, first, second] = [0, 1, 2].map(|height| &ledger.0[height]);
    let reports = [('A', Some(second), first), ('B', None, genesis)];
    assert_eq!(base(&known, &reports), Ok(second.id));
    assert_eq!(
        base(&known[..2], &reports),
        Err(ResumeError::UnknownBlock(second.id))
    );
    assert!(matches!(
        base(&known, &reports[..1]),
        Err(ResumeError::TooFewSigners {
            signers: 1,
            required: 2,
            ..
        })
    ));
}

#[test]
fn a_second_resume_does_not_go_back_behind_the_first() {
    let abandoned = ledger(1, 1);
    let resume = opening(Some(&abandoned.0[0]), 2, configuration("ABC", 1));
    let known @ [_, old, new] = [&abandoned.0[0], &abandoned.0[1], &resume];
    assert_eq!(
        base(&known, &[('A', Some(new), new), ('C', Some(old), old)]),
        Ok(new.id)
    );
}
