//! If a peer answers a request for blocks falsely or never, the others are asked.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::ACTOR;
use e2l_identity::Validity;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Canonical, SignedProposal, Signer};
use e2l_store::Intruder;
use e2l_tests::{TIMEOUT, wait_until};
use e2l_transport::wire::StatusReply;
use serde_json::Value;

/// What happened to the ledger of an actor's peer.
fn incidents(fixture: &Attack, actor: &str) -> Vec<Value> {
    let list = fixture.network.json(actor, &["status", "incidents"]);
    list.as_array().unwrap().clone()
}

/// Damages a block of an actor's peer, and returns the actor from whom that peer repairs it.
fn repairer_of(fixture: &mut Attack, victim: &str, height: usize) -> String {
    fixture.network.stop_peer(victim);
    let intruder = Intruder::open(&fixture.members.home(victim, "peer").join("data/ledger")).unwrap();
    let mut record = intruder.records("blocks").unwrap().remove(height - 1);
    *record.value.last_mut().unwrap() ^= 1;
    intruder.put(&record).unwrap();
    drop(intruder);
    fixture.network.start_peer(victim);
    wait_until("the block is repaired", TIMEOUT, || {
        incidents(fixture, victim)
            .iter()
            .find_map(|one| Some(one["repaired_from"].as_str()?.to_owned()))
    })
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_its_leader_has_signed_again_with_a_later_certificate_repairs_nothing() {
    let (mut fixture, [other, victim]) = (Attack::start("majority").await, HONEST);
    let first_key = fixture.liar.identity.clone();
    let later_key = fixture.peer_identity(ACTOR, Validity::days(jiff::Timestamp::now(), 1));
    let mut story = fixture.liar.beginning.clone();
    fixture.order(&mut story, 1).await;
    let both = [&*first_key, &later_key].map(|key| key.certificate().der().to_vec());
    for certificates in [Vec::new(), both.to_vec()] {
        let batch = fixture.batch(0);
        let usual = fixture.liar.sign(&story, story.time_nano, batch);
        let proposal = SignedProposal::sign(usual.header, certificates, usual.envelopes, &*first_key);
        fixture.liar.raft.propose(story.add(&proposal)).await.unwrap();
    }
    fixture
        .until("all are final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == 3)
        })
        .await;

    let mut reply = fixture.liar.fetch_block(other, 2).await;
    let mut block = Block::decode(&reply.block).unwrap();
    block.proposal.signature = later_key.sign(&block.proposal.header.digest());
    reply.block = block.encode().into();
    fixture.liar.show_blocks(vec![reply]);
    assert_eq!(repairer_of(&mut fixture, victim, 2), other);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_never_answers_holds_up_neither_a_repair_nor_a_restore() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    for _ in 0..3 {
        let batch = fixture.batch(0);
        let payload = fixture.liar.continue_story(&mut story, batch);
        fixture.liar.propose(payload, None);
    }
    let stands = |all: &[StatusReply; 2]| all.iter().all(|one| one.sealed_height == 3);
    fixture.until("all have endorsed", TIMEOUT, stands).await;

    // The malicious peer is the first that is asked.
    let [other, victim] = HONEST;
    assert!(fixture.liar.raft_id < fixture.liar.raft_id_of(other));
    fixture.liar.stall();
    assert_eq!(repairer_of(&mut fixture, victim, 1), other);

    fixture.liar.claim_more_blocks();
    let ledger = fixture.members.home(victim, "peer").join("data/ledger");
    fixture.network.stop_peer(victim);
    Intruder::open(&ledger).unwrap().drop_column("state").unwrap();
    fixture.network.start_peer(victim);
    let found = incidents(&fixture, victim);
    assert_eq!(
        found.len(),
        2,
        "the incident of before is not forgotten: {found:?}"
    );
    let restored = |one: &Value| one["what"] == "ledger" && one["repaired_from"] == other;
    assert!(found.iter().any(restored), "{found:?}");
    fixture.until("all have endorsed", TIMEOUT, stands).await;
    fixture.the_honest_live();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restore_goes_on_after_a_restart_at_a_block_that_only_a_later_one_proves() {
    let (mut fixture, [other, victim]) = (Attack::start("majority").await, HONEST);
    fixture.order(&mut fixture.liar.beginning.clone(), 2).await;
    fixture
        .until("both are final", TIMEOUT, |all| {
            all.iter().all(|one| one.final_height == 2)
        })
        .await;
    let mut first = fixture.liar.fetch_block(other, 1).await;
    let mut proof = FinalHeaderProof::decode(&fixture.liar.fetch_block(other, 2).await.finality).unwrap();
    let second = std::mem::replace(&mut proof.header, Block::decode(&first.block).unwrap().header);
    proof.descendants.push(second);
    first.finality = proof.encode().into();
    fixture.liar.show_blocks(vec![first]);
    fixture.liar.claim_more_blocks();
    fixture.network.stop_peer(other);
    fixture.network.stop_peer(victim);
    fixture.network.set_ledger_aside(victim);

    let home = fixture.members.home(victim, "peer");
    let mut restoring = tokio::process::Command::new(e2l_tests::binary("e2l-peer"))
        .arg("--config")
        .arg(home.join("peer.toml"))
        .stderr(std::fs::File::create(home.join("log")).unwrap())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    wait_until("it has the first block", 2 * TIMEOUT, || {
        fixture
            .network
            .peer_log(victim)
            .contains("peer.toml height=1")
            .then_some(())
    });
    restoring.kill().await.unwrap();
    fixture.network.start_peer(other);
    fixture.network.start_peer(victim);
    let set_aside = std::fs::read_dir(home.join("data/damaged")).unwrap().count();
    assert_eq!(set_aside, 1, "{}", fixture.network.peer_log(victim));
}
