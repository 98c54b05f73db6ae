//! A peer that has lost data must not begin a second ledger with a liar.

use super::moves::{move_peer, tell_provider_where};
use super::status;
use e2l_ledger::Limits;
use e2l_store::{LedgerStore, StoreOptions};
use e2l_tests::{Members, Network, PATIENCE, binary, copy_dir, free_addresses, said, wait_until};
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

const ABANDONED: &str = "belongs to an abandoned chain";
const FOR_USER: &str = r#"missing=["user"]"#;

fn provider_waits(network: &Network, reason: &str) {
    waits("e2l-peer", &network.root().join("actors/provider/peer"), reason);
}

/// Starts a program in its directory, expects it to log a reason for waiting, and ends it.
fn waits(program: &str, home: &Path, reason: &str) {
    let mut process = Command::new("timeout")
        .arg(PATIENCE.as_secs().to_string())
        .arg(binary(program))
        .arg("--exit-with-parent")
        .env("E2L_COLLECTOR_CONFIG", "collector.toml")
        .current_dir(home)
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut log = BufReader::new(process.stderr.take().unwrap()).lines();
    let waits = log.any(|line| line.unwrap().contains(reason));
    let served = process.wait_with_output().unwrap().stdout;
    assert!(waits && served.is_empty(), "it has not waited");
}

fn delete_write_ahead_logs(dir: &Path) {
    let cleanup = Command::new("find")
        .arg(dir)
        .args(["-name", "*.log", "-delete"])
        .status();
    assert!(cleanup.unwrap().success());
}

fn change_label(network: &Network, label: &str) {
    network.run(
        "provider",
        &["--timeout", "60s", "proposal", "create", "labels", label],
    );
}

#[test]
fn a_founder_with_an_empty_disk_does_not_believe_one_peer_that_the_network_is_new() {
    let mut network = Network::start(1);
    let address = &free_addresses()[0];
    move_peer(&mut network, "user", address);
    let height = &status(&network, "provider")["final_height"];
    wait_until("the moved peer has its move", PATIENCE, || {
        (status(&network, "user")["final_height"] == *height).then_some(())
    });
    network.stop_peer("provider");
    network.lose_data("provider");
    network.stop_peer("developer");
    network.make_new("developer");
    network.start_peer("developer");
    // The second start finds the databases of the first.
    for _ in 0..2 {
        provider_waits(&network, FOR_USER);
    }

    network.stop_peer("developer");
    tell_provider_where(&network, "user", address, height);
    network
        .try_start_peer("provider", &["--without", "developer"])
        .unwrap();
    change_label(&network, "team");
    assert!(status(&network, "provider")["final_height"].as_u64() > height.as_u64());
}

#[test]
fn a_restored_backup_waits_for_confirmation_if_the_operator_marks_it() {
    let mut network = Network::start(1);
    change_label(&network, "team");
    network.stop_peer("provider");
    network.stop_peer("user");
    std::fs::write(network.root().join("actors/provider/peer/data/unconfirmed"), "").unwrap();
    provider_waits(&network, FOR_USER);
    // The backup's last endorsement does not count if its ledger is damaged either.
    network.set_ledger_aside("provider");
    provider_waits(&network, FOR_USER);
    network.start_peer("user");
    network.start_peer("provider");
    change_label(&network, "project");
}

#[test]
fn a_condemned_ledger_without_a_raft_log_counts_as_an_empty_disk() {
    let mut network = Network::start(1);
    change_label(&network, "team");
    network.stop_peer("provider");
    network.stop_peer("user");
    let ledger = network.lose_data("provider").join("ledger");
    std::fs::create_dir_all(&ledger).unwrap();
    for file in ["CURRENT", "condemned"] {
        std::fs::write(ledger.join(file), "unreadable").unwrap();
    }
    provider_waits(&network, FOR_USER);
}

#[test]
fn one_of_two_voters_needs_the_operators_word_after_the_loss_of_its_disk() {
    let mut network = Network::start(1);
    network.decide(&["proposal", "create", "vote", "developer", "no"]);
    change_label(&network, "team");
    let height = &status(&network, "provider")["final_height"];
    network.stop_peer("provider");
    network.lose_data("provider");
    let refused = network.try_start_peer("provider", &[]).unwrap_err();
    assert!(refused.contains("fewer than two other voters"), "{refused}");

    let address = Members::of(&network).unwrap().address("user").unwrap();
    tell_provider_where(&network, "user", &address, &999.into());
    // The other voter has fewer blocks than the operator knows of, so it may be hiding some.
    provider_waits(&network, "needed_height=999");
    network.configure_peer("provider", |text| text.replace("= 999 ", &format!("= {height} ")));
    network.start_peer("provider");
    change_label(&network, "project");
}

#[test]
fn the_only_voter_rejoins_after_the_loss_of_its_raft_log() {
    let mut network = Network::of_provider_alone();
    network.start_peer("provider");
    change_label(&network, "team");
    network.stop_peer("provider");
    std::fs::remove_dir_all(network.root().join("actors/provider/peer/data/raft")).unwrap();
    network.try_start_peer("provider", &["--rejoin"]).unwrap();
    change_label(&network, "project");
}

#[test]
fn an_only_voter_does_not_rejoin_with_an_older_ledger() {
    let mut network = Network::of_provider_alone();
    let home = network.root().join("actors/provider/peer");
    for label in ["team", "project"] {
        network.start_peer("provider");
        change_label(&network, label);
        network.stop_peer("provider");
        copy_dir(&home.join("data/ledger"), &home.join(label));
    }
    std::fs::remove_dir_all(home.join("data/ledger")).unwrap();
    copy_dir(&home.join("team"), &home.join("data/ledger"));
    let refused = network.try_start_peer("provider", &["--rejoin"]).unwrap_err();
    assert!(refused.contains("start without --rejoin"), "{refused}");
    network.start_peer("provider");
    network.wait_until_final(2);
    change_label(&network, "tenant");
    assert_eq!(status(&network, "provider")["final_height"], 3);
}

#[test]
#[ignore = "long"]
fn a_restore_does_not_end_below_the_last_signed_block_on_one_peers_word() {
    let mut network = Network::start(1);
    change_label(&network, "team");
    network.stop_peer("developer");
    change_label(&network, "project");
    for actor in ["provider", "user"] {
        network.stop_peer(actor);
    }
    network.start_peer("developer");
    network.set_ledger_aside("provider");
    provider_waits(&network, FOR_USER);

    // One peer is enough if it has that block.
    network.stop_peer("developer");
    network.start_peer("user");
    network.start_peer("provider");
    change_label(&network, "tenant");
}

#[test]
fn a_replacement_must_name_its_actor_where_there_are_several() {
    let network = Network::laid_out(&free_addresses(), 1, &[]);
    let output = Command::new(binary("e2l"))
        .args([
            "peer",
            "replace",
            "--name",
            "peer-2",
            "--address",
            "127.0.0.1:9",
            "--signing-key",
            "signing.key",
            "--network",
        ])
        .arg(network.root())
        .output();
    assert!(said(&output.unwrap()).contains("add --actor"));
}

#[test]
fn the_signer_file_tells_a_peer_without_a_ledger_how_far_it_had_come() {
    let mut network = Network::start(1);
    change_label(&network, "team");
    network.stop_peer("developer");
    change_label(&network, "project");
    for actor in ["provider", "user"] {
        network.stop_peer(actor);
    }
    network.start_peer("developer");
    std::fs::remove_dir_all(network.root().join("actors/provider/peer/data/ledger")).unwrap();
    provider_waits(&network, FOR_USER);
}

#[test]
fn a_peer_notices_an_older_or_empty_ledger_and_deleted_write_ahead_logs() {
    let mut network = Network::start(1);
    let home = network.root().join("actors/provider/peer");
    let [data, older, newer] = ["data", "older", "newer"].map(|name| home.join(name));
    change_label(&network, "team");
    network.stop_peer("provider");
    copy_dir(&data, &older);
    network.start_peer("provider");
    network.stop_peer("developer");
    change_label(&network, "project");
    for actor in ["provider", "user"] {
        network.stop_peer(actor);
    }
    copy_dir(&data, &newer);
    // This peer lacks the last block, as a liar would claim.
    network.start_peer("developer");

    std::fs::remove_dir_all(data.join("ledger")).unwrap();
    copy_dir(&older.join("ledger"), &data.join("ledger"));
    provider_waits(&network, FOR_USER);

    // A full disk has ended a start just after it had begun a new ledger.
    copy_dir(&newer, &network.lose_data("provider"));
    network.set_ledger_aside("provider");
    std::fs::remove_dir_all(data.join("raft")).unwrap();
    drop(LedgerStore::open(&data.join("ledger"), &StoreOptions::default()).unwrap());
    provider_waits(&network, FOR_USER);

    copy_dir(&newer, &network.lose_data("provider"));
    delete_write_ahead_logs(&data);
    // A failed attempt to accept the loss does not hide it.
    std::fs::write(data.join("ledger/CURRENT"), "damaged").unwrap();
    std::fs::write(data.join("accept-loss"), "").unwrap();
    let refused = network.try_start_peer("provider", &[]).unwrap_err();
    assert!(refused.contains("cannot follow"), "{refused}");
    std::fs::remove_file(data.join("accept-loss")).unwrap();
    let refused = network.try_start_peer("provider", &[]).unwrap_err();
    assert!(
        refused.contains("*.log") && refused.contains("--rejoin"),
        "{refused}"
    );

    // Only the write-ahead logs are gone.
    copy_dir(&newer, &network.lose_data("provider"));
    delete_write_ahead_logs(&data);
    let refused = network.try_start_peer("provider", &[]).unwrap_err();
    assert!(
        refused.contains("*.log") && refused.contains("--rejoin"),
        "{refused}"
    );
    network.start_peer("user");
    network.try_start_peer("provider", &["--rejoin"]).unwrap();
    change_label(&network, "tenant");
}

/// Runs the collector until some new events are final.
fn collect(network: &Network) {
    let mut collector = network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    assert!(wait_until("the events are final", PATIENCE, || collector.try_wait().unwrap()).success());
}

/// Gives an actor's peer and admin new keys. Returns the paths of their old certificates.
fn renew_keys(network: &Network, actor: &str) -> [String; 2] {
    let old = ["peer", "admin"].map(|role| {
        let certificate = network.root().join(format!("actors/{actor}/{role}/{role}.pem"));
        let old = network.root().join(format!("old-{actor}-{role}.pem"));
        std::fs::copy(&certificate, &old).unwrap();
        network.run(actor, &["cert", "renew", certificate.to_str().unwrap()]);
        old.display().to_string()
    });
    wait_until("the peer has its new key", PATIENCE, || {
        network
            .peer_log(actor)
            .contains("has a new certificate")
            .then_some(())
    });
    old
}

#[test]
fn peers_that_have_all_lost_their_newest_blocks_go_on_if_the_operators_accept_that() {
    let mut network = Network::start(1);
    network.configure_synthetic(1, 1000.0, 10);
    for actor in Network::actors() {
        // A start moves the write-ahead log into table files. So each peer falls back to another height.
        network.stop_peer(actor);
        network.start_peer(actor);
        collect(&network);
    }
    change_label(&network, "team");
    let marks = Network::actors().map(|actor| {
        network.stop_peer(actor);
        let data = network.root().join(format!("actors/{actor}/peer/data"));
        delete_write_ahead_logs(&data);
        std::fs::write(data.join("unconfirmed"), "").unwrap();
        std::fs::write(data.join("accept-loss"), "").unwrap();
        data.join("accept-loss")
    });
    network.start_peers();
    change_label(&network, "project");
    assert!(!marks.iter().any(|mark| mark.exists()));

    // The guide's steps: new keys, their revocation, and pins.
    let old = Network::actors()
        .map(|actor| renew_keys(&network, actor))
        .concat();
    // The last pinned block must be later than the loss by the clock drift.
    std::thread::sleep(std::time::Duration::from_millis(Limits::default().clock_drift_ms));
    network.decide(&Vec::from_iter(
        ["cert", "revoke"]
            .into_iter()
            .chain(old.iter().map(String::as_str)),
    ));
    for actor in Network::actors() {
        wait_until("it has pinned the revocation", PATIENCE, || {
            network.e2l(actor, &["pin"]).status.success().then_some(())
        });
    }

    // The collector's last batches are lost too.
    std::fs::write(network.collector_home(1).join("spool/accept-loss"), "").unwrap();
    collect(&network);
    let mut events = network.events("provider").into_iter();
    assert!(events.any(|event| event["attributes"]["reason"] == "ledger lost batches"));
}

fn is_rejoining(network: &Network, actor: &str) -> bool {
    status(network, actor)["alarms"]
        .to_string()
        .contains("does not vote")
}

/// The peers that go back to their backups.
const RESTORED: [&str; 2] = ["developer", "user"];

/// A network whose [`RESTORED`] peers have started with `accept-loss` and these options. Only the provider's stopped peer has the last block.
fn after_a_loss(options: &[&str]) -> Network {
    let mut network = Network::start(1);
    change_label(&network, "team");
    let backups = tempfile::tempdir().unwrap();
    for actor in RESTORED {
        network.stop_peer(actor);
        copy_dir(
            &network.root().join(format!("actors/{actor}/peer/data")),
            &backups.path().join(actor),
        );
        network.start_peer(actor);
    }
    change_label(&network, "project");
    Network::actors()
        .iter()
        .for_each(|actor| network.stop_peer(actor));
    for actor in RESTORED {
        let data = network.lose_data(actor);
        copy_dir(&backups.path().join(actor), &data);
        std::fs::write(data.join("accept-loss"), "").unwrap();
        network.try_start_peer(actor, options).unwrap();
    }
    network
}

#[test]
#[ignore = "long"]
fn peers_that_accept_a_loss_wait_for_the_one_with_the_newest_backup() {
    let mut network = after_a_loss(&[]);
    for actor in RESTORED {
        network.stop_peer(actor);
        network.start_peer(actor);
    }
    // At an ordinary start, a peer waits 3 s for a silent voter.
    std::thread::sleep(std::time::Duration::from_secs(5));
    assert!(RESTORED.iter().all(|actor| is_rejoining(&network, actor)));

    std::fs::write(network.root().join("actors/provider/peer/data/accept-loss"), "").unwrap();
    network.start_peer("provider");
    change_label(&network, "tenant");
    network.run("provider", &["audit"]);
    let mark = network.root().join("actors/user/peer/data/accepting-loss");
    wait_until("the recovery is over", PATIENCE, || {
        (!mark.exists()).then_some(())
    });
}

#[test]
fn a_peer_that_is_restored_on_an_abandoned_chain_names_the_remedy() {
    let mut network = after_a_loss(&["--without", "provider"]);
    for label in ["a", "b", "c", "d", "e"] {
        network.run(
            "user",
            &["--timeout", "60s", "proposal", "create", "labels", label],
        );
    }
    for actor in RESTORED {
        network.stop_peer(actor);
        network.start_peer(actor);
    }
    std::fs::write(network.root().join("actors/provider/peer/data/unconfirmed"), "").unwrap();
    provider_waits(&network, "An abandoned chain");
}

#[test]
fn with_pins_nobody_follows_an_abandoned_chain() {
    let mut network = after_a_loss(&["--without", "provider"]);
    let root = network.root();
    let pin = |arguments: &[&str]| said(&network.e2l("user", &[&["pin"], arguments].concat()));
    assert!(pin(&[]).contains("no final block is dated after"));
    assert!(pin(&["--from", "1", "--until", "1d"]).contains("lost blocks may still count"));
    network.configure_synthetic(1, 1000.0, 10);
    wait_until("a block is late enough to be pinned", PATIENCE, || {
        collect(&network);
        pin(&[]).contains("revoke 0 of at least 6").then_some(())
    });
    RESTORED.iter().for_each(|actor| network.stop_peer(actor));

    // Only the provider answers, with the abandoned chain.
    network.start_peer("provider");
    let read = network.e2l("provider", &["proposal", "list"]);
    assert!(said(&read).contains(ABANDONED), "{}", said(&read));

    std::fs::remove_dir_all(network.collector_home(1).join("spool")).unwrap();
    std::fs::copy(
        root.join("pins.json"),
        network.collector_home(1).join("pins.json"),
    )
    .unwrap();
    waits("e2l-collector", &network.collector_home(1), ABANDONED);

    network.set_ledger_aside("user");
    waits("e2l-peer", &root.join("actors/user/peer"), ABANDONED);

    // With the pins, the provider's own peer refuses its ledger.
    network.stop_peer("provider");
    std::fs::copy(
        root.join("pins.json"),
        root.join("actors/provider/peer/pins.json"),
    )
    .unwrap();
    let refused = network.try_start_peer("provider", &[]).unwrap_err();
    assert!(refused.contains(ABANDONED), "{refused}");

    for actor in RESTORED {
        network.try_start_peer(actor, &["--without", "provider"]).unwrap();
    }
    collect(&network);
}

#[test]
fn a_peer_that_has_rejoined_does_not_rejoin_again_when_it_regains_its_vote() {
    let mut network = Network::start(1);
    change_label(&network, "team");
    network.stop_peer("user");
    network.try_start_peer("user", &["--rejoin"]).unwrap();
    let rejoins = |network: &Network| {
        network
            .peer_log("user")
            .matches("has caught up and votes again")
            .count()
    };
    wait_until("it has rejoined", PATIENCE, || {
        (rejoins(&network) == 1).then_some(())
    });
    network.decide(&["proposal", "create", "vote", "user", "no"]);
    let wait_for_changes = |count| {
        for actor in ["provider", "developer"] {
            wait_until("the voters have changed", PATIENCE, || {
                (network
                    .peer_log(actor)
                    .matches("the Raft group has the voters")
                    .count()
                    >= count)
                    .then_some(())
            });
        }
    };
    wait_for_changes(1);
    let id = network.run("provider", &["proposal", "create", "vote", "user", "yes"]);
    network.run("developer", &["proposal", "approve", &id]);
    wait_for_changes(2);
    change_label(&network, "tenant");
    network.stop_peer("developer");
    network.stop_peer("provider");
    network.start_peer("provider");
    change_label(&network, "project");
    assert_eq!(rejoins(&network), 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_ledger_of_many_windows_is_restored() {
    let mut network = Network::start(1);
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    for _ in 0..1100 {
        collector
            .submit(vec![e2l_tests::event("web", "start")])
            .await
            .unwrap();
    }
    network.stop_peer("user");
    network.set_ledger_aside("user");
    network.start_peer("user");
    network.wait_for_agreement(1100);
}
