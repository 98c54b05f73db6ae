//! A peer tries to make blocks final that nobody can prove.

use super::malicious_peer::{ACTOR, Story, now_nano};
use super::stage::{FULL_PILE, HONEST, Stage};
use e2l_identity::{Identity, Validity};
use e2l_ledger::{Canonical, Digest, Endorsement, PackedProposal, SignedVote, Vote};
use e2l_tests::{PATIENCE, wait_until};
use time::{Duration, OffsetDateTime};

/// All must endorse. The honest peers execute a first block of this time; returns their endorsement.
async fn first_block(stage: &mut Stage, time_nano: i64) -> Vote {
    stage.liar.sign_no_votes();
    let batch = stage.batch(0);
    let proposal = stage.liar.sign(&stage.liar.beginning, time_nano, batch);
    stage
        .liar
        .propose(PackedProposal::pack(&proposal).encode().into(), None);
    let endorsements = HONEST.map(|actor| {
        wait_until("it has endorsed the block", PATIENCE, || {
            let heard = stage.liar.heard_from(actor)?.votes;
            let mut votes = heard.iter().map(|vote| SignedVote::decode(vote).unwrap().vote);
            votes.find(|vote| matches!(vote, Vote::Endorsement(vote) if vote.height == 1))
        })
    });
    endorsements[0].clone()
}

async fn tell(stage: &Stage, actor: &str, signer: &Identity, vote: &Vote) {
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
async fn a_true_endorsement_after_two_false_ones_does_not_count() {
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
    is_final_at_second_peer_only(&stage, &endorsement).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_endorsement_whose_certificate_expires_before_its_block_does_not_count() {
    let mut stage = Stage::set_with(&["--finality", "all", "--limit", "clock_drift_ms=60000"]).await;
    let now = OffsetDateTime::now_utc();
    let validity = Validity {
        not_after: now + Duration::seconds(50),
        ..Validity::days(now, 1)
    };
    let brief = stage.peer_identity(ACTOR, validity);
    let endorsement = first_block(&mut stage, now_nano() + 55_000_000_000).await;
    // The first is the one that the peer stores.
    for signer in [&brief, &*stage.liar.identity] {
        tell(&stage, HONEST[0], signer, &endorsement).await;
    }
    is_final_at_second_peer_only(&stage, &endorsement).await;
}

/// The second honest peer is down, so the first needs the leader's endorsements. The leader gives none.
async fn pile_up_at_first_peer() -> (Stage, Story) {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    stage.network.configure_peer(HONEST[0], |settings| {
        format!("{settings}\n[raft]\npurge_after = 5\nkeep = 2\n")
    });
    stage.network.stop_peer(HONEST[0]);
    stage.network.start_peer(HONEST[0]);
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
    let endorsement = wait_until("it has endorsed the last one", PATIENCE, || {
        let heard = stage.liar.heard_from(HONEST[0])?.votes;
        let mut votes = heard.iter().map(|vote| SignedVote::decode(vote).unwrap().vote);
        votes.find(|vote| matches!(vote, Vote::Endorsement(vote) if vote.height == top))
    });
    tell(&stage, HONEST[0], &stage.liar.identity, &endorsement).await;
    stage
        .until_one(0, "all are final", |status| status.final_height == top)
        .await;
    stage.liar.fetch_block(HONEST[0], 1).await;
    stage.liar.stop().await;
    stage.network.start_peer(HONEST[1]);
    stage.the_honest_order_a_request().await;
}
