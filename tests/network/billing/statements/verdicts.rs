//! A statement has one verdict: in `e2l`, in the console and on `verify.html`.

use super::validity::{expect, outcome, path};
use super::{Office, PROJECT, TARIFF};
use crate::billing::console::{Console, use_console};
use e2l_reader::rfc3339;
use e2l_tests::{Network, Newcomer, Scenario, TIMEOUT, binary, wait_until};
use serde_json::{Value, json};
use std::process::Command;

const SECOND: i64 = 1_000_000_000;
const FIRST: &str = "provider/shop/1";

/// Checks verdicts on the command line at once, and collects them for one visit with a browser.
#[derive(Default)]
struct Verdicts {
    files: Vec<Value>,
}

impl Verdicts {
    /// Checks that `verify` gives a file this exit code, and says these words.
    #[track_caller]
    fn of_file(&mut self, network: &Network, file: &str, code: i32, words: &str) {
        let mut verify = Command::new(binary("e2l"));
        verify.args(["verify", file, "--genesis", &path(network, "genesis.json")]);
        expect(&mut verify, code, words);
        let output = verify.args(["-o", "json"]).output().unwrap();
        let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(verdict["valid"], code == 0, "{verdict}");
        self.files.push(json!([file, verdict["verdict"], words]));
    }

    /// Checks `show` and a fresh file, and `accept` if the statement is not valid. Returns the file's text.
    #[track_caller]
    fn of_statement(&mut self, network: &Network, name: &str, code: i32, words: &str) -> String {
        expect(
            &mut network.e2l_command("user", &["statement", "show", name]),
            code,
            words,
        );
        let file = path(network, &format!("fresh-{}.html", self.files.len()));
        network.run("provider", &["statement", "show", name, "--out", &file]);
        self.of_file(network, &file, code, words);
        if code != 0 {
            expect(
                &mut network.e2l_command("user", &["statement", "accept", name]),
                code,
                words,
            );
        }
        std::fs::read_to_string(file).unwrap()
    }

    /// Checks all files so far on `verify.html`, and these statements in the console.
    fn in_browser(self, network: &Network, statements: &[(&str, &str, &str)]) {
        let page = path(network, "verify.html");
        std::fs::write(
            &page,
            Command::new(binary("e2l"))
                .arg("verify-page")
                .output()
                .unwrap()
                .stdout,
        )
        .unwrap();
        let cases = json!({ "page": page, "genesis": path(network, "genesis.json"), "files": self.files, "statements": statements });
        use_console(
            &Console::of(network, "provider", &[]),
            &["verdicts", &cases.to_string()],
        );
    }
}

/// A container has run for 300 s, and the user has agreed to the tariff.
fn office(tariff: &str) -> Office {
    let scenario = Scenario::start();
    let office = Office::set(&[scenario.life("web", 400, 100, &[PROJECT])], scenario);
    office.agree_on(tariff);
    office
}

fn with_witness() -> String {
    TARIFF.replace("late_days", "witnesses = [\"user\"]\nlate_days")
}

#[test]
fn draft_and_added_charges_are_undecided() {
    let (office, mut verdicts) = (office(TARIFF), Verdicts::default());
    let (network, file) = (&office.0.network, path(&office.0.network, "draft.html"));
    office.does("provider", &["statement", "draft", "--out", &file]);
    verdicts.of_file(network, &file, 3, "a DRAFT");

    office.does("provider", &["statement", "issue", "--add", "Run time=9999.00"]);
    let words = "9999.00 EUR before tax are NOT PROVEN: its issuer has added them to the proven 3.11 EUR";
    verdicts.of_statement(network, FIRST, 3, words);
    let verify = ["verify", &path(network, "fresh-1.html")];
    let allowed = network.json("user", &[&verify[..], &["--allow", "added-charges"]].concat());
    assert_eq!(
        json!([allowed["valid"], allowed["proven"], allowed["added"]]),
        json!([true, "3.11", "9999.00"])
    );
    // A script that reads only the first line still gets the exit code.
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    assert_eq!(outcome(network.e2l_command("user", &verify).stdout(writer)).0, 3);
    verdicts.in_browser(network, &[(FIRST, "undecided", words)]);

    office.does(
        "user",
        &["statement", "accept", FIRST, "--allow", "added-charges"],
    );
    Verdicts::default().of_statement(network, FIRST, 0, "valid, with remarks");
}

#[test]
fn statement_that_later_events_refute_is_too_high_then_corrected() {
    let scenario = Scenario::start();
    let mut life = scenario.life("web", 5000, 4900, &[PROJECT]);
    let die = life.split_off(2);
    let (mut office, mut verdicts) = (Office::set(&[life], scenario), Verdicts::default());
    office.agree_on(TARIFF);
    let sent = path(&office.0.network, "sent.html");
    office.does("provider", &["statement", "issue", "--out", &sent]);
    verdicts.of_file(&office.0.network, &sent, 0, "valid: every charge");

    office.0.now += 1;
    office.record(die);
    let network = &office.0.network;
    let words = "TOO HIGH: by later events it comes to 1.11 EUR, not 50.11 EUR";
    assert!(
        verdicts
            .of_statement(network, FIRST, 1, words)
            .contains("This statement is too high")
    );

    office.does("provider", &["statement", "issue"]);
    let corrected = "it is corrected by statement 2";
    assert!(
        verdicts
            .of_statement(network, FIRST, 3, corrected)
            .contains("Statement 2 corrects this one")
    );
    let (second, disputed) = ("provider/shop/2", path(network, "disputed.html"));
    office.does(
        "user",
        &["statement", "dispute", second, "--line", "1", "--reason", "why"],
    );
    expect(
        &mut network.e2l_command("user", &["statement", "show", second]),
        3,
        "DISPUTED by user",
    );
    office.does("user", &["statement", "show", second, "--out", &disputed]);
    verdicts.of_file(network, &disputed, 3, "DISPUTED by user");
    verdicts.in_browser(
        network,
        &[
            (FIRST, "undecided", words),
            (second, "undecided", "DISPUTED by user"),
        ],
    );
    office.does("user", &["statement", "accept", FIRST, "--allow", "too-high"]);
}

#[test]
fn witness_is_awaited_and_what_it_missed_or_contradicts_is_named() {
    let (mut scenario, mut verdicts) = (Scenario::start(), Verdicts::default());
    let of_witness = |scenario: &Scenario, action, ago, attributes: &[(&str, &str)]| e2l_event::Event {
        actor_id: scenario.user.member().to_string(),
        ..scenario.report(action, ago, attributes)
    };
    let (host, web) = ([("host", "host-1")], scenario.life("web", 900, 800, &[PROJECT]));
    let reports = vec![
        of_witness(&scenario, "engine", 1000, &host),
        of_witness(&scenario, "heartbeat", 600, &[]),
    ];
    scenario.record_as_user(&[web.clone(), reports].concat());
    let invented = scenario.life("invented", 500, 200, &[PROJECT]);
    let mut office = Office::set(
        &[vec![scenario.report("engine", 1000, &host)], web, invented],
        scenario,
    );
    office.agree_on(&with_witness());

    // The witness is away.
    let now = office.0.now;
    let until_now = ["statement", "issue", "--until", &rfc3339(now)];
    office.is_refused("provider", &until_now, "user/laptop has not reported");
    office.does("provider", &["statement", "issue"]);
    let first = office.0.network.json("user", &["statement", "show", FIRST]);
    assert_eq!(first["statement"]["until"], rfc3339(now - 600 * SECOND));

    // It comes back, and reports its outage.
    let [from, to] = [now - 600 * SECOND, now - 100 * SECOND].map(|nano| nano.to_string());
    let mut gap = of_witness(&office.0, "gap", 100, &[("from", &from), ("to", &to)]);
    gap.observation = e2l_event::Observation::Gap;
    let back = [gap, of_witness(&office.0, "heartbeat", 0, &[])];
    office.0.record_as_user(&back);
    office.does("provider", &until_now);
    let (second, unseen) = ("provider/shop/2", "NO WITNESS saw 300 s of invented");
    verdicts.of_statement(&office.0.network, second, 3, unseen);

    // Later it records that the first run was shorter.
    let mut shorter = office.0.life("web", 900, 834, &[PROJECT]);
    shorter.iter_mut().for_each(|event| event.received_nano = now);
    let members = e2l_tests::Members::of(&office.0.network).unwrap();
    office.0.user = e2l_tests::TestCollector::issued(&office.0.network, &members, "user", "witness").unwrap();
    office.0.record_as_user(&shorter);
    let (network, contradicted) = (
        &office.0.network,
        "the witness user/witness has recorded 34 s of web differently",
    );
    verdicts.of_statement(network, FIRST, 1, contradicted);
    verdicts.in_browser(
        network,
        &[(FIRST, "invalid", contradicted), (second, "undecided", unseen)],
    );
    office.does("user", &["statement", "accept", FIRST, "--allow", "contradicted"]);
    office.does("user", &["statement", "accept", second, "--allow", "unwitnessed"]);
}

#[test]
fn run_under_two_tariffs_is_accepted_once() {
    let mut office = office(TARIFF);
    let network = &office.0.network;
    let other = TARIFF
        .replace("\"shop\"", "\"web\"")
        .replace("project=shop", "container=web");
    office.does(
        "provider",
        &[
            "tariff",
            "propose",
            office.file("other.toml", &other).to_str().unwrap(),
        ],
    );
    office.does("user", &["tariff", "agree", "provider/web"]);
    for tariff in ["provider/shop", "provider/web"] {
        office.does("provider", &["statement", "issue", tariff]);
    }
    office.does("user", &["statement", "accept", FIRST]);
    let (second, words) = (
        "provider/web/1",
        "web is BILLED TWICE: an accepted statement of provider/shop",
    );
    for command in ["show", "accept"] {
        expect(
            &mut network.e2l_command("user", &["statement", command, second]),
            3,
            words,
        );
    }
    Verdicts::default().in_browser(
        network,
        &[(second, "undecided", words), (FIRST, "valid", "every charge")],
    );
    office.does(
        "user",
        &["statement", "accept", second, "--allow", "billed-twice"],
    );

    // A run that is reported late is billed by a correction.
    office.0.now += 1;
    let late = office.0.life("web", 90, 20, &[PROJECT]).split_off(1);
    office.record(late);
    office.does("provider", &["statement", "issue", "provider/web"]);
    office.is_refused("user", &["statement", "accept", "provider/web/2"], words);
}

#[test]
fn lone_voter_stays_unproven_after_another_voter_joins() {
    let mut network = Network::builder().founders(1).create();
    network.start_peer("provider");
    network.run("provider", &["chaincode", "propose", "billing"]);
    let mut user = Newcomer::of(&network, "user", &[]);
    network.run("provider", &["peer", "join", &user.file()]);
    user.start_peer();
    wait_until("the user's peer votes", TIMEOUT, || {
        (network
            .json("provider", &["status", "peer"])
            .to_string()
            .contains("\"user\""))
        .then_some(())
    });
    let tariff = path(&network, "tariff.toml");
    std::fs::write(&tariff, TARIFF).unwrap();
    network.run("provider", &["tariff", "propose", &tariff]);
    wait_until("the user agrees", TIMEOUT, || {
        user.e2l(&["tariff", "agree", "provider/shop"])
            .status
            .success()
            .then_some(())
    });
    let bill = path(&network, "bill.html");
    network.run("provider", &["statement", "issue", "--month", "2026-11"]);
    let words = "NOT proven: only provider";
    wait_until("both peers have signed the bill's block", TIMEOUT, || {
        network.run("provider", &["statement", "show", FIRST, "--out", &bill]);
        let output = network.e2l("provider", &["verify", &bill, "-o", "json"]);
        let verdict: Value = serde_json::from_slice(&output.stdout).ok()?;
        (verdict["signed_by"] == json!(["provider", "user"])).then_some(())
    });
    let mut verdicts = Verdicts::default();
    verdicts.of_file(&network, &bill, 3, words);
    assert_eq!(user.e2l(&["statement", "accept", FIRST]).status.code(), Some(3));
    verdicts.in_browser(&network, &[(FIRST, "undecided", words)]);
    assert!(
        user.e2l(&["statement", "accept", FIRST, "--allow", "issuer-only"])
            .status
            .success()
    );
}

#[test]
fn agree_lists_what_the_version_changes() {
    let office = office(&with_witness());
    let next = TARIFF
        .replace("version = 1", "version = 2")
        .replace("2026-01-01", "2026-02-01")
        .replace("0.105", "0.2");
    office.does(
        "provider",
        &[
            "tariff",
            "propose",
            office.file("next.toml", &next).to_str().unwrap(),
        ],
    );
    for command in [
        &["show", "provider/shop"][..],
        &["agree", "provider/shop", "--version", "2"],
    ] {
        let text = office.does("user", &[&["tariff"], command].concat());
        for change in [
            r#"witnesses is DROPPED; it was ["user"]"#,
            r#"line `Starts`: price changes from "0.105" to "0.2""#,
        ] {
            assert!(text.contains(change), "{text}");
        }
    }
}
