//! The rules by which peers sign and execute: the window, the barrier, catching up, and one key with one signer file.

use crate::administration::membership::other;
use bytes::Bytes;
use e2l_identity::{SIGNING_KEY_FILE, create_signing_key};
use e2l_ledger::proof::WINDOW;
use e2l_tests::{
    Members, Network, Newcomer, TIMEOUT, TestCollector, binary, copy_dir, event, eventually, free_addresses,
    record, wait_until,
};
use futures::FutureExt;
use std::process::{Command, Stdio};
use std::time::Duration;

/// The actor whose peer is down.
const AWAY: &str = "user";
const PRESENT: [&str; 2] = ["provider", "developer"];

fn start_with(arguments: &[&str]) -> (Network, Members, TestCollector) {
    let network = Network::builder().arguments(arguments).start();
    let members = Members::of(&network).unwrap();
    let collector = members.collector(1, "provider").unwrap();
    (network, members, collector)
}

fn next_batch(collector: &mut TestCollector) -> Bytes {
    TestCollector::encode(collector.batch(vec![event("web", "start")]))
}

async fn until_executed(members: &Members, height: u64) {
    for actor in PRESENT {
        let reader = members.reader(actor).unwrap();
        let has_it = || async {
            let status = reader.status().await?;
            anyhow::ensure!(status.applied_height >= height, "{status:?}");
            Ok(())
        };
        eventually("the block is executed", TIMEOUT, has_it)
            .await
            .unwrap();
    }
}

/// Nothing is executed above `height` although a batch waits, also after the two running peers were killed and restarted.
/// When the third returns, that batch makes the next block, and all blocks become final.
async fn waits_for_the_third(network: &mut Network, collector: &mut TestCollector, height: u64) {
    let (members, batch) = (Members::of(network).unwrap(), next_batch(collector));
    for is_restarted in [false, true] {
        if is_restarted {
            PRESENT.iter().for_each(|actor| network.kill_peer(actor));
            PRESENT.iter().for_each(|actor| network.start_peer(actor));
            network.wait_for_leader();
        }
        until_executed(&members, height).await;
        let waiting = tokio::time::timeout(Duration::from_secs(2), collector.client.submit(batch.clone()));
        assert!(waiting.await.is_err(), "the batch does not wait");
        for actor in PRESENT {
            let status = members.reader(actor).unwrap().status().await.unwrap();
            assert_eq!(status.applied_height, height, "{status:?}");
            assert!(status.final_height < height, "{status:?}");
        }
    }
    network.start_peer(AWAY);
    assert_eq!(collector.client.submit(batch).await.unwrap().height, height + 1);
    members.settled(&Network::actors(), height + 1).await.unwrap();
    network.run(AWAY, &["peer", "audit"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn no_peer_executes_more_than_a_window_above_its_final_block() {
    let (mut network, members, mut collector) = start_with(&["--finality", "all"]);
    collector.submit(vec![event("web", "create")]).await.unwrap();
    let last_final = members.settled(&Network::actors(), 1).await.unwrap();
    network.kill_peer(AWAY);
    let stream = collector.client.submit_stream(WINDOW as usize).await.unwrap();
    // One at a time, so that each batch is a block.
    for height in last_final + 1..=last_final + WINDOW {
        stream.send(height, next_batch(&mut collector)).await.unwrap();
        until_executed(&members, height).await;
    }
    waits_for_the_third(&mut network, &mut collector, last_final + WINDOW).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_peer_executes_a_block_above_a_change_that_is_not_final() {
    let (mut network, members, mut collector) = start_with(&["--finality", "all"]);
    let id = network.run(AWAY, &["proposal", "create", "labels", "team"]);
    network.approve(&["developer"], &id);
    let change = members.settled(&Network::actors(), 2).await.unwrap() + 1;
    network.kill_peer(AWAY);
    let mut approve = network.e2l_command("provider", &["proposal", "approve", &id]);
    let mut approving = approve
        .stderr(Stdio::null())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    until_executed(&members, change).await;
    approving.kill().unwrap();
    approving.wait().unwrap();
    waits_for_the_third(&mut network, &mut collector, change).await;
    let shown = network.json(AWAY, &["proposal", "show", &id]);
    assert_eq!(shown["outcome"]["from_height"], change + 1, "{shown}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_has_missed_changes_of_the_voters_and_more_than_a_window_catches_up() {
    let mut network = Network::builder()
        .peer_settings("[testing.raft]\npurge_after = 20\nkeep = 5")
        .start();
    let members = Members::of(&network).unwrap();
    let mut collector = members.collector(1, "provider").unwrap();
    network.stop_peer(AWAY);
    network.decide(&["proposal", "create", "policies", "--lifecycle", "majority"]);
    let mut fourth = Newcomer::of(&network, "fourth", &[]);
    let id = network.run("provider", &["peer", "join", &fourth.file()]);
    network.approve(&["developer"], &id);
    fourth.start_peer();
    wait_until("the newcomer has its vote", TIMEOUT, || {
        other(&network, "provider", "fourth")
    });
    // Each of these blocks needs the signature of a key that the absent peer does not know.
    for _ in 0..WINDOW + 8 {
        collector.submit(vec![event("web", "start")]).await.unwrap();
    }
    network.decide(&["proposal", "create", "labels", "team"]);

    network.start_peer(AWAY);
    members.settled(&Network::actors(), WINDOW).await.unwrap();
    network.kill_peer("developer");
    let answer = collector.submit(vec![event("web", "die")]).await.unwrap();
    assert_eq!(answer.endorsed_by, ["fourth", "provider", AWAY]);
    network.run(AWAY, &["peer", "audit", "--of", AWAY]);
}

/// Stops the user's peer, and replaces it where all must sign. The developer's peer signs that change, and stops too. Returns its height.
async fn leave_a_replacement_unfinal(network: &mut Network, members: &Members, address: &str) -> u64 {
    network.run("provider", &["proposal", "create", "labels", "team"]);
    let change = members.settled(&Network::actors(), 1).await.unwrap() + 1;
    network.stop_peer(AWAY);
    let mut replace = network.e2l_command(AWAY, &["peer", "replace", "--name", "next", "--address", address]);
    let replace = replace.arg("--signing-key").arg(network.next_signing_key(AWAY));
    let mut replacing = replace
        .stderr(Stdio::null())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    let reader = members.reader("provider").unwrap();
    let has_signed = || async {
        let status = reader.status().await?;
        anyhow::ensure!(
            status.peers.iter().any(|peer| peer.endorsed_height == change),
            "{status:?}"
        );
        Ok(())
    };
    eventually("the developer has signed", TIMEOUT, has_signed)
        .await
        .unwrap();
    replacing.kill().unwrap();
    replacing.wait().unwrap();
    network.stop_peer("developer");
    change
}

async fn until_final(members: &Members, actor: &str, height: u64) {
    let reader = members.reader(actor).unwrap();
    let is_final = || async {
        let status = reader.status().await?;
        anyhow::ensure!(
            status.actor == actor && status.final_height >= height,
            "{status:?}"
        );
        Ok(())
    };
    eventually("the block is final", TIMEOUT, is_final).await.unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_new_peer_brings_its_quorum_certificate_to_a_voter_that_waits_at_the_barrier() {
    let (mut network, members, _) = start_with(&["--finality", "all"]);
    let [address, ..] = free_addresses();
    let change = leave_a_replacement_unfinal(&mut network, &members, &address).await;
    network.start_peer(AWAY);
    until_final(&members, "provider", change).await;
    network.stop_peer(AWAY);
    network.replace_peer_files(AWAY, "next");
    network.listen_at(AWAY, &address);
    network.start_peer(AWAY);
    network.stop_peer("provider");
    network.start_peer("developer");
    until_final(&members, "developer", change).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replaced_peer_hands_its_last_signature_on_after_a_restart() {
    let (mut network, members, _) = start_with(&["--finality", "all"]);
    let [address, ..] = free_addresses();
    let change = leave_a_replacement_unfinal(&mut network, &members, &address).await;
    let ledger = members.home("developer", "peer").join("data/ledger");
    let before = ledger.with_extension("before");
    copy_dir(&ledger, &before);
    network.start_peer("developer");
    network.start_peer(AWAY);
    until_final(&members, "developer", change).await;
    Network::actors()
        .iter()
        .for_each(|actor| network.kill_peer(actor));
    // As if the old peer's vote had never arrived.
    std::fs::remove_dir_all(&ledger).unwrap();
    std::fs::rename(before, ledger).unwrap();
    network.start_peer("developer");
    let mut old_peer = Command::new(binary("e2l-peer"));
    let old_peer = old_peer
        .arg("--config")
        .arg(members.home(AWAY, "peer").join("peer.toml"));
    let mut old_peer = old_peer.stderr(Stdio::null()).spawn().unwrap();
    let is_final = std::panic::AssertUnwindSafe(until_final(&members, "developer", change))
        .catch_unwind()
        .await;
    old_peer.kill().unwrap();
    old_peer.wait().unwrap();
    assert!(is_final.is_ok());
}

/// What the provider's peer says when it refuses to start.
fn refusal(network: &mut Network) -> String {
    let known = network.peer_log("provider").len();
    network
        .try_start_peer("provider", &[])
        .unwrap_err()
        .split_off(known)
}

#[test]
fn a_peer_with_another_signing_key_than_the_configuration_names_does_not_start() {
    let mut network = Network::builder().founders(1).create();
    let members = Members::of(&network).unwrap();
    let named = members.signing_key("provider").unwrap().public_key();
    let file = members.home("provider", "peer").join(SIGNING_KEY_FILE);
    let right = file.with_extension("right");
    // At its first start, and at a later one.
    for label in ["team", "team*"] {
        std::fs::rename(&file, &right).unwrap();
        create_signing_key(&file).unwrap();
        let said = refusal(&mut network);
        assert!(
            said.contains("signing key") && said.contains(&named.to_string()),
            "{said}"
        );
        std::fs::rename(&right, &file).unwrap();
        network.start_peer("provider");
        network.run("provider", &["proposal", "create", "labels", label]);
        network.stop_peer("provider");
    }
}

#[test]
fn a_peer_whose_signer_file_is_damaged_does_not_start() {
    let mut network = Network::builder().founders(1).create();
    network.start_peer("provider");
    record(&network, 1, "eventdb", event("web", "start"));
    network.stop_peer("provider");
    let file = network.root().join("actors/provider/peer/data/signer");
    let intact = std::fs::read(&file).unwrap();
    let flipped = Vec::from_iter(intact.iter().map(|byte| byte ^ 1));
    for damaged in [flipped, intact[..1].to_vec()] {
        std::fs::write(&file, damaged).unwrap();
        let said = refusal(&mut network);
        assert!(
            said.contains("signer") && said.contains("e2l peer replace"),
            "{said}"
        );
    }
    std::fs::write(&file, intact).unwrap();
    network.start_peer("provider");
    network.run("provider", &["proposal", "create", "labels", "team"]);
}
