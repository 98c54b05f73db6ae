//! A leader commits the block that takes a peer's vote at that peer only, and goes. The other peer still gets that block.

use super::malicious_peer::{ACTOR, Story};
use super::stage::{HONEST, Stage};
use super::unprovable::{endorsement_of, tell};
use e2l_identity::Identity;
use e2l_ledger::governance::{
    Change, Decision, GOVERNANCE, GovernanceProposal, ProposedChange, Proposing, function,
};
use e2l_ledger::{Call, Canonical, Envelope, Role, SignedRequest, Signer};
use e2l_tests::{PATIENCE, wait_until};

pub const STAYING: usize = 0;
pub const LEAVING: usize = 1;

pub fn loss_of_vote() -> Change {
    Change::Vote {
        actor: HONEST[LEAVING].to_owned(),
        votes: false,
    }
}

pub fn has_change(stage: &Stage, peer: usize) -> bool {
    stage
        .network
        .peer_log(HONEST[peer])
        .contains("configuration changes")
}

/// Height at which the requests and proposals of these tests expire.
const EXPIRY: u64 = 500;

/// An administrator's request to the governance, and its certificate.
fn request(stage: &Stage, actor: &str, function: &str, argument: Vec<u8>) -> (Envelope, Vec<u8>) {
    let admin = stage.members.identity(actor, Role::Admin, "admin").unwrap();
    request_of(stage, &admin, function, argument)
}

/// A member's request to the governance, and its certificate.
pub fn request_of(
    stage: &Stage,
    member: &Identity,
    function: &str,
    argument: Vec<u8>,
) -> (Envelope, Vec<u8>) {
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function.to_owned(),
        argument,
    };
    let nonce = i128::from(super::malicious_peer::now_nano()).to_le_bytes();
    let request = SignedRequest::sign(stage.members.digest(), nonce, EXPIRY, call, member);
    (Envelope::Request(request), member.certificate().der().to_vec())
}

/// The leader orders a change that these actors approve. The story ends with the deciding block.
pub async fn decide(stage: &Stage, change: Change, approvers: &[&str]) -> Story {
    decide_as(stage, ACTOR, vec![change], approvers).await
}

/// Like [`decide`], but for any proposer and for several changes.
pub async fn decide_as(stage: &Stage, proposer: &str, changes: Vec<Change>, approvers: &[&str]) -> Story {
    let mut story = stage.liar.beginning.clone();
    for payload in deciding_blocks(stage, &mut story, proposer, changes, approvers) {
        stage.liar.raft.propose(payload).await.unwrap();
    }
    story
}

/// Continues a story with the blocks that propose and approve changes. Sends nothing.
pub fn deciding_blocks(
    stage: &Stage,
    story: &mut Story,
    proposer: &str,
    changes: Vec<Change>,
    approvers: &[&str],
) -> Vec<bytes::Bytes> {
    let proposed = |change| ProposedChange::of(&stage.liar.config(), change);
    let proposal = GovernanceProposal {
        changes: changes.into_iter().map(proposed).collect(),
        expires_at: EXPIRY,
        note: String::new(),
    };
    let decision = Decision {
        proposal: proposal.id(),
    };
    let proposing = Proposing {
        proposal,
        components: Vec::new(),
    };
    let mut requests = vec![request(stage, proposer, function::PROPOSE, proposing.encode())];
    let approval = |actor: &&str| request(stage, actor, function::APPROVE, decision.encode());
    requests.extend(approvers.iter().map(approval));
    let block = |request| stage.liar.continue_story(story, request);
    requests.into_iter().map(block).collect()
}

/// The leader has the leaving peer execute a change that these actors approve, and goes. That peer is then restarted. Returns the height of
/// the deciding block.
async fn decide_and_restart(stage: &mut Stage, change: Change, approvers: &[&str]) -> u64 {
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(HONEST[STAYING]);
    // The other peer must not fetch the block or elect a leader before the test has restarted this one.
    stage.cut(true);
    let story = decide(stage, change, approvers).await;
    wait_until("it has executed the change", PATIENCE, || {
        has_change(stage, LEAVING).then_some(())
    });
    stage.liar.stop().await;
    stage.network.stop_peer(HONEST[LEAVING]);
    stage.cut(false);
    stage.network.start_peer(HONEST[LEAVING]);
    story.height
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_has_lost_its_vote_hands_that_block_on_after_a_restart() {
    let mut stage = Stage::set("majority").await;
    let height = decide_and_restart(&mut stage, loss_of_vote(), &HONEST).await;
    stage
        .until("the change is final", PATIENCE, |all| {
            all.iter().all(|one| one.final_height == height)
        })
        .await;
    assert!(has_change(&stage, STAYING));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removed_peer_starts_again_and_hands_its_removal_on() {
    let mut stage = Stage::set("majority").await;
    let removal = Change::RemoveActor(HONEST[LEAVING].to_owned());
    decide_and_restart(&mut stage, removal, &[HONEST[STAYING]]).await;
    wait_until("the other peer has the removal", PATIENCE, || {
        has_change(&stage, STAYING).then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn the_loss_of_a_vote_is_not_final_by_an_endorsement_of_a_later_block() {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let mut story = decide(&stage, loss_of_vote(), &HONEST).await;
    let change = story.height;
    let of_change = endorsement_of(&stage, HONEST[STAYING], change);
    stage.order(&mut story, 1).await;
    let of_next = endorsement_of(&stage, HONEST[STAYING], change + 1);
    // The leaving peer has not endorsed that block, so no height has the endorsements of all three.
    tell(&stage, HONEST[STAYING], &stage.liar.identity, &of_next).await;
    // Time to count it.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    assert_eq!(stage.status(STAYING).await.final_height, 0);
    tell(&stage, HONEST[STAYING], &stage.liar.identity, &of_change).await;
    let are_final = |status: &e2l_client::wire::StatusReply| status.final_height == change + 1;
    stage.until_one(STAYING, "both blocks are final", are_final).await;
}
