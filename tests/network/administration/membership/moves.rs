//! A peer moves to another address, and the other programs find it there.

use super::{other, proposed, status};
use e2l_ledger::proof::ConfigChange;
use e2l_ledger::{Approval, Canonical, GenesisFile, Role};
use e2l_tests::{
    Line, Members, Network, Newcomer, Relay, TIMEOUT, event, eventually, free_addresses, record, wait_until,
};
use serde_json::Value;
use std::net::TcpListener;
use std::path::{Path, PathBuf};

/// Moves an actor's peer to another address, in the order that also works while another peer is down.
fn move_peer(network: &mut Network, actor: &str, address: &str) {
    proposed(
        network,
        actor,
        &["peer", "move", "--allow=unchecked-address", address],
    );
    network.stop_peer(actor);
    network.listen_at(actor, address);
    network.start_peer(actor);
}

/// Adds a `moved` setting for an actor's peer to the provider's `peer.toml`.
pub fn tell_provider_where(network: &Network, actor: &str, address: &str, until_height: &Value) {
    let moved = format!(
        r#"moved = [{{ actor = "{actor}", name = "peer", address = "{address}", until_height = {until_height} }}]"#
    );
    network.configure_peer("provider", |text| format!("{moved}\n{text}"));
}

/// Tells the user's `e2l` where its peer is now.
fn set_joined(network: &Network, address: &str) {
    let path = network.root().join("actors/user/client/profile.toml");
    let joined = format!(r#"joined = {{ actor = "user", name = "peer", address = "{address}" }}"#);
    std::fs::write(&path, std::fs::read_to_string(&path).unwrap() + &joined).unwrap();
}

/// Runs a collector until ten more events are final.
fn collect(network: &Network, number: usize) {
    network.configure_synthetic(number, 0.0, 10);
    let mut collector = network.collector(number, &["--source", "synthetic"]);
    let ended = wait_until("the collector ends", TIMEOUT, || collector.try_wait().unwrap());
    assert!(ended.success(), "{}", network.collector_log(number));
}

#[test]
fn collectors_and_commands_find_peers_that_have_moved() {
    let mut network = Network::start(2);
    let addresses = free_addresses();
    collect(&network, 1);
    // A quorum needs the peer that has moved.
    move_peer(&mut network, "user", &addresses[0]);
    assert_eq!(status(&network, "user")["actor"], "user");
    network.stop_peer("developer");
    collect(&network, 1);

    // Now no running peer is where the genesis says.
    network.start_peer("developer");
    move_peer(&mut network, "provider", &addresses[1]);
    network.stop_peer("developer");
    collect(&network, 1);
    network.configure_collector(2, |text| format!("contacts = [\"{}\"]\n{text}", addresses[0]));
    collect(&network, 2);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_collector_saves_changes_without_their_proofs() {
    let mut network = Network::start(1);
    let addresses = free_addresses();
    collect(&network, 1);
    move_peer(&mut network, "user", &addresses[0]);
    move_peer(&mut network, "provider", &addresses[1]);
    let members = Members::of(&network).unwrap();
    let reader = members.identity("developer", Role::Client, "client").unwrap();
    let client = members.only(&reader, "developer").unwrap();
    let both = eventually("both moves are proven", TIMEOUT, || async {
        let proofs = client.config_changes(0, 0).await?.changes;
        anyhow::ensure!(proofs.len() == 2, "{} are", proofs.len());
        Ok(Vec::from_iter(proofs.into_iter().map(Vec::from)))
    });
    let proofs: Vec<Vec<u8>> = both.await.unwrap();
    collect(&network, 1);
    // From here on, only saved changes lead the collector to a peer.
    network.stop_peer("developer");
    collect(&network, 1);

    let file = network.collector_home(1).join("spool/configuration-1");
    let mut saved = std::fs::read(&file).unwrap();
    let authority = &members.config().actors[0].authorities[0];
    let copies = saved
        .windows(authority.len())
        .filter(|bytes| *bytes == authority.as_slice());
    assert_eq!(copies.count(), 0, "unchanged authorities are left out");
    let header = ConfigChange::decode(&proofs[0]).unwrap().finality.header.encode();
    assert!(!saved.windows(header.len()).any(|bytes| bytes == header));

    saved[40] ^= 1;
    std::fs::write(&file, saved).unwrap();
    network.start_peer("developer");
    collect(&network, 1);
    assert!(network.collector_log(1).contains("saved changes cannot be used"));
}

#[test]
#[ignore = "long"]
fn a_peer_that_has_missed_a_move_is_told_the_new_address() {
    let mut network = Network::start(1);
    // The peer returns to an address that the ledger has had before.
    let [address, between, ..] = free_addresses();
    move_peer(&mut network, "user", &address);
    move_peer(&mut network, "user", &between);
    collect(&network, 1);
    network.stop_peer("provider");
    network.wait_for_leader();
    move_peer(&mut network, "user", &address);
    collect(&network, 1);
    let height = &status(&network, "user")["final_height"];
    // The only other peer that is still at its first address goes.
    network.stop_peer("developer");
    tell_provider_where(&network, "user", &address, height);
    network.start_peer("provider");
    collect(&network, 1);

    network.stop_peer("provider");
    network.set_ledger_aside("provider");
    network.try_start_peer("provider", &[]).unwrap();
    collect(&network, 1);
}

#[test]
fn a_mistyped_address_of_a_moved_peer_lapses() {
    let mut network = Network::start(1);
    let [nowhere, ..] = free_addresses();
    network.stop_peer("provider");
    network.wait_for_leader();
    collect(&network, 1);
    let height = &status(&network, "user")["final_height"];
    tell_provider_where(&network, "user", &nowhere, height);
    network.start_peer("provider");
    wait_until("the provider's peer reaches the user's", TIMEOUT, || {
        (other(&network, "provider", "user")?["reachable"] == true).then_some(())
    });
}

/// All actors agree on a genesis that says something else of an actor's peer.
fn with_address(network: &Network, actor: &str, address: &str) {
    let members = Members::of(network).unwrap();
    let path = network.root().join("genesis.json");
    let mut file: GenesisFile = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let mut actors = file.genesis.config.actors.iter_mut();
    let known = actors.find(|known| known.name == actor).unwrap();
    known.peer.as_mut().unwrap().address = address.to_owned();
    let approve = |actor| {
        let admin = members.identity(actor, Role::Admin, "admin").unwrap();
        Approval::sign(&file.genesis, &*admin)
    };
    file.approvals = Network::actors().map(approve).into();
    let text = serde_json::to_vec(&file).unwrap();
    for copy in copies(&network.root(), "genesis.json") {
        std::fs::write(copy, &text).unwrap();
    }
}

/// Files of this name in a directory, however deep.
fn copies(directory: &Path, name: &str) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(directory).unwrap();
    let found = entries.flat_map(|entry| {
        let path = entry.unwrap().path();
        match path.is_dir() {
            true => copies(&path, name),
            false => path.ends_with(name).then_some(path).into_iter().collect(),
        }
    });
    found.collect()
}

#[test]
fn a_peer_whose_address_nobody_can_use_is_away_and_stops_nobody() {
    let addresses = free_addresses();
    let mut network = Network::builder().addresses(&addresses).create();
    with_address(&network, "user", "peer.example");
    network.start_peers();
    record(&network, 1, "eventdb", event("without-the-user", "start"));
    let alarm = || {
        let status = status(&network, "developer");
        let alarms = status["alarms"].to_string();
        alarms.contains("no usable address of it").then_some(alarms)
    };
    let alarm = wait_until("it is said", TIMEOUT, alarm);
    assert!(alarm.contains("the peer of user cannot be called"), "{alarm}");

    network.stop_peer("developer");
    network.start_peer("developer");
    let user = Network::actors()
        .iter()
        .position(|actor| *actor == "user")
        .unwrap();
    proposed(&network, "user", &["peer", "move", &addresses[user]]);
    wait_until("everybody calls everybody", TIMEOUT, || {
        let all = Network::actors().into_iter().all(|actor| {
            let status = status(&network, actor);
            let mut peers = status["peers"].as_array().unwrap().iter();
            status["alarms"] == serde_json::json!([]) && peers.all(|peer| peer["reachable"] == true)
        });
        all.then_some(())
    });
}

#[test]
#[ignore = "long"]
fn a_peer_restores_its_ledger_from_a_successor_at_the_same_address() {
    let mut network = Network::start(1);
    network.kill_peer("developer");
    network.replace_and_start("developer", "peer-2");
    network.decide(&["proposal", "create", "labels", "team"]);
    network.wait_until_final(network.view("provider").unwrap().final_height);
    network.stop_peer("user");
    network.stop_peer("provider");
    network.set_ledger_aside("provider");
    network.start_peer("provider");
    wait_until("it says so", TIMEOUT, || {
        network
            .peer_log("provider")
            .contains("the ledger is restored")
            .then_some(())
    });
}

#[test]
fn a_peer_that_the_ledger_needs_is_moved_only_to_where_it_answers() {
    let mut network = Network::start(1);
    network.stop_peer("developer");
    network.wait_for_leader();
    let members = Members::of(&network).unwrap();
    let alias = |actor| members.address(actor).unwrap().replace("127.0.0.1", "localhost");
    for (wrong, advice) in [
        ("127.0.0.1:9", "unchecked-address"),
        (&alias("provider"), "--actor"),
    ] {
        let refused = network.e2l("user", &["peer", "move", wrong]);
        let said = e2l_tests::said(&refused);
        assert!(!refused.status.success() && said.contains(advice), "{said}");
    }
    network.run("user", &["peer", "move", &alias("user")]);
    collect(&network, 1);
}

#[test]
fn a_move_to_another_peers_address_or_after_the_restart_is_refused() {
    let mut network = Network::start(1);
    let (members, new) = (Members::of(&network).unwrap(), free_addresses());
    let is_refused = |network: &Network, address: &str, why: &str| {
        let output = network.e2l("user", &["peer", "move", address]);
        let said = e2l_tests::said(&output);
        assert!(!output.status.success() && said.contains(why), "{said}");
    };
    is_refused(&network, &members.address("provider").unwrap(), "provider's");
    for actor in ["developer", "user"] {
        network.stop_peer(actor);
    }
    network.listen_at("user", &new[0]);
    network.start_peer("user");
    is_refused(&network, &new[0], "announced");
}

#[test]
fn a_network_directory_finds_a_moved_peer_by_the_actors_profile() {
    let (mut network, new) = (Network::start(1), free_addresses());
    move_peer(&mut network, "user", &new[0]);
    for actor in ["provider", "developer"] {
        network.stop_peer(actor);
    }
    set_joined(&network, &new[0]);
    assert_eq!(status(&network, "user")["actor"], "user");
}

/// Another peer may answer during the check, and leave after the move.
#[test]
fn a_move_is_tried_although_all_peers_answer() {
    for finality in ["two-thirds", "all"] {
        let mut network = Network::builder().arguments(&["--finality", finality]).start();
        let [new, ..] = free_addresses();
        let refused = network.e2l("user", &["peer", "move", &new]);
        let said = e2l_tests::said(&refused);
        assert!(!refused.status.success() && said.contains("`listen`"), "{said}");

        if finality == "all" {
            // The others call the old address until the move is final, and that needs this peer.
            move_peer(&mut network, "user", &new);
        } else {
            network.stop_peer("user");
            network.listen_at("user", &new);
            network.start_peer("user");
            network.run("user", &["peer", "move", &new]);
        }
        collect(&network, 1);
    }
}

#[test]
#[ignore = "long"]
fn a_move_to_loopback_is_refused_if_another_peer_is_elsewhere() {
    let [provider, developer, user] = free_addresses();
    let mut network = Network::builder()
        .addresses(&[provider, "peer.invalid:7051".to_owned(), user])
        .create();
    network.listen_at("developer", &developer);
    network.start_peers();
    let local = Members::of(&network)
        .unwrap()
        .address("user")
        .unwrap()
        .replace("127.0.0.1", "localhost");
    let said = e2l_tests::said(&network.e2l("user", &["peer", "move", &local]));
    assert!(said.contains("loopback"), "{said}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_newcomer_gets_its_vote_only_when_most_can_call_it() {
    let network = Network::start(1);
    let mut newcomer = Newcomer::of(&network, "fourth", &[]);
    let mut actor = newcomer.actor();
    let address = &mut actor.peer.as_mut().unwrap().address;
    let firewall = Relay::to(address.clone(), Line::SHORT).await;
    // One voter can call the newcomer. That is not enough, because a liar would say the same.
    firewall.admit_only(Some(network.peer_process("developer")));
    address.clone_from(&firewall.address);
    newcomer.set_actor(&actor);
    network.decide(&["peer", "join", &newcomer.file()]);
    newcomer.start_peer();
    wait_until("the newcomer is told why it has no vote", TIMEOUT, || {
        assert!(other(&network, "provider", "fourth").is_none());
        newcomer.log().contains("gets no vote until").then_some(())
    });
    assert!(firewall.answered_bytes() > 0, "not even one voter has called it");
    firewall.admit_only(None);
    wait_until("it has its vote", TIMEOUT, || {
        other(&network, "provider", "fourth")
    });
}

#[test]
fn old_addresses_are_not_called_while_the_own_peer_sends_changes() {
    let (mut network, new) = (Network::start(1), free_addresses());
    // These two changes fill the first page.
    let digests = Vec::from_iter((0..1100).map(|number| format!("{number:064}")));
    let command = ["proposal", "create", "executables"].into_iter();
    network.decide(&Vec::from_iter(command.chain(digests.iter().map(String::as_str))));
    network.decide(&["proposal", "create", "labels", "team"]);
    move_peer(&mut network, "user", &new[0]);
    set_joined(&network, &new[0]);
    network.wait_until_final(network.view("user").unwrap().final_height);
    for actor in ["provider", "developer"] {
        network.stop_peer(actor);
    }

    let old = TcpListener::bind(Members::of(&network).unwrap().address("user").unwrap()).unwrap();
    old.set_nonblocking(true).unwrap();
    network.run("user", &["events"]);
    assert!(old.accept().is_err(), "the old address was called");
}

#[test]
fn a_correct_move_leaves_no_alarm() {
    let (mut network, [new, ..]) = (Network::start(1), free_addresses());
    network.stop_peer("user");
    network.listen_at("user", &new);
    network.start_peer("user");
    // No leader can send this block to the user's peer.
    network.run("provider", &["proposal", "create", "labels", "team"]);
    network.run("user", &["peer", "move", &new]);
    wait_until("the moved peer has no alarm", TIMEOUT, || {
        (status(&network, "user")["alarms"] == serde_json::json!([])).then_some(())
    });
}
