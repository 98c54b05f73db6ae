//! Operating the daemons: settings from the environment, errors at the first start, `doctor`, and backups.

use e2l_tests::{
    Background, CollectorProcess, HostClock, Network, TIMEOUT, binary, copy_dir, free_addresses, said, skip,
    succeed, wait_until,
};
use std::os::unix::fs::{PermissionsExt, chown, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The user and group of the images.
const E2L: u32 = 65532;

fn home(network: &Network, member: &str) -> PathBuf {
    network.root().join("actors/provider").join(member)
}

fn daemon(program: &str, directory: &Path) -> Command {
    let mut command = Command::new(binary(program));
    command.current_dir(directory);
    command
}

/// A daemon that runs as the images' user, in `directory`. `None` after counting the test as skipped, without root.
fn unprivileged(test: &str, program: &str, network: &Network, directory: &Path) -> Option<Command> {
    if !nix::unistd::geteuid().is_root() {
        skip(test, "running as another user needs root");
        return None;
    }
    // That user may not enter where the program was built.
    let copy = network.root().join(program);
    if !copy.exists() {
        std::fs::hard_link(binary(program), &copy)
            .or_else(|_| std::fs::copy(binary(program), &copy).map(drop))
            .unwrap();
    }
    set_mode(network.root().parent().unwrap(), 0o755);
    let mut command = Command::new(copy);
    command.current_dir(directory).uid(E2L).gid(E2L);
    Some(command)
}

fn set_mode(path: &Path, mode: u32) {
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(mode)).unwrap();
}

/// Lays files out as Kubernetes mounts a Secret: root's, for a group, and each behind two symbolic links.
fn mount_as_secret(from: &Path, names: &[&str]) -> PathBuf {
    let secret = from.with_extension("secret");
    let version = secret.join("..2027_01_04");
    std::fs::create_dir_all(&version).unwrap();
    symlink("..2027_01_04", secret.join("..data")).unwrap();
    for name in names {
        std::fs::rename(from.join(name), version.join(name)).unwrap();
        chown(version.join(name), Some(0), Some(E2L)).unwrap();
        set_mode(
            &version.join(name),
            if *name == "chaincode" { 0o550 } else { 0o440 },
        );
        symlink(format!("..data/{name}"), secret.join(name)).unwrap();
    }
    secret
}

#[test]
fn daemons_run_on_mounted_secrets_and_variables() {
    const TEST: &str = "daemons_run_on_mounted_secrets_and_variables";
    let [address, peer_metrics, collector_metrics] = free_addresses();
    let network = Network::builder().addresses(&[address]).create();
    let (peer_home, collector_home) = (home(&network, "peer"), home(&network, "collector-1"));
    let Some(mut peer) = unprivileged(TEST, "e2l-peer", &network, Path::new("/")) else {
        return;
    };
    let secret = mount_as_secret(
        &peer_home,
        &[
            "peer.toml",
            "genesis.json",
            "peer.pem",
            "peer.key",
            "signing.key",
            "chaincode",
        ],
    );
    let volume = peer_home.join("data");
    peer.env("E2L_PEER_CONFIG", secret.join("peer.toml"))
        .env("E2L_PEER_DATA_DIR", &volume);
    peer.env(
        "E2L_PEER_METRICS_LISTEN",
        peer_metrics.replace("127.0.0.1", "0.0.0.0"),
    );
    let why = Background::start(&mut peer).failure();
    assert!(
        why.contains("user 65532 cannot write to") && why.ends_with("run `chown -R 65532` on it"),
        "{why}"
    );
    succeed(Command::new("chown").args(["-R", "65532"]).arg(&volume));
    let mut running = Background::start(&mut peer);
    running.wait_for("ready ");

    // The collector has no file of settings at all.
    let secret = mount_as_secret(
        &collector_home,
        &["genesis.json", "collector.pem", "collector.key"],
    );
    let collector = || {
        let mut collector = unprivileged(TEST, "e2l-collector", &network, &secret).unwrap();
        collector
            .env("E2L_COLLECTOR_SPOOL_DIR", &collector_home)
            .env("E2L_COLLECTOR_SOURCE", "synthetic");
        collector
            .env("E2L_COLLECTOR_TESTING_SYNTHETIC", "{ rate = 20 }")
            .env("E2L_COLLECTOR_METRICS_LISTEN", &collector_metrics);
        collector
    };
    assert!(
        Background::start(&mut collector())
            .failure()
            .contains("cannot write to")
    );
    chown(&collector_home, Some(E2L), None).unwrap();
    let why = Background::start(collector().env("E2L_COLLECTOR_SPOOL", "x")).failure();
    assert_eq!(
        why,
        "correct the variable E2L_COLLECTOR_SPOOL: there is no such setting"
    );
    assert!(
        Background::start(collector().arg("health"))
            .failure()
            .contains("it does not run")
    );
    let _collector = Background::start(&mut collector());
    wait_until("events are final", TIMEOUT, || {
        (!network.events("provider").is_empty()).then_some(())
    });
    assert_eq!(succeed(collector().arg("health")), "ok");
    assert!(succeed(peer.stdout(std::process::Stdio::piped()).arg("health")).starts_with("ok\nledger"));
}

#[test]
fn a_wrong_genesis_and_a_missing_socket_end_the_first_start_and_leave_nothing_behind() {
    let mut network = Network::builder().create();
    let (peer, collector) = (home(&network, "peer"), home(&network, "collector-1"));
    for name in ["event2ledger", "other"] {
        let trial = Network::builder().arguments(&["--name", name]).create();
        let genesis = trial.root().join("genesis.json");
        let why = Background::start(daemon("e2l-peer", &peer).env("E2L_PEER_GENESIS", &genesis)).failure();
        assert!(
            why.contains("put the right key or genesis there") || why.contains("copy genesis.json"),
            "{why}"
        );
        let mut command = daemon("e2l-collector", &collector);
        let why = Background::start(
            command
                .env("E2L_COLLECTOR_GENESIS", &genesis)
                .args(["--source", "synthetic"]),
        )
        .failure();
        assert!(
            why.contains("is not the genesis of provider/collector/collector-1's network")
                && why.contains("copy genesis.json"),
            "{why}"
        );
    }
    let why =
        Background::start(daemon("e2l-collector", &collector).args(["--source", "docker:/no/docker.sock"]))
            .failure();
    assert!(
        why.contains("unix:///no/docker.sock") && why.contains("mount its socket"),
        "{why}"
    );
    assert!(
        Background::start(&mut daemon("e2l-collector", &network.root()))
            .failure()
            .contains("e2l network token create")
    );

    network.start_peers();
    CollectorProcess::synthetic(&network, 1).stop(&network);
    // A collector that has worked waits for its engine.
    CollectorProcess::of_source(&network, 1, "docker:/no/docker.sock").stop(&network);
}

#[test]
fn the_doctor_finds_each_fault_and_says_what_to_do() {
    let mut network = Network::builder().create();
    let (peer, collector) = (home(&network, "peer"), home(&network, "collector-1"));
    let doctor = |network: &Network, variables: &[(&str, String)]| {
        let mut command = network.e2l_command("provider", &["doctor"]);
        command
            .args([&peer, &collector])
            .env("E2L_COLLECTOR_SOURCE", "synthetic")
            .envs(variables.to_vec());
        let output = command.output().unwrap();
        let report = String::from_utf8(output.stdout).unwrap();
        assert_eq!(output.status.success(), !report.contains("FAIL"), "{report}");
        report.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    let assert_has = |report: String, parts: &[&str]| {
        assert!(
            parts.iter().all(|part| report.contains(part)),
            "{parts:?}: {report}"
        )
    };

    let address = e2l_tests::Members::of(&network)
        .unwrap()
        .address("provider")
        .unwrap();
    let taken = std::net::TcpListener::bind(&address).unwrap();
    let report = succeed(
        Command::new("sh")
            .args(["-c", "timeout 3 \"$0\" doctor || true"])
            .arg(binary("e2l-peer"))
            .current_dir(&peer),
    );
    assert_has(
        report,
        &[&format!("FAIL  port          cannot listen on {address}")],
    );
    // Another test's child may have inherited the listener for a moment.
    socket2::SockRef::from(&taken)
        .shutdown(std::net::Shutdown::Both)
        .unwrap();
    drop(taken);
    assert_has(
        doctor(&network, &[]),
        &[
            "nothing listens there: start the peer",
            "FAIL quorum 0 peers answer",
        ],
    );

    network.start_peers();
    let report = doctor(&network, &[]);
    assert!(!report.contains("FAIL") && !report.contains("warn"), "{report}");
    assert_has(
        report,
        &[
            "is served",
            "ok clock",
            "ok disk",
            "ok engine",
            "ok certificate provider/peer/peer ends in",
        ],
    );

    let socket = ("E2L_COLLECTOR_SOURCE", "docker:/no/docker.sock".to_owned());
    let report = doctor(
        &network,
        &[socket, ("E2L_PEER_CONNECTIONS_TOTAL", "all".to_owned())],
    );
    assert_has(
        report,
        &[
            "FAIL engine",
            "mount its socket",
            "FAIL settings correct the variable E2L_PEER_CONNECTIONS_TOTAL",
        ],
    );
    let clock = HostClock::new();
    clock.set(-30);
    assert_has(
        doctor(&network, &clock.environment()),
        &["FAIL clock 30.0 s behind", "run NTP"],
    );
    clock.set(900 * 86_400);
    assert_has(
        doctor(&network, &clock.environment()),
        &["FAIL certificate", "renew it"],
    );
}

/// Backs the provider's peer up while a collector runs. The backup's newest blocks are not final in it, as is usual under load.
/// Returns its directory and its height.
fn backed_up_under_load() -> (Network, PathBuf, u64) {
    let mut network = Network::builder().arguments(&["--finality", "all"]).start();
    network.configure_synthetic(1, 200.0, 1_000_000);
    let collector = CollectorProcess::synthetic(&network, 1);
    let status = |network: &Network, name: &str| {
        network.json("provider", &["status", "peer"])[name]
            .as_u64()
            .unwrap()
    };
    wait_until("the ledger grows", TIMEOUT, || {
        (status(&network, "final_height") > 30).then_some(())
    });
    network.stop_peer("user");
    wait_until("blocks wait for the user", TIMEOUT, || {
        (status(&network, "applied_height") > status(&network, "final_height") + 1).then_some(())
    });
    let backup = network.root().join("backups/monday");
    let printed = network.run("provider", &["peer", "backup", &text(&backup)]);
    let height: u64 = printed
        .split([' ', ','])
        .find_map(|word| word.parse().ok())
        .unwrap();
    assert!(
        said(&network.e2l("provider", &["peer", "backup", &text(&backup)])).contains("name a new directory")
    );
    let keys = Command::new("grep")
        .args(["-rq", "PRIVATE KEY", &text(&backup)])
        .status();
    assert_eq!(keys.unwrap().code(), Some(1));
    network.start_peer("user");
    wait_until("the ledger grows on", TIMEOUT, || {
        (status(&network, "final_height") > height + 20).then_some(())
    });
    collector.stop(&network);
    (network, backup, height)
}

fn text(path: &Path) -> String {
    path.to_str().unwrap().to_owned()
}

#[test]
#[ignore = "long"]
fn the_actors_resume_from_a_backup_when_all_disks_are_lost() {
    let (mut network, backup, _) = backed_up_under_load();
    for actor in Network::actors() {
        network.destroy_disk(actor);
    }
    copy_dir(&backup.join("data"), &home(&network, "peer/data"));
    network.resume(&Network::actors(), &[]);
    assert!(!home(&network, "peer/data/damaged").exists());
    network.decide(&["proposal", "create", "labels", "team"]);
    assert!(network.view("user").unwrap().final_height > 30);
}

#[test]
#[ignore = "long"]
fn a_peers_successor_fetches_only_what_is_newer_than_the_backup() {
    let (mut network, backup, backed_up) = backed_up_under_load();
    network.decide(&[
        "proposal",
        "create",
        "policies",
        "--finality",
        "two-thirds",
        "--lifecycle",
        "all",
    ]);

    // The steps of docs/how-to/restore.md.
    network.kill_peer("provider");
    let (old, new) = (home(&network, "peer"), home(&network, "next-peer"));
    assert!(!old.join("data/checkpoint").exists());
    copy_dir(&backup, &new);
    for name in ["peer.toml", "enrolment.key"] {
        std::fs::copy(old.join(name), new.join(name)).unwrap();
    }
    network.run(
        "provider",
        &[
            "network",
            "cert",
            "issue",
            "--role",
            "peer",
            "--name",
            "peer-2",
            "--out",
            &text(&new),
        ],
    );
    let address = e2l_tests::Members::of(&network)
        .unwrap()
        .address("provider")
        .unwrap();
    assert!(
        network
            .replace_peer("provider", "peer-2", &address)
            .status
            .success()
    );
    std::fs::remove_dir_all(&old).unwrap();
    std::fs::rename(&new, &old).unwrap();
    network.start_peer("provider");

    let log = network.peer_log("provider");
    let started_at = log
        .lines()
        .find(|line| line.contains("does not admit it yet"))
        .and_then(|line| line.rsplit_once("height="));
    assert!(
        started_at.unwrap().1.parse::<u64>().unwrap() >= backed_up,
        "{log}"
    );
    assert!(!old.join("data/damaged").exists(), "{log}");
    network.wait_for_agreement(network.view("user").unwrap().transactions);
    network.kill_peer("developer");
    network.run("provider", &["proposal", "create", "labels", "team"]);
    network.run("provider", &["network", "token", "create"]);
}
