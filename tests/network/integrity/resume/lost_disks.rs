//! So many peers lose their files that no replacement can become final.

use super::{anchor_from, containers, record_everywhere, resume_from_the_user, wait_for_endorsers};
use crate::administration::membership::other;
use e2l_tests::{CollectorProcess, Network, TIMEOUT, binary, made_up_id, now_nano, said, wait_until};
use nix::sys::stat::Mode;
use serde_json::{Value, json};
use std::fs::File;
use std::io::Write;
use std::process::Command;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::Duration;

/// Between two events of the steady stream.
const PACE: Duration = Duration::from_millis(20);

/// A real collector that reads an engine's events from a pipe. So it runs, and is busy, as long as the test wants.
struct Host {
    sender: String,
    pipe: File,
    /// The containers that it has started.
    started: Vec<String>,
    _collector: CollectorProcess,
}

impl Host {
    fn start(network: &Network, number: usize) -> Self {
        let path = network.collector_home(number).join("events");
        nix::unistd::mkfifo(&path, Mode::S_IRWXU).unwrap();
        let collector = CollectorProcess::of_source(network, number, &format!("replay:{}", path.display()));
        Self {
            sender: format!("collector-{number}"),
            pipe: File::options().write(true).open(path).unwrap(),
            started: Vec::new(),
            _collector: collector,
        }
    }

    fn start_containers(&mut self, count: usize) {
        for _ in 0..count {
            let name = format!("{}-{}", self.sender, self.started.len());
            let actor =
                json!({"ID": made_up_id(&name), "Attributes": {"name": name, "image": "alpine:3.20"}});
            let event = json!({
                "Type": "container", "Action": "start", "Actor": actor, "scope": "local", "timeNano": now_nano(),
            });
            self.pipe.write_all(format!("{event}\n").as_bytes()).unwrap();
            self.started.push(name);
        }
    }

    /// Waits until its last event is final. Then each of its events is on the ledger once, in order, and it has sent nothing else.
    fn wait_until_complete(&self, network: &Network) {
        let last = self.started.last().unwrap().as_str();
        let events = wait_until(&format!("{last} is final"), TIMEOUT, || {
            let mut events = network.events("provider");
            events.retain(|event| event["sender"] == self.sender);
            let has_last = containers(&events).contains(&last);
            has_last.then_some(events)
        });
        for event in &events {
            let is_plain = event["observed"] == "observed" && event["validation_code"] == "VALID";
            assert!(is_plain, "{event}");
        }
        assert_eq!(containers(&events), self.started);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn two_of_three_disks_are_destroyed_under_load_and_every_event_is_on_the_ledger_once() {
    let mut network = Network::start(2);
    let [mut busy, mut idle] = [1, 2].map(|number| Host::start(&network, number));
    let (streaming, stopped) = channel::<()>();
    let stream = std::thread::spawn(move || {
        while stopped.recv_timeout(PACE) == Err(RecvTimeoutError::Timeout) {
            busy.start_containers(1);
        }
        busy
    });
    idle.start_containers(5);
    idle.wait_until_complete(&network);
    network.wait_until_final(network.view("provider").unwrap().final_height);

    network.stop_peer("user");
    idle.start_containers(5);
    idle.wait_until_complete(&network);
    let before = wait_until("the stream goes on without the user", TIMEOUT, || {
        let events = network.events("provider");
        (events.last()?["sender"] == "collector-1").then_some(events)
    });
    resume_from_the_user(&mut network);
    let anchor = anchor_from(&network, "user").await;
    assert_eq!(anchor.newest().epoch, 1);
    let resumed_at = anchor.newest_from() - 1;
    let dropped_of = |sender: &str| {
        let is_dropped = |event: &&Value| event["height"].as_u64().unwrap() >= resumed_at;
        let dropped = before.iter().filter(is_dropped);
        dropped.filter(|event| event["sender"] == sender).count()
    };
    assert!(dropped_of("collector-1") > 0);
    assert_eq!(dropped_of("collector-2"), 5);

    idle.wait_until_complete(&network);
    drop(streaming);
    stream.join().unwrap().wait_until_complete(&network);
    wait_for_endorsers(&network, &["developer", "provider", "user"]);

    let newest = network.json("provider", &["events", "--limit", "1"]);
    let (id, height) = (
        newest[0]["tx_id"].as_str().unwrap(),
        newest[0]["height"].as_u64().unwrap(),
    );
    assert!(height > resumed_at);
    network.wait_until_final(height);
    let receipt = network.root().join("receipt.json");
    network.run(
        "developer",
        &["history", "--transaction", id, "--out", receipt.to_str().unwrap()],
    );
    network.run("user", &["peer", "audit"]);
    network.run("user", &["peer", "audit", "--replay", "--of", "developer"]);
    network.stop_peer("provider");
    let data = network.root().join("actors/provider/peer/data");
    network.run(
        "provider",
        &["peer", "audit", "--data-dir", data.to_str().unwrap()],
    );
    let mut verify = Command::new(binary("e2l"));
    verify.arg("verify").arg(receipt);
    verify.arg("--genesis").arg(network.root().join("genesis.json"));
    let verified = verify.output().unwrap();
    assert!(verified.status.success(), "{}", said(&verified));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_sole_voter_resumes_without_its_raft_log_and_two_voters_resume_again_without_a_disk() {
    let mut network = Network::builder().founders(2).create();
    network.start_peer("provider");
    network.start_peer("developer");
    network.wait_for_leader();
    let id = network.run("provider", &["proposal", "create", "vote", "developer", "no"]);
    network.approve(&["developer"], &id);
    record_everywhere(&network, "first");
    network.stop_peer("provider");
    std::fs::remove_dir_all(network.root().join("actors/provider/peer/data/raft")).unwrap();
    network.resume(&["provider"], &[]);
    record_everywhere(&network, "second");
    assert_eq!(containers(&network.events("provider")), ["first", "second"]);

    network.run("provider", &["proposal", "create", "vote", "developer", "yes"]);
    wait_until("two vote", TIMEOUT, || other(&network, "provider", "developer"));
    record_everywhere(&network, "third");
    // The provider's new ledger is fetched across the first resume.
    network.destroy_disk("provider");
    network.stop_peer("developer");
    network.resume(&["developer", "provider"], &[]);
    record_everywhere(&network, "fourth");
    wait_for_endorsers(&network, &["developer", "provider"]);
    let events = network.events("provider");
    assert_eq!(containers(&events), ["first", "second", "third", "fourth"]);
    assert_eq!(anchor_from(&network, "provider").await.newest().epoch, 2);
    network.run("developer", &["peer", "audit", "--replay"]);
}
