//! Every final change must be provable. Otherwise no reader and no collector can work any more.

use super::policies::{propose_removal, set_finality};
use super::steps::text;
use e2l_tests::{Network, PATIENCE, wait_until};
use std::process::{Child, Stdio};

/// The actor whose peer does not endorse as it should.
const ODD: &str = "developer";

fn height(network: &Network, actor: &str, name: &str) -> u64 {
    let status = network.json(actor, &["peer", "status"]);
    status.get(0).unwrap_or(&status)[name].as_u64().unwrap()
}

/// All agree on a change, but the odd peer is stopped before the last approval. Returns the approving process, and the height of its block.
fn change_without_odd_peer(network: &mut Network, proposer: &str, proposal: &[&str]) -> (Child, u64) {
    let id = network.run(proposer, proposal);
    let second = if proposer == ODD { "user" } else { ODD };
    network.run(second, &["proposal", "approve", &id]);
    network.stop_peer(ODD);
    let before = height(network, "user", "applied_height");
    let mut approve = network.e2l_command("provider", &["proposal", "approve", &id]);
    let approving = approve
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    wait_until("the change is executed", PATIENCE, || {
        let has_it = |actor| height(network, actor, "applied_height") > before;
        (has_it("provider") && has_it("user")).then_some(())
    });
    (approving, before + 1)
}

/// The others remove the odd actor. Somebody who knows only the genesis then follows every change.
fn remove_and_audit(network: &Network, mut approving: Child) {
    let (mut proposing, id) = propose_removal(network, "provider", ODD);
    wait_until("the proposal is on the ledger", PATIENCE, || {
        network
            .e2l("user", &["proposal", "show", &id])
            .status
            .success()
            .then_some(())
    });
    network.run("user", &["proposal", "approve", &id]);
    proposing.wait().unwrap();
    approving.wait().unwrap();
    let cache = tempfile::tempdir().unwrap();
    for command in [&["proposal", "list"][..], &["audit"]] {
        let output = network
            .e2l_command("user", command)
            .env("XDG_CACHE_HOME", cache.path())
            .output()
            .unwrap();
        assert!(output.status.success(), "{}", e2l_tests::said(&output));
    }
}

/// All agree on a second authority of an actor, but the odd peer is stopped before the last approval. The actor's peer then gets a
/// certificate of that authority. Returns like [`change_without_odd_peer`].
fn renew_before_change_is_final(network: &mut Network, actor: &str) -> (Child, u64) {
    set_finality(network, "all");
    renew_without_odd_peer(network, actor)
}

/// Adds an authority to an actor while the odd peer is stopped, and renews that actor's peer with it.
fn renew_without_odd_peer(network: &mut Network, actor: &str) -> (Child, u64) {
    let home = network.root().join("actors").join(actor);
    let [old, new, certificate, peer] =
        ["ca/ca.pem", "ca-2", "ca-2/ca.pem", "peer/peer.pem"].map(|name| home.join(name));
    network.run(actor, &["cert", "authority", "--out", text(&new)]);
    let proposal = [
        "proposal",
        "create",
        "authorities",
        actor,
        text(&old),
        text(&certificate),
    ];
    let unfinal = change_without_odd_peer(network, actor, &proposal);
    network.run(actor, &["cert", "renew", text(&peer), "--authority", text(&new)]);
    unfinal
}

#[test]
#[ignore = "long"]
fn a_running_peer_takes_a_certificate_of_a_new_authority_when_that_change_is_final() {
    let mut network = Network::start(1);
    let (approving, _) = renew_before_change_is_final(&mut network, "user");
    wait_until("the peer keeps its old certificate", PATIENCE, || {
        network
            .peer_log("user")
            .contains("is not final yet")
            .then_some(())
    });
    remove_and_audit(&network, approving);
}

#[test]
#[ignore = "long"]
fn an_endorsement_by_a_new_authority_does_not_make_the_change_final_that_brings_it() {
    let mut network = Network::start(1);
    let (approving, change) = renew_before_change_is_final(&mut network, ODD);
    // It endorses the change with a certificate that only this very change makes trusted.
    network.start_peer(ODD);
    wait_until("it has executed the change", PATIENCE, || {
        network
            .peer_log(ODD)
            .contains(&format!("configuration changes from={}", change + 1))
            .then_some(())
    });
    // That endorsement proves nothing, but it is no damage either.
    network.stop_peer(ODD);
    network.start_peer(ODD);
    assert!(!network.peer_log(ODD).contains("neither endorsed"));
    remove_and_audit(&network, approving);
}

#[test]
#[ignore = "long"]
fn a_peer_learns_that_its_new_authority_is_approved_while_another_peer_is_down() {
    let mut network = Network::start(1);
    let (mut approving, _) = renew_without_odd_peer(&mut network, ODD);
    assert!(approving.wait().unwrap().success());
    network.stop_peer("user");
    network.start_peer(ODD);
    network.run("provider", &["proposal", "create", "labels", "after"]);
}

#[test]
#[ignore = "long"]
fn the_last_change_of_an_answer_is_proven_by_a_removal_after_it() {
    let mut network = Network::start(1);
    set_finality(&network, "all");
    // An answer has 64 changes.
    for number in 2..64 {
        network.decide(&["proposal", "create", "labels", &format!("label-{number}")]);
    }
    let (approving, _) =
        change_without_odd_peer(&mut network, ODD, &["proposal", "create", "labels", "last"]);
    remove_and_audit(&network, approving);
}
