//! The ledger changes after a statement was issued.

use super::{Office, PROJECT, TARIFF};
use crate::billing::usage::lying_export::old_pages;
use e2l_tests::Network;
use e2l_tests::Scenario;

const SHOW: [&str; 3] = ["statement", "show", "provider/shop/1"];

/// The provider has issued a statement under a tariff that selects by the label `tenant`.
fn billed_by_label() -> Office {
    let network = Network::builder().collectors(2).labels(&["tenant"]).start();
    let scenario = Scenario::on(network);
    let office = Office::set(
        &[scenario.life("web", 3600, 1800, &[PROJECT, ("tenant", "shop")])],
        scenario,
    );
    let tariff = office.file("tariff.toml", &TARIFF.replace("project=", "label:tenant="));
    office.does("provider", &["tariff", "propose", tariff.to_str().unwrap()]);
    office.does("user", &["tariff", "agree", "provider/shop"]);
    office.does("provider", &["statement", "issue"]);
    office
}

#[test]
#[ignore = "long"]
fn a_label_is_dropped_only_on_purpose_and_its_statements_stay_valid() {
    let mut office = billed_by_label();
    office.0.now = e2l_tests::now_nano();
    office.record(Vec::new());
    let network = &office.0.network;
    let on_purpose = |actor, command: &[&str]| {
        office.is_refused(actor, command, "--allow dropped-labels");
        network.run(actor, &[command, &["--allow", "dropped-labels"]].concat())
    };
    let id = on_purpose("user", &["proposal", "create", "labels", "team"]);
    assert!(
        office
            .does("user", &["proposal", "show", id.trim()])
            .contains("select by tenant would bill nothing")
    );
    for actor in ["provider", "developer"] {
        on_purpose(actor, &["proposal", "approve", id.trim()]);
    }
    office.does("user", &["statement", "accept", "provider/shop/1"]);
    let [out, genesis] =
        ["statement.json", "genesis.json"].map(|name| network.root().join(name).display().to_string());
    office.does("user", &[&SHOW[..], &["--out", &out]].concat());
    office.does("user", &["verify", &out, "--genesis", &genesis]);
    // The time before the drop is not lost.
    office.does("provider", &["statement", "issue", "--out", &out]);
    office.does("user", &["verify", &out, "--genesis", &genesis]);
}

#[test]
#[ignore = "long"]
fn a_statement_is_not_shown_as_it_was_before_the_checkpoint() {
    let mut office = billed_by_label();
    let _liar = office.0.with_liar(old_pages());
    office.does("user", &SHOW);
    office.record(Vec::new());
    let checkpoint = office.0.network.root().join("checkpoint.json");
    let checkpoint = ["--checkpoint", checkpoint.to_str().unwrap()];
    office.does(
        "provider",
        &[&["peer", "audit", "--of", "provider"][..], &checkpoint].concat(),
    );
    let show = [&SHOW[..], &checkpoint].concat();
    office.does("provider", &show);
    office.is_refused("user", &show, "checkpoint");
}
