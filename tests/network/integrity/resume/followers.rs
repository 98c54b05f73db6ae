//! Peers and clients that have no part in a resume learn of it from the ledger.

use super::{anchor_from, containers, record_everywhere, resume_from_the_user, wait_for_endorsers};
use crate::administration::membership::other;
use e2l_client::Verifier;
use e2l_ledger::{Role, Signer};
use e2l_tests::{Members, Network, Newcomer, TIMEOUT, copy_dir, event, record, wait_until};
use std::sync::Arc;

/// Waits until a newcomer's own peer has these events.
fn wait_until_it_has(newcomer: &Newcomer, name: &str, expected: &[&str]) {
    wait_until(&format!("{name} has {expected:?}"), TIMEOUT, || {
        // Another peer answers while its own does not serve.
        let status = newcomer.json(&["status", "peer"])?;
        let is_own = status.get(0).unwrap_or(&status)["actor"] == name;
        let events = newcomer.json(&["events"])?;
        (is_own && containers(events.as_array()?) == expected).then_some(())
    });
}

#[test]
#[ignore = "long"]
fn a_restored_peer_and_a_new_actor_fetch_the_ledger_across_a_resume() {
    let mut network = Network::start(1);
    record_everywhere(&network, "before");
    network.stop_peer("user");
    resume_from_the_user(&mut network);
    record_everywhere(&network, "after");

    network.stop_peer("user");
    std::fs::remove_dir_all(network.root().join("actors/user/peer/data/ledger")).unwrap();
    network.start_peer("user");
    record_everywhere(&network, "restored");
    wait_for_endorsers(&network, &["developer", "provider", "user"]);
    network.run("user", &["peer", "audit", "--of", "user"]);

    let mut fourth = Newcomer::of(&network, "fourth", &[]);
    network.decide(&["peer", "join", &fourth.file()]);
    fourth.start_peer();
    wait_until("four vote", TIMEOUT, || other(&network, "provider", "fourth"));
    record_everywhere(&network, "joined");
    wait_for_endorsers(&network, &["developer", "fourth", "provider", "user"]);
    wait_until_it_has(&fourth, "fourth", &["before", "after", "restored", "joined"]);
}

#[test]
#[ignore = "long"]
fn an_auditor_follows_a_resume_and_restores_its_ledger_if_it_was_beyond_the_base() {
    let mut network = Network::start(2);
    let mut auditor = Newcomer::of(&network, "auditor", &["--auditor"]);
    network.decide(&["peer", "join", &auditor.file()]);
    auditor.start_peer();
    record_everywhere(&network, "first");
    wait_until_it_has(&auditor, "auditor", &["first"]);
    network.stop_peer("user");
    resume_from_the_user(&mut network);
    record_everywhere(&network, "second");
    wait_until_it_has(&auditor, "auditor", &["first", "second"]);

    network.stop_peer("user");
    record(&network, 2, "eventdb", event("dropped", "start"));
    wait_until_it_has(&auditor, "auditor", &["first", "second", "dropped"]);
    resume_from_the_user(&mut network);
    record_everywhere(&network, "third");
    wait_until("it stops", TIMEOUT, || (!auditor.is_running()).then_some(()));
    assert!(auditor.log().contains("the actors have resumed the ledger"));
    auditor.start_peer();
    wait_until_it_has(&auditor, "auditor", &["first", "second", "third"]);
}

#[test]
#[ignore = "long"]
fn a_voter_that_was_behind_and_has_not_signed_follows_and_votes() {
    let mut network = Network::start(1);
    record_everywhere(&network, "first");
    network.stop_peer("user");
    record_everywhere(&network, "missed");
    network.destroy_disk("developer");
    network.stop_peer("provider");
    network.resume(&["provider", "developer"], &[]);

    network.start_peer("user");
    network.stop_peer("developer");
    record_everywhere(&network, "last");
    wait_for_endorsers(&network, &["provider", "user"]);
    assert_eq!(containers(&network.events("user")), ["first", "missed", "last"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_client_leaves_the_changes_of_an_abandoned_branch_and_its_revocation_is_repeated() {
    let mut network = Network::builder()
        .collectors(3)
        .arguments(&["--lifecycle", "1"])
        .start();
    let members = Members::of(&network).unwrap();
    let pem = |number| network.collector_home(number).join("collector.pem");
    let [on_the_branch, by_option] = [2, 3].map(|number| pem(number).to_string_lossy().into_owned());
    record_everywhere(&network, "shared");
    for actor in Network::actors() {
        network.stop_peer(actor);
    }
    let home = members.home("developer", "peer");
    copy_dir(&home.join("data"), &home.join("backup"));

    // The developer forks the chain with a backup. It signs two changes with the provider, and then another block with the user.
    network.start_peer("provider");
    network.start_peer("developer");
    let propose = ["--timeout", "60s", "proposal", "create"];
    for change in [["revoke", on_the_branch.as_str()], ["labels", "team"]] {
        network.run("provider", &[&propose[..], &change[..]].concat());
    }
    let anchor = Arc::new(anchor_from(&network, "provider").await);
    assert_eq!(anchor.count(), 3);
    network.stop_peer("provider");
    network.stop_peer("developer");
    copy_dir(&home.join("backup"), &network.lose_data("developer"));
    network.start_peer("developer");
    network.start_peer("user");
    record(&network, 2, "eventdb", event("dropped", "start"));
    network.wait_until_final(2);
    network.stop_peer("developer");
    network.stop_peer("user");

    network.resume(
        &["provider", "user"],
        &["--drop", "developer", "--revoke", &by_option],
    );
    record_everywhere(&network, "new");
    assert_eq!(containers(&network.events("user")), ["shared", "new"]);
    let client = Verifier::new(members.reader("user").unwrap(), anchor);
    client.block(3).await.unwrap();
    let config = client.anchor().newest();
    assert!(config.epoch == 1 && !config.labels.contains("team"), "{config:?}");
    for (name, is_revoked) in [
        ("collector-1", false),
        ("collector-2", true),
        ("collector-3", true),
    ] {
        let identity = members.identity("provider", Role::Collector, name).unwrap();
        assert_eq!(config.revokes(identity.certificate()), is_revoked, "{name}");
        let answer = members.only(&identity, "user").unwrap().sender_head(None).await;
        assert_eq!(answer.is_err(), is_revoked, "{name}: {answer:?}");
    }
}
