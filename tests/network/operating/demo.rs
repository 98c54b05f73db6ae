//! `e2l demo` with its tampering, as a newcomer runs it.

use crate::billing::console::{screenshots, use_browser};
use e2l_tests::{Docker, TIMEOUT, binary, component, said, skip, wait_until};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};

/// Two demos start side by side, and each of their peers compiles two contracts.
const STARTS_WITHIN: std::time::Duration = TIMEOUT.saturating_mul(4);

/// A running demo; dropping it ends it with all it started.
struct Demo {
    process: Child,
    directory: PathBuf,
}

impl Demo {
    /// `docker_host` replaces the machine's engine.
    fn start(root: &Path, name: &str, arguments: &[&str], docker_host: Option<&str>) -> Self {
        let directory = root.join(name);
        let log = File::create(root.join("demo.log")).unwrap();
        // As in a clone of this repository, where a directory is called like a contract.
        std::fs::create_dir_all(root.join("billing")).unwrap();
        // As `nohup` and a script's `&` do.
        let process = Command::new("sh")
            .args(["-c", "trap '' HUP INT; exec \"$0\" \"$@\""])
            .arg(binary("e2l"))
            .args(["demo", "--dir", name])
            .args(arguments)
            .envs(docker_host.map(|host| ("DOCKER_HOST", host)))
            .env("COLUMNS", "80")
            .env("E2L_CHAINCODE", component())
            .env("RUST_BACKTRACE", "0")
            .current_dir(root)
            .stdin(Stdio::null())
            .stderr(log.try_clone().unwrap())
            .stdout(log)
            .spawn()
            .unwrap();
        Self { process, directory }
    }

    fn output(&self) -> String {
        std::fs::read_to_string(self.directory.with_file_name("demo.log")).unwrap()
    }

    /// Waits for the last thing to try, and returns the output up to then.
    fn ready(&self) -> String {
        wait_until("the demo is ready", STARTS_WITHIN, || {
            Some(self.output()).filter(|output| output.contains("\n3. "))
        })
    }

    fn e2l(&self, arguments: &[&str]) -> Output {
        let mut command = Command::new(binary("e2l"));
        command.args(arguments).env("E2L_NETWORK", &self.directory);
        command.output().unwrap()
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        let pid = Pid::from_raw(i32::try_from(self.process.id()).unwrap());
        // It may have ended by itself.
        let _ = kill(pid, Signal::SIGTERM);
        let _ = self.process.wait();
        if std::thread::panicking() {
            let log = std::fs::read_to_string(self.directory.with_file_name("demo.log"));
            eprintln!("--- the demo's output:\n{}", log.unwrap_or_default());
        }
    }
}

#[test]
#[ignore = "long"]
fn an_edited_database_is_found_out_and_mended_while_the_demo_runs() {
    let root = tempfile::tempdir().unwrap();
    let demo = Demo::start(root.path(), "my demo", &["--source", "synthetic"], None);
    let output = demo.ready();
    wait_until("there are blocks to edit", STARTS_WITHIN, || {
        let listed = demo.e2l(&["events", "-o", "jsonl"]);
        let events = String::from_utf8_lossy(&listed.stdout).lines().count();
        (listed.status.success() && events > 10).then_some(())
    });
    // Its terminal is closed, and somebody ends the script.
    let pid = Pid::from_raw(demo.process.id().cast_signed());
    for signal in [Signal::SIGHUP, Signal::SIGINT] {
        kill(pid, signal).unwrap();
    }
    let directory = demo.directory.to_str().unwrap();
    let (_, leader) = output
        .split_once(" (leader)")
        .unwrap()
        .0
        .rsplit_once(' ')
        .unwrap();
    let killed = output
        .split_once(&format!(" {leader}"))
        .unwrap()
        .0
        .split_whitespace()
        .last()
        .unwrap();
    kill(Pid::from_raw(leader.parse().unwrap()), Signal::SIGKILL).unwrap();
    let victim = if killed == "user" { "developer" } else { "user" };
    let story = demo.e2l(&["demo", "tamper", victim, "--dir", directory]);
    let told = said(&story);
    let output = demo.output();
    assert!(story.status.success(), "{told}");
    assert!(!output.contains("Only 1 of 3"), "it waits for the killed peer");
    assert!(output.contains("--network 'my demo'"), "a blank is quoted");
    assert!(!output.contains("sample") && output.contains(" start "));
    for step in [
        &format!("Somebody edits {victim}'s database"),
        "the others answer, with proof",
        "the changed record was not shown",
        "with the true block from",
        "tells the truth again, with proof",
    ] {
        assert!(told.contains(step), "{step} is not in:\n{told}");
    }
    let incidents = demo.e2l(&["status", "incidents", "--actor", victim, "-o", "json"]);
    let incidents: serde_json::Value = serde_json::from_slice(&incidents.stdout).unwrap();
    assert_eq!(incidents.as_array().unwrap().len(), 1, "{incidents}");

    let wrong = demo.e2l(&["demo", "tamper", "nobody", "--dir", directory]);
    assert_eq!(wrong.status.code(), Some(2), "{}", said(&wrong));
}

#[test]
fn the_sample_leads_from_the_overview_to_a_bill_that_is_verified_offline() {
    let root = tempfile::tempdir().unwrap();
    let start = || Demo::start(root.path(), "e2l-demo", &[], Some("unix:///nonexistent"));
    let demo = start();
    let output = demo.ready();
    let suggested = output
        .split_once("\n1. ")
        .unwrap()
        .1
        .lines()
        .filter(|line| line.starts_with("   "));
    let codes = suggested.map(|command| {
        let mut shell = Command::new("sh");
        shell
            .args(["-c", command])
            .current_dir(root.path())
            .env_remove("E2L_NETWORK");
        shell.output().unwrap().status.code().unwrap()
    });
    assert_eq!(Vec::from_iter(codes), [0, 0, 0, 1], "list, verify, forge, verify");

    let addresses = Vec::from_iter(
        output
            .split_whitespace()
            .filter(|word| word.starts_with("http://")),
    );
    let [link, entrance] = addresses[..] else {
        panic!("not two addresses")
    };
    let program = binary("e2l");
    use_browser(
        entrance,
        &[
            "demo",
            demo.directory.to_str().unwrap(),
            program.to_str().unwrap(),
            link,
        ],
    );
    for (file, code, words) in [
        ("unchanged.html", 0, "valid: every charge"),
        ("bill-provider-sample-1.html", 3, "DISPUTED by user"),
        ("changed-page.html", 1, "its page was changed"),
        ("changed-data.html", 1, "it says that `total` is"),
    ] {
        let done = demo.e2l(&["verify", screenshots().join(file).to_str().unwrap()]);
        assert!(
            done.status.code() == Some(code) && said(&done).contains(words),
            "{file}: {}",
            said(&done)
        );
    }
    if std::env::var_os("E2L_BLESS").is_some() {
        // The documents show them.
        for (shot, kept) in [
            ("demo-overview.png", "console.png"),
            ("demo-portal.png", "portal.png"),
        ] {
            std::fs::copy(
                screenshots().join(shot),
                e2l_tests::repository().join("docs").join(kept),
            )
            .unwrap();
        }
    }

    let events = |demo: &Demo| {
        demo.e2l(&["events", "--until", "today", "-o", "jsonl"])
            .stdout
            .split(|byte| *byte == b'\n')
            .count()
    };
    let recorded = events(&demo);
    std::fs::remove_file(demo.directory.join("bill.html")).unwrap();
    drop(demo);
    let again = start();
    again.ready();
    assert!(again.directory.join("bill.html").exists());
    assert!(
        recorded > 500 && events(&again) == recorded,
        "a restart records nothing twice"
    );
}

#[test]
fn a_recording_that_cannot_be_used_ends_the_demo_with_its_line() {
    let root = tempfile::tempdir().unwrap();
    let good = include_str!("../collecting/attribution/stack.jsonl");
    std::fs::write(
        root.path().join("events"),
        format!("{good}2026-11-01T10:00:00Z container start\n"),
    )
    .unwrap();
    let mut demo = Demo::start(root.path(), "demo", &["--source", "replay:events"], None);
    let ended = wait_until("the demo ends", STARTS_WITHIN, || {
        demo.process.try_wait().unwrap()
    });
    let log = std::fs::read_to_string(root.path().join("demo.log")).unwrap();
    let log = Vec::from_iter(log.split_whitespace()).join(" ");
    assert!(
        !ended.success()
            && log.contains("line 3")
            && log.contains("10:00:00Z container start")
            && log.contains("--format"),
        "{log}"
    );
}

/// The first block of commands in a document.
fn commands_of(document: &Path) -> String {
    let text = std::fs::read_to_string(document).unwrap();
    text.split("```").nth(1).unwrap().to_owned()
}

#[test]
#[ignore = "long"]
fn the_guide_to_the_first_bill_works_as_it_is_written() {
    let Some(docker) = Docker::reachable() else {
        let name = "the_guide_to_the_first_bill_works_as_it_is_written";
        return skip(name, "no Docker engine answers");
    };
    let root = tempfile::tempdir().unwrap();
    let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs");
    std::os::unix::fs::symlink(&docs, root.path().join("docs")).unwrap();
    let demo = Demo::start(root.path(), "e2l-demo", &[], None);
    demo.ready();
    // No registry can be reached here, so that the image has another name.
    let commands = commands_of(&docs.join("tutorials/first-bill.md")).replace("busybox", docker.image());
    let programs = binary("e2l").parent().unwrap().to_owned();
    let path = format!("{}:{}", programs.display(), std::env::var("PATH").unwrap());
    let done = Command::new("bash")
        .args(["-exc", &commands])
        .current_dir(root.path())
        .env("PATH", path)
        .env_remove("E2L_NETWORK")
        .output()
        .unwrap();
    let told = said(&done);
    assert!(done.status.success(), "{told}");
    let listed = demo.e2l(&["statement", "list", "--actor", "user", "-o", "json"]);
    let listed: serde_json::Value = serde_json::from_slice(&listed.stdout).unwrap();
    assert_eq!(
        [&listed[0]["state"], &listed[1]["state"]],
        ["disputed: line 4", "accepted"],
        "{listed}\n{told}"
    );
    let output = demo.output();
    assert!(output.contains(" web ") && !output.contains("heartbeat"));
    let lines = output
        .lines()
        .filter(|line| !line.contains(programs.to_str().unwrap()));
    assert!(lines.into_iter().all(|line| line.chars().count() <= 80));
}
