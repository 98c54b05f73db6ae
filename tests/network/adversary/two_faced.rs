//! An actor that has endorsed two chains must not count when a dispute between them is to end.

use super::leaving::deciding_blocks;
use super::malicious_peer::{ACTOR, now_nano};
use super::outgoing::revocation;
use super::stage::{HONEST, Stage};
use super::unprovable::{add_authority, endorsement_of, tell};
use crate::hostile_input::issue;
use bytes::Bytes;
use e2l_client::wire::{FetchProposalReply, FetchProposalRequest};
use e2l_identity::{Identity, Validity};
use e2l_ledger::proof::Signed;
use e2l_ledger::{Acknowledgement, Canonical, Digest, Endorsement, Member, Role, SignedVote, Signer, Vote};
use std::time::{Duration, Instant};

pub fn of_other_chain(stage: &Stage, height: u64) -> Vote {
    Vote::Endorsement(Endorsement {
        network: stage.members.digest(),
        height,
        header: Digest([7; 32]),
    })
}

/// A vote in the form in which peers show it to each other.
pub fn passed_on(vote: Vote, key: &Identity) -> Bytes {
    let SignedVote { vote, signature } = SignedVote::sign(vote, key);
    let signed = Signed {
        statement: vote,
        signature,
        certificate: key.certificate().der().to_vec(),
    };
    signed.encode().into()
}

/// The test's peer disputes the first block at the first real peer.
pub async fn dispute_first_block(stage: &Stage) {
    let disputed = Acknowledgement {
        network: stage.members.digest(),
        height: 1,
        proposal: Digest([7; 32]),
    };
    tell(
        stage,
        HONEST[0],
        &stage.liar.identity,
        &Vote::Acknowledgement(disputed),
    )
    .await;
}

async fn ask_about_first_block(stage: &Stage) -> FetchProposalReply {
    let request = FetchProposalRequest {
        height: 1,
        votes: Vec::new(),
    };
    let reply = stage.liar.stub(HONEST[0]).fetch_proposal(request).await;
    reply.unwrap().into_inner()
}

/// Whether the first real peer shows this vote of the test's peer to a peer on another chain.
async fn is_shown(stage: &Stage, wanted: &Vote) -> bool {
    let votes = ask_about_first_block(stage).await.votes;
    let mut shown = votes.iter().map(|vote| Signed::<Vote>::decode(vote).unwrap());
    shown.any(|vote| vote.statement == *wanted && vote.certificate == stage.liar.identity.certificate().der())
}

/// The roles are swapped here: the test's peer stands on the other chain, and the second real peer's actor has endorsed both.
#[tokio::test(flavor = "multi_thread")]
async fn an_endorsement_of_the_other_chain_counts_late_and_with_any_name_or_unretired_key() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    let key = stage.another_identity(
        Member::peer(HONEST[1], "other"),
        Validity::days(time::OffsetDateTime::now_utc(), 1),
    );
    // Both chains have the first block, although the dispute will name it.
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 1).await;
    tell(
        &stage,
        HONEST[0],
        &stage.liar.identity,
        &endorsement_of(&stage, HONEST[0], 1),
    )
    .await;
    for block in deciding_blocks(&stage, &mut story, ACTOR, vec![revocation(&key)], &HONEST) {
        stage.liar.raft.propose(block).await.unwrap();
    }
    let height = story.height;
    stage
        .until_one(0, "it is revoked", |status| status.final_height == height)
        .await;

    let shown = passed_on(of_other_chain(&stage, height), &key);
    dispute_first_block(&stage).await;
    stage.order(&mut story, 1).await;
    stage
        .until_one(0, "it goes on without an answer", |status| {
            status.final_height == height + 1
        })
        .await;

    stage.liar.show_votes(vec![shown]);
    stage
        .until_one(0, "it stops again", |status| {
            status.alarms.concat().contains("--accept-dispute")
        })
        .await;
    stage.order(&mut story, 1).await;
    stage
        .until_one(1, "the other peer goes on", |status| {
            status.final_height == height + 2
        })
        .await;
    assert_eq!(stage.status(0).await.final_height, height + 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_higher_vote_does_not_hide_the_endorsement_that_has_made_a_chain_final() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer(HONEST[1]);
    stage.order(&mut stage.liar.beginning.clone(), 2).await;
    let (liar, finalizing) = (&stage.liar, endorsement_of(&stage, HONEST[0], 2));
    tell(&stage, HONEST[0], &liar.identity, &finalizing).await;
    stage
        .until_one(0, "it is final", |status| status.final_height == 2)
        .await;
    tell(&stage, HONEST[0], &liar.identity, &of_other_chain(&stage, 3)).await;
    assert!(is_shown(&stage, &finalizing).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_shows_an_endorsement_that_a_dispute_keeps_from_making_a_block_final() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer(HONEST[1]);
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 2).await;
    // The test's peer remembers only the newest votes that it has heard.
    let held_back = endorsement_of(&stage, HONEST[0], 2);
    stage.order(&mut story, 1).await;
    dispute_first_block(&stage).await;
    let liar = &stage.liar;
    tell(&stage, HONEST[0], &liar.identity, &held_back).await;
    tell(&stage, HONEST[0], &liar.identity, &of_other_chain(&stage, 4)).await;
    assert_eq!(stage.status(0).await.final_height, 0);
    assert!(is_shown(&stage, &held_back).await);
}

/// The roles are swapped here too. If a late endorsement ended a dispute at once, a liar could end it on both chains at the same moment.
#[tokio::test(flavor = "multi_thread")]
async fn a_late_endorsement_does_not_end_a_dispute_at_once() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer(HONEST[1]);
    stage.order(&mut stage.liar.beginning.clone(), 1).await;
    dispute_first_block(&stage).await;
    // The dispute must be older than the 20 s after which it can end.
    tokio::time::sleep(Duration::from_secs(22)).await;

    let key = stage.members.identity(HONEST[1], Role::Peer, "peer").unwrap();
    tell(&stage, HONEST[0], &key, &endorsement_of(&stage, HONEST[0], 1)).await;
    let ended = || stage.until_one(0, "it goes on", |status| status.final_height == 1);
    assert!(
        tokio::time::timeout(Duration::from_secs(4), ended())
            .await
            .is_err()
    );
    ended().await;
}

/// The roles are swapped here too. The answer that fails could be the one that shows the fork.
#[tokio::test(flavor = "multi_thread")]
async fn a_failed_answer_does_not_count_as_a_long_absence() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.order(&mut stage.liar.beginning.clone(), 1).await;
    stage
        .until_one(0, "it is final", |status| status.final_height == 1)
        .await;
    stage.liar.show_votes(Vec::new());
    dispute_first_block(&stage).await;
    // Half of the 20 s after which a dispute can end.
    tokio::time::sleep(Duration::from_secs(10)).await;

    let left = Instant::now();
    stage.liar.pretend_to_be_away();
    stage
        .until_one(0, "the dispute ends", |status| {
            !status.alarms.concat().contains("--accept-dispute")
        })
        .await;
    // The absence counts from the first failed answer, and not from the start of the dispute.
    assert!(left.elapsed() > Duration::from_secs(15), "{:?}", left.elapsed());
}

/// The roles are swapped here too. A peer on another chain would not hold these endorsements against their signer.
#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_or_an_unproven_authority_ends_no_dispute() {
    let mut stage = Stage::set_with(&["--limit", "clock_drift_ms=60000"]).await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer(HONEST[1]);
    let (authority, mut story) = add_authority(&stage, HONEST[1]).await;
    let now = time::OffsetDateTime::now_utc();
    let mut validity = Validity::days(now, 1);
    let unproven = issue(
        &authority,
        &stage.members.config().network,
        Member::peer(HONEST[1], "peer"),
        validity,
    );
    validity.not_after = now + time::Duration::seconds(50);
    let expired = stage.peer_identity(HONEST[1], validity);
    story.time_nano = now_nano() + 55_000_000_000;
    stage.order(&mut story, 1).await;
    dispute_first_block(&stage).await;
    tell(
        &stage,
        HONEST[0],
        &expired,
        &endorsement_of(&stage, HONEST[0], story.height),
    )
    .await;
    let first = ask_about_first_block(&stage)
        .await
        .standpoint
        .unwrap()
        .endorsement;
    tell(
        &stage,
        HONEST[0],
        &unproven,
        &SignedVote::decode(&first).unwrap().vote,
    )
    .await;
    // A dispute can end after 20 s.
    tokio::time::sleep(Duration::from_secs(25)).await;
    let alarms = stage.status(0).await.alarms.concat();
    assert!(alarms.contains("--accept-dispute"), "{alarms}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_operator_can_end_a_fork_although_the_liar_has_endorsed_another_result() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.network.stop_peer(HONEST[1]);
    stage.order(&mut stage.liar.beginning.clone(), 2).await;
    let endorsement = endorsement_of(&stage, HONEST[0], 2);
    let other = stage.members.identity(HONEST[1], Role::Peer, "peer").unwrap();
    for key in [&other, &stage.liar.identity] {
        tell(&stage, HONEST[0], key, &of_other_chain(&stage, 1)).await;
    }
    dispute_first_block(&stage).await;
    stage.network.stop_peer(HONEST[0]);
    stage
        .network
        .try_start_peer(HONEST[0], &["--accept-dispute", "1"])
        .unwrap();
    // The peer of the other chain is restored.
    tell(&stage, HONEST[0], &stage.liar.identity, &endorsement).await;
    stage
        .until_one(0, "it goes on", |status| status.final_height == 2)
        .await;
}

/// The roles are swapped here too. The test's peer has acknowledged an abandoned block, and the second real peer's actor has sent it a false vote.
#[tokio::test(flavor = "multi_thread")]
async fn a_false_vote_keeps_no_dispute_open_with_a_peer_that_is_back_on_this_chain() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 2).await;
    let key = stage.members.identity(HONEST[1], Role::Peer, "peer").unwrap();
    let own = passed_on(endorsement_of(&stage, HONEST[0], 2), &stage.liar.identity);
    let shown = vec![own, passed_on(of_other_chain(&stage, 2), &key)];
    stage.liar.show_votes(shown);
    dispute_first_block(&stage).await;
    stage.order(&mut story, 1).await;
    stage
        .until_one(0, "the dispute ends", |status| status.final_height == 3)
        .await;

    // An ended dispute is reviewed every 5 s.
    tokio::time::sleep(Duration::from_secs(7)).await;
    let alarms = stage.status(0).await.alarms.concat();
    assert!(!alarms.contains("--accept-dispute"), "{alarms}");
}
