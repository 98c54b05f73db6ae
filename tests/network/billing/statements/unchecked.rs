//! Messages that reach the billing contract without the checks of `e2l`.

use super::padded::say;
use super::{Office, PROJECT, TARIFF};
use e2l_billing::RULES;
use e2l_ledger::Role;
use e2l_tests::Members;
use e2l_tests::Scenario;
use serde_json::{Value, json};

/// The provider issues a statement up to now, with a made-up total.
pub fn issue_unchecked(office: &Office, number: u32, height: u64) {
    issue_by_rules(office, number, RULES, height);
}

fn issue_by_rules(office: &Office, number: u32, rules: u32, height: u64) {
    let deed = json!({"issue": {
        "number": number, "since_nano": 0, "until_nano": office.0.now, "height": height, "rules": rules, "version": 1,
        "lines": 2, "total": "1", "digest": "0".repeat(64),
    }});
    say_unchecked(office, "provider", number, deed);
}

/// The customer accepts a statement without checking it.
pub fn accept_unchecked(office: &Office, number: u32) {
    let standing = office
        .0
        .network
        .run("user", &["chaincode", "query", "standing", "\"provider/shop\""]);
    let standing: Value = serde_json::from_str(&standing).unwrap();
    let digest = &standing["statements"][number as usize - 1]["digest"];
    say_unchecked(
        office,
        "user",
        number,
        json!({"accept": {"statement": number, "digest": digest}}),
    );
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
fn a_statement_by_unknown_rules_is_refused_and_can_be_cancelled() {
    let scenario = Scenario::start();
    let office = Office::set(&[scenario.life("web", 400, 100, &[PROJECT])], scenario);
    office.agree_on(TARIFF);
    issue_by_rules(&office, 1, RULES + 1, office.height());
    for command in ["show", "accept"] {
        office.is_refused(
            "user",
            &["statement", command, "provider/shop/1"],
            "use a later release",
        );
    }
    office.does("provider", &["statement", "cancel", "provider/shop/1"]);
    office.does("provider", &["statement", "issue"]);
    office.does("user", &["statement", "accept", "provider/shop/2"]);
}
