//! A liar and an honest peer's expired key endorse a backdated change of the configuration, or a false state.

use super::malicious_peer::ACTOR;
use super::retired_keys::{FAR, expired_key, forged_proof};
use super::stage::{HONEST, Stage};
use e2l_client::wire::GetBlockReply;
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::proof::{ConfigChange, MapProof, SenderHeadProof};
use e2l_ledger::{Block, Canonical, Domain, Header, SenderHead, StateKey};
use e2l_tests::{CollectorProcess, PATIENCE, wait_until};
use std::time::Duration;
use time::OffsetDateTime;

/// A change with the time of the genesis. It gives the honest actors other authorities.
fn takeover(stage: &Stage, key: &Identity, height: u64) -> ConfigChange {
    let mut config = stage.members.anchor().newest().config().clone();
    for actor in config.actors.iter_mut().filter(|actor| actor.name != ACTOR) {
        let authority = Authority::create(&actor.name, Validity::days(OffsetDateTime::now_utc(), 1)).unwrap();
        actor.authorities = vec![authority.certificate_der().to_vec()].into();
    }
    let header = Header {
        height,
        next_config_root: config.root(),
        ..stage.genesis_header()
    };
    let change = ConfigChange {
        config,
        revoked: Vec::new(),
        finality: forged_proof(stage, key, &header),
    };
    // It convinces anybody who has only the genesis.
    change.verify(&stage.members.anchor()).unwrap();
    change
}

fn until_shown(stage: &Stage) {
    wait_until("the victim has asked for changes", PATIENCE, || {
        stage.liar.has_shown_changes().then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_proves_no_change_to_a_peer() {
    let (mut stage, key) = expired_key().await;
    let change = takeover(&stage, &key, 1);
    // A peer without a leader fetches blocks. A header with an unknown configuration then makes it ask for changes.
    let mut bait = change.finality.clone();
    (bait.header.height, bait.header.config_root) = (2, change.config.root());
    stage.liar.show_change(HONEST[0], change.encode().into());
    stage.liar.show_blocks(vec![GetBlockReply {
        finality: bait.encode().into(),
        ..GetBlockReply::default()
    }]);
    stage.liar.be_silent_to(HONEST[0]);
    until_shown(&stage);
    // Time for the answer to arrive before the liar stops.
    tokio::time::sleep(Duration::from_secs(1)).await;
    stage.the_honest_order_a_request().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_proves_no_change_to_a_restarted_collector() {
    let (mut stage, key) = expired_key().await;
    stage.liar.raft.shutdown().await;
    stage.network.configure_synthetic(2, 5.0, 100_000);
    let collector = CollectorProcess::synthetic(&stage.network, 2);
    let spool = stage.network.collector_home(2).join("spool");
    wait_until("it has saved a header", PATIENCE, || {
        spool.join("final-header-1").exists().then_some(())
    });
    collector.kill();
    // Now the collector hears only the liar.
    for actor in HONEST {
        stage.network.stop_peer(actor);
    }
    let actor = stage.collectors[1].member().actor;
    stage
        .liar
        .show_change(&actor, takeover(&stage, &key, FAR).encode().into());
    let collector = CollectorProcess::synthetic(&stage.network, 2);
    until_shown(&stage);
    for actor in HONEST {
        stage.network.start_peer(actor);
    }
    stage.network.wait_for_leader();
    let before = stage.status(0).await.applied_height;
    stage
        .until_one(0, "its events are recorded", |status| {
            status.final_height > before + 5
        })
        .await;
    collector.kill();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_expired_key_proves_old_blocks_and_no_new_ones() {
    let (stage, expired) = expired_key().await;
    let header = Block::decode(&stage.liar.fetch_block(HONEST[0], 1).await.block)
        .unwrap()
        .header;
    let anchor = stage.members.anchor();
    anchor.know_final(&Header { height: 10, ..header });
    let proves = |height| {
        takeover(&stage, &expired, height)
            .finality
            .verify(&anchor)
            .is_ok()
    };
    assert_eq!([9, 10, 11].map(proves), [true, false, false]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_forged_head_at_an_old_height_does_not_stop_a_collector() {
    let (stage, key) = expired_key().await;
    stage.liar.raft.shutdown().await;
    stage.network.run(
        HONEST[1],
        &["--timeout", "60s", "proposal", "create", "labels", "team"],
    );
    let sender = stage.collectors[1].member();
    let head = SenderHead {
        incarnation: 5000,
        sequence: 1,
        ..SenderHead::default()
    };
    let header = Header {
        height: 1,
        state_root: Domain::MapLeaf.hash_pair(
            &StateKey::sender(&sender).hash(),
            &Domain::Value.hash(&head.encode()),
        ),
        ..stage.genesis_header()
    };
    let proof = SenderHeadProof {
        sender: sender.clone(),
        head,
        head_proof: MapProof {
            siblings: Vec::new(),
            other: None,
        },
        finality: forged_proof(&stage, &key, &header),
    };
    stage.liar.show_head(proof.encode().into());

    // It convinces only a verifier that knows no later block.
    let verifier = e2l_client::Verifier::new(
        stage.members.reader(ACTOR).unwrap(),
        stage.members.anchor().into(),
    );
    assert_eq!(verifier.sender_head(&sender).await.unwrap(), proof.head);
    verifier.anchor().know_final(&Header { height: 2, ..header });
    verifier.sender_head(&sender).await.unwrap_err();

    stage.network.configure_synthetic(2, 5.0, 100_000);
    let collector = CollectorProcess::synthetic(&stage.network, 2);
    stage
        .until_one(0, "its events are recorded", |status| status.final_height > 5)
        .await;
    collector.kill();
}
