//! A peer has lost what it has promised. It refuses to start or halts, the others go on, and its own administrator replaces it.

use super::status;
use e2l_tests::{
    Members, Network, TIMEOUT, TestCollector, binary, copy_dir, event, free_addresses, http_get, record,
    said, wait_until,
};
use e2l_transport::ClientError;
use e2l_transport::wire::refusal::Reason;
use std::fs;
use std::path::PathBuf;
use std::process::Command;

const VICTIM: &str = "user";
const OLD_COPY: &str = "its files are an old copy";
const NO_LOG: &str = "the Raft log is missing";

struct StalePeer {
    network: Network,
    /// The victim's data directory, and a copy of it that lacks the newest block.
    data: PathBuf,
    backup: PathBuf,
    /// Where the victim serves metrics.
    metrics: String,
}

impl StalePeer {
    /// The victim is stopped. Both other peers have its signature on the newest block.
    fn start() -> Self {
        Self::start_with(|network| record(network, 1, "eventdb", event("web", "start")))
    }

    /// The same, with other work after the backup.
    fn start_with(after_backup: impl FnOnce(&Network)) -> Self {
        let mut network = Network::start(2);
        let home = network.root().join("actors").join(VICTIM).join("peer");
        let (data, backup) = (home.join("data"), home.join("backup"));
        let [metrics, ..] = free_addresses();
        network.configure_peer(VICTIM, |text| {
            format!("{text}\n[metrics]\nlisten = \"{metrics}\"\n")
        });
        record(&network, 1, "eventdb", event("web", "create"));
        stop_when_sealed(&mut network);
        copy_dir(&data, &backup);
        network.start_peer(VICTIM);
        after_backup(&network);
        stop_when_sealed(&mut network);
        Self {
            network,
            data,
            backup,
            metrics,
        }
    }

    fn refuses_to_start(&mut self) {
        let known = self.network.peer_log(VICTIM).len();
        let said = self
            .network
            .try_start_peer(VICTIM, &[])
            .unwrap_err()
            .split_off(known);
        assert!(
            said.contains("signer") && said.contains("e2l peer replace"),
            "{said}"
        );
    }

    /// It starts, halts for this reason, and takes no work.
    fn halts(&mut self, why: &str) {
        self.network.start_peer(VICTIM);
        let alarm = wait_until("it halts", TIMEOUT, || {
            let status = status(&self.network, VICTIM);
            let mut alarms = status["alarms"].as_array()?.iter();
            alarms
                .find(|alarm| alarm.to_string().contains("has halted"))
                .cloned()
        });
        assert_eq!(alarm["code"], "not-voting");
        let message = alarm["message"].as_str().unwrap();
        assert!(
            message.contains(why) && message.contains("e2l peer replace"),
            "{message}"
        );
        assert_eq!(http_get(&self.metrics, "/healthz").0, 503);

        let mut collector = Members::of(&self.network).unwrap().collector(2, VICTIM).unwrap();
        let batch = TestCollector::encode(collector.batch(vec![event("db", "start")]));
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let refused = runtime.block_on(collector.client.only(VICTIM).unwrap().submit(batch));
        assert!(
            matches!(
                refused,
                Err(ClientError::Refused {
                    reason: Reason::Unavailable,
                    ..
                })
            ),
            "{refused:?}"
        );
    }

    /// The others go on without it. After its replacement, one of them goes on with the new peer alone.
    fn replace_and_check(mut self) {
        let network = &mut self.network;
        record(network, 1, "eventdb", event("web", "pause"));
        network.replace_and_start(VICTIM, "peer-2");
        network.stop_peer("developer");
        record(network, 1, "eventdb", event("web", "die"));
        let newest = network.json("provider", &["events", "--limit", "1"]);
        assert_eq!(newest[0]["endorsed_by"], serde_json::json!(["provider", VICTIM]));
        network.run(VICTIM, &["peer", "audit", "--of", VICTIM]);
    }
}

/// The halted peer's state would verify, but it lacks what the others have recorded since.
fn readers_pass_over_the_halted_peer(network: &mut Network) {
    record(network, 1, "eventdb", event("web", "unpause"));
    assert_eq!(network.events(VICTIM).len(), 3);
    let history = ["history", &e2l_tests::made_up_id("web")];
    assert!(network.run(VICTIM, &history).contains("unpause"));
    for actor in ["provider", "developer"] {
        network.stop_peer(actor);
    }
    let alone = network.e2l(VICTIM, &history);
    let text = e2l_tests::said(&alone);
    assert!(!alone.status.success() && text.contains("has halted"), "{text}");
    for actor in ["provider", "developer"] {
        network.start_peer(actor);
    }
    network.wait_for_leader();
}

fn stop_when_sealed(network: &mut Network) {
    let height = network.view("provider").unwrap().final_height;
    for actor in Network::actors() {
        wait_until("the newest block is sealed", TIMEOUT, || {
            (status(network, actor)["sealed_height"].as_u64()? >= height).then_some(())
        });
    }
    network.stop_peer(VICTIM);
}

#[test]
fn a_peer_that_has_lost_its_disk_is_replaced() {
    let mut peer = StalePeer::start();
    peer.network.lose_data(VICTIM);
    // The second start finds the databases of the first.
    peer.refuses_to_start();
    peer.refuses_to_start();
    peer.replace_and_check();
}

#[test]
fn a_peer_that_has_lost_its_raft_log_is_replaced() {
    let mut peer = StalePeer::start();
    fs::remove_dir_all(peer.data.join("raft")).unwrap();
    peer.halts(NO_LOG);
    // The second start finds an empty log.
    peer.network.stop_peer(VICTIM);
    peer.halts(NO_LOG);
    assert_eq!(status(&peer.network, VICTIM)["actor"], VICTIM);
    readers_pass_over_the_halted_peer(&mut peer.network);
    peer.replace_and_check();
}

#[test]
fn a_peer_that_was_restored_from_a_backup_is_replaced() {
    let mut peer = StalePeer::start();
    copy_dir(&peer.backup, &peer.network.lose_data(VICTIM));
    peer.halts(OLD_COPY);
    peer.replace_and_check();
}

#[test]
#[ignore = "long"]
fn a_peer_that_has_lost_its_signer_file_is_replaced() {
    let mut peer = StalePeer::start();
    fs::remove_file(peer.data.join("signer")).unwrap();
    peer.refuses_to_start();
    // Its own ledger has its signatures.
    fs::write(peer.data.join("signer"), "").unwrap();
    peer.halts(OLD_COPY);
    peer.replace_and_check();
}

#[test]
#[ignore = "long"]
fn a_peer_that_is_deployed_again_with_its_old_key_is_replaced() {
    let mut peer = StalePeer::start();
    peer.network.make_new(VICTIM);
    peer.halts(OLD_COPY);
    peer.replace_and_check();
}

#[test]
#[ignore = "long"]
fn a_peer_with_the_raft_log_of_an_earlier_group_is_replaced() {
    let mut peer = StalePeer::start_with(|network| {
        network.decide(&["proposal", "create", "labels", "team"]);
        record(network, 1, "eventdb", event("web", "start"));
        wait_until("it votes in the new group", TIMEOUT, || {
            network.peer_log(VICTIM).contains("opened_at=4").then_some(())
        });
    });
    fs::remove_dir_all(peer.data.join("raft")).unwrap();
    copy_dir(&peer.backup.join("raft"), &peer.data.join("raft"));
    peer.halts(NO_LOG);
    peer.replace_and_check();
}

#[test]
fn a_replacement_must_name_its_actor_where_there_are_several() {
    let network = Network::builder().create();
    let output = Command::new(binary("e2l"))
        .args(["peer", "replace", "--name", "peer-2", "--address", "127.0.0.1:9"])
        .args(["--signing-key", "signing.key", "--network"])
        .arg(network.root())
        .output();
    assert!(said(&output.unwrap()).contains("add --actor"));
}
