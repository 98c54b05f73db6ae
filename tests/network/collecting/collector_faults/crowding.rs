//! A workload tries to crowd out what its bill depends on: with labels, with a padded set of CPUs, or by filling the spool's disk.

use e2l_tests::{CollectorProcess, Network, PrivateEngine, SmallDisk, TIMEOUT, now_nano, wait_until};
use serde_json::Value;
use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::sync::mpsc::{Receiver, channel};
use std::thread::{sleep, spawn};
use std::time::Duration;

/// Creates a container with these options, and returns its id.
fn create(engine: &PrivateEngine, options: &[&str]) -> String {
    engine.run(&[&["create"], options, &[engine.image(), "/bin/sleep", "1"]].concat())
}

/// Waits until the ledger has a container's first event.
fn first_event(network: &Network, id: &str) -> Value {
    wait_until("the container is recorded", TIMEOUT, || {
        let history = network.e2l("user", &["history", id, "-o", "json"]).stdout;
        serde_json::from_slice::<Value>(&history).ok()?.get(0).cloned()
    })
}

/// Makes inspections of a container hang. Docker locks a container while it sends its files, and nobody reads this copy.
fn lock(engine: &PrivateEngine, id: &str) -> UnixStream {
    let mut copy = UnixStream::connect(engine.socket()).unwrap();
    write!(copy, "GET /containers/{id}/archive?path=/ HTTP/1.0\r\n\r\n").unwrap();
    copy.read_exact(&mut [0]).unwrap();
    copy
}

fn wait_for_log(network: &Network, text: &str) {
    wait_until(text, TIMEOUT, || {
        network.collector_log(1).contains(text).then_some(())
    });
}

#[test]
#[ignore = "long"]
fn neither_labels_nor_a_padded_set_of_cpus_push_out_a_label_that_tariffs_use() {
    let Some(engine) = PrivateEngine::start("labels that push out others") else {
        return;
    };
    let network = Network::builder().labels(&["tenant"]).start();
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    wait_for_log(&network, "submitting");
    let file = network.root().join("labels");
    // The second number makes the engine's event longer than the collector keeps while it reads.
    for count in [30_000, 120_000] {
        let labels: Vec<String> = (0..count).map(|number| format!("{number:05x}=")).collect();
        std::fs::write(&file, labels.join("\n")).unwrap();
        let cpus = format!("--cpuset-cpus={}0", "0,".repeat(30_000));
        let id = create(
            &engine,
            &[
                "--label=tenant=shop",
                &cpus,
                "--label-file",
                file.to_str().unwrap(),
            ],
        );
        let event = first_event(&network, &id);
        assert_eq!(event["attributes"]["tenant"], "shop", "{count} labels");
        assert!(event["facts"].to_string().len() < 1000);
    }
}

#[test]
#[ignore = "long"]
fn a_container_whose_inspection_hangs_stops_no_comparison() {
    let Some(engine) = PrivateEngine::start("an inspection that hangs") else {
        return;
    };
    let network = Network::start(1);
    let other = engine.run(&["run", "-d", "--network=none", engine.image(), "/bin/sleep", "600"]);
    let _lock = lock(&engine, &create(&engine, &[]));
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    // It has started before the collector, so only a comparison finds it.
    assert_eq!(first_event(&network, &other)["action"], "start");
}

#[test]
#[ignore = "long"]
fn a_backlog_that_is_larger_than_the_disk_drains_when_the_ledger_goes_on() {
    let Some(engine) = PrivateEngine::start("a backlog that fills the disk") else {
        return;
    };
    // Throttling keeps the agreed labels, so these fill the disk all the same.
    let agreed = Vec::from_iter((0..30).map(|number| format!("--label=agreed{number}")));
    let arguments = Vec::from_iter(agreed.iter().map(String::as_str));
    let mut network = Network::builder().arguments(&arguments).start();
    let _disk = SmallDisk::mount(&network.collector_home(1).join("spool")).unwrap();
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    wait_for_log(&network, "submitting");
    let labels = Vec::from_iter(agreed.iter().map(|label| format!("{label}={}", "x".repeat(500))));
    let id = create(&engine, &Vec::from_iter(labels.iter().map(String::as_str)));
    first_event(&network, &id);
    for actor in Network::actors() {
        network.stop_peer(actor);
    }
    engine.rename_again_and_again(&id, 2500);
    wait_for_log(&network, "is full");
    network.start_peers();
    wait_for_log(&network, "has room again");
    first_event(&network, &create(&engine, &[]));
}

#[test]
#[ignore = "long"]
fn hanging_inspections_do_not_hide_the_limits_of_other_containers() {
    let Some(engine) = PrivateEngine::start("many inspections that hang") else {
        return;
    };
    let network = Network::start(1);
    let collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    wait_for_log(&network, "submitting");
    let slow = create(&engine, &[]);
    first_event(&network, &slow);
    collector.stop(&network);
    // Each of these events needs an inspection.
    engine.run(&[&["update", "--cpu-shares=100"], &[slow.as_str(); 96][..]].concat());
    let other = create(&engine, &["--cpu-shares=200"]);
    let lock = lock(&engine, &slow);
    let _collector = CollectorProcess::of_engine(&network, 1, &engine.socket());

    wait_for_log(&network, "an event has no facts");
    engine.run(&["update", "--cpu-shares=300", &other]);
    drop(lock);
    let created = first_event(&network, &other);
    assert_eq!(created["facts"]["resources"]["cpu_shares"], 200, "{created}");
}

/// Passes requests from `socket` to the engine. Those that contain a text of `delays` wait for its seconds.
/// Returns each request, with the time at which it was passed on.
fn slow_proxy(socket: &Path, engine: PathBuf, delays: Vec<(String, u64)>) -> Receiver<(String, i64)> {
    let (listener, (passed, requests)) = (UnixListener::bind(socket).unwrap(), channel());
    let serve = move |mut caller: UnixStream| -> std::io::Result<()> {
        let mut engine = UnixStream::connect(engine)?;
        let (mut answers, mut back) = (engine.try_clone()?, caller.try_clone()?);
        spawn(move || std::io::copy(&mut answers, &mut back).and(back.shutdown(Shutdown::Both)));
        let mut bytes = [0; 4096];
        while let length @ 1.. = caller.read(&mut bytes)? {
            let request = String::from_utf8_lossy(&bytes[..length]).into_owned();
            let delay = delays.iter().find(|(text, _)| request.contains(text));
            sleep(Duration::from_secs(delay.map_or(0, |(_, seconds)| *seconds)));
            let _ = passed.send((request, now_nano()));
            engine.write_all(&bytes[..length])?;
        }
        engine.shutdown(Shutdown::Both)
    };
    spawn(move || {
        for caller in listener.incoming().map_while(Result::ok) {
            let serve = serve.clone();
            spawn(move || serve(caller));
        }
    });
    requests
}

#[test]
#[ignore = "long"]
fn what_waits_in_a_slow_queue_keeps_the_time_of_its_inspection() {
    let Some(engine) = PrivateEngine::start("a slow queue") else {
        return;
    };
    let network = Network::start(1);
    let collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    wait_for_log(&network, "submitting");
    first_event(&network, &create(&engine, &[]));
    collector.stop(&network);
    // A removed container holds up the queue, but not the comparison.
    let (removed, late) = (create(&engine, &[]), create(&engine, &[]));
    engine.run(&["rm", &removed]);
    let socket = engine.socket().with_file_name("slow.sock");
    let requests = slow_proxy(&socket, engine.socket(), vec![(removed, 6), (late.clone(), 1)]);
    let _collector = CollectorProcess::of_engine(&network, 1, &socket);

    let created = first_event(&network, &late);
    let inventory = wait_until("an inventory follows", TIMEOUT, || {
        let events = network.events("user").into_iter();
        let mut after = events.skip_while(|event| event["actor_id"] != late.as_str());
        after.find(|event| event["action"] == "inventory")
    });
    let requests = Vec::from_iter(requests.try_iter());
    let times = |text| {
        requests
            .iter()
            .filter(move |(request, _)| request.contains(text))
            .map(|(_, nano)| *nano)
    };
    assert!(
        created["received_nano"].as_i64() > times(late.as_str()).min(),
        "{created}"
    );
    // A comparison ends with a request for the engine's recent events.
    assert!(
        inventory["time_nano"].as_i64().unwrap() < times("/events").max().unwrap(),
        "{inventory}"
    );
}

#[test]
#[ignore = "long"]
fn large_events_behind_a_hanging_inspection_are_not_lost() {
    let Some(engine) = PrivateEngine::start("large events behind a hanging inspection") else {
        return;
    };
    let network = Network::start(1);
    network.configure_collector(1, |text| format!("memory_max_bytes = 2097152\n{text}"));
    let slow = create(&engine, &[]);
    let large = create(&engine, &[&format!("--label=a={}", "x".repeat(100_000))]);
    let socket = engine.socket().with_file_name("slow.sock");
    let _requests = slow_proxy(&socket, engine.socket(), vec![(slow.clone(), 6)]);
    let _collector = CollectorProcess::of_engine(&network, 1, &socket);
    wait_for_log(&network, "submitting");
    engine.run(&["update", "--cpu-shares=100", &slow, &slow]);
    for number in 0..30 {
        engine.run(&["rename", &large, &format!("large-{number}")]);
        sleep(Duration::from_millis(50));
    }
    first_event(&network, &create(&engine, &[]));
    assert!(!network.collector_log(1).contains("memory is full"));
}
