//! What peers and actors refuse.

use super::steps::{digest_of_events_contract, has_no_other_contract, refused, text};
use e2l_tests::{Network, component, said};
use std::path::Path;

#[test]
fn a_component_that_peers_refuse_and_a_proposal_that_is_rejected_change_nothing() {
    let network = Network::start(1);
    let junk = network.root().join("junk.wasm");
    std::fs::write(&junk, b"no component").unwrap();
    let output = network.e2l("provider", &["chaincode", "propose", text(&junk)]);
    assert!(!output.status.success());
    assert!(
        said(&output).contains("is not a contract that peers would run"),
        "{}",
        said(&output)
    );
    let id = proposed(&network, component());
    network.run("developer", &["proposal", "reject", &id]);
    let closed = refused(&network, "developer", &["proposal", "approve", &id]);
    assert!(closed.contains("PROPOSAL_CLOSED"), "{closed}");
    let shown = network.json("user", &["proposal", "show", &id]);
    assert_eq!(shown["status"], "rejected");
    assert!(has_no_other_contract(&network, "user"));
}

/// Builds three contracts from nothing.
#[test]
#[ignore = "long"]
fn a_source_that_is_another_is_not_approved() {
    let network = Network::start(1);
    // A package is proposed as the component that is in it.
    let events = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../chaincode/eventdb");
    let package = network.root().join("eventdb.tar");
    let pack = ["chaincode", "package", text(&events), "--out", text(&package)];
    network.run("provider", &pack);
    let id = proposed(&network, &package);
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../contracts/hostile");
    let other = refused(
        &network,
        "user",
        &["proposal", "approve", &id, "--rebuild", text(&source)],
    );
    assert!(other.contains("nothing was approved"), "{other}");
    network.run("user", &["proposal", "approve", &id, "--rebuild", text(&events)]);
}

/// Proposes the events contract once more, as `second`; returns the proposal's id.
fn proposed(network: &Network, file: &Path) -> String {
    let propose = ["chaincode", "propose", text(file), "--name", "second"];
    let id = network.run("provider", &propose);
    let shown = network.json("user", &["proposal", "show", &id]);
    let proposed = &shown["changes"][0]["change"]["chaincode"];
    assert_eq!(proposed["name"], "second", "{shown}");
    assert_eq!(
        proposed["digest"],
        digest_of_events_contract().to_string(),
        "{shown}"
    );
    id
}

#[test]
fn closed_proposals_of_one_actor_do_not_all_come_with_each_list() {
    let network = Network::start(0);
    let propose = |number: usize| {
        let limit = format!("collector_grace_ms={}", 70_000 + number);
        network.run("user", &["proposal", "create", "limits", &limit])
    };
    let closed = Vec::from_iter((0..11).map(|number| {
        let id = propose(number);
        network.run("user", &["proposal", "reject", &id]);
        id
    }));
    let open = propose(11);
    let listed = |arguments: &[&str]| {
        let listed = network.json("user", arguments);
        let listed = listed.as_array().unwrap().iter();
        Vec::from_iter(listed.map(|one| one["id"].as_str().unwrap().to_owned()))
    };
    let all = Vec::from_iter(std::iter::once(open).chain(closed.into_iter().rev()));
    assert_eq!(listed(&["proposal", "list"]), all[..11]);
    assert_eq!(listed(&["proposal", "list", "--all"]), all);
    network.run("user", &["proposal", "show", &all[11][..12]]);
}
