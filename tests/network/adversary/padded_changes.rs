//! A liar pads the proofs of changes with later headers, and shows them to a peer that lags.

use super::leaving::{STAYING, decide};
use super::stage::{HONEST, Stage};
use super::unprovable::endorsement_of;
use e2l_client::wire::{FetchBlocksRequest, GetBlockReply};
use e2l_ledger::governance::Change;
use e2l_ledger::proof::{ConfigChange, FinalHeaderProof};
use e2l_ledger::{Block, Canonical, Domain, Header, NetworkConfig, Role, SignedVote, Signer, StateKey};
use e2l_tests::{PATIENCE, chain_from, padded_proof, wait_until};

const VICTIM: &str = HONEST[1];

/// A block that the staying peer has executed.
async fn unproven_block(stage: &Stage, height: u64) -> Block {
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
async fn proof_of_change(stage: &Stage, height: u64) -> ConfigChange {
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

/// The configuration after each of so many moves of the liar's peer.
fn moves(config: &NetworkConfig, count: usize) -> Vec<NetworkConfig> {
    let moved = |port| {
        let mut config = config.clone();
        config.actors[0].peer.as_mut().unwrap().address = format!("127.0.0.1:{port}");
        config
    };
    (1..=count).map(moved).collect()
}

/// Proves the first header by endorsements of the last one, by the liar and an honest peer.
fn longest_proof(stage: &Stage, headers: &[Header]) -> FinalHeaderProof {
    let honest = stage.members.identity(HONEST[0], Role::Peer, "peer").unwrap();
    padded_proof([&stage.liar.identity, &honest], headers)
}

/// Makes the victim learn these changes from the liar. `newest` is a header above all of them.
fn teach(stage: &mut Stage, changes: impl IntoIterator<Item = ConfigChange>, newest: &Header) {
    for change in changes {
        stage.liar.show_change(VICTIM, change.encode().into());
    }
    // A peer without a leader asks for blocks. A header with an unknown configuration then makes it ask for changes.
    stage.network.stop_peer(HONEST[0]);
    stage.liar.be_silent_to(VICTIM);
    let bait = Header {
        config_root: Domain::Config.hash(b"unknown"),
        ..newest.clone()
    };
    stage.liar.show_blocks(vec![GetBlockReply {
        finality: longest_proof(stage, &[bait]).encode().into(),
        ..GetBlockReply::default()
    }]);
    wait_until("it has asked for all changes", 2 * PATIENCE, || {
        stage.liar.has_shown_changes().then_some(())
    });
    stage.liar.show_blocks(Vec::new());
}

#[tokio::test(flavor = "multi_thread")]
async fn padded_proofs_of_changes_do_not_stay_in_a_peers_memory() {
    let mut stage = Stage::set("majority").await;
    let configs = moves(stage.members.config(), 64);
    let headers = chain_from(stage.members.genesis_header(), &configs, 12_000);
    let changes = Vec::from_iter(configs.into_iter().zip(1..).map(|(config, height)| ConfigChange {
        config,
        revoked: Vec::new(),
        finality: longest_proof(&stage, &headers[height..]),
    }));
    let sent = (changes.len() * changes[0].encode().len()) as u64;
    let allowed = stage.network.peer_memory(VICTIM) + sent / 2;
    teach(&mut stage, changes, headers.last().unwrap());
    wait_until("it has freed the proofs", PATIENCE, || {
        (stage.network.peer_memory(VICTIM) < allowed).then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_freed_proof_of_a_change_is_fetched_again_when_blocks_need_it() {
    let mut stage = Stage::set("majority").await;
    stage.liar.sign_no_votes();
    stage.liar.be_silent_to(VICTIM);
    stage.cut(true);
    let height = decide(&stage, Change::Labels(["tenant".to_owned()].into()), &HONEST)
        .await
        .height;
    let change = proof_of_change(&stage, height).await;
    let blocks = futures::future::join_all((1..=height).map(|height| unproven_block(&stage, height))).await;
    let padding = chain_from(change.finality.header.clone(), &[], 40_000);
    let padded = ConfigChange {
        finality: longest_proof(&stage, &padding),
        ..change.clone()
    };
    teach(&mut stage, [padded], padding.last().unwrap());

    // From here on the liar acts like an honest peer whose endorsements of these blocks the victim cannot verify.
    let headers = Vec::from_iter(blocks.iter().map(|block| block.header.clone()));
    let replies = blocks.iter().enumerate().map(|(place, block)| {
        let mut proof = longest_proof(&stage, &headers[place..]);
        proof.endorsements.clear();
        GetBlockReply {
            block: block.encode().into(),
            finality: proof.encode().into(),
            ..GetBlockReply::default()
        }
    });
    (0..100).for_each(|_| stage.liar.show_change(VICTIM, change.encode().into()));
    stage.liar.show_blocks(replies.collect());
    stage
        .until_one(1, "it has the blocks", |status| status.applied_height == height)
        .await;
}
