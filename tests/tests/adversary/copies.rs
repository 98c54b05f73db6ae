//! A leader shows copies of a proposal or block that have one digest and differ in what no digest covers.

use super::malicious_peer::{ACTOR, now_nano};
use super::stage::{HONEST, Stage};
use bytes::Bytes;
use e2l_identity::Validity;
use e2l_ledger::{Block, Canonical, Digest, Envelope, PackedProposal, SignedProposal, Signer};
use e2l_tests::{PATIENCE, event, wait_until};
use std::sync::Arc;

fn packed(proposal: &SignedProposal) -> Bytes {
    PackedProposal::pack(proposal).encode().into()
}

/// A first block: a forgery of a batch, which peers refuse, and then the batch itself.
fn forgery_before_batch(stage: &mut Stage) -> SignedProposal {
    let (batch, certificate) = stage.batch(0);
    let mut forgery = batch.clone();
    if let Envelope::Batch(forgery) = &mut forgery {
        forgery.header.network = Digest([7; 32]);
    }
    let alone = stage
        .liar
        .sign(&stage.liar.beginning, now_nano(), (batch.clone(), certificate));
    SignedProposal::sign(
        alone.header,
        alone.certificates,
        [forgery, batch],
        &*stage.liar.identity,
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn one_proposal_with_two_signatures_makes_one_state() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    let twin = stage.peer_identity(ACTOR, Validity::days(time::OffsetDateTime::now_utc(), 1));
    let mut story = stage.liar.beginning.clone();
    let (first, second) = (stage.batch(0), stage.batch(0));
    let first = stage.liar.continue_story(&mut story, first);
    let second = stage.liar.sign(&story, story.time_nano, second);
    let brought = vec![twin.certificate().der().to_vec()];
    let signers: [&dyn Signer; 2] = [&twin, &*stage.liar.identity];
    let [one, other] = signers.map(|signer| {
        SignedProposal::sign(
            second.header.clone(),
            brought.clone(),
            second.envelopes.clone(),
            signer,
        )
    });
    assert_eq!(one.header, other.header);
    stage.liar.raft.propose(first).await.unwrap();
    stage
        .liar
        .propose(packed(&one), Some((HONEST[1], packed(&other))));
    stage
        .until("one peer has the second block", PATIENCE, |all| {
            all[0].applied_height == 2
        })
        .await;
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_behind_its_forgery_is_final_when_it_is_sent_again() {
    let mut stage = Stage::set("majority").await;
    let collector = stage.collectors[0].clone();
    let proposal = forgery_before_batch(&mut stage);
    stage.liar.propose(packed(&proposal), None);
    stage
        .until("it is final", PATIENCE, |all| all[0].final_height == 1)
        .await;
    let answer = collector
        .client
        .submit(proposal.envelopes[1].encode().into())
        .await
        .unwrap();
    assert_eq!((answer.height, answer.first_index), (1, 1));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fetched_block_with_other_refused_calls_is_not_executed() {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    let proposal = forgery_before_batch(&mut stage);
    stage.liar.propose(packed(&proposal), None);
    stage
        .until_one(0, "it is final", |status| status.final_height == 1)
        .await;
    let mut reply = stage.liar.fetch_block(HONEST[0], 1).await;
    let mut block = Block::decode(&reply.block).unwrap();
    if let Envelope::Batch(forgery) = Arc::make_mut(&mut block.proposal.envelopes[0]) {
        forgery.calls[0].argument.push(0);
    }
    reply.block = block.encode().into();
    stage.liar.show_blocks(vec![reply]);
    // The second peer hears no leader, and asks the liar for blocks first.
    stage.liar.be_silent_to(HONEST[1]);
    stage.network.start_peer(HONEST[1]);
    wait_until("it has the true block", PATIENCE, || {
        (stage.network.view(HONEST[1])?.final_height == 1).then_some(())
    });
    stage.liar.stop().await;
    stage.collectors[1]
        .submit(vec![event("web", "die")])
        .await
        .unwrap();
    stage.the_honest_go_on(1).await;
}
