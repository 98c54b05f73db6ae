//! A peer whose result is not that of the others: here the others agree on a wrong one, which looks the same to it.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_ledger::{
    Block, Canonical, Digest, Envelope, Header, Limits, PackedProposal, Role, SignedProposal, SignedVote,
    TransactionResult, ValidationCode, transactions_root,
};
use e2l_tests::{TIMEOUT, eventually};
use e2l_transport::wire::GetBlockReply;

/// The block of a proposal as nobody computes it: its transactions are rejected.
fn rejecting(fixture: &Attack, proposal: SignedProposal, genesis: &Header) -> Block {
    let Envelope::Batch(batch) = &*proposal.envelopes[0] else {
        panic!("a batch");
    };
    let results: Vec<TransactionResult> = (0..batch.header.count)
        .map(|index| TransactionResult {
            id: batch.header.transaction_id(index),
            code: ValidationCode::ContractRejected,
            fuel: 1,
            output: b"no".to_vec(),
        })
        .collect();
    let header = Header {
        network: fixture.members.digest(),
        height: 1,
        previous: genesis.digest(),
        proposal: proposal.header.digest(),
        transactions_root: transactions_root(&proposal.envelopes, &results),
        transactions: batch.header.count,
        state_root: Digest([7; 32]),
        config_root: genesis.config_root,
        next_config_root: genesis.config_root,
        time_nano: proposal.header.time_nano,
        raft_index: proposal.header.raft_index,
    };
    Block {
        header,
        proposal,
        results,
    }
}

async fn victim_executes(fixture: &Attack, height: u64) {
    eventually("the victim has executed it", TIMEOUT, || async {
        let status = fixture.status(1).await;
        anyhow::ensure!(status.applied_height == height, "{status:?}");
        Ok(())
    })
    .await
    .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_outvoted_peer_names_the_first_transaction_and_halts() {
    let mut fixture = Attack::start("majority").await;
    let (absent, victim) = (HONEST[0], HONEST[1]);
    fixture.network.stop_peer(absent);
    fixture.liar.sign_no_votes();
    let mut story = fixture.liar.beginning.clone();
    let batch = fixture.batch(0);
    let payload = fixture.liar.continue_story(&mut story, batch);
    fixture.liar.propose(payload.clone(), None);
    victim_executes(&fixture, 1).await;

    let genesis = fixture.genesis_header();
    let block = rejecting(
        &fixture,
        PackedProposal::inspect(&payload, &Limits::default(), |_| None)
            .unwrap()
            .proposal,
        &genesis,
    );
    let tx_id = block.results[0].id;
    let finality = fixture.members.certify(&block.header, &[ACTOR, absent]).unwrap();
    fixture.liar.show_blocks(vec![GetBlockReply {
        block: block.encode().into(),
        finality: finality.encode().into(),
        ..GetBlockReply::default()
    }]);
    for (actor, vote) in finality.votes(fixture.members.config()) {
        let identity = fixture.members.identity(&actor, Role::Peer, "peer").unwrap();
        fixture.liar.announce(victim, &identity, &vote).await;
    }

    let expected = format!("the first transaction that differs is {tx_id} at index 0: here VALID");
    eventually("the victim says what differs", TIMEOUT, || async {
        let alarms = fixture.status(1).await.alarms;
        anyhow::ensure!(
            alarms.iter().any(|alarm| alarm.message.contains(&expected)),
            "{alarms:?}"
        );
        Ok(())
    })
    .await
    .unwrap();

    let batch = fixture.batch(0);
    let payload = fixture.liar.continue_story(&mut story, batch);
    fixture.liar.propose(payload, None);
    // Time to execute that, and to announce an endorsement.
    tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    let heard = fixture.liar.heard_from(victim).unwrap().votes;
    assert!(
        heard
            .iter()
            .all(|vote| SignedVote::decode(vote).unwrap().vote.height == 1)
    );
    let status = fixture.status(1).await;
    assert_eq!((status.applied_height, status.final_height), (1, 0));

    // After a fork, a liar can make both honest peers seem outvoted. They must keep their ledgers.
    fixture.network.stop_peer(victim);
    let started = fixture.network.try_start_peer(victim, &[]);
    assert!(!fixture.members.home(victim, "peer").join("data/damaged").exists());
    started.unwrap();
    assert!(fixture.status(1).await.applied_height >= 1);
}
