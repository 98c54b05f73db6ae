//! One side of a tariff pads what it says, to make the other side's work large.

use super::{Office, PROJECT, TARIFF};
use crate::billing::console::{Console, use_console};
use e2l_client::LedgerClient;
use e2l_identity::Identity;
use e2l_ledger::{Call, Canonical, Digest, Envelope, Role, SignedRequest};
use e2l_tests::Scenario;
use e2l_tests::{Line, Members, Network, Relay, free_addresses};
use serde_json::{Value, json};

/// A network with one recorded container, and a tariff of the provider that the user has agreed to.
fn agreed_tariff() -> Office {
    let scenario = Scenario::start();
    let office = Office::set(&[scenario.life("shop-1", 3600, 1800, &[PROJECT])], scenario);
    let tariff = office.file("tariff.toml", TARIFF);
    office.does("provider", &["tariff", "propose", tariff.to_str().unwrap()]);
    office.does("user", &["tariff", "agree", "provider/shop"]);
    office
}

/// Objects to a line, or withdraws that. Returns whether the contract takes it.
async fn object(client: &LedgerClient, signer: (Digest, &Identity), number: u128) -> bool {
    let deed = match number % 2 {
        0 => json!({"dispute": {"statement": 1, "line": 1, "reason": "no"}}),
        _ => json!({"withdraw": {"statement": 1, "line": 1}}),
    };
    say(client, signer, number, deed).await
}

/// Says something about the tariff, with a message of 65,000 bytes. Returns whether the contract takes it.
pub(super) async fn say(
    client: &LedgerClient,
    signer: (Digest, &Identity),
    number: u128,
    deed: Value,
) -> bool {
    say_padded(client, signer, number, (&deed, 65_000)).await
}

async fn say_padded(
    client: &LedgerClient,
    (network, admin): (Digest, &Identity),
    number: u128,
    (deed, bytes): (&Value, usize),
) -> bool {
    let message = json!({"issuer": "provider", "tariff": "shop", "deed": deed});
    let mut argument = message.to_string().into_bytes();
    argument.resize(bytes, b' ');
    let call = Call {
        chaincode: "billing".to_owned(),
        function: "say".to_owned(),
        argument,
    };
    let request = SignedRequest::sign(network, 0, number.to_le_bytes(), 5000, call, admin);
    let done = client.submit(Envelope::Request(request).encode().into()).await;
    done.unwrap().codes.iter().all(|code| *code == 0)
}

#[test]
#[ignore = "long"]
fn a_customer_cannot_make_its_statements_too_large_for_a_file() {
    let mut office = agreed_tariff();
    office.does("provider", &["statement", "issue"]);

    let members = Members::of(&office.0.network).unwrap();
    let admin = members.identity("user", Role::Admin, "admin").unwrap();
    let taken = office.0.runtime.block_on(async {
        let (client, mut taken) = (members.client(&admin, "user").unwrap(), 0);
        while taken < 300 && object(&client, (members.digest(), &admin), taken).await {
            taken += 1;
        }
        taken
    });

    office.0.now = e2l_tests::now_nano();
    office.record(Vec::new());
    let [out, genesis] = ["statement.json", "genesis.json"].map(|name| office.0.network.root().join(name));
    let [out, genesis] = [&out, &genesis].map(|path| path.to_str().unwrap());
    office.does(
        "provider",
        &["statement", "show", "provider/shop/1", "--out", out],
    );
    let mut verify = office
        .0
        .network
        .e2l_command("user", &["verify", out, "--genesis", genesis]);
    super::validity::expect(&mut verify, 3, "line 1 is DISPUTED");
    assert_eq!(taken, 257, "16 MiB");
    office.does("provider", &["statement", "issue", "--out", out]);
}

/// The provider has issued a false first statement, which claims one line.
fn false_statement() -> Office {
    let office = agreed_tariff();
    let (network, now) = (&office.0.network, office.0.now);
    let members = Members::of(network).unwrap();
    let admin = members.identity("provider", Role::Admin, "admin").unwrap();
    // The tariff has two lines.
    let deed = json!({"issue": {
        "number": 1, "since_nano": now - 7_200_000_000_000, "until_nano": now - 100,
        "height": network.view("provider").unwrap().final_height, "rules": 1, "version": 1,
        "lines": 1, "total": "1", "digest": "0".repeat(64),
    }});
    office.0.runtime.block_on(async {
        let client = members.client(&admin, "user").unwrap();
        assert!(say(&client, (members.digest(), &admin), 1, deed).await);
    });
    office
}

#[test]
#[ignore = "long"]
fn a_true_statement_is_not_accepted_on_top_of_a_false_one() {
    let mut office = false_statement();
    office.0.now = e2l_tests::now_nano();
    office.record(Vec::new());
    office.does("provider", &["statement", "issue"]);
    office.is_refused(
        "user",
        &["statement", "accept", "provider/shop/2"],
        "provider/shop/1 final, which is not valid: it is WRONG",
    );
}

#[test]
#[ignore = "long"]
fn a_proposed_version_does_not_hide_that_two_tariffs_bill_the_same() {
    let office = agreed_tariff();
    let other = TARIFF
        .replace("version = 1", "version = 2")
        .replace("2026-01", "2036-01")
        .replace("project=shop", "project=other");
    for text in [other, TARIFF.replace(r#""shop""#, r#""twice""#)] {
        office.does(
            "provider",
            &[
                "tariff",
                "propose",
                office.file("next.toml", &text).to_str().unwrap(),
            ],
        );
    }
    let said = office.does("user", &["tariff", "agree", "provider/twice"]);
    assert!(said.contains("as well"), "{said}");
}

#[test]
#[ignore = "long"]
fn a_line_that_the_issuer_has_not_counted_can_be_disputed() {
    let office = false_statement();
    let dispute = |line| {
        [
            "statement",
            "dispute",
            "provider/shop/1",
            "--line",
            line,
            "--reason",
            "too high",
        ]
    };
    office.is_refused("user", &dispute("3"), "has 2 lines");
    office.does("user", &dispute("2"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn lists_read_a_padded_tariff_only_once_and_only_if_it_is_agreed() {
    let [provider, developer, behind] = free_addresses();
    let line = Relay::to(behind.clone(), Line::SHORT).await;
    let mut network = Network::builder()
        .addresses(&[provider, developer, line.address.clone()])
        .create();
    network.listen_at("user", &behind);
    network.start_peers();
    network.decide(&["chaincode", "propose", "billing"]);
    let members = Members::of(&network).unwrap();
    let admin = members.identity("provider", Role::Admin, "admin").unwrap();
    let client = members.client(&admin, "user").unwrap();
    for version in 1..=8 {
        let deed = json!({"propose": {
            "name": "shop", "version": version, "customer": "user", "currency": "EUR", "from": "2026-01-01", "recorded_by": "provider",
            "containers": ["project=shop"], "lines": [{"name": "Run time", "per": "hour", "price": "1"}],
        }});
        assert!(say(&client, (members.digest(), &admin), version, deed).await);
    }

    let bytes_of_lists = |state: &str| {
        let before = line.answered_bytes();
        assert_eq!(network.json("user", &["statement", "list"]), json!([]));
        assert_eq!(network.json("user", &["tariff", "list"])[7]["state"], state);
        line.answered_bytes() - before
    };
    let bytes = bytes_of_lists("proposed");
    assert!(bytes < 8 * 65_000, "{bytes} bytes");
    network.run("user", &["tariff", "agree", "provider/shop", "--version", "8"]);
    let bytes = bytes_of_lists("agreed");
    assert!(bytes < 8 * 65_000, "{bytes} bytes");
    let own = network.root().join("own.toml");
    std::fs::write(&own, TARIFF).unwrap();
    network.run("user", &["tariff", "propose", own.to_str().unwrap()]);
    use_console(&Console::open(&network, &[]), &["large-tariff"]);
}

#[test]
#[ignore = "long"]
fn a_line_cannot_select_by_a_label_that_is_not_recorded() {
    let office = Office::set(&[], Scenario::start());
    let tariff = office.file("tariff.toml", &format!("{TARIFF}of = \"label:gpu=yes\""));
    office.is_refused(
        "provider",
        &["tariff", "propose", tariff.to_str().unwrap()],
        "have not agreed on the label `gpu`",
    );
}

#[test]
#[ignore = "long"]
fn an_issuer_undoes_the_deeds_of_a_thief_who_has_used_up_its_limit() {
    let office = agreed_tariff();
    let free = TARIFF
        .replace("version = 1", "version = 2")
        .replace("2026-01-01", "2200-01-01");
    office.does(
        "provider",
        &[
            "tariff",
            "propose",
            office.file("free.toml", &free).to_str().unwrap(),
        ],
    );
    office.does("provider", &["statement", "issue"]);
    office.does(
        "provider",
        &["tariff", "exclude", "provider/shop", "provider", "1"],
    );
    let members = Members::of(&office.0.network).unwrap();
    let admin = members.identity("provider", Role::Admin, "admin").unwrap();
    let answer = json!({"answer": {"statement": 1, "line": 1, "text": "x"}});
    office.does(
        "user",
        &[
            "statement",
            "dispute",
            "provider/shop/1",
            "--line",
            "1",
            "--reason",
            "no",
        ],
    );
    office.0.runtime.block_on(async {
        let (client, mut numbers) = (members.client(&admin, "user").unwrap(), 0..);
        for bytes in [65_000, 100] {
            while say_padded(
                &client,
                (members.digest(), &admin),
                numbers.next().unwrap(),
                (&answer, bytes),
            )
            .await
            {}
        }
    });

    office.does(
        "provider",
        &["tariff", "include", "provider/shop", "provider", "1"],
    );
    office.does("provider", &["statement", "cancel", "provider/shop/1"]);
    office.does("provider", &["tariff", "retract", "provider/shop"]);
    office.is_refused(
        "user",
        &["tariff", "agree", "provider/shop", "--version", "2"],
        "retracted",
    );
}
