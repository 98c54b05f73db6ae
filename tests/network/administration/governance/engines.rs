//! A network goes on with another release, at one height and under load.

use super::steps::refused;
use e2l_tests::{Load, Members, Network, TIMEOUT, binary, said, wait_until};

/// Repeats a command until the peers have declared the engine, and returns the proposal's id.
fn once_declared(network: &Network, actor: &str, arguments: &[&str]) -> String {
    wait_until("the peers have declared the engine", 4 * TIMEOUT, || {
        let output = network.e2l(actor, arguments);
        let id = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        output.status.success().then_some(id)
    })
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn another_release_takes_over_where_its_engine_comes_into_force() {
    let next = binary("e2l-next-peer");
    let mut network = Network::builder().create();
    let program = next.to_str().unwrap();
    let install = |network: &Network, actor: &str| {
        network.configure_peer(actor, |settings| format!("releases = [{program:?}]\n{settings}"));
    };
    install(&network, "provider");
    install(&network, "developer");
    network.start_peers();
    let members = Members::of(&network).unwrap();
    let mut load = Load::start(members.collector(1, "provider").unwrap(), 10, usize::MAX);
    load.progress(10).await.unwrap();

    let id = once_declared(&network, "provider", &["proposal", "create", "engine", program]);
    let why = refused(&network, "user", &["proposal", "approve", &id]);
    assert!(why.contains("the peer of `user` could not execute with"), "{why}");
    network.approve(&["developer"], &id);
    network.stop_peer("user");
    install(&network, "user");
    network.start_peer("user");
    once_declared(&network, "user", &["proposal", "approve", &id]);
    load.progress(200).await.unwrap();
    for actor in Network::actors() {
        wait_until("the next release has taken over", TIMEOUT, || {
            let log = network.peer_log(actor);
            log.contains("executes with another engine").then_some(())
        });
        assert!(network.is_running(actor), "{actor}");
    }
    let (_, receipts) = load.stop().await.unwrap();
    let ledger = members.same_ledgers(&Network::actors(), 1).await.unwrap();
    ledger.check_receipts(&receipts).unwrap();
    let output = network.e2l("user", &["peer", "audit"]);
    assert!(output.status.success(), "{}", said(&output));

    // The first release hands over at each start, with the operator's options.
    network.stop_peer("user");
    let options = ["--accept-time", "2026-01-31T12:00:00Z"];
    network.try_start_peer("user", &options).unwrap();
    wait_until("the next release has the option", TIMEOUT, || {
        let log = network.peer_log("user");
        log.contains("the operator has accepted block times")
            .then_some(())
    });

    // It also hands over if it fetches the change, and no leader brings it.
    network.stop_peer("user");
    network.set_ledger_aside("user");
    network.start_peer("user");
    members.settled(&Network::actors(), 1).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_is_told_to_stop_does_not_hand_over() {
    let next = binary("e2l-next-peer");
    let mut network = Network::builder()
        .peer_settings(&format!("releases = [{next:?}]\n"))
        .start();
    let id = once_declared(
        &network,
        "user",
        &["proposal", "create", "engine", next.to_str().unwrap()],
    );
    // The others wait for this peer before they hand over.
    network.stop_peer("user");
    for actor in ["developer", "provider"] {
        once_declared(&network, actor, &["proposal", "approve", &id]);
    }
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    let batch = collector.submit(vec![e2l_tests::event("web", "start")]);
    let _ = tokio::time::timeout(std::time::Duration::from_secs(3), batch).await;
    let process = nix::unistd::Pid::from_raw(network.peer_process("provider").cast_signed());
    nix::sys::signal::kill(process, nix::sys::signal::SIGTERM).unwrap();
    wait_until("the peer has ended", TIMEOUT, || {
        (!network.is_running("provider")).then_some(())
    });
}

#[test]
fn an_engine_is_not_approved_while_finality_needs_a_peer_that_lacks_it() {
    let next = binary("e2l-next-peer");
    let mut network = Network::builder()
        .collectors(0)
        .arguments(&["--lifecycle", "majority"])
        .create();
    for actor in ["provider", "developer"] {
        network.configure_peer(actor, |settings| format!("releases = [{next:?}]\n{settings}"));
    }
    network.start_peers();
    let propose = ["proposal", "create", "engine", next.to_str().unwrap()];
    let id = once_declared(&network, "provider", &propose);
    // A proposal is its proposer's approval.
    let why = refused(&network, "user", &propose);
    assert!(why.contains("the peer of `user` could not execute with"), "{why}");

    let stricter = network.run(
        "provider",
        &["proposal", "create", "policies", "--finality", "all"],
    );
    network.approve(&["developer"], &stricter);
    for command in [&["proposal", "approve", &id][..], &propose] {
        let why = refused(&network, "developer", command);
        assert!(why.contains("lack the engine: user"), "{why}");
    }
}
