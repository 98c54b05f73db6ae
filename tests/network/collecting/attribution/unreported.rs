//! Runs whose start or end the container engine does not report.

use super::{FOREVER, range, reporting_often, settle, usage, wait_for};
use e2l_tests::{
    CollectorProcess, Network, PodmanEngine, PrivateEngine, TIMEOUT, TestEngine, now_nano, wait_until,
};
use std::time::{Duration, Instant};

#[test]
#[ignore = "long"]
fn a_run_is_certain_only_up_to_a_hung_engines_last_answer() {
    let Some(engine) = PrivateEngine::start("a_run_is_certain_only_up_to_a_hung_engines_last_answer") else {
        return;
    };
    let network = reporting_often(&[], "");
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    let id = engine.create(&[], &FOREVER);
    engine.start(&id);
    let (process, started) = (
        engine.process_of(&id),
        engine.state(&id).unwrap().started_nano.unwrap(),
    );
    settle(&network);
    engine.freeze(true);
    engine.kill_process(process);
    let truth = (now_nano() - started) as f64 / 1e9;
    wait_until("the run is unconfirmed", TIMEOUT * 2, || {
        let [least, most] = range(&network, "run_seconds");
        assert!(least <= truth, "{least} for {truth}");
        (least + 10.0 < most).then_some(())
    });
    engine.freeze(false);
    wait_for(&network, "die", 1);
    let [least, most] = range(&network, "run_seconds");
    assert!(
        (least - truth).abs() < 1.0 && least == most,
        "{least} to {most} for {truth}"
    );
}

/// Runs a container for three times two seconds, with checkpoints in between. Returns the bounds of its run time.
fn run_with_checkpoints(engine: &PodmanEngine, name: &str) -> [f64; 2] {
    let podman = |line: String| {
        let began = Instant::now();
        engine.podman(&Vec::from_iter(line.split(' ')));
        began.elapsed().as_secs_f64()
    };
    let wait = || std::thread::sleep(Duration::from_secs(2));
    let mut slack = podman(format!(
        "run -d --network=host --name={name} {} /bin/sleep 3600",
        engine.image()
    ));
    wait();
    slack += podman(format!("container checkpoint --leave-running {name}"));
    wait();
    slack += podman(format!("container checkpoint {name}"));
    std::thread::sleep(Duration::from_secs(10));
    slack += podman(format!("container restore {name}"));
    wait();
    [6.0, 6.1 + slack + podman(format!("kill {name}"))]
}

fn assert_holds(network: &Network, name: &str, [shortest, longest]: [f64; 2], is_exact: bool) {
    let of = |field| {
        usage(network, "--since 1h --by container", field)[name]
            .parse::<f64>()
            .unwrap()
    };
    let [least, most, starts] = ["run_seconds", "run_seconds_most", "starts"].map(of);
    let holds = least <= longest && shortest <= most && (!is_exact || least == most && starts == 2.0);
    assert!(
        holds,
        "{least} to {most} for {shortest} to {longest}: {:#?}",
        network.events("user")
    );
}

#[test]
#[ignore = "current engines"]
fn current_podman_ends_a_run_with_a_checkpoint_and_begins_one_with_a_restore() {
    let Some(engine) =
        PodmanEngine::start("current_podman_ends_a_run_with_a_checkpoint_and_begins_one_with_a_restore")
    else {
        return;
    };
    let network = reporting_often(&[], "");
    let collector = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "inventory", 1);
    let watched = run_with_checkpoints(&engine, "watched");
    wait_for(&network, "die", 2);
    settle(&network);
    assert_holds(&network, "watched", watched, true);

    collector.stop(&network);
    let missed = run_with_checkpoints(&engine, "missed");
    let _collector = CollectorProcess::of_source(&network, 1, &engine.source());
    wait_for(&network, "die", 3);
    settle(&network);
    assert_holds(&network, "missed", missed, false);
}
