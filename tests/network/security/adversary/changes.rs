//! A leader orders changes of the configuration. Each one closes its Raft group.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::{ACTOR, Story};
use e2l_consensus::{MessageKind, forge};
use e2l_identity::Identity;
use e2l_ledger::governance::{
    Change, Decision, GOVERNANCE, GovernanceProposal, ProposedChange, Proposing, function,
};
use e2l_ledger::{Block, Call, Canonical, Envelope, Role, SignedRequest, Signer};
use e2l_tests::event;
use tonic::Code;

/// Height at which the requests and proposals of these tests expire.
const EXPIRY: u64 = 500;

pub fn has_change(fixture: &Attack, peer: usize) -> bool {
    fixture
        .network
        .peer_log(HONEST[peer])
        .contains("configuration changes")
}

/// An administrator's request to the governance, and its certificate.
fn request(fixture: &Attack, actor: &str, function: &str, argument: Vec<u8>) -> (Envelope, Vec<u8>) {
    let admin = fixture.members.identity(actor, Role::Admin, "admin").unwrap();
    request_of(fixture, &admin, function, argument)
}

/// A member's request to the governance, and its certificate.
pub fn request_of(
    fixture: &Attack,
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
    let request = SignedRequest::sign(fixture.members.digest(), 0, nonce, EXPIRY, call, member);
    (Envelope::Request(request), member.certificate().der().to_vec())
}

/// The leader orders a change that these actors approve. The story ends with the deciding block.
pub async fn decide(fixture: &Attack, change: Change, approvers: &[&str]) -> Story {
    decide_as(fixture, ACTOR, vec![change], approvers).await
}

/// Like [`decide`], but for any proposer and for several changes.
pub async fn decide_as(fixture: &Attack, proposer: &str, changes: Vec<Change>, approvers: &[&str]) -> Story {
    let mut story = fixture.liar.beginning.clone();
    for payload in deciding_blocks(fixture, &mut story, proposer, changes, approvers) {
        fixture.liar.raft.propose(payload).await.unwrap();
    }
    story
}

/// Continues a story with the blocks that propose and approve changes. Sends nothing.
pub fn deciding_blocks(
    fixture: &Attack,
    story: &mut Story,
    proposer: &str,
    changes: Vec<Change>,
    approvers: &[&str],
) -> Vec<bytes::Bytes> {
    let proposed = |change| ProposedChange::of(fixture.members.config(), change);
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
    let mut requests = vec![request(fixture, proposer, function::PROPOSE, proposing.encode())];
    let approval = |actor: &&str| request(fixture, actor, function::APPROVE, decision.encode());
    requests.extend(approvers.iter().map(approval));
    let block = |request| fixture.liar.continue_story(story, request);
    requests.into_iter().map(block).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn nothing_comes_of_a_group_after_the_block_that_closes_it() {
    let mut fixture = Attack::start("all").await;
    fixture.liar.sign_no_votes();
    let mut story = decide(&fixture, Change::Labels(["team".to_owned()].into()), &HONEST).await;
    let (change, term, me) = (story.height, fixture.liar.term(), fixture.liar.raft_id);
    fixture.order(&mut story, 2).await;
    fixture.both_stop_at(change).await;
    let closing = fixture.liar.vote_of(HONEST[0], change);
    for actor in HONEST {
        fixture.liar.endorse(actor, closing).await;
    }
    fixture.both_finalize(change).await;

    // The committed entries are void. The next block is the new group's.
    fixture.liar.sign_votes();
    let answer = fixture.collectors[1].submit(vec![event("db", "start")]).await;
    assert_eq!(answer.unwrap().height, change + 1);
    fixture.both_finalize(change + 1).await;
    let next = Block::decode(&fixture.liar.fetch_block(HONEST[0], change + 1).await.block).unwrap();
    let ordered = &next.proposal.header;
    assert!(
        ordered.leader.actor != ACTOR && ordered.term > term,
        "{ordered:?}"
    );

    // In the new group, this heartbeat would make the liar the leader.
    fixture.liar.raft.shutdown().await;
    let later = ordered.term + 100;
    let heartbeat = forge::heartbeat(later, me).unwrap();
    for (honest, actor) in HONEST.into_iter().enumerate() {
        let answer = fixture
            .liar
            .send(actor, me, MessageKind::AppendEntries, heartbeat.clone());
        assert_eq!(answer.await.unwrap_err().code(), Code::Unavailable);
        assert!(fixture.status(honest).await.raft_term < later);
    }
    fixture.liar.speak_in_group(closing.header);
    let answer = fixture
        .liar
        .send(HONEST[0], me, MessageKind::AppendEntries, heartbeat);
    answer.await.unwrap();
    fixture
        .until_one(0, "it follows", |status| status.raft_term >= later)
        .await;
}
