//! What "valid" means, and who may say what.

use super::{Office, PROJECT, TARIFF};
use e2l_event::{Event, Facts, Resources};
use e2l_tests::Scenario;
use e2l_tests::{Members, Network, binary, said};
use std::process::Command;

/// The exit code of a command, and its words.
pub fn outcome(command: &mut Command) -> (i32, String) {
    let output = command.output().unwrap();
    (
        output.status.code().unwrap(),
        Vec::from_iter(said(&output).split_whitespace()).join(" "),
    )
}

#[track_caller]
pub fn expect(command: &mut Command, code: i32, words: &str) {
    let (found, text) = outcome(command);
    assert!(found == code && text.contains(words), "exit code {found}, {text}");
}

pub fn path(network: &Network, name: &str) -> String {
    network.root().join(name).display().to_string()
}

/// The provider has issued a statement into `bill.json`.
fn issued() -> Office {
    let scenario = Scenario::start();
    let office = Office::set(&[scenario.life("web", 400, 100, &[PROJECT])], scenario);
    office.agree_on(TARIFF);
    office.does(
        "provider",
        &[
            "statement",
            "issue",
            "--out",
            &path(&office.0.network, "bill.json"),
        ],
    );
    office
}

#[test]
fn a_ledger_with_an_invented_customer_is_not_the_customers() {
    let (real, made_up) = (issued(), issued());
    let (real, made_up) = (&real.0.network, &made_up.0.network);
    let checkpoint = path(real, "checkpoint.json");
    real.run(
        "user",
        &["peer", "audit", "--of", "user", "--checkpoint", &checkpoint],
    );
    let verify = |of: &Network, actor: &str, more: &[&str]| {
        real.e2l_command(
            actor,
            &[
                &[
                    "verify",
                    &path(of, "bill.json"),
                    "--genesis",
                    &path(of, "genesis.json"),
                ],
                more,
            ]
            .concat(),
        )
    };
    expect(&mut verify(real, "user", &[]), 0, "agreed by user/admin/admin");
    expect(
        &mut verify(real, "user", &[]),
        0,
        "with a key of your own certificate authority",
    );
    expect(
        &mut verify(real, "developer", &["--checkpoint", &checkpoint]),
        3,
        "by the peers of",
    );
    expect(
        &mut verify(made_up, "user", &[]),
        1,
        "your certificate authority has not certified",
    );
    expect(
        &mut verify(made_up, "developer", &["--checkpoint", &checkpoint]),
        2,
        "no checkpoint of this network",
    );
    expect(
        &mut real.e2l_command("user", &["verify", &path(made_up, "bill.json")]),
        1,
        "of another network",
    );
}

#[test]
fn a_raised_limit_is_shown() {
    let scenario = Scenario::start();
    let mut life = scenario.life("web", 400, 100, &[PROJECT]);
    let resources = Resources {
        nano_cpus: Some(2_000_000_000),
        memory: Some(1 << 30),
        ..Resources::default()
    };
    let facts = Some(Facts {
        resources: Some(resources),
        ..Facts::default()
    });
    life.insert(
        2,
        Event {
            facts,
            ..scenario.at("web", "update", 300, (0, None))
        },
    );
    life.iter_mut()
        .for_each(|event| event.received_nano = event.time_nano);
    let office = Office::set(&[life], scenario);
    office.agree_on(&TARIFF.replace("\"second\"", "\"cpu-hour\""));
    let network = &office.0.network;
    expect(
        &mut network.e2l_command("provider", &["statement", "issue"]),
        0,
        "Line 1: the limit of 1 container has changed",
    );
    let runs = ["statement", "show", "provider/shop/1", "--line", "1"];
    expect(
        &mut network.e2l_command("user", &runs),
        0,
        "changed from 0.5 CPU, 1024 MiB to 2 CPU, 1024 MiB",
    );
    assert!(
        network
            .run("user", &[&runs[..], &["-o", "csv"]].concat())
            .contains(",0.125,")
    );
}

#[test]
fn finance_settles_bills_and_cannot_change_the_network() {
    let scenario = Scenario::start();
    let office = Office::set(&[scenario.life("web", 400, 100, &[PROJECT])], scenario);
    let network = &office.0.network;
    network.run(
        "user",
        &[
            "network",
            "cert",
            "issue",
            "--role",
            "finance",
            "--name",
            "books",
            "--out",
            &path(network, "books"),
        ],
    );
    let finance = |arguments: &[&str]| {
        let mut command = Command::new(binary("e2l"));
        command
            .args(["--profile", &path(network, "books/profile.toml")])
            .args(arguments);
        command
    };
    office.does(
        "provider",
        &[
            "tariff",
            "propose",
            office.file("tariff.toml", TARIFF).to_str().unwrap(),
        ],
    );
    expect(&mut finance(&["tariff", "agree", "provider/shop"]), 0, "agreed");
    office.does(
        "provider",
        &["statement", "issue", "--out", &path(network, "bill.json")],
    );
    expect(
        &mut finance(&["verify", &path(network, "bill.json")]),
        0,
        "agreed by user/finance/books",
    );
    expect(
        &mut finance(&[
            "statement",
            "dispute",
            "provider/shop/1",
            "--line",
            "1",
            "--reason",
            "why",
        ]),
        0,
        "disputed",
    );
    office.does(
        "provider",
        &[
            "statement",
            "answer",
            "provider/shop/1",
            "--line",
            "1",
            "--text",
            "it ran",
        ],
    );
    expect(
        &mut finance(&["statement", "accept", "provider/shop/1"]),
        0,
        "accepted",
    );
    expect(
        &mut finance(&["proposal", "create", "labels", "team"]),
        2,
        "only admins may",
    );

    // The peers refuse it too.
    let books = e2l_identity::Identity::load(
        &network.root().join("books/finance.pem"),
        &network.root().join("books/finance.key"),
    )
    .unwrap();
    let members = Members::of(network).unwrap();
    let call = e2l_ledger::Call {
        chaincode: "governance".to_owned(),
        function: "approve".to_owned(),
        argument: vec![0; 32],
    };
    let request =
        e2l_ledger::SignedRequest::sign(members.digest(), 0, [1; 16], office.height() + 100, call, &books);
    let envelope = e2l_ledger::Canonical::encode(&e2l_ledger::Envelope::Request(request));
    let refused = office.0.runtime.block_on(async {
        members
            .client(&books, "user")
            .unwrap()
            .submit(envelope.into())
            .await
    });
    assert!(
        refused
            .as_ref()
            .is_err_and(|error| error.to_string().contains("admins change the network")),
        "{refused:?}"
    );
    e2l_tests::assert_python_audit(network);
}

#[test]
fn an_invoice_to_which_its_addressee_has_not_agreed_says_so() {
    let office = super::terms::november();
    let parties =
        ["seller", "buyer"].map(|side| format!("invoice.{side} = {{ name = 'User Ltd', address = [] }}\n"));
    let tariff = super::terms::of_november(
        &format!("invoice.due_days = 1\n{}", parties.concat()),
        "per = 'hour'\nprice = 9",
    );
    let tariff = office.file("tariff.toml", &tariff.replace("\"user\"", "\"provider\""));
    office.does("provider", &["tariff", "propose", tariff.to_str().unwrap()]);
    office.does("provider", &["tariff", "agree", "provider/shop"]);
    let bill = office.0.network.root().join("bill.html");
    let bill = bill.to_str().unwrap();
    office.does(
        "provider",
        &["statement", "issue", "--add", "Support=500", "--out", bill],
    );
    let (code, verdict) = outcome(&mut office.0.network.e2l_command("user", &["verify", bill]));
    assert_eq!(code, 3, "{verdict}");
    for part in [
        "NO CUSTOMER",
        "500.00 EUR before tax are NOT PROVEN",
        "NOT FOR YOU",
    ] {
        assert!(verdict.contains(part), "{verdict}");
    }
    let html = std::fs::read_to_string(bill).unwrap();
    assert!(html.contains("No customer has agreed") && !html.contains("On the ledger: user"));
}
