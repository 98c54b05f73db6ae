//! An export is updated through a peer that lies. What it had before must stay provable.

use super::proven_export::{export, manifest, verify};
use e2l_ledger::proof::{ConfigChange, LogPageProof};
use e2l_ledger::{Canonical, Digest};
use e2l_tests::Scenario;
use e2l_tests::{Lie, said};
use std::collections::HashMap;
use std::path::Path;
use std::sync::{Arc, Mutex};

/// Answers each request for a page with the first page of that log and length that it has seen.
pub fn old_pages() -> Lie {
    let seen = Mutex::new(HashMap::new());
    Arc::new(move |bytes| {
        if let Ok(page) = LogPageProof::decode(bytes) {
            let mut seen = seen.lock().unwrap();
            *bytes = seen
                .entry((page.log, page.entries.len()))
                .or_insert_with(|| bytes.clone())
                .clone();
        }
    })
}

/// Checks that an update fails, and leaves the export as it was. Returns the exit code.
fn update_fails(scenario: &Scenario, export: &Path, why: &str) -> Option<i32> {
    let before = manifest(export);
    let (what, out) = (
        before["rows_of"].as_str().unwrap(),
        export.parent().unwrap().to_str().unwrap(),
    );
    let updated = scenario.network.e2l(
        "user",
        &["export", what, "--proofs", "--format", "csv", "--out", out],
    );
    assert!(
        !updated.status.success() && said(&updated).contains(why),
        "{}",
        said(&updated)
    );
    assert_eq!(manifest(export)["as_of"], before["as_of"]);
    verify(
        &scenario.network,
        export,
        0,
        "the ledger gives exactly these rows",
    );
    updated.status.code()
}

#[test]
fn a_peer_that_hides_changes_does_not_spoil_an_export() {
    let mut scenario = Scenario::start();
    scenario.network.decide(&["proposal", "create", "labels", "team"]);
    scenario.record(&scenario.life("web", 300_000, 100, &[]));
    let export = export(&scenario, "out", "usage", "csv");
    scenario
        .network
        .decide(&["proposal", "create", "labels", "team*"]);
    scenario.record(&scenario.life("late", 200, 100, &[]));
    let _liar = scenario.with_liar(Arc::new(|bytes| {
        if ConfigChange::decode(bytes).is_ok_and(|change| change.config.labels.contains("team")) {
            bytes.clear();
        }
    }));
    assert_eq!(
        update_fails(&scenario, &export, "changes of the configuration"),
        Some(3)
    );
}

#[test]
fn a_day_keeps_its_proofs_if_its_update_fails() {
    let mut scenario = Scenario::start();
    scenario.record(&scenario.life("web", 300_000, 299_990, &[]));
    let exports = ["events", "usage"].map(|what| export(&scenario, "out", what, "csv"));
    scenario.record(&scenario.life("late", 300_000, 299_990, &[]));
    // The list of days and the number of events still come, but the day's events do not.
    let _liar = scenario.with_liar(Arc::new(|bytes| {
        if LogPageProof::decode(bytes).is_ok_and(|page| page.entries.len() > 2) {
            bytes.pop();
        }
    }));
    for export in &exports {
        update_fails(&scenario, export, "is not a proof");
    }
}

#[test]
fn old_answers_do_not_take_an_export_back() {
    let (mut scenario, old) = (Scenario::start(), old_pages());
    scenario.record(&scenario.life("web", 300_000, 100, &[]));
    let liar = scenario.with_liar(old.clone());
    export(&scenario, "out", "events", "csv");
    drop(liar);
    scenario
        .network
        .run("provider", &["proposal", "create", "labels", "team"]);
    let honest = scenario.with_liar(Arc::new(|_| {}));
    let export = export(&scenario, "out", "events", "csv");
    drop(honest);
    let _liar = scenario.with_liar(old);
    update_fails(&scenario, &export, "would be missing");
}

#[test]
fn a_change_that_was_not_verified_is_not_stored() {
    let mut scenario = Scenario::start();
    for label in ["team", "team*"] {
        scenario.network.decide(&["proposal", "create", "labels", label]);
    }
    scenario.record(&scenario.life("web", 200, 100, &[]));
    // In an answer with both changes, the second one becomes a padded copy of the first.
    let first = Mutex::new(None::<ConfigChange>);
    let _liar = scenario.with_liar(Arc::new(move |bytes| {
        let (Ok(change), mut first) = (ConfigChange::decode(bytes), first.lock().unwrap()) else {
            return;
        };
        if change.config.labels.contains("team") {
            *first = Some(change);
        } else if let Some(mut copy) = first.take() {
            copy.revoked = vec![Digest::ZERO; 1 << 15];
            *bytes = copy.encode();
        }
    }));
    let export = export(&scenario, "out", "events", "csv");
    assert_eq!(
        std::fs::read_dir(export.join("_proofs/changes")).unwrap().count(),
        2
    );
    verify(
        &scenario.network,
        &export,
        0,
        "the ledger gives exactly these rows",
    );
}

#[test]
fn old_rows_are_not_stored_under_a_new_count() {
    let mut scenario = Scenario::start();
    scenario.record(&scenario.life("web", 300_000, 299_990, &[]));
    // Only the count of a day's events is true. It comes with one entry of a longer log.
    let seen = Mutex::new(HashMap::new());
    let _liar = scenario.with_liar(Arc::new(move |bytes| {
        if let Ok(page) = LogPageProof::decode(bytes)
            && page.entries.len() as u64 == page.head.length
        {
            *bytes = seen
                .lock()
                .unwrap()
                .entry(page.log)
                .or_insert_with(|| bytes.clone())
                .clone();
        }
    }));
    let export = export(&scenario, "out", "events", "csv");
    scenario.record(&scenario.life("late", 300_000, 299_990, &[]));
    update_fails(&scenario, &export, "shows only");
}
