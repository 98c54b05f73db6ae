//! Recordings of `docker events` and `podman events`, replayed.

use super::{agree, draft, usage, wait_for, words};
use e2l_tests::{CollectorProcess, Network, said};
use serde_json::json;
use std::io::Write;

/// Replays a recording that ends with so many events of an action.
fn replayed(recording: &[u8], (action, count): (&str, usize)) -> Network {
    let network = Network::start(1);
    let file = network.root().join("recording");
    std::fs::write(&file, recording).unwrap();
    let collector = CollectorProcess::of_source(&network, 1, &format!("replay:{}", file.display()));
    wait_for(&network, action, count);
    collector.stop(&network);
    network
}

/// The container of project `shop` runs from 20 September to 10 December, and has no event between.
#[test]
fn a_quiet_container_is_in_every_month() {
    let network = replayed(include_bytes!("quiet-month.jsonl"), ("die", 4));
    // Nothing has inspected the container, so its last second is not certain.
    for (month, ran) in [
        ("09", 264 * 3600),
        ("10", 744 * 3600),
        ("11", 720 * 3600),
        ("12", 216 * 3600 - 1),
    ] {
        let seconds = usage(
            &network,
            &format!("--month 2026-{month} --by project"),
            "run_seconds",
        );
        assert_eq!(seconds["shop"], ran.to_string(), "{month}");
    }
    let out = network.root().join("export");
    let export = [
        "export",
        "usage",
        "--format",
        "jsonl",
        "--since",
        "2026-11-20",
        "--until",
        "2026-11-23",
        "--out",
    ];
    let exported = said(&network.e2l("user", &[&export[..], &[out.to_str().unwrap()]].concat()));
    assert!(exported.contains("3 rows"), "{exported}");
    let all = network.root().join("all");
    let exported = words(&said(
        &network.e2l("user", &["export", "usage", "--out", all.to_str().unwrap()]),
    ));
    assert!(
        exported.contains("82 files (2026-09-20 to 2026-12-10)"),
        "{exported}"
    );
    let by_prefix = usage(
        &network,
        "--month 2026-11 --of container=ada1 --by container",
        "run_seconds",
    );
    assert_eq!(by_prefix["db"], (720 * 3600).to_string());
}

/// `db` starts on 1 November and never ends. The recording's last event is another container's, on the 21st.
#[test]
fn an_open_run_counts_up_to_the_last_event_of_its_recording() {
    let line = |name: &str, action: &str, day: i64| {
        let attributes = json!({ "com.docker.compose.project": "shop", "image": "app", "name": name });
        let actor = json!({ "ID": e2l_event::made_up_id(name), "Attributes": attributes });
        format!(
            "{}\n",
            json!({ "Type": "container", "Action": action, "Actor": actor, "time": 1_793_491_200 + (day - 1) * 86_400 })
        )
    };
    let network = replayed(
        (line("db", "start", 1) + &line("job", "create", 21)).as_bytes(),
        ("running", 1),
    );
    let replay_again = || {
        let source = format!("replay:{}", network.root().join("recording").display());
        let mut collector = network.collector(1, &["--source", &source, "--exit-when-done"]);
        assert!(collector.wait().unwrap().success());
    };
    replay_again();
    assert_eq!(network.events("user").len(), 3);
    let hours = || {
        usage(&network, "--month 2026-11 --by container", "run_seconds")["db"]
            .parse::<u32>()
            .unwrap()
            / 3600
    };
    assert_eq!(hours(), 480);

    let mut file = std::fs::File::options()
        .append(true)
        .open(network.root().join("recording"))
        .unwrap();
    file.write_all(line("job", "destroy", 26).as_bytes()).unwrap();
    replay_again();
    assert_eq!(hours(), 600);
    network.decide(&["chaincode", "propose", "billing"]);
    agree(&network, "shop", "project=shop", |text| {
        text.replace("\"second\"", "\"hour\"")
    });
    let issued = words(&said(
        &network.e2l("provider", &["statement", "issue", "--month", "2026-11"]),
    ));
    assert!(
        issued.contains("Run time 600 hour") && issued.contains("warning: 1.20 EUR before tax are at stake"),
        "{issued}"
    );
}

/// A task of the stack `beta` has the label of the Compose project `alpha` from its image.
#[test]
fn a_swarm_task_is_billed_to_its_stack() {
    let network = replayed(include_bytes!("stack.jsonl"), ("die", 1));
    network.decide(&["chaincode", "propose", "billing"]);
    for (project, total) in [("alpha", "0.00"), ("beta", "7.20")] {
        let by_hour = |text: String| {
            text.replace("\"second\"", "\"hour\"")
                .replace("2026-01-01", "2026-11-01")
        };
        agree(&network, project, &format!("project={project}"), by_hour);
        assert_eq!(draft(&network, project, &["--month", "2026-11"])["total"], total);
    }
}

/// Podman 4.3 has written this. PowerShell's `>` gives it UTF-16 with a byte order mark, and CR LF.
#[test]
fn podmans_events_are_replayed_from_utf_16_with_every_exec() {
    let text = format!("\u{feff}{}", include_str!("podman.jsonl").replace('\n', "\r\n"));
    let network = replayed(
        &Vec::from_iter(text.encode_utf16().flat_map(u16::to_le_bytes)),
        ("destroy", 1),
    );
    assert_eq!(
        usage(&network, "--month 2026-11 --by container", "run_seconds")["h"],
        "1.526289286"
    );
    let events = network.events("user");
    let count = |action: &str| events.iter().filter(|event| event["action"] == action).count();
    assert_eq!((count("exec_die"), count("destroy")), (5, 1));
    let died = events.iter().find(|event| event["action"] == "die").unwrap();
    assert_eq!(died["attributes"]["exitCode"], "137");
}

#[test]
fn an_unreadable_recording_always_fails() {
    let network = Network::start(1);
    let file = network.root().join("recording");
    std::fs::write(&file, "no event\n").unwrap();
    let source = format!("replay:{}", file.display());
    for _ in 0..40 {
        let status = network
            .starting_collector(1, &["--source", &source, "--exit-when-done"])
            .wait()
            .unwrap();
        assert_eq!(status.code(), Some(1), "{}", network.collector_log(1));
    }
}
