//! Readers learn random histories of changes from an honest peer, whatever a liar has shown them before.
//!
//! The peer's side is the real prover. `E2L_HISTORIES=N` tries N histories.

mod history;

use e2l_ledger::Canonical;
use e2l_ledger::proof::{
    Anchor, ConfigChange, Epoch, FinalHeaderProof, StoredChain, all_changes, change_page, prove_final,
};
use e2l_reader::learn_changes_from;
use fastrand::Rng;
use futures::executor::block_on;
use history::History;
use std::future::ready;

type Outcome = Result<(), Box<dyn std::error::Error>>;

/// Learns from an honest peer that proves this many changes in one answer.
fn learn(history: &History, changes: &[(Epoch, FinalHeaderProof)], reader: &Anchor, page: usize) -> Outcome {
    let answer = |after| {
        let next = changes.iter().filter(|(epoch, _)| epoch.from > after).take(page);
        let page = change_page(&history.anchor, after, next.cloned().collect());
        let page = page.map_err(|error| format!("the peer has no answer after {after}: {error:?}"))?;
        Ok::<_, Box<dyn std::error::Error>>(page.iter().map(|change| change.encode().into()).collect())
    };
    block_on(learn_changes_from(reader, |after| ready(answer(after))))?;
    knows(reader, changes)
}

/// The liar shows some true changes in any order, with any endorsements that the reader accepts. Returns what the reader has accepted.
fn mislead(history: &History, reader: &Anchor, rng: &mut Rng) -> Vec<String> {
    let mut shown = Vec::new();
    for _ in 0..rng.usize(1..6) {
        let Some(epoch) = rng.choice(history.anchor.epochs().into_iter().skip(1)) else {
            break;
        };
        let height = epoch.from - 1;
        let endorsed = if rng.bool() {
            height
        } else {
            rng.u64(height..=history.height())
        };
        let mut signed = history.signed(endorsed);
        signed.retain(|_, _| rng.u8(..5) > 0);
        let mut proof = history.ledger.finality_by(height, endorsed, &[]);
        (proof.endorsements, proof.certificates) = signed
            .values()
            .map(|(vote, certificate)| (vote.clone(), certificate.der().to_vec()))
            .unzip();
        if !reader.begins(epoch.from)
            && reader
                .learn(&ConfigChange::new(
                    &reader.config_at(height),
                    &epoch.config,
                    proof,
                ))
                .is_ok()
        {
            shown.push(format!("{height} by {:?} at {endorsed}", signed.keys()));
        }
    }
    shown
}

/// The reader verifies the peer's proof of each block, and can show it to somebody who has only the genesis.
fn pass_on(history: &History, reader: &Anchor) -> Outcome {
    let receiver = reader.afresh();
    for change in reader.learned_changes() {
        receiver.learn(&change)?;
    }
    assert_eq!(receiver.known_changes(), reader.known_changes());
    for height in 1..=history.height() {
        let Ok(proof) = prove_final(history, &history.anchor, height..u64::MAX, |at, _| {
            Ok(history.heard(at))
        });
        let proof = proof.ok_or(format!("block {height} has no proof"))?;
        proof
            .verify(reader)
            .map_err(|error| format!("block {height}: {error}"))?;
        let stranger = reader.afresh();
        for change in reader.changes_for(&proof.heights().collect()) {
            stranger.learn(&change)?;
        }
        proof
            .verify(&stranger)
            .map_err(|error| format!("a receipt of block {height}: {error}"))?;
    }
    Ok(())
}

/// An offline audit gets all changes at once, and cannot ask again.
fn audit(history: &History, changes: &[(Epoch, FinalHeaderProof)]) -> Outcome {
    let auditor = history.anchor.afresh();
    for change in all_changes(&history.anchor, changes.to_vec()) {
        auditor.learn(&change)?;
    }
    knows(&auditor, changes)
}

fn knows(reader: &Anchor, changes: &[(Epoch, FinalHeaderProof)]) -> Outcome {
    match changes.iter().find(|(epoch, _)| !reader.begins(epoch.from)) {
        Some((epoch, _)) => Err(format!("the change at {} is not learned", epoch.from - 1).into()),
        None => Ok(()),
    }
}

fn try_history(seed: u64) {
    let rng = &mut Rng::with_seed(seed);
    let history = History::random(rng);
    let changes = history.final_changes();
    let check = |who: &str, outcome: Outcome| {
        if let Err(error) = outcome {
            panic!("seed {seed}, {who}: {error}\n{}", history.story.join("\n"));
        }
    };
    for page in [1, 2, 3, 64] {
        check(
            &format!("pages of {page}"),
            learn(&history, &changes, &history.anchor.afresh(), page),
        );
    }
    // A misled reader may have to wait until the newest change is final.
    if changes.len() + 1 < history.anchor.count() {
        return;
    }
    check("an offline audit", audit(&history, &changes));
    for page in [1, 64] {
        let reader = history.anchor.afresh();
        let who = format!("pages of {page} after {:?}", mislead(&history, &reader, rng));
        check(&who, learn(&history, &changes, &reader, page));
        check(&who, pass_on(&history, &reader));
    }
}

#[test]
#[allow(clippy::disallowed_methods)]
fn readers_learn_random_histories() {
    let count = std::env::var("E2L_HISTORIES").map_or(100, |count| count.parse().unwrap());
    (0..count).for_each(try_history);
}

/// In these histories, proofs lack voters that are gone, and end in different later configurations.
#[test]
fn a_page_ends_before_a_proof_that_conflicts_with_an_earlier_one() {
    [476, 863, 1172, 2030, 2320].into_iter().for_each(try_history);
}

/// In these histories, a proof needs a later configuration, whose own proof needs the earlier one.
#[test]
fn an_offline_audit_learns_changes_that_depend_on_each_other() {
    [101, 314, 1382].into_iter().for_each(try_history);
}
