//! A thief signs for an actor, and rejects the proposals that would lock it out.

use super::steps::text;
use e2l_identity::Identity;
use e2l_ledger::governance::{Decision, GOVERNANCE, function};
use e2l_ledger::{Call, Canonical, Envelope, SignedRequest};
use e2l_tests::{Members, Network};
use futures::{FutureExt, StreamExt, stream};
use std::path::PathBuf;

/// A further admin of `user`, and its certificate's file.
pub(super) fn stolen_admin(network: &Network) -> (Identity, PathBuf) {
    let home = network.root().join("stolen");
    network.run(
        "user",
        &[
            "network",
            "cert",
            "issue",
            "--role",
            "admin",
            "--name",
            "stolen",
            "--out",
            text(&home),
        ],
    );
    let certificate = home.join("admin.pem");
    (
        Identity::load(&certificate, &home.join("admin.key")).unwrap(),
        certificate,
    )
}

/// Sends the thief's rejection, and returns whether it has become final.
async fn reject(members: &Members, thief: &Identity, id: &str, nonce: u128) -> bool {
    let proposal = id.parse().unwrap();
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function::REJECT.to_owned(),
        argument: Decision { proposal }.encode(),
    };
    let request = SignedRequest::sign(members.digest(), 0, nonce.to_be_bytes(), 50_000, call, thief);
    let client = members.only(thief, "provider").unwrap();
    client
        .submit(Envelope::Request(request).encode().into())
        .await
        .is_ok()
}

fn assert_active(network: &Network, id: &str) {
    let shown = network.json("provider", &["proposal", "show", id]);
    assert!(shown["outcome"]["from_height"].is_u64(), "{shown}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stolen_key_cannot_reject_the_removal_of_an_actor_that_is_gone() {
    let mut network = Network::start(1);
    let (members, (thief, certificate)) = (Members::of(&network).unwrap(), stolen_admin(&network));
    network.stop_peer("developer");
    let id = network.run(
        "provider",
        &["peer", "remove", "developer", "--revoke", text(&certificate)],
    );
    assert!(reject(&members, &thief, &id, 0).await);
    network.approve(&["user"], &id);
    assert_active(&network, &id);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_actor_gets_a_new_authority_although_a_thief_keeps_rejecting_it() {
    let network = Network::start(1);
    let (members, (thief, _)) = (Members::of(&network).unwrap(), stolen_admin(&network));
    let home = network.root().join("actors/user");
    network.run(
        "user",
        &["network", "cert", "authority", "--out", text(&home.join("ca-2"))],
    );
    let (old, new) = (home.join("ca/ca.pem"), home.join("ca-2/ca.pem"));
    let id = network.run(
        "provider",
        &[
            "proposal",
            "create",
            "authorities",
            "user",
            text(&old),
            text(&new),
        ],
    );
    assert!(reject(&members, &thief, &id, 0).await);
    let rejected = id.clone();
    let rejecting = tokio::spawn(async move {
        let rejections = stream::iter(1..)
            .for_each_concurrent(4, |nonce| reject(&members, &thief, &rejected, nonce).map(drop));
        rejections.await;
    });
    network.approve(&["developer"], &id);
    network.run(
        "user",
        &[
            "proposal",
            "approve",
            &id,
            "--authority",
            text(&new),
            "--allow=own-rejections",
        ],
    );
    rejecting.abort();
    assert_active(&network, &id);
}
