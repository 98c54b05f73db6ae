//! A peer tries to make blocks final that nobody can prove.

use super::leaving::{decide_as, deciding_blocks};
use super::malicious_peer::{ACTOR, Story, now_nano};
use super::retired_keys::forged_proof;
use super::stage::{FULL_PILE, HONEST, Stage};
use e2l_client::wire::{FetchBlocksRequest, GetBlockReply, StatusReply};
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Canonical, Digest, Endorsement, PackedProposal, SignedVote, Vote};
use e2l_tests::{PATIENCE, event, eventually, wait_until};
use time::{Duration, OffsetDateTime};

/// All must endorse. The honest peers execute a first block of this time; returns their endorsement.
async fn first_block(stage: &mut Stage, time_nano: i64) -> Vote {
    stage.liar.sign_no_votes();
    let batch = stage.batch(0);
    let proposal = stage.liar.sign(&stage.liar.beginning, time_nano, batch);
    stage
        .liar
        .propose(PackedProposal::pack(&proposal).encode().into(), None);
    let endorsements = HONEST.map(|actor| endorsement_of(stage, actor, 1));
    endorsements[0].clone()
}

pub async fn tell(stage: &Stage, actor: &str, signer: &Identity, vote: &Vote) {
    let signed = SignedVote::sign(vote.clone(), signer);
    stage.liar.announce(actor, signer, &signed).await;
}

/// The liar endorses properly at the second peer. The block is then final there, and not at the first.
async fn is_final_at_second_peer_only(stage: &Stage, endorsement: &Vote) {
    tell(stage, HONEST[1], &stage.liar.identity, endorsement).await;
    stage
        .until("one proper vote suffices", PATIENCE, |all| {
            all[1].final_height == 1
        })
        .await;
    assert_eq!(stage.status(0).await.final_height, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_true_endorsement_after_two_false_ones_can_be_proven() {
    let mut stage = Stage::set("all").await;
    let endorsement = first_block(&mut stage, now_nano()).await;
    let false_ones = [7, 8].map(|byte| {
        Vote::Endorsement(Endorsement {
            network: stage.members.digest(),
            height: 1,
            header: Digest([byte; 32]),
        })
    });
    for vote in false_ones.iter().chain([&endorsement]) {
        tell(&stage, HONEST[0], &stage.liar.identity, vote).await;
    }
    stage
        .until_one(0, "it is final", |status| status.final_height == 1)
        .await;
    let block = stage.liar.fetch_block(HONEST[0], 1).await;
    let proof = e2l_ledger::proof::FinalHeaderProof::decode(&block.finality).unwrap();
    proof.verify(&stage.members.anchor()).unwrap();
}

/// Also returns a key of the liar that expires before the first block's time, and the endorsement of that block.
async fn block_after_expiry(finality: &str) -> (Stage, Identity, Vote) {
    let mut stage = Stage::set_with(&["--finality", finality, "--limit", "clock_drift_ms=60000"]).await;
    let now = OffsetDateTime::now_utc();
    let validity = Validity {
        not_after: now + Duration::seconds(50),
        ..Validity::days(now, 1)
    };
    let brief = stage.peer_identity(ACTOR, validity);
    let endorsement = first_block(&mut stage, now_nano() + 55_000_000_000).await;
    (stage, brief, endorsement)
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endorsement_that_does_not_count_does_not_fail_an_offline_audit() {
    let (mut stage, brief, endorsement) = block_after_expiry("majority").await;
    tell(&stage, HONEST[0], &brief, &endorsement).await;
    stage
        .until_one(0, "it is final", |status| status.final_height == 1)
        .await;
    let (code, said) = audit_offline(&mut stage);
    assert_eq!(code, Some(0), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn unfinal_blocks_leave_an_offline_audit_undecided() {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    stage.order(&mut stage.liar.beginning.clone(), 3).await;
    endorsement_of(&stage, HONEST[0], 3);
    let (code, said) = audit_offline(&mut stage);
    assert!(
        code == Some(2) && said.contains("blocks 1 to 3 are not final"),
        "{code:?}: {said}"
    );
}

/// Returns the exit code and the output.
fn audit_offline(stage: &mut Stage) -> (Option<i32>, String) {
    stage.network.stop_peer(HONEST[0]);
    let data = stage.members.home(HONEST[0], "peer").join("data");
    let output = stage
        .network
        .e2l(HONEST[0], &["audit", "--data-dir", data.to_str().unwrap()]);
    (output.status.code(), e2l_tests::said(&output))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endorsement_whose_certificate_expires_before_its_block_does_not_count() {
    let (stage, brief, endorsement) = block_after_expiry("all").await;
    // The first is the one that the peer stores.
    for signer in [&brief, &*stage.liar.identity] {
        tell(&stage, HONEST[0], signer, &endorsement).await;
    }
    is_final_at_second_peer_only(&stage, &endorsement).await;
}

/// All must endorse. Block 2 is final at the second peer, which cannot prove it. The first peer is frozen.
async fn final_without_a_proof() -> Stage {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 1).await;
    tell(
        &stage,
        HONEST[1],
        &stage.liar.identity,
        &endorsement_of(&stage, HONEST[1], 1),
    )
    .await;
    stage.order(&mut story, 1).await;
    stage
        .until("both have block 2", PATIENCE, |all| {
            all.iter().all(|one| one.applied_height == 2)
        })
        .await;
    // The first peer has endorsed up to block 2, and the liar endorses only block 3.
    let has_heard = |status: &StatusReply| {
        status
            .peers
            .iter()
            .any(|peer| peer.actor == HONEST[0] && peer.endorsed_height == 2)
    };
    stage
        .until_one(1, "the second peer has heard the first", has_heard)
        .await;
    stage.network.freeze_peer(HONEST[0], true);
    stage.order(&mut story, 1).await;
    tell(
        &stage,
        HONEST[1],
        &stage.liar.identity,
        &endorsement_of(&stage, HONEST[1], 3),
    )
    .await;
    stage
        .until_one(1, "block 2 is final", |status| status.final_height >= 2)
        .await;
    stage
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_does_not_wait_for_a_proof_that_needs_the_restoring_peer() {
    let mut stage = final_without_a_proof().await;
    stage.network.kill_peer(HONEST[0]);
    // A start notes the height of the newest block, also if that has no proof.
    let log = stage
        .network
        .root()
        .join(format!("actors/{}/peer/data/raft", HONEST[0]));
    e2l_store::RaftLog::open(&log).unwrap().note_height(2).unwrap();
    stage.network.set_ledger_aside(HONEST[0]);
    stage
        .network
        .try_start_peer(HONEST[0], &["--without", "developer"])
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restored_peer_executes_again_all_unfinal_blocks_that_it_has_signed() {
    // More than a follower takes before it has executed any of them.
    const BLOCKS: u64 = 140;
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer(HONEST[1]);
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, BLOCKS).await;
    stage
        .until_one(0, "it has them", |status| status.applied_height == BLOCKS)
        .await;
    stage.network.stop_peer(HONEST[0]);
    // Only the Raft log still says how far the peer had come.
    let ledger = format!("actors/{}/peer/data/ledger", HONEST[0]);
    std::fs::remove_dir_all(stage.network.root().join(ledger)).unwrap();
    for actor in [HONEST[1], HONEST[0]] {
        stage
            .network
            .try_start_peer(actor, &["--without", ACTOR])
            .unwrap();
    }
    let are_final = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height >= BLOCKS);
    stage.until("they are final", PATIENCE, are_final).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_is_final_by_endorsements_of_different_heights_is_no_damage() {
    let stage = final_without_a_proof().await;
    let request = FetchBlocksRequest {
        from_height: 2,
        limit: 1,
        unproven: false,
        proofs_only: false,
    };
    let fetched = async {
        stage
            .liar
            .stub(HONEST[1])
            .fetch_blocks(request)
            .await?
            .into_inner()
            .message()
            .await
    };
    let refusal = fetched.await.unwrap_err();
    stage.network.freeze_peer(HONEST[0], false);
    assert!(refusal.message().contains("enough endorsements"), "{refusal}");
    assert_eq!(
        stage.network.json(HONEST[1], &["incidents"]),
        serde_json::json!([])
    );
}

/// Waits for an honest peer's endorsement of a height.
pub fn endorsement_of(stage: &Stage, actor: &str, height: u64) -> Vote {
    wait_until("it has endorsed the block", PATIENCE, || {
        let heard = stage.liar.heard_from(actor)?.votes;
        let mut votes = heard.iter().map(|vote| SignedVote::decode(vote).unwrap().vote);
        votes.find(|vote| matches!(vote, Vote::Endorsement(vote) if vote.height == height))
    })
}

/// The second honest peer is down, so the first needs the leader's endorsements. The leader gives none.
async fn pile_up_at_first_peer() -> (Stage, Story) {
    let mut stage = Stage::set("majority").await;
    stage.network.configure_peer(HONEST[0], |settings| {
        format!("{settings}\n[raft]\npurge_after = 5\nkeep = 2\n")
    });
    // The other peer runs meanwhile. A leader that nobody follows for 5 s would stand again, and its story would not fit its log.
    stage.network.stop_peer(HONEST[0]);
    stage.network.start_peer(HONEST[0]);
    stage.liar.others_vote().await;
    stage.network.stop_peer(HONEST[1]);
    stage.liar.sign_no_votes();
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, FULL_PILE - 1).await;
    stage
        .until_one(0, "they are executed", |status| {
            status.applied_height == FULL_PILE - 1
        })
        .await;
    (stage, story)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_leader_cannot_pile_up_blocks_at_one_peer_where_a_majority_endorses() {
    let (mut stage, mut story) = pile_up_at_first_peer().await;
    stage.order(&mut story, 1).await;
    stage
        .until_one(0, "it is executed", |status| status.applied_height == FULL_PILE)
        .await;
    stage.one_more_is_refused(&mut story, &[HONEST[0]]);
}

#[tokio::test(flavor = "multi_thread")]
async fn blocks_far_below_the_only_endorsed_one_are_proven_to_a_peer_that_was_away() {
    let (mut stage, mut story) = pile_up_at_first_peer().await;
    // A follower judges a message before it executes any of it, so the pile grows beyond its limit.
    let before = story.entry;
    let more = (0..20).map(|_| {
        let batch = stage.batch(0);
        Some(stage.liar.continue_story(&mut story, batch))
    });
    let more = more.collect();
    stage.liar.append_after(before, HONEST[0], more, true).await;
    let top = story.height;
    let endorsement = endorsement_of(&stage, HONEST[0], top);
    tell(&stage, HONEST[0], &stage.liar.identity, &endorsement).await;
    stage
        .until_one(0, "all are final", |status| status.final_height == top)
        .await;
    stage.liar.fetch_block(HONEST[0], 1).await;
    stage.liar.stop().await;
    stage.network.start_peer(HONEST[1]);
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_proofs_from_a_liar_are_replaced_by_short_ones() {
    const BLOCKS: u64 = 100;
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    let mut story = stage.liar.beginning.clone();
    let mut large = event("web", "start");
    large.attributes.insert("padding".to_owned(), "a".repeat(2000));
    // One at a time, so that each is endorsed at its own height.
    for height in 1..=BLOCKS {
        // Peers ask for the proof of every 32nd block.
        let events = vec![large.clone(); if height % 32 == 0 { 300 } else { 1 }];
        let batch = stage.batch_of(0, events);
        stage
            .liar
            .propose(stage.liar.continue_story(&mut story, batch), None);
        stage
            .until_one(0, "it is final", |status| status.final_height == height)
            .await;
    }
    let mut replies = Vec::new();
    for height in 1..=BLOCKS {
        replies.push(stage.liar.fetch_block(HONEST[0], height).await);
    }
    let proof_of = |reply: &GetBlockReply| FinalHeaderProof::decode(&reply.finality).unwrap();
    let proofs: Vec<FinalHeaderProof> = replies.iter().map(proof_of).collect();
    for (place, reply) in replies.iter_mut().enumerate() {
        let longest = FinalHeaderProof {
            header: proofs[place].header.clone(),
            descendants: proofs[place + 1..]
                .iter()
                .map(|above| above.header.clone())
                .collect(),
            ..proofs.last().unwrap().clone()
        };
        reply.finality = longest.encode().into();
    }

    let large_block = replies[31].block.len() as u64;

    // The second peer can ask only the liar. The first forgets which votes it has still to announce.
    stage.liar.raft.shutdown().await;
    stage.liar.sign_no_votes();
    stage.liar.show_blocks(replies);
    stage.network.stop_peer(HONEST[0]);
    stage.network.start_peer(HONEST[1]);
    stage
        .until_one(1, "it has them", |status| status.applied_height == BLOCKS)
        .await;
    stage.network.stop_peer(HONEST[1]);
    let before = stage.answered_bytes(0);
    for actor in HONEST {
        stage.network.start_peer(actor);
    }
    stage
        .until_one(1, "they are final", |status| status.final_height == BLOCKS)
        .await;
    eventually("the first block has a short proof", PATIENCE, || async {
        let headers = proof_of(&stage.liar.fetch_block(HONEST[1], 1).await)
            .descendants
            .len();
        anyhow::ensure!(headers <= 64, "{headers} headers");
        Ok(())
    })
    .await
    .unwrap();
    let fetched = stage.answered_bytes(0) - before;
    assert!(
        fetched < large_block,
        "{fetched} bytes came: blocks of {large_block} were fetched for their proofs"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_false_endorsement_far_ahead_hides_no_true_one_that_another_peer_has() {
    // A peer asks the others what is final when `max_unfinal_blocks` wait.
    const BLOCKS: u64 = 8;
    let mut stage = Stage::set_with(&["--finality", "all", "--limit", "max_unfinal_blocks=8"]).await;
    stage.liar.sign_no_votes();
    let far = Vote::Endorsement(Endorsement {
        network: stage.members.digest(),
        height: 900,
        header: Digest([7; 32]),
    });
    tell(&stage, HONEST[1], &stage.liar.identity, &far).await;
    stage.order(&mut stage.liar.beginning.clone(), BLOCKS).await;
    let endorsement = endorsement_of(&stage, HONEST[0], BLOCKS);
    tell(&stage, HONEST[0], &stage.liar.identity, &endorsement).await;
    stage.liar.stop().await;
    let are_final = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == BLOCKS);
    stage.until("they are final at both", PATIENCE, are_final).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_learns_what_is_final_from_one_that_cannot_prove_its_final_height() {
    const BLOCKS: u64 = 8;
    let mut stage = Stage::set_with(&["--finality", "all", "--limit", "max_unfinal_blocks=8"]).await;
    stage.liar.sign_no_votes();
    stage.liar.stall();
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 3).await;
    let third = endorsement_of(&stage, HONEST[0], 3);
    stage.order(&mut story, BLOCKS - 3).await;
    let have_them = |all: &[StatusReply; 2]| all.iter().all(|one| one.applied_height == BLOCKS);
    stage.until("both have them", PATIENCE, have_them).await;
    stage.liar.be_silent_to(HONEST[1]);
    stage.order(&mut story, 1).await;
    // No block above the third has all three endorsements.
    for endorsement in [third, endorsement_of(&stage, HONEST[0], BLOCKS + 1)] {
        tell(&stage, HONEST[0], &stage.liar.identity, &endorsement).await;
    }
    let has_learned = |all: &[StatusReply; 2]| all[0].final_height == BLOCKS && all[1].final_height > 0;
    stage
        .until("the other has learned of final blocks", PATIENCE, has_learned)
        .await;
}

/// Orders the first blocks, which give an actor a second authority.
pub async fn add_authority(stage: &Stage, actor: &str) -> (Authority, Story) {
    let validity = Validity::days(OffsetDateTime::now_utc(), 1);
    let authority = Authority::create(actor, validity).unwrap();
    let mut authorities = stage.members.config().actor(actor).unwrap().authorities.to_vec();
    authorities.push(authority.certificate_der().to_vec());
    let change = Change::Authorities {
        actor: actor.to_owned(),
        authorities,
    };
    let mut story = stage.liar.beginning.clone();
    for block in deciding_blocks(stage, &mut story, ACTOR, vec![change], &HONEST) {
        stage.liar.raft.propose(block).await.unwrap();
    }
    (authority, story)
}

/// The second honest peer is restarted with a new authority before that change is final. Also returns the endorsement of the change.
async fn restarted_too_early() -> (Stage, Story, Vote) {
    let (mut stage, early) = (Stage::set("all").await, HONEST[1]);
    stage.liar.sign_no_votes();
    let (authority, story) = add_authority(&stage, early).await;
    let decided = story.height;
    let of_change = endorsement_of(&stage, early, decided);
    let has_heard = |status: &StatusReply| {
        status
            .peers
            .iter()
            .any(|peer| peer.actor == early && peer.endorsed_height == decided)
    };
    stage
        .until_one(0, "it has the other's endorsement", has_heard)
        .await;

    stage.liar.trust(early, &authority);
    stage.network.stop_peer(early);
    stage.renew_peer_by(&authority, early, Validity::days(OffsetDateTime::now_utc(), 1));
    stage.network.start_peer(early);
    (stage, story, of_change)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_authority_is_not_final_by_a_height_that_its_peer_has_endorsed_with_it() {
    let (mut stage, mut story, of_change) = restarted_too_early().await;
    let decided = story.height;
    stage.order(&mut story, 1).await;
    let above = endorsement_of(&stage, HONEST[0], decided + 1);
    tell(&stage, HONEST[0], &stage.liar.identity, &above).await;
    stage
        .until_one(0, "it is counted", |status| status.final_height > 0)
        .await;
    assert_eq!(stage.status(0).await.final_height, decided - 1);
    tell(&stage, HONEST[0], &stage.liar.identity, &of_change).await;
    stage
        .until_one(0, "the change is final", |status| status.final_height >= decided)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removal_that_was_endorsed_with_an_unfinal_authority_is_proven_by_a_later_block() {
    let (mut stage, mut story, _) = restarted_too_early().await;
    let removal = Change::RemoveActor(ACTOR.to_owned());
    for block in deciding_blocks(&stage, &mut story, HONEST[0], vec![removal], &HONEST[1..]) {
        stage.liar.raft.propose(block).await.unwrap();
    }
    stage.both_log(&format!("configuration changes from={}", story.height + 1));
    stage.network.stop_peer(HONEST[1]);
    stage.renew_peer(HONEST[1], Validity::days(OffsetDateTime::now_utc(), 1));
    stage.network.start_peer(HONEST[1]);
    stage.the_honest_go_on(0).await;
    stage.network.run(HONEST[0], &["proposal", "list"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_starts_after_a_restore_whose_proofs_do_not_prove_its_new_authority() {
    let (mut stage, [other, victim]) = (Stage::set("majority").await, HONEST);
    let (authority, mut story) = add_authority(&stage, victim).await;
    stage.order(&mut story, 2).await;
    let are_final = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == story.height);
    stage.until("all are final", PATIENCE, are_final).await;
    stage.liar.trust(victim, &authority);
    stage.network.stop_peer(victim);
    stage.renew_peer_by(&authority, victim, Validity::days(OffsetDateTime::now_utc(), 1));
    let new_key = stage
        .members
        .identity(victim, e2l_ledger::Role::Peer, "peer")
        .unwrap();

    // Every proof ends at the newest block, which the victim has endorsed with its new authority.
    let (mut replies, mut headers) = (Vec::new(), Vec::new());
    for height in 1..=story.height {
        let reply = stage.liar.fetch_block(other, height).await;
        headers.push(FinalHeaderProof::decode(&reply.finality).unwrap().header);
        replies.push(reply);
    }
    for (place, reply) in replies.iter_mut().enumerate() {
        let proof = FinalHeaderProof {
            header: headers[place].clone(),
            descendants: headers[place + 1..].to_vec(),
            ..forged_proof(&stage, &new_key, headers.last().unwrap())
        };
        reply.finality = proof.encode().into();
    }
    stage.liar.raft.shutdown().await;
    stage.liar.sign_no_votes();

    stage.liar.show_blocks(replies);
    stage.network.set_ledger_aside(victim);
    stage.network.start_peer(victim);
    stage.liar.stop().await;
    stage.collectors[1]
        .submit(vec![e2l_tests::event("web", "die")])
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn endorsements_with_an_unfinal_authority_make_no_room_for_more_blocks() {
    let (mut stage, mut story, _) = restarted_too_early().await;
    stage.order(&mut story, 100).await;
    let endorsement = endorsement_of(&stage, HONEST[0], story.height);
    tell(&stage, HONEST[1], &stage.liar.identity, &endorsement).await;
    stage.order(&mut story, FULL_PILE - 100).await;
    // Its endorsement shows that it has executed them. Readers do not trust its new certificate yet.
    endorsement_of(&stage, HONEST[1], story.height);
    stage.one_more_is_refused(&mut story, &HONEST[1..]);
}

/// Honest leaders may have ordered so many blocks before the limit fell. They must still be able to order the liar's removal.
#[tokio::test(flavor = "multi_thread")]
async fn a_lower_limit_of_unfinal_blocks_counts_against_a_leader_only_when_it_is_final() {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let mut limits = stage.members.config().limits.clone();
    limits.max_unfinal_blocks = 1;
    let mut story = decide_as(&stage, ACTOR, vec![Change::Limits(limits)], &HONEST).await;
    let blocks = FULL_PILE - story.height;
    stage.order(&mut story, blocks).await;
}
