//! Peers that start with empty files after the voters have changed.

use super::moves::tell_provider_where;
use super::{approved, other, proposed, status};
use e2l_ledger::governance::{Change, GOVERNANCE, GovernanceProposal, ProposedChange, Proposing, function};
use e2l_ledger::{Call, Canonical, Envelope, NewPeer, Role, SignedRequest};
use e2l_tests::{Members, Network, Newcomer, TIMEOUT, said, wait_until};

fn wait_for_vote(network: &Network) {
    wait_until("the newcomer has its vote", TIMEOUT, || {
        other(network, "provider", "fourth")
    });
}

/// Tells the provider's peer where the newcomer's is.
fn name_in_moved(network: &Network, newcomer: &Newcomer, height: &serde_json::Value) {
    let actor = newcomer.actor();
    tell_provider_where(network, &actor.name, &actor.peer.unwrap().address, height);
}

#[test]
fn a_sole_founder_restores_its_ledger_from_an_actor_that_joined_later() {
    let mut network = Network::builder().founders(1).create();
    network.start_peer("provider");
    // A restart before the first block is no loss of data.
    network.stop_peer("provider");
    network.start_peer("provider");
    let mut newcomer = Newcomer::of(&network, "fourth", &[]);
    network.run("provider", &["peer", "join", &newcomer.file()]);
    newcomer.start_peer();
    wait_for_vote(&network);
    network.run("provider", &["proposal", "create", "labels", "team"]);
    let height = &status(&network, "provider")["final_height"];
    network.stop_peer("provider");
    network.set_ledger_aside("provider");

    name_in_moved(&network, &newcomer, height);
    network.start_peer("provider");
    network.run("provider", &["proposal", "create", "labels", "team*"]);
    assert!(status(&network, "provider")["final_height"].as_u64() > height.as_u64());
}

#[test]
#[ignore = "long"]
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

    name_in_moved(&network, &newcomer, height);
    network.start_peer("provider");
    network.run("provider", &["proposal", "create", "labels", "team*"]);
}

/// Replaces the provider's peer without the checks of `e2l`.
async fn replace_unchecked(members: &Members, peer: NewPeer) {
    let change = Change::ReplacePeer {
        actor: "provider".to_owned(),
        peer,
    };
    let proposal = GovernanceProposal {
        changes: vec![ProposedChange::of(members.config(), change)],
        expires_at: 100,
        note: String::new(),
    };
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function::PROPOSE.to_owned(),
        argument: Proposing {
            proposal,
            components: Vec::new(),
        }
        .encode(),
    };
    let admin = members.identity("provider", Role::Admin, "admin").unwrap();
    let request = Envelope::Request(SignedRequest::sign(
        members.digest(),
        0,
        [0; 16],
        100,
        call,
        &*admin,
    ));
    members
        .only(&admin, "provider")
        .unwrap()
        .submit(request.encode().into())
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_with_blocks_and_an_empty_raft_log_is_elected() {
    let mut network = Network::start(1);
    network.decide(&["proposal", "create", "vote", "developer", "no"]);
    let id = proposed(
        &network,
        "provider",
        &["proposal", "create", "vote", "user", "no"],
    );
    approved(&network, &["user"], &id);
    let members = Members::of(&network).unwrap();
    let (name, address) = ("peer-2".to_owned(), members.address("provider").unwrap());
    let refused = said(&network.replace_peer("provider", &name, &address));
    assert!(refused.contains("only voter"), "{refused}");
    let key_file = network.next_signing_key("provider");
    let signing_key = e2l_identity::create_signing_key(&key_file).unwrap();
    e2l_identity::create_signer_file(&key_file.with_file_name("data")).unwrap();
    replace_unchecked(
        &members,
        NewPeer {
            name,
            address,
            signing_key,
        },
    )
    .await;
    wait_until("the old peer ends", TIMEOUT, || {
        (!network.is_running("provider")).then_some(())
    });
    network.replace_peer_files("provider", "peer-2");
    network.start_peer("provider");
    network.run(
        "provider",
        &["--timeout", "60s", "proposal", "create", "labels", "team"],
    );
}
