//! Actors that join after the genesis, while founders are silent or gone.

use super::{approved, other, proposed, status};
use e2l_ledger::governance::NewActor;
use e2l_tests::{Members, Network, Newcomer, PATIENCE, event, said, wait_until};

fn wait_for_vote(network: &Network) {
    wait_until("the newcomer has its vote", PATIENCE, || {
        other(network, "provider", "fourth")
    });
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_silent_voter_does_not_keep_a_newcomer_from_its_vote_on_a_busy_ledger() {
    let network = Network::start(1);
    let mut newcomer = Newcomer::of(&network, "fourth", &[]);
    network.decide(&["peer", "join", &newcomer.file()]);
    // The user's peer is the last that the newcomer asks for blocks.
    network.freeze_peer("user", true);
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    collector.submit(vec![event("web", "start")]).await.unwrap();
    tokio::spawn(async move {
        while collector.submit(vec![event("web", "start")]).await.is_ok() {
            tokio::time::sleep(std::time::Duration::from_millis(10)).await;
        }
    });
    newcomer.start_peer();
    wait_for_vote(&network);
}

#[test]
fn the_last_founder_restores_its_ledger_from_an_actor_that_joined_later() {
    let mut network = Network::start(1);
    let mut newcomer = Newcomer::of(&network, "fourth", &[]);
    network.decide(&["peer", "join", &newcomer.file()]);
    newcomer.start_peer();
    wait_for_vote(&network);
    for (leaving, approvers) in [("user", &["developer"][..]), ("developer", &[])] {
        let id = proposed(&network, "provider", &["peer", "remove", leaving]);
        approved(&network, approvers, &id);
        let last = newcomer.e2l(&["proposal", "approve", &id]);
        assert!(last.status.success(), "{}", said(&last));
        network.kill_peer(leaving);
    }
    network.run("provider", &["proposal", "create", "labels", "team"]);
    let height = &status(&network, "provider")["final_height"];
    network.stop_peer("provider");
    network.set_ledger_aside("provider");

    let actor: NewActor = serde_json::from_slice(&std::fs::read(newcomer.file()).unwrap()).unwrap();
    let address = actor.peer.unwrap().address;
    let moved = format!(
        r#"moved = [{{ actor = "fourth", name = "peer", address = "{address}", until_height = {height} }}]"#
    );
    network.configure_peer("provider", |text| format!("{moved}\n{text}"));
    network.start_peer("provider");
    network.run("provider", &["proposal", "create", "labels", "project"]);
}

#[test]
fn the_only_voter_replaces_its_peer() {
    let mut network = Network::start(1);
    network.decide(&["proposal", "create", "vote", "developer", "no"]);
    let id = proposed(
        &network,
        "provider",
        &["proposal", "create", "vote", "user", "no"],
    );
    approved(&network, &["user"], &id);
    let address = Members::of(&network).unwrap().address("provider").unwrap();
    network.run(
        "provider",
        &["peer", "replace", "--name", "peer-2", "--address", &address],
    );
    wait_until("the old peer ends", PATIENCE, || {
        (!network.is_running("provider")).then_some(())
    });
    network.replace_peer_files("provider", "peer-2");
    network.start_peer("provider");
    network.run(
        "provider",
        &["--timeout", "60s", "proposal", "create", "labels", "team"],
    );
}
