//! A liar pads the proofs of changes with later headers, and shows them to a peer that lags.

use super::malicious_peer::now_nano;
use super::stage::{HONEST, Stage};
use e2l_client::wire::GetBlockReply;
use e2l_ledger::proof::{ConfigChange, FinalHeaderProof};
use e2l_ledger::{Canonical, Endorsement, Header, NetworkConfig, Role, SignedVote, Signer, Vote};
use e2l_tests::{PATIENCE, wait_until};

const CHANGES: usize = 64;
const BLOCKS: usize = 12_000;

/// The headers of a ledger whose first blocks each move the liar's peer, and the configurations after those blocks.
fn ledger_with_moves(stage: &Stage) -> (Vec<Header>, Vec<NetworkConfig>) {
    let genesis = std::fs::read(stage.network.root().join("genesis.json")).unwrap();
    let genesis = serde_json::from_slice::<e2l_ledger::GenesisFile>(&genesis)
        .unwrap()
        .genesis;
    let moved = |port| {
        let mut config = genesis.config.clone();
        config.actors[0].peer.as_mut().unwrap().address = format!("127.0.0.1:{port}");
        config
    };
    let (configs, time_nano) = (Vec::from_iter((1..=CHANGES).map(moved)), now_nano());
    let headers = std::iter::successors(Some(genesis.header()), |below| {
        let change = configs.get(below.height as usize);
        Some(Header {
            height: below.height + 1,
            previous: below.digest(),
            time_nano,
            config_root: below.next_config_root,
            next_config_root: change.map_or(below.next_config_root, NetworkConfig::root),
            ..below.clone()
        })
    });
    (headers.skip(1).take(BLOCKS).collect(), configs)
}

/// Proves the first header by endorsements of the last one. The test signs for an honest peer, because ordering so many blocks takes minutes.
fn longest_proof(stage: &Stage, headers: &[Header]) -> FinalHeaderProof {
    let honest = stage.members.identity(HONEST[0], Role::Peer, "peer").unwrap();
    let (signers, last) = ([&*stage.liar.identity, &*honest], headers.last().unwrap());
    let vote = Vote::Endorsement(Endorsement {
        network: last.network,
        height: last.height,
        header: last.digest(),
    });
    FinalHeaderProof {
        header: headers[0].clone(),
        descendants: headers[1..].to_vec(),
        endorsements: signers.map(|key| SignedVote::sign(vote.clone(), key)).into(),
        certificates: signers.map(|key| key.certificate().der().to_vec()).into(),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn padded_proofs_of_changes_do_not_stay_in_a_peers_memory() {
    let (mut stage, victim) = (Stage::set("majority").await, HONEST[1]);
    let (headers, configs) = ledger_with_moves(&stage);
    let (before, mut sent) = (stage.network.peer_memory(victim), 0);
    for (place, config) in configs.into_iter().enumerate() {
        let change = ConfigChange {
            config,
            revoked: Vec::new(),
            finality: longest_proof(&stage, &headers[place..]),
        };
        let bytes = change.encode();
        sent += bytes.len() as u64;
        stage.liar.show_change(victim, bytes.into());
    }
    // A peer without a leader asks for blocks. A header with an unknown configuration then makes it ask for changes.
    stage.network.stop_peer(HONEST[0]);
    stage.liar.be_silent_to(victim);
    stage.liar.show_blocks(vec![GetBlockReply {
        finality: longest_proof(&stage, &headers[BLOCKS - 1..]).encode().into(),
        ..GetBlockReply::default()
    }]);
    wait_until("it has asked for all changes", 2 * PATIENCE, || {
        stage.liar.has_shown_changes().then_some(())
    });
    let grown = || stage.network.peer_memory(victim).saturating_sub(before);
    wait_until("it has freed the proofs", PATIENCE, || {
        (grown() < sent / 2).then_some(())
    });
    println!("{sent} bytes of proofs have left {} bytes", grown());
}
