//! A leader shows one peer the proof of a change, and gives only the other peer the blocks.

use super::leaving::{LEAVING, STAYING, decide, deciding_blocks, loss_of_vote};
use super::malicious_peer::{ACTOR, now_nano};
use super::stage::{FULL_PILE, HONEST, Stage};
use super::stuck::{both_reach, unproven};
use super::unprovable::endorsement_of;
use e2l_client::wire::{FetchBlocksRequest, GetBlockReply, StandingReply};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::{ConfigChange, FinalHeaderProof};
use e2l_ledger::{Block, Canonical, NetworkConfig, Role, SignedVote, Signer, StateKey};
use e2l_tests::{PATIENCE, wait_until};

/// A block that the staying peer has executed.
pub async fn unproven_block(stage: &Stage, height: u64) -> Block {
    let request = FetchBlocksRequest {
        from_height: height,
        limit: 1,
        unproven: true,
        proofs_only: false,
    };
    let fetched = stage.liar.stub(HONEST[STAYING]).fetch_blocks(request).await;
    let reply = fetched.unwrap().into_inner().message().await.unwrap().unwrap();
    Block::decode(&reply.block).unwrap()
}

/// The proof that the liar can make from the staying peer's endorsement and its own.
pub async fn proof_of_change(stage: &Stage, height: u64) -> ConfigChange {
    let endorsement = endorsement_of(stage, HONEST[STAYING], height);
    let reader = &stage.readers[STAYING];
    let (config, _) = reader.newest_state_value(&StateKey::config()).await.unwrap();
    // Signatures are deterministic, so this key gives the vote that the liar has heard.
    let honest = stage
        .members
        .identity(HONEST[STAYING], Role::Peer, "peer")
        .unwrap();
    let signers = [&*stage.liar.identity, &*honest];
    ConfigChange {
        config: NetworkConfig::decode(&config.unwrap()).unwrap(),
        revoked: Vec::new(),
        finality: FinalHeaderProof {
            header: unproven_block(stage, height).await.header,
            descendants: Vec::new(),
            endorsements: signers
                .map(|key| SignedVote::sign(endorsement.clone(), key))
                .into(),
            certificates: signers.map(|key| key.certificate().der().to_vec()).into(),
        },
    }
}

/// Returns when the leaving peer has the proof and no block, and nobody leads. Also returns the height of the change.
async fn proof_without_blocks() -> (Stage, u64) {
    let stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(HONEST[LEAVING]);
    let height = decide(&stage, loss_of_vote(), &HONEST).await.height;
    show_proof(&stage, height).await;
    (stage, height)
}

/// The leaving peer will learn the change at this height when it asks the liar for blocks.
async fn offer_proof(stage: &Stage, height: u64) {
    let change = proof_of_change(stage, height).await;
    // A header with an unknown configuration makes a peer ask for changes.
    let mut bait = change.finality.clone();
    bait.header.height += 1;
    bait.header.config_root = bait.header.next_config_root;
    stage.liar.show_change(HONEST[LEAVING], change.encode().into());
    stage.liar.show_blocks(vec![GetBlockReply {
        finality: bait.encode().into(),
        ..GetBlockReply::default()
    }]);
}

/// Shows the leaving peer the proof of the change at this height, and ends the liar's lead.
async fn show_proof(stage: &Stage, height: u64) {
    offer_proof(stage, height).await;
    wait_until("it has asked", PATIENCE, || {
        stage.liar.has_shown_changes().then_some(())
    });
    stage.liar.show_blocks(Vec::new());
    // The old voters could still elect a leader for 2 s.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
    stage.liar.raft.shutdown().await;
    assert_eq!(stage.status(LEAVING).await.applied_height, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_takes_the_blocks_that_lead_to_a_proven_change() {
    let (mut stage, height) = proof_without_blocks().await;
    stage.liar.stop().await;
    both_reach(&stage, height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_takes_no_block_that_contradicts_a_proven_change() {
    let (mut stage, _) = proof_without_blocks().await;
    stage.network.stop_peer(HONEST[STAYING]);
    let batch = stage.batch(0);
    let fork = stage.liar.sign(&stage.liar.beginning, now_nano(), batch);
    stage.liar.show_blocks(vec![unproven(&stage, fork.clone())]);
    stage.liar.claim(fork);
    stage
        .until_one(LEAVING, "it takes the block or declines", |status| {
            status.applied_height > 0
                || stage
                    .network
                    .peer_log(HONEST[LEAVING])
                    .contains("does not come here")
        })
        .await;
    assert_eq!(stage.status(LEAVING).await.applied_height, 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_takes_more_than_a_full_pile_of_blocks_that_lead_to_a_proven_change() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(HONEST[LEAVING]);
    stage.cut(true);
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, FULL_PILE - 1).await;
    endorsement_of(&stage, HONEST[STAYING], story.height);
    // Blocks that arrive together are all judged before the pile is full.
    let entry = story.entry;
    let blocks = deciding_blocks(&stage, &mut story, ACTOR, vec![loss_of_vote()], &HONEST);
    let blocks = blocks.into_iter().map(Some).collect();
    stage
        .liar
        .append_after(entry, HONEST[STAYING], blocks, true)
        .await;
    show_proof(&stage, story.height).await;
    stage.liar.stop().await;
    stage.cut(false);
    both_reach(&stage, story.height).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_without_its_ledger_fetches_the_blocks_of_a_change_that_only_it_can_prove() {
    let mut stage = Stage::set("majority").await;
    stage.liar.others_vote().await;
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(HONEST[LEAVING]);
    stage.network.stop_peer(HONEST[LEAVING]);
    stage.network.set_ledger_aside(HONEST[LEAVING]);
    let height = decide(&stage, Change::Labels(["tenant".to_owned()].into()), &HONEST)
        .await
        .height;
    offer_proof(&stage, height).await;
    stage.liar.say_standing(StandingReply::default());
    tokio::task::block_in_place(|| stage.network.start_peer(HONEST[LEAVING]));
    assert!(stage.liar.has_shown_changes());
    stage.liar.stop().await;
    both_reach(&stage, height).await;
}
