//! A leader shows copies of a proposal or block that have one digest and differ in what no digest covers.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::now_nano;
use bytes::Bytes;
use e2l_client::Outcome;
use e2l_identity::Validity;
use e2l_ledger::{Block, Canonical, Digest, Envelope, PackedProposal, SignedBatch, SignedProposal, Signer};
use e2l_tests::{TIMEOUT, TestCollector, event, wait_until};
use std::sync::Arc;

fn packed(proposal: &SignedProposal) -> Bytes {
    PackedProposal::pack(proposal).encode().into()
}

fn valid() -> Validity {
    Validity::days(jiff::Timestamp::now(), 1)
}

/// A first block: a forgery of a batch, which peers refuse, and then the batch itself.
fn forgery_before_batch(fixture: &mut Attack) -> SignedProposal {
    let (batch, certificate) = fixture.batch(0);
    let mut forgery = batch.clone();
    if let Envelope::Batch(forgery) = &mut forgery {
        forgery.header.network = Digest([7; 32]);
    }
    let alone = fixture
        .liar
        .sign(&fixture.liar.beginning, now_nano(), (batch.clone(), certificate));
    SignedProposal::sign(
        alone.header,
        alone.certificates,
        [forgery, batch],
        &*fixture.liar.identity,
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_behind_its_forgery_is_final_when_it_is_sent_again() {
    let mut fixture = Attack::start("majority").await;
    let collector = fixture.collectors[0].clone();
    let proposal = forgery_before_batch(&mut fixture);
    fixture.liar.propose(packed(&proposal), None);
    fixture
        .until("it is final", TIMEOUT, |all| all[0].final_height == 1)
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
    let mut fixture = Attack::start("majority").await;
    fixture.network.stop_peer(HONEST[1]);
    let proposal = forgery_before_batch(&mut fixture);
    fixture.liar.propose(packed(&proposal), None);
    fixture
        .until_one(0, "it is final", |status| status.final_height == 1)
        .await;
    let mut reply = fixture.liar.fetch_block(HONEST[0], 1).await;
    let mut block = Block::decode(&reply.block).unwrap();
    if let Envelope::Batch(forgery) = Arc::make_mut(&mut block.proposal.envelopes[0]) {
        forgery.calls[0].argument.push(0);
    }
    reply.block = block.encode().into();
    fixture.liar.show_blocks(vec![reply]);
    // The second peer hears no leader, and asks the liar for blocks first.
    fixture.liar.be_silent_to(HONEST[1]);
    fixture.network.start_peer(HONEST[1]);
    wait_until("it has the true block", TIMEOUT, || {
        (fixture.network.view(HONEST[1])?.final_height == 1).then_some(())
    });
    fixture.liar.stop().await;
    fixture.collectors[1]
        .submit(vec![event("web", "die")])
        .await
        .unwrap();
    fixture.the_honest_go_on(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_refused_batch_is_answered_whichever_key_has_signed_it() {
    let mut fixture = Attack::start("majority").await;
    let batch = fixture.collectors[0].batch(vec![event("web", "start")]);
    let keys = [(); 2].map(|()| fixture.another_identity(batch.header.sender.clone(), valid()));
    let copies = [0, 1].map(|key| SignedBatch::sign(batch.header.clone(), batch.calls.clone(), &keys[key]));
    let mut callers = Vec::new();
    for (key, copy) in keys.iter().zip(&copies) {
        let client = fixture.members.only(key, HONEST[0]).unwrap();
        let mut stream = client.submit_stream(2).await.unwrap();
        stream.send(1, TestCollector::encode(copy.clone())).await.unwrap();
        // A stream is read in order, so the batch waits in the pool when this is refused.
        stream.send(2, Bytes::from_static(b"no envelope")).await.unwrap();
        assert_eq!(stream.recv().await.unwrap().unwrap().0, 2);
        callers.push(stream);
    }
    // The leader orders the first copy without its certificate.
    let stranger = fixture.collectors[1].identity.certificate().der().to_vec();
    let ordered = (Envelope::Batch(copies[0].clone()), stranger);
    let proposal = fixture.liar.sign(&fixture.liar.beginning, now_nano(), ordered);
    fixture.liar.propose(packed(&proposal), None);
    let answer = tokio::time::timeout(TIMEOUT, callers[1].recv()).await;
    let answer = answer.expect("the second caller is answered").unwrap();
    assert!(matches!(answer, Some((1, Outcome::Refusal(_)))), "{answer:?}");
}
