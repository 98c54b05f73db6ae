//! What monitoring sees: a peer's numbers, its health, and damage that was found.

use e2l_store::{Intruder, RawRecord};
use e2l_tests::{
    Background, CollectorProcess, Members, Network, PrivateEngine, TIMEOUT, event, free_ports, http_get,
    metric, repository, succeed, wait_until,
};
use std::process::Command;

#[test]
fn metrics_show_progress_and_damage() {
    let mut network = Network::start(1);
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    for number in 0..3 {
        let events = vec![event(&format!("web-{number}"), "start")];
        runtime.block_on(collector.submit(events)).unwrap();
    }
    network.wait_for_agreement(3);
    network.stop_peer("user");
    let home = network.root().join("actors/user/peer");
    let config = home.join("peer.toml");
    let plain = std::fs::read_to_string(&config).unwrap();
    let configure = |listen: &str| {
        std::fs::write(&config, format!("{plain}\n[metrics]\nlisten = \"{listen}\"\n")).unwrap();
    };

    let intruder = Intruder::open(&home.join("data/ledger")).unwrap();
    let mut records = intruder.records("transactions").unwrap();
    records[0].value[20] ^= 1;
    intruder.put(&records[0]).unwrap();
    drop(intruder);
    let [port] = free_ports();
    let address = format!("127.0.0.1:{port}");
    configure(&format!("0.0.0.0:{port}"));
    network.start_peer("user");

    let text = wait_until("the damage is found and mended", TIMEOUT, || {
        let (status, text) = http_get(&address, "/metrics");
        assert_eq!(status, 200);
        let mended =
            metric(&text, "e2l_peer_incidents") == 1.0 && metric(&text, "e2l_peer_incidents_open") == 0.0;
        mended.then_some(text)
    });
    assert_eq!(metric(&text, "e2l_peer_transactions_total"), 3.0);
    assert!(
        network
            .peer_log("user")
            .contains("not served until it is repaired")
    );
    wait_until("the alarm ends with the repair", TIMEOUT, || {
        (metric(&http_get(&address, "/metrics").1, "e2l_peer_alarms") == 0.0).then_some(())
    });
    assert!(text.contains("e2l_peer_linked{actor=\"provider\"}"), "{text}");
    wait_until("it is healthy", TIMEOUT, || {
        (http_get(&address, "/healthz").0 == 200).then_some(())
    });
    assert_eq!(http_get(&address, "/nothing").0, 404);

    // Records of what happened are damaged themselves: they are named, and hide nothing else.
    network.stop_peer("user");
    let intruder = Intruder::open(&home.join("data/ledger")).unwrap();
    let meta = intruder.records("meta").unwrap();
    let mut incident = meta
        .iter()
        .find(|record| record.key.starts_with(b"incident/"))
        .unwrap()
        .clone();
    let last = incident.value.len() - 1;
    incident.value[last] ^= 1;
    intruder.put(&incident).unwrap();
    let forged = RawRecord {
        key: b"evidence/forged".to_vec(),
        ..incident
    };
    intruder.put_with_checksum(&forged).unwrap();
    drop(intruder);
    network.start_peer("user");
    assert_eq!(
        network.json("user", &["status", "evidence"]),
        serde_json::json!([])
    );
    let text = wait_until("both are found", TIMEOUT, || {
        // Asked first: before damage is noted no incident is open either.
        let noted = network.json("user", &["status", "incidents"]).to_string();
        let both = noted.contains("and 1 more");
        let (status, text) = http_get(&address, "/metrics");
        assert_eq!(status, 200, "{text}");
        (both && metric(&text, "e2l_peer_incidents_open") == 0.0).then_some(text)
    });
    assert_eq!(
        metric(&text, "e2l_peer_evidence"),
        0.0,
        "what convicts nobody is no evidence"
    );
    let noted = network.json("user", &["status", "incidents"]);
    for incident in noted.as_array().unwrap() {
        assert!(
            incident["what"].as_str().unwrap().starts_with("record "),
            "{noted}"
        );
        assert_eq!(
            incident["repaired_from"], "nobody",
            "what is lost is not repaired"
        );
        assert_eq!(incident["quarantined"], 2);
    }
}

#[test]
#[ignore = "long"]
fn it_is_told_who_is_away_who_leads_and_that_the_ledger_stands_still() {
    let [metrics, ports @ ..]: [u16; 4] = free_ports();
    let mut network = Network::builder()
        .addresses(&ports.map(|port| format!("127.0.0.1:{port}")))
        .create();
    let address = format!("127.0.0.1:{metrics}");
    network.configure_peer("provider", |text| {
        format!("{text}\n[metrics]\nlisten = \"{address}\"\n")
    });
    network.start_peers();
    let alarms = |network: &Network| {
        let status = network.json("provider", &["status", "peer"]);
        let alarms = status["alarms"].as_array().unwrap().iter();
        alarms
            .map(|alarm| alarm["message"].as_str().unwrap().to_owned())
            .collect::<Vec<_>>()
    };
    let health = |expected: u16| {
        wait_until(&format!("its health is {expected}"), TIMEOUT, || {
            let (status, text) = http_get(&address, "/healthz");
            (status == expected).then_some(text)
        })
    };
    let text = health(200);
    assert!(text.contains("ledger: idle"), "nothing waits: {text}");
    assert_eq!(alarms(&network), Vec::<String>::new());

    network.kill_peer("developer");
    network.kill_peer("user");
    let begun = network.peer_log("provider").lines().count();
    let text = health(503);
    assert!(text.contains("ledger: stands still"), "{text}");
    assert!(text.contains("away: developer, user"), "{text}");
    let told = wait_until("the alarms are raised", TIMEOUT, || {
        Some(alarms(&network)).filter(|alarms| alarms.len() >= 3)
    });
    for told_of in ["developer is away", "user is away", "lead"] {
        assert!(
            told.iter().any(|alarm| alarm.contains(told_of)),
            "{told_of}: {told:?}"
        );
    }
    // It has tried to reach both several times a second.
    let log = network.peer_log("provider");
    let said: Vec<&str> = log.lines().skip(begun).collect();
    assert!(said.len() < 100, "{} lines: {said:#?}", said.len());

    network.start_peer("developer");
    let text = health(200);
    assert!(text.contains("away: user"), "{text}");
    assert!(!text.contains("leader: none"), "{text}");
    let told = wait_until("one cause is left, and one alarm", TIMEOUT, || {
        Some(alarms(&network)).filter(|alarms| alarms.len() < 2)
    });
    assert!(told[0].contains("user is away"), "{told:?}");
    let (_, text) = http_get(&address, "/metrics");
    assert_eq!(metric(&text, "e2l_peer_alarms"), 1.0);
    let series = r#"e2l_peer_alarms{code="unreachable",severity="warning"} 1"#;
    assert!(text.contains(series), "{text}");
    let shown = network.run("provider", &["status", "peer"]);
    for part in ["WARNING", "[unreachable]", "docs/how-to/alarms.md#unreachable"] {
        assert!(shown.contains(part), "{shown}");
    }
    assert_eq!(metric(&text, "e2l_peer_healthy"), 1.0);
    assert!(text.contains("e2l_peer_linked{actor=\"user\"} 0"), "{text}");

    network.start_peer("user");
    wait_until("nothing is left to tell", TIMEOUT, || {
        alarms(&network).is_empty().then_some(())
    });
}

#[test]
fn a_collectors_numbers_and_health_follow_its_engine() {
    let Some(engine) = PrivateEngine::start("a_collectors_numbers_and_health_follow_its_engine") else {
        return;
    };
    let network = Network::start(1);
    let [port] = free_ports();
    let address = format!("127.0.0.1:{port}");
    network.configure_collector(1, |text| format!("{text}\n[metrics]\nlisten = \"{address}\"\n"));
    let collector = CollectorProcess::of_engine(&network, 1, &engine.socket());
    let healthy = || http_get(&address, "/healthz").0 == 200;
    wait_until("it reads its engine", TIMEOUT, || healthy().then_some(()));
    let id = engine.run(&["create", engine.image(), "/bin/sleep", "1"]);
    engine.run(&["rm", &id]);
    let text = wait_until("its events are final", TIMEOUT, || {
        let (status, text) = http_get(&address, "/metrics");
        assert_eq!(status, 200, "{text}");
        (metric(&text, "e2l_collector_final_events_total") >= 2.0).then_some(text)
    });
    assert_eq!(metric(&text, "e2l_collector_healthy"), 1.0);
    assert!(metric(&text, "e2l_collector_latency_p99_seconds") > 0.0, "{text}");

    engine.kill();
    wait_until("it is not well without an engine", TIMEOUT, || {
        let (status, why) = http_get(&address, "/healthz");
        (status == 503).then(|| assert!(why.contains("the engine's events are not read"), "{why}"))
    });
    engine.restart();
    wait_until("it is well again", TIMEOUT, || healthy().then_some(()));
    collector.stop(&network);
}

/// Asks Prometheus, and returns the series of the answer.
fn query(prometheus: &str, expression: &str) -> Vec<serde_json::Value> {
    let mut command = Command::new("promtool");
    let output = command
        .args([
            "query",
            "instant",
            "-o",
            "json",
            &format!("http://{prometheus}"),
            expression,
        ])
        .output();
    serde_json::from_slice(&output.unwrap().stdout).unwrap_or_default()
}

#[test]
fn prometheus_accepts_the_metrics_and_answers_every_query_of_alerts_and_dashboard() {
    let [peer, collector, prometheus] = e2l_tests::free_addresses();
    let billing = e2l_tests::repository().join("chaincode/billing.wasm");
    let mut network = Network::builder()
        .arguments(&["--chaincode", billing.to_str().unwrap()])
        .create();
    network.configure_peer("provider", |text| {
        format!("{text}\n[metrics]\nlisten = \"{peer}\"\n")
    });
    network.configure_collector(1, |text| format!("{text}\n[metrics]\nlisten = \"{collector}\"\n"));
    network.start_peers();
    let [portal, ..] = e2l_tests::free_addresses();
    let settings = [
        ("NAME", "Example"),
        ("LISTEN", "127.0.0.1:0"),
        ("METRICS_LISTEN", &portal),
    ];
    let mut command = network.e2l_command("provider", &["portal"]);
    command.envs(settings.map(|(name, value)| (format!("E2L_PORTAL_{name}"), value)));
    let mut running = Background::start(command.current_dir(network.root()));
    running.wait_for("ready ");
    let _collector = CollectorProcess::synthetic(&network, 1);
    let (files, directory) = (repository().join("deploy/prometheus"), network.root());
    let read = |name| std::fs::read_to_string(files.join(name)).unwrap();
    succeed(
        Command::new("promtool")
            .args(["test", "rules", "alerts.test.yaml"])
            .current_dir(&files),
    );
    for address in [&peer, &collector, &portal] {
        let answer = http_get(address, "/metrics").1;
        std::fs::write(
            directory.join("scraped"),
            answer.split_once("\r\n\r\n").unwrap().1,
        )
        .unwrap();
        let scraped = std::fs::File::open(directory.join("scraped")).unwrap();
        succeed(Command::new("promtool").args(["check", "metrics"]).stdin(scraped));
    }

    let settings = read("prometheus.yaml")
        .replace("127.0.0.1:9464", &peer)
        .replace("127.0.0.1:9465", &collector)
        .replace("127.0.0.1:9466", &portal);
    std::fs::write(directory.join("prometheus.yaml"), settings.replace("15s", "1s")).unwrap();
    std::fs::write(directory.join("alerts.yaml"), read("alerts.yaml")).unwrap();
    let mut command = Command::new("prometheus");
    command.args([
        "--config.file=prometheus.yaml",
        "--storage.tsdb.path=tsdb",
        "--web.listen-address",
        &prometheus,
    ]);
    let _prometheus = Background::start(command.current_dir(&directory));
    let dashboard: serde_json::Value = serde_json::from_str(&read("dashboard.json")).unwrap();
    let targets = dashboard["panels"]
        .as_array()
        .unwrap()
        .iter()
        .flat_map(|panel| panel["targets"].as_array().unwrap());
    let mut queries = Vec::from_iter(targets.map(|target| target["expr"].as_str().unwrap().to_owned()));
    // Without its comparison, each rule must find a series. With it, none fires.
    for rule in read("alerts.yaml")
        .lines()
        .filter_map(|line| line.trim().strip_prefix("expr: "))
    {
        let rule = rule.trim_matches('\'');
        let (series, _) = [" == ", " > ", " < "]
            .iter()
            .find_map(|operator| rule.split_once(operator))
            .unwrap();
        queries.push(format!("({series}) unless ({rule})"));
    }
    assert!(queries.len() > 20);
    for expression in queries {
        let expression = expression
            .replace("$__rate_interval", "1m")
            .replace("$__range", "1h");
        wait_until(&expression, TIMEOUT, || {
            (!query(&prometheus, &expression).is_empty()).then_some(())
        });
    }
}
