//! Statements of the rules 1 and 2, whose amounts a leader can change by backdating a block.

use super::padded::say;
use super::{Office, PROJECT, TARIFF};
use crate::usage::Scene;
use e2l_event::Resources;
use e2l_ledger::Role;
use e2l_tests::{Members, now_nano};
use serde_json::{Value, json};

/// A host's CPUs change from 8 to `cpus`, in a block that is dated an hour earlier. The provider issues a statement by the rules 2.
fn issued_by_old_rules(cpus: &str) -> Office {
    let scene = Scene::set();
    let mut events = scene.life("shop-1", 60, 0, &[PROJECT]);
    events.truncate(2);
    events[1].facts.as_mut().unwrap().resources = Some(Resources::default());
    events.push(scene.word("engine", 120, &[("cpus", "8")]));
    events.push(scene.word("engine", -3600, &[("cpus", cpus)]));
    let mut office = Office::set(&[events], scene);
    let tariff = TARIFF
        .replace("\"second\"", "\"cpu-second\"")
        .replace("0.01", "100");
    office.agree_on(&tariff);
    office.0.now = now_nano();
    office.record(Vec::new());
    issue_unchecked(&office, 1, 2, office.height());
    office
}

/// The provider issues a statement up to now, with a made-up total.
pub fn issue_unchecked(office: &Office, number: u32, rules: u32, height: u64) {
    let deed = json!({"issue": {
        "number": number, "since_nano": 0, "until_nano": office.0.now, "height": height, "rules": rules, "version": 1,
        "lines": 2, "total": "1", "digest": "0".repeat(64),
    }});
    say_unchecked(office, "provider", number, deed);
}

/// An actor's admin puts a deed on the ledger without the checks of `e2l`. Each of its deeds needs another `number`.
pub fn say_unchecked(office: &Office, actor: &str, number: u32, deed: Value) {
    let members = Members::of(&office.0.network).unwrap();
    let admin = members.identity(actor, Role::Admin, "admin").unwrap();
    office.0.runtime.block_on(async {
        let client = members.client(&admin, "user").unwrap();
        assert!(say(&client, (members.digest(), &admin), number.into(), deed).await);
    });
}

#[test]
fn an_issuer_cannot_bill_more_by_choosing_old_rules() {
    let office = issued_by_old_rules("64");
    for command in ["show", "accept"] {
        office.is_refused(
            "user",
            &["statement", command, "provider/shop/1"],
            "version 2 of the rules",
        );
    }
    office.does(
        "user",
        &[
            "statement",
            "dispute",
            "provider/shop/1",
            "--line",
            "1",
            "--reason",
            "old rules",
        ],
    );
    office.does("provider", &["statement", "cancel", "provider/shop/1"]);
    office.does("provider", &["statement", "issue"]);
    office.does("user", &["statement", "accept", "provider/shop/2"]);
}

#[test]
fn the_next_statement_corrects_what_old_rules_have_billed() {
    let mut office = issued_by_old_rules("1");
    office.0.now = now_nano();
    office.record(Vec::new());
    office.does("provider", &["statement", "issue"]);
    let shown = office
        .0
        .network
        .json("provider", &["statement", "show", "provider/shop/2"]);
    let amount = shown["statement"]["corrections"][0]["amount"].as_str();
    assert!(amount.is_some_and(|amount| !amount.starts_with('-')), "{shown}");
}
