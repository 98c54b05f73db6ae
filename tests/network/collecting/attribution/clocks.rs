//! A clock is set while a container runs.

use super::{FOREVER, agree, draft, range, reporting_often, settle, wait_for};
use e2l_tests::{CollectorProcess, EngineClock, HostClock, PrivateEngine, TestEngine};
use std::time::Duration;

/// Sets the clocks of the engine and of the collector by so many seconds, during a run of some seconds.
fn run_keeps_its_length(test: &str, engine_by: i64, host_by: i64) {
    let Some(engine) = PrivateEngine::start(test) else {
        return;
    };
    let network = reporting_often(&[], "");
    let (engine_clock, host_clock) = (EngineClock::before(engine.socket()), HostClock::new());
    let _collector = CollectorProcess::with_clock(&network, 1, &engine_clock.socket(), &host_clock);
    wait_for(&network, "inventory", 1);
    let id = engine.create(&["com.docker.compose.project=shop"], &FOREVER);
    engine.start(&id);
    settle(&network);
    engine_clock.set(engine_by);
    host_clock.set(host_by);
    std::thread::sleep(Duration::from_secs(3));
    engine.end(&id);
    wait_for(&network, "die", 1);
    settle(&network);

    let state = engine.state(&id).unwrap();
    let truth = (state.finished_nano.unwrap() - state.started_nano.unwrap()) as f64 / 1e9;
    let [least, most] = range(&network, "run_seconds");
    // A remote clock is measured only as well as its answers are quick.
    assert!(
        (least - truth).abs() < 0.3 && (most - truth).abs() < 0.3,
        "{least} to {most} for {truth}: {:#?}",
        network.events("user")
    );
    if engine_by <= 0 && host_by == 0 {
        network.decide(&["chaincode", "propose", "billing"]);
        agree(&network, "shop", "project=shop", |text| {
            text.replace("minimum_seconds = 60", "")
        });
        let lines = &draft(&network, "shop", &[])["lines"];
        let billed: f64 = lines[0]["quantity"].as_str().unwrap().parse().unwrap();
        assert!(
            (billed - truth).abs() < 0.3 && lines[1]["quantity"] == "1",
            "{lines}"
        );
    }
}

#[test]
fn a_hosts_clock_that_is_set_forward_prolongs_no_run() {
    run_keeps_its_length("a_hosts_clock_that_is_set_forward_prolongs_no_run", 3600, 3600);
}

#[test]
fn a_remote_engines_clock_that_is_set_back_shortens_no_run() {
    run_keeps_its_length(
        "a_remote_engines_clock_that_is_set_back_shortens_no_run",
        -3600,
        0,
    );
}

#[test]
#[ignore = "long"]
fn no_other_step_changes_a_run() {
    for (engine_by, host_by) in [(-3600, -3600), (3600, 0), (0, 3600), (0, -3600)] {
        run_keeps_its_length("no_other_step_changes_a_run", engine_by, host_by);
    }
}
