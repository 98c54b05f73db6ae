//! An export with proofs convinces somebody who has only the genesis and does not trust the exporter.

use e2l_tests::Scenario;
use e2l_tests::{Network, said};
use serde_json::Value;
use std::path::{Path, PathBuf};

pub fn export(scenario: &Scenario, name: &str, what: &str, format: &str) -> PathBuf {
    let out = scenario.network.root().join(name);
    scenario.network.run(
        "user",
        &[
            "export",
            what,
            "--proofs",
            "--format",
            format,
            "--out",
            out.to_str().unwrap(),
        ],
    );
    out.join(what)
}

pub fn verify(network: &Network, export: &Path, code: i32, words: &str) {
    let genesis = network.root().join("genesis.json");
    let mut command = network.e2l_command(
        "user",
        &["verify", "_manifest.json", "--genesis", genesis.to_str().unwrap()],
    );
    let output = command.current_dir(export).output().unwrap();
    assert!(
        output.status.code() == Some(code) && said(&output).contains(words),
        "{export:?}: {}",
        said(&output)
    );
}

pub fn manifest(export: &Path) -> Value {
    serde_json::from_slice(&std::fs::read(export.join("_manifest.json")).unwrap()).unwrap()
}

fn forge(export: &Path, change: impl FnOnce(&mut Value)) {
    let mut forged = manifest(export);
    change(&mut forged);
    std::fs::write(export.join("_manifest.json"), forged.to_string()).unwrap();
}

#[test]
fn rows_are_computed_again_without_a_peer() {
    let mut scenario = Scenario::start();
    scenario.record(&scenario.life("web", 300_000, 100, &[]));
    let kinds = [("events", "csv"), ("runs", "jsonl"), ("usage", "parquet")];
    let old = kinds.map(|(what, format)| export(&scenario, "old", what, format));
    let updated = export(&scenario, "updated", "events", "parquet");
    scenario.network.decide(&["proposal", "create", "labels", "team"]);
    scenario.record(&scenario.life("late", 300_000, 299_999, &[]));
    let new = kinds.map(|(what, format)| export(&scenario, "new", what, format));
    export(&scenario, "updated", "events", "parquet");
    for actor in Network::actors() {
        scenario.network.stop_peer(actor);
    }
    let network = &scenario.network;
    for export in old.iter().chain(&new).chain([&updated]) {
        verify(network, export, 0, "the ledger gives exactly these rows");
    }
    for (old, new) in old.iter().zip(&new) {
        // The exporter hides the late container behind old proofs, and then behind an old file.
        forge(old, |forged| forged["as_of"] = manifest(new)["as_of"].clone());
        verify(network, old, 1, "would be missing");
        let mut file = manifest(old)["files"][0].clone();
        file["configuration_from"] = manifest(new)["files"][0]["configuration_from"].clone();
        let path = file["path"].as_str().unwrap();
        std::fs::copy(old.join(path), new.join(path)).unwrap();
        forge(new, |forged| forged["files"][0] = file);
        verify(network, new, 1, "the ledger gives other rows");
    }
    std::fs::remove_dir_all(
        updated
            .join("_proofs")
            .join(manifest(&updated)["files"][0]["day"].as_str().unwrap()),
    )
    .unwrap();
    verify(network, &updated, 1, "do not include page");
    forge(&updated, |forged| forged["proofs"] = false.into());
    verify(network, &updated, 0, "The rows are NOT proven");
    let (manifest, genesis) = (
        updated.join("_manifest.json"),
        network.root().join("genesis.json"),
    );
    let strict = [
        "verify",
        manifest.to_str().unwrap(),
        "--genesis",
        genesis.to_str().unwrap(),
        "--require-proofs",
    ];
    assert_eq!(network.e2l("user", &strict).status.code(), Some(3));
}

#[test]
fn changes_are_stored_once_and_unknown_versions_are_refused() {
    let mut scenario = Scenario::start();
    scenario.network.decide(&["proposal", "create", "labels", "team"]);
    scenario.record(&scenario.life("web", 300_000, 100, &[]));
    let export = export(&scenario, "out", "usage", "csv");
    let files = |directory: &Path| {
        Vec::from_iter(
            std::fs::read_dir(directory)
                .unwrap()
                .map(|file| file.unwrap().path()),
        )
    };
    let days = manifest(&export)["files"].as_array().unwrap().clone();
    let heads = Vec::from_iter(
        days.iter()
            .map(|file| export.join(format!("_proofs/{}/head", file["day"].as_str().unwrap()))),
    );
    assert!(
        heads.len() > 2
            && heads
                .iter()
                .all(|head| files(head).len() <= Network::actors().len())
    );
    let change = files(&export.join("_proofs/changes")).remove(0);
    let bytes = std::fs::read(&change).unwrap();
    std::fs::write(&change, &bytes[1..]).unwrap();
    verify(&scenario.network, &export, 1, "NOT proven");
    std::fs::remove_file(&change).unwrap();
    verify(&scenario.network, &export, 1, "missing in _proofs/changes");

    std::fs::write(&change, &bytes).unwrap();

    // An update of the last day leaves the other days valid.
    scenario
        .network
        .decide(&["proposal", "create", "labels", "team*"]);
    let (out, last) = (
        export.parent().unwrap().to_str().unwrap(),
        days.last().unwrap()["day"].as_str().unwrap(),
    );
    scenario.network.run(
        "user",
        &[
            "export", "usage", "--proofs", "--format", "csv", "--out", out, "--since", last,
        ],
    );
    verify(
        &scenario.network,
        &export,
        0,
        "the ledger gives exactly these rows",
    );

    forge(&export, |later| later["files"][0]["rules"] = 99.into());
    verify(&scenario.network, &export, 2, "version 99 of the rules");
    forge(&export, |later| {
        (later["version"], later["new_field"]) = (99.into(), true.into())
    });
    verify(&scenario.network, &export, 2, "has version 99");
}
