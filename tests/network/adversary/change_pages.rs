//! A reader learns all changes of the configuration, however large a leader has made them.

use super::leaving::deciding_blocks;
use super::malicious_peer::{ACTOR, Story};
use super::stage::{HONEST, Stage};
use super::unprovable::{endorsement_of, tell};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Canonical, Digest};
use e2l_tests::PATIENCE;

/// The leader orders eight changes. Each revokes this many keys.
async fn eight_changes(stage: &Stage, keys: usize) -> Story {
    let mut story = stage.liar.beginning.clone();
    for _ in 0..8 {
        let keys = (0..keys).map(|_| Digest(std::array::from_fn(|_| fastrand::u8(..))));
        for block in deciding_blocks(
            stage,
            &mut story,
            ACTOR,
            vec![Change::Revoke(keys.collect())],
            &HONEST,
        ) {
            stage.liar.raft.propose(block).await.unwrap();
        }
    }
    story
}

/// All must endorse. The leader orders eight changes and 200 more blocks, and endorses none.
async fn changes_below_a_pile() -> (Stage, Story) {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let mut story = eight_changes(&stage, 1).await;
    stage.order(&mut story, 200).await;
    (stage, story)
}

/// The first answer is small, and a reader learns this many changes in the end.
async fn changes_come_in_small_answers(stage: &Stage, story: &Story, changes: usize) -> Anchor {
    stage
        .until_one(0, "all are final", |status| status.final_height == story.height)
        .await;
    let first = stage.readers[0].config_changes(0).await.unwrap().changes;
    let bytes: usize = first.iter().map(|change| change.len()).sum();
    assert!(bytes < 200_000, "{bytes} bytes");
    let anchor = stage.members.anchor().afresh();
    e2l_reader::learn_changes(&stage.readers[0], &anchor)
        .await
        .unwrap();
    assert_eq!(anchor.count(), 1 + changes);
    anchor
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_with_long_proofs_are_sent_in_several_answers() {
    let (stage, story) = changes_below_a_pile().await;
    let endorsement = endorsement_of(&stage, HONEST[0], story.height);
    tell(&stage, HONEST[0], &stage.liar.identity, &endorsement).await;
    changes_come_in_small_answers(&stage, &story, 8).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_that_only_a_removal_proves_are_sent_in_several_answers() {
    let (mut stage, mut story) = changes_below_a_pile().await;
    let (entry, removal) = (story.entry, Change::RemoveActor(ACTOR.to_owned()));
    let blocks = deciding_blocks(&stage, &mut story, HONEST[0], vec![removal], &HONEST[1..]);
    stage
        .until("both have the pile", PATIENCE, |all| {
            all.iter().all(|one| one.applied_height == story.height - 2)
        })
        .await;
    for actor in HONEST {
        let blocks = blocks.iter().cloned().map(Some).collect();
        stage.liar.append_after(entry, actor, blocks, true).await;
    }
    changes_come_in_small_answers(&stage, &story, 9).await;
    // This reads the blocks from the newest down, and verifies each.
    let events = stage.network.json(HONEST[0], &["events", "-n", "200"]);
    assert_eq!(events.as_array().unwrap().len(), 200);

    // The checkpoint and the files show the changes in different orders.
    let (checkpoint, data) = (
        stage.network.root().join("checkpoint.json"),
        stage.members.home(HONEST[0], "peer").join("data"),
    );
    stage.network.stop_peer(HONEST[0]);
    for _ in 0..2 {
        stage.network.run(
            HONEST[0],
            &[
                "audit",
                "--checkpoint",
                checkpoint.to_str().unwrap(),
                "--data-dir",
                data.to_str().unwrap(),
            ],
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn large_changes_are_sent_in_several_answers() {
    let stage = Stage::set("majority").await;
    let story = eight_changes(&stage, 1000).await;
    changes_come_in_small_answers(&stage, &story, 8).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_with_a_gap_asks_for_a_proof_that_fits_what_it_knows() {
    let stage = Stage::set("majority").await;
    let story = eight_changes(&stage, 1).await;
    let all = changes_come_in_small_answers(&stage, &story, 8).await;
    let (reader, epochs) = (all.afresh(), all.epochs());
    for change in all.changes_for(&[epochs[3].from].into()) {
        reader.learn(&change).unwrap();
    }
    assert_eq!((reader.known_from(), reader.count()), (0, 2));

    // An honest peer leaves out the endorsements of voters that the genesis does not know. This imitates such a proof.
    let mut unfit = (*epochs[8].proof.clone().unwrap()).clone();
    unfit.finality.endorsements.truncate(1);
    unfit.finality.certificates.truncate(1);
    let (peer, unfit) = (&stage.readers[0], &unfit);
    let ask = |after| async move {
        let mut changes = peer.config_changes(after).await?.changes;
        if after == 0 {
            changes.insert(0, unfit.encode().into());
        }
        anyhow::Ok(changes)
    };
    let liar = |_| async { anyhow::Ok(vec![unfit.encode().into()]) };
    e2l_reader::learn_changes_from(&reader, liar).await.unwrap_err();
    e2l_reader::learn_changes_from(&reader, ask).await.unwrap();
    assert_eq!(reader.count(), all.count());
}
