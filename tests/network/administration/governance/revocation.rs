//! Certificates that are revoked.

use super::steps::{start_collector_of, text};
use super::thieves::stolen_admin;
use e2l_ledger::governance::{GOVERNANCE, function};
use e2l_ledger::{Call, Canonical, Envelope, SignedRequest};
use e2l_tests::{Members, Network, TIMEOUT, said, wait_until};
use std::path::PathBuf;

#[test]
fn a_revoked_collector_is_cut_off_and_the_other_goes_on() {
    let network = Network::start(2);
    // It must still be sending when the revocation comes into force.
    let mut revoked = start_collector_of(&network, 1_000_000);
    network.configure_synthetic(2, 200.0, 2000);
    let mut other = network.collector(2, &["--source", "synthetic"]);
    wait_until("the collector has submitted", TIMEOUT, || {
        (network.view("user")?.transactions > 500).then_some(())
    });
    let certificate: PathBuf = network.collector_home(1).join("collector.pem");
    let id = network.run("developer", &["proposal", "create", "revoke", text(&certificate)]);
    network.approve(&["provider", "user"], &id);
    wait_until(
        "the peers close its connections",
        std::time::Duration::from_secs(5),
        || {
            network
                .peer_log("provider")
                .contains("a connection is closed: its certificate is not trusted any more")
                .then_some(())
        },
    );
    let done = other.wait().unwrap();
    assert!(done.success(), "{}", network.collector_log(2));
    let _ = revoked.kill();
    let _ = revoked.wait();
    let events = network.events("provider");
    let of = |name: &str| events.iter().filter(|event| event["sender"] == name).count();
    assert_eq!(of("collector-2"), 2000, "the other collector lost nothing");
    let shown = network.json("user", &["proposal", "show", &id]);
    let from = shown["outcome"]["from_height"].as_u64().unwrap();
    for event in events.iter().filter(|event| event["sender"] == "collector-1") {
        assert!(event["height"].as_u64().unwrap() < from, "{event}");
    }
    // What it signed before stays proven.
    let first = events
        .iter()
        .find(|event| event["sender"] == "collector-1")
        .unwrap();
    network.run(
        "user",
        &["history", "--transaction", first["tx_id"].as_str().unwrap()],
    );
    let output = network.e2l("user", &["peer", "audit", "--replay"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stolen_admin_key_that_has_used_up_the_quota_is_revoked() {
    let limit = ["--limit", "actor_daily_bytes=67108864"];
    let network = Network::builder().arguments(&limit).start();
    let (members, (stolen, certificate)) = (Members::of(&network).unwrap(), stolen_admin(&network));
    let thief = members.only(&stolen, "user").unwrap();
    for nonce in 0.. {
        let call = Call {
            chaincode: GOVERNANCE.to_owned(),
            function: function::APPROVE.to_owned(),
            argument: vec![0; 4_000_000],
        };
        let request = SignedRequest::sign(members.digest(), 0, [nonce; 16], 500, call, &stolen);
        if let Err(error) = thief.submit(Envelope::Request(request).encode().into()).await {
            assert!(error.to_string().contains("may write in a day"), "{error}");
            break;
        }
        assert!(nonce < 40, "the quota does not stop the thief");
    }
    let id = network.run("developer", &["proposal", "create", "revoke", text(&certificate)]);
    network.approve(&["provider", "user"], &id);
    let shown = network.json("user", &["proposal", "show", &id]);
    assert!(shown["outcome"]["from_height"].is_u64(), "{shown}");
    // The revocation has given the quota back.
    network.run("user", &["proposal", "create", "limits", "block_timeout_ms=77"]);
}

#[test]
#[ignore = "long"]
fn the_holder_of_a_revoked_key_is_told_the_cause() {
    let network = Network::start(1);
    let home = network.root().join("actors/user");
    let admin = home.join("admin/admin.pem");
    let id = network.run("provider", &["proposal", "create", "revoke", text(&admin)]);
    network.approve(&["user", "developer"], &id);
    network.wait_for_agreement(3);
    let refused = said(&network.e2l("user", &["proposal", "reject", &id]));
    assert!(refused.contains("refuse this certificate"), "{refused}");
    assert_eq!(refused.matches("revoked").count(), 1, "{refused}");
    network.run("user", &["network", "cert", "renew", text(&admin)]);

    let peer = home.join("peer/peer.pem");
    let id = network.run("provider", &["proposal", "create", "revoke", text(&peer)]);
    e2l_tests::wait_until("approvers are warned", e2l_tests::TIMEOUT, || {
        let shown = network.run("user", &["proposal", "show", &id]);
        shown.contains("is running with this key").then_some(())
    });
    network.approve(&["user", "developer"], &id);
    for (actor, alarm) in [
        ("user", "it refuses this peer, and our key is reported as revoked"),
        ("provider", "user must renew it"),
    ] {
        e2l_tests::wait_until(alarm, std::time::Duration::from_secs(60), || {
            network.peer_log(actor).contains(alarm).then_some(())
        });
    }
}
