//! Peers that start with empty files after the voters have changed.

use super::moves::tell_provider_where;
use super::{approved, other, proposed, status};
use e2l_ledger::governance::{
    Change, GOVERNANCE, GovernanceProposal, NewActor, ProposedChange, Proposing, function,
};
use e2l_ledger::{Call, Canonical, Envelope, PeerPlace, Role, SignedRequest};
use e2l_tests::{Members, Network, Newcomer, PATIENCE, free_addresses, said, wait_until};

fn wait_for_vote(network: &Network) {
    wait_until("the newcomer has its vote", PATIENCE, || {
        other(network, "provider", "fourth")
    });
}

/// Tells the provider's peer where the newcomer's is.
fn name_in_moved(network: &Network, newcomer: &Newcomer, height: &serde_json::Value) {
    let actor: NewActor = serde_json::from_slice(&std::fs::read(newcomer.file()).unwrap()).unwrap();
    tell_provider_where(network, &actor.name, &actor.peer.unwrap().address, height);
}

#[test]
fn a_sole_founder_with_an_empty_disk_begins_no_second_ledger() {
    let mut network = Network::of_provider_alone();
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
    network.lose_data("provider");
    for _ in 0..2 {
        assert!(
            network
                .try_start_peer("provider", &[])
                .unwrap_err()
                .contains("second ledger")
        );
    }

    name_in_moved(&network, &newcomer, height);
    network.start_peer("provider");
    network.run("provider", &["proposal", "create", "labels", "project"]);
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
    network.run("provider", &["proposal", "create", "labels", "project"]);
}

/// Replaces the provider's peer without the checks of `e2l`.
async fn replace_unchecked(members: &Members, peer: PeerPlace) {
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
    let request = Envelope::Request(SignedRequest::sign(members.digest(), [0; 16], 100, call, &*admin));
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
    let signing_key = e2l_identity::create_signing_key(&network.next_signing_key("provider")).unwrap();
    replace_unchecked(
        &members,
        PeerPlace {
            name,
            address,
            signing_key,
        },
    )
    .await;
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

#[test]
fn one_of_two_voters_rejoins_although_nobody_leads() {
    let mut network = Network::start(1);
    network.decide(&["proposal", "create", "vote", "developer", "no"]);
    for actor in ["provider", "user"] {
        network.stop_peer(actor);
    }
    std::fs::remove_dir_all(network.root().join("actors/user/peer/data/raft")).unwrap();
    network.start_peer("provider");
    network.try_start_peer("user", &["--rejoin"]).unwrap();
    network.run("provider", &["proposal", "create", "labels", "team"]);
}

#[test]
#[ignore = "long"]
fn an_empty_peer_waits_for_a_later_actor_that_moved_names() {
    let network = Network::laid_out(&free_addresses(), 1, &[]);
    name_in_moved(&network, &Newcomer::of(&network, "fourth", &[]), &1.into());
    provider_waits_for_block_one(network);
}

#[test]
#[ignore = "long"]
fn an_empty_peer_waits_for_a_known_voter_that_moved_names() {
    let network = Network::laid_out(&free_addresses(), 1, &[]);
    tell_provider_where(&network, "user", "127.0.0.1:9", &1.into());
    provider_waits_for_block_one(network);
}

/// The named peer does not answer. Those that do may only pretend that the network is new.
fn provider_waits_for_block_one(mut network: Network) {
    for actor in ["developer", "user"] {
        network.start_peer(actor);
    }
    // The setting lapses with the first block. A peer that gave up waiting would serve before that.
    let mut first_block = network.e2l_command("user", &["proposal", "create", "labels", "team"]);
    std::thread::spawn(move || {
        std::thread::sleep(std::time::Duration::from_secs(14));
        first_block.output().unwrap();
    });
    network.start_peer("provider");
    assert_eq!(status(&network, "provider")["applied_height"], 1);
}

#[test]
fn a_removed_actor_in_moved_does_not_keep_a_peer_from_starting() {
    let mut network = Network::start(1);
    let id = proposed(&network, "developer", &["peer", "remove", "user"]);
    approved(&network, &["provider"], &id);
    network.stop_peer("provider");
    tell_provider_where(&network, "user", "127.0.0.1:9", &100_000.into());
    network.start_peer("provider");
}
