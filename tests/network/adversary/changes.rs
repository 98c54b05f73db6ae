//! A leader orders changes of the configuration. Nothing is executed above one that is not final.

use super::malicious_peer::{ACTOR, Story};
use super::stage::{HONEST, Stage};
use e2l_identity::Identity;
use e2l_ledger::governance::{
    Change, Decision, GOVERNANCE, GovernanceProposal, ProposedChange, Proposing, function,
};
use e2l_ledger::{Call, Canonical, Digest, Envelope, Role, SignedRequest, Signer};

/// Height at which the requests and proposals of these tests expire.
const EXPIRY: u64 = 500;

pub fn has_change(stage: &Stage, peer: usize) -> bool {
    stage
        .network
        .peer_log(HONEST[peer])
        .contains("configuration changes")
}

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
    let proposed = |change| ProposedChange::of(stage.members.config(), change);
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

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_a_leader_orders_above_an_unfinal_change_waits_for_it() {
    let mut stage = Stage::set("all").await;
    stage.liar.sign_no_votes();
    let mut story = decide(&stage, Change::Labels(["team".to_owned()].into()), &HONEST).await;
    let change = story.height;
    stage.order(&mut story, 1).await;
    stage.both_stop_at(change).await;
    let vote = stage.liar.vote_of(HONEST[0], change);
    for actor in HONEST {
        stage.liar.endorse(actor, vote).await;
    }
    stage.both_execute(change + 1).await;
    stage.both_finalize(change).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn large_changes_are_sent_in_several_answers() {
    const CHANGES: usize = 8;
    let stage = Stage::set("majority").await;
    let mut story = stage.liar.beginning.clone();
    for _ in 0..CHANGES {
        let keys = (0..1000).map(|_| Digest(std::array::from_fn(|_| fastrand::u8(..))));
        let changes = vec![Change::Revoke(keys.collect())];
        for block in deciding_blocks(&stage, &mut story, ACTOR, changes, &HONEST) {
            stage.liar.raft.propose(block).await.unwrap();
        }
    }
    stage.both_finalize(story.height).await;
    let first = stage.readers[0].config_changes(0).await.unwrap().changes;
    let bytes: usize = first.iter().map(|change| change.len()).sum();
    assert!(bytes < 200_000, "{bytes} bytes");
    let anchor = stage.members.anchor();
    e2l_reader::learn_changes(&stage.readers[0], &anchor)
        .await
        .unwrap();
    assert_eq!(anchor.count(), 1 + CHANGES);
}
