//! GPUs and readings in `e2l usage`, in exports and in the console.

use super::proven_export::{export, manifest, verify};
use super::{of, seconds, usage};
use crate::billing::console::{Console, use_console};
use crate::billing::statements::words;
use e2l_event::attributes::{GPUS, UNREQUESTED_GPUS};
use e2l_tests::{Scenario, made_up_id, repository, run_python, said};
use serde_json::{Value, json};
use std::path::Path;

/// The hour in which the containers run and the levels hold begins so many seconds ago.
const BEGIN: i64 = 7200;

/// For one hour: two GPUs of `train`, one of which `infer` shares, and two volumes. A counter grows by 4 GB.
fn shop() -> Scenario {
    let mut scenario = Scenario::start();
    let life = |name, gpus| {
        scenario.life(
            name,
            BEGIN,
            BEGIN - 3600,
            &[("com.docker.compose.project", "shop"), gpus],
        )
    };
    let events = [
        life("train", (GPUS, "t4@0 t4@1")),
        life("infer", (GPUS, "t4@0")),
        life("web", (UNREQUESTED_GPUS, "l4@2")),
    ];
    scenario.record(&[events.concat(), vec![scenario.report("heartbeat", 0, &[])]].concat());
    for (ago, reading) in [
        (BEGIN, "volume 12.5GB --project shop --resource db"),
        (BEGIN - 3600, "volume 0B --project shop --resource db"),
        (BEGIN, "volume 2GB --project shop --resource <i>old --holds 1h"),
        (BEGIN, "traffic 7GB --project shop --counter"),
        (60, "traffic 11GB --project shop --counter"),
        (BEGIN, "address 3 --project idle"),
    ] {
        let command = format!(
            "customer reading add {reading} --at {}",
            scenario.now / super::SECOND - ago
        );
        scenario
            .network
            .run("provider", &Vec::from_iter(command.split(' ')));
    }
    scenario
}

fn shown(scenario: &Scenario, arguments: &str) -> String {
    words(&said(&usage(
        scenario,
        &Vec::from_iter(arguments.split_whitespace()),
    )))
}

fn first_line(file: &Path) -> String {
    let text = std::fs::read_to_string(file).unwrap();
    text.lines().next().unwrap().to_owned()
}

#[test]
fn usage_has_gpus_and_readings_only_where_there_are_some() {
    let scenario = shop();
    assert_eq!(
        seconds(&scenario, &["--by", "gpu"]),
        of(&[("t4", "7200"), ("-", "3600")])
    );
    let mut narrow = scenario.network.e2l_command("user", &["usage", "--since", "3h"]);
    let narrow = String::from_utf8(narrow.env("COLUMNS", "80").output().unwrap().stdout).unwrap();
    assert!(
        narrow.contains("GPU-HOURS") && narrow.lines().all(|line| line.chars().count() <= 80),
        "{narrow}"
    );
    let (volumes, traffic) = (
        "project=shop volume 2 14.5 GB-hours 0 GB, 1 lapsed",
        "project=shop traffic 1 4 GB -",
    );
    let cases: [(&str, &[&str], &[&str]); 9] = [
        (
            "",
            &[
                "3.000 3.000",
                "once in a bill",
                volumes,
                traffic,
                "project=idle address",
            ],
            &[],
        ),
        ("--of gpu=T4", &["t4 2:00:00"], &["OWNER"]),
        ("--of container=web", &["1:00:00"], &["GPU", "OWNER"]),
        ("--of project=shop --recorded-by provider", &[volumes], &["idle"]),
        ("--of project=idle", &["item-hours 3 provider"], &["shop"]),
        (
            "--readings",
            &["<i>old 2 GB-hours lapsed", "; verified up to"],
            &["RUN TIME"],
        ),
        (
            "--readings --recorded-by user",
            &["no reading concerns"],
            &["shop"],
        ),
        (
            "--readings --of service=db",
            &["service=db is not one"],
            &["OWNER"],
        ),
        ("--of container=train --events", &["GPU 2 x t4"], &["OWNER"]),
    ];
    for (arguments, present, absent) in cases {
        let text = shown(&scenario, arguments);
        assert!(
            present.iter().all(|part| text.contains(part)) && !absent.iter().any(|part| text.contains(part)),
            "{arguments}: {text}"
        );
    }
    let csv = shown(&scenario, "-o csv");
    assert!(
        csv.contains(",open,reasons,gpu_seconds,gpu_seconds_most ") && !csv.contains("volume"),
        "{csv}"
    );
    let rows = scenario.network.json(
        "user",
        &["usage", "--since", "3h", "--readings", "--of", "project=shop"],
    );
    let fields = |row: &Value| {
        ["resource", "value", "value_seconds", "increase", "lapsed"].map(|name| row[name].clone())
    };
    assert_eq!(
        json!(Vec::from_iter(rows.as_array().unwrap().iter().map(fields))),
        json!([
            [null, "11000000000", null, "4000000000", false],
            ["<i>old", "2000000000", "7200000000000", null, true],
            ["db", "0", "45000000000000", null, false],
        ])
    );
}

#[test]
fn exports_prove_gpus_and_readings_and_version_1_keeps_its_columns() {
    let scenario = shop();
    let (network, valid) = (&scenario.network, "the ledger gives exactly these rows");
    let [usage, readings] = ["usage", "readings"].map(|what| export(&scenario, "new", what, "parquet"));
    let totals = |directory: &Path| {
        let (code, said) = run_python(
            "totals.py",
            &[directory.parent().unwrap(), Path::new("quantities")],
        );
        assert_eq!(code, Some(0), "{said}");
        serde_json::from_str::<Value>(said.lines().next().unwrap()).unwrap()
    };
    assert_eq!(
        totals(&usage),
        json!({ "gpu_hours": 3.0, "gb_hours": 14.5, "gb": 4.0 })
    );
    verify(network, &usage, 0, valid);
    verify(network, &readings, 0, valid);

    // A late reading adds earlier days, and an export without proofs has the same rows.
    let late = "customer reading add volume 1GB --project shop --resource late --at 4d --holds 2d";
    network.run("provider", &Vec::from_iter(late.split(' ')));
    export(&scenario, "new", "readings", "parquet");
    assert_eq!(totals(&readings)["gb_hours"], 62.5);
    verify(network, &readings, 0, valid);
    let plain = network.root().join("plain");
    network.run("user", &["export", "readings", "--out", plain.to_str().unwrap()]);
    let digests = |export: &Path| [0, 1, 2].map(|day| manifest(export)["files"][day]["blake3"].clone());
    assert_eq!(digests(&plain.join("readings")), digests(&readings));

    let released = repository().join("tests/releases/0.1.0/export/csv/usage");
    let (mut begun, old) = (manifest(&released), network.root().join("old/usage"));
    (begun["network"], begun["files"], begun["as_of"]) =
        (manifest(&usage)["network"].clone(), json!([]), Value::Null);
    std::fs::create_dir_all(&old).unwrap();
    std::fs::write(old.join("_manifest.json"), begun.to_string()).unwrap();
    let updated = network.e2l(
        "user",
        &[
            "export",
            "usage",
            "--format",
            "csv",
            "--out",
            old.parent().unwrap().to_str().unwrap(),
        ],
    );
    assert!(words(&said(&updated)).contains("lack GPUs"), "{}", said(&updated));
    let header =
        |export: &Path| first_line(&export.join(manifest(export)["files"][0]["path"].as_str().unwrap()));
    assert_eq!(header(&old), header(&released));
    verify(network, &old, 0, valid);
}

#[test]
fn console_shows_gpus_readings_and_their_terms() {
    let scenario = shop();
    let network = &scenario.network;
    let tariff = json!({
        "name": "shop", "version": 1, "customer": "user", "currency": "EUR", "from": "2026-01-01", "month_begins": "31",
        "recorded_by": "provider", "containers": ["project=shop"], "taxes": [{ "name": "VAT", "percent": "19", "included": true }],
        "lines": [
            { "name": "Servers", "per": "hour", "price": "0.01", "step_seconds": 3600, "most_cost_each": "4.99" },
            { "name": "GPUs", "per": "gpu-hour", "model": "t4", "price": "0.50" },
            { "name": "Volumes", "per": "gb-hour", "reading": "volume", "price": "0.02" },
            { "name": "Traffic", "per": "gb", "reading": "traffic", "price": "0.10" },
            { "name": "Addresses", "per": "month", "reading": "address", "price": "1.00" },
        ],
    });
    let file = network.root().join("tariff.toml");
    std::fs::write(&file, toml::to_string(&tariff).unwrap()).unwrap();
    network.decide(&["chaincode", "propose", "billing"]);
    network.run("provider", &["tariff", "propose", file.to_str().unwrap()]);
    network.run("user", &["tariff", "agree", "provider/shop"]);
    network.run("provider", &["statement", "issue"]);
    use_console(
        &Console::open(network, &[]),
        &["quantities", &made_up_id("train"), &made_up_id("web")],
    );
}
