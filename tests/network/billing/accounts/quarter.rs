//! Three months of forty customers. Two are replayed, and the third runs on two real engines.

use super::Provider;
use crate::billing::console::{Console, use_console};
use e2l_billing::{Exact, StatementFile, parse_exact};
use e2l_tests::{CollectorProcess, PrivateEngine, TIMEOUT, made_up_id, run_python, wait_until};
use jiff::{Timestamp, tz::TimeZone};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Stdio;

const CUSTOMERS: usize = 40;
const CHANGES_PLAN: usize = 1;
const LEAVES: usize = 2;
const SELLS: usize = 3;
const BUYS: usize = 4;
const JOINS: usize = 39;
const SECOND: i64 = 1_000_000_000;

/// One of a customer's texts, which no other customer's bill may have.
fn word(kind: &str, customer: usize) -> String {
    format!("{kind}-{customer:02}x")
}

/// Who has a project on a day.
fn holder(project: usize, day: (i32, i32)) -> Option<usize> {
    match project {
        JOINS if day < (1, 10) => None,
        LEAVES if day >= (1, 20) => None,
        SELLS if day >= (1, 12) => Some(BUYS),
        own => Some(own),
    }
}

struct Company {
    provider: Provider,
    /// The lines of two recordings, each with its time.
    recordings: [Vec<(i64, String)>; 2],
    /// The containers' ids, each with its customer.
    ids: BTreeMap<String, usize>,
}

impl Company {
    fn nano(&self, month: i32, day: i32) -> i64 {
        let start = TimeZone::UTC.to_timestamp(self.provider.day(month, day).into());
        start.unwrap().as_second() * SECOND
    }

    fn run(&mut self, project: usize, name: &str, from: i64, to: i64) {
        let attributes = json!({ "name": name, "image": "alpine", "com.docker.compose.project": word("project", project) });
        for (action, nano) in [
            ("create", from - 1),
            ("start", from),
            ("die", to),
            ("destroy", to + 1),
        ] {
            let actor = json!({ "ID": made_up_id(name), "Attributes": attributes });
            let event = json!({ "Type": "container", "Action": action, "Actor": actor, "scope": "local", "timeNano": nano });
            self.recordings[project % 2].push((nano, format!("{event}\n")));
        }
    }

    /// Adds a month's jobs to the recordings, and replays them up to its end.
    fn replay(&mut self, month: i32) {
        for (project, day) in
            (0..CUSTOMERS).flat_map(|project| [2, 8, 13, 17, 22, 27].map(|day| (project, day)))
        {
            if let Some(customer) = holder(project, (month, day)) {
                let (name, from) = (
                    format!("{}-{project}-{month}-{day}", word("job", customer)),
                    self.nano(month, day) + SECOND,
                );
                self.run(project, &name, from, from + (project as i64 + 1) * 61_234_567_891);
                self.ids.insert(made_up_id(&name), customer);
            }
        }
        let end = self.nano(month + 1, 1);
        for (lines, number) in self.recordings.iter_mut().zip(3..) {
            // A replay's open runs count up to its last event.
            let actor = json!({ "ID": made_up_id(&format!("{number}-{month}")), "Attributes": { "image": "alpine" } });
            lines.push((
                end,
                format!(
                    "{}\n",
                    json!({ "Type": "container", "Action": "create", "Actor": actor, "timeNano": end })
                ),
            ));
            lines.sort();
            let text = String::from_iter(
                lines
                    .iter()
                    .filter(|(nano, _)| *nano <= end)
                    .map(|(_, line)| &**line),
            );
            let source = format!("replay:{}", self.provider.file(&format!("{number}.jsonl"), text));
            let mut collector = self
                .provider
                .network
                .collector(number, &["--source", &source, "--exit-when-done"]);
            assert!(collector.wait().unwrap().success());
        }
    }

    fn month_end(&self, end: &str) -> String {
        format!(
            "statement issue --all --until {end} --out {}",
            self.provider.path("bills").display()
        )
    }

    fn bills(&self) -> Vec<PathBuf> {
        let files = std::fs::read_dir(self.provider.path("bills"))
            .into_iter()
            .flatten();
        let files = files.map(|entry| entry.unwrap().path());
        files
            .filter(|path| path.extension().is_some_and(|ending| ending == "html"))
            .collect()
    }

    /// The first month-end is killed while it writes, and then started twice at once.
    fn interrupted_month_end(&self) {
        let command = self.month_end(&self.provider.day(1, 1).to_string());
        let start = || {
            let mut command = self
                .provider
                .network
                .e2l_command("provider", &Vec::from_iter(command.split(' ')));
            command
                .stdout(Stdio::null())
                .stderr(Stdio::piped())
                .spawn()
                .unwrap()
        };
        let mut killed = start();
        while self.bills().is_empty() && killed.try_wait().unwrap().is_none() {
            std::thread::yield_now();
        }
        killed.kill().unwrap();
        killed.wait().unwrap();
        for run in [start(), start()] {
            let output = run.wait_with_output().unwrap();
            assert!(output.status.success(), "{}", e2l_tests::said(&output));
        }
    }

    /// Returns a bill's statement, after checking that its file says nothing about another customer.
    fn private_statement(&self, bill: &Path) -> Value {
        let page = std::fs::read_to_string(bill).unwrap();
        let file = StatementFile::parse(&page).unwrap().unwrap();
        let mut proofs = Vec::new();
        file.answers().unwrap().write_pieces(&mut proofs).unwrap();
        let text = page.split_once("<template").unwrap().0.to_owned()
            + &String::from_utf8_lossy(&proofs)
            + &serde_json::to_string(&(&file.statement, &file.buyer)).unwrap();
        let own = (0..CUSTOMERS)
            .find(|customer| word("handle", *customer) == file.statement.customer)
            .unwrap();
        let others = (0..CUSTOMERS).filter(|other| *other != own);
        let words =
            others.flat_map(|other| ["handle", "project", "job", "Person"].map(|kind| word(kind, other)));
        let ids = self
            .ids
            .iter()
            .filter(|(_, customer)| **customer != own)
            .map(|(id, _)| id.clone());
        let is_bought = |secret: &String| own == BUYS && *secret == word("project", SELLS);
        let leaks = Vec::from_iter(
            words
                .chain(ids)
                .filter(|secret| text.contains(secret) && !is_bought(secret)),
        );
        assert_eq!(leaks, [""; 0], "{}", bill.display());
        assert!(
            text.contains(&word("Person", own)) && !text.contains(".sock"),
            "{}",
            bill.display()
        );
        serde_json::to_value(file.statement).unwrap()
    }
}

fn three_months(voters: usize, test: &str) -> Option<Company> {
    let engines = [PrivateEngine::start(test)?, PrivateEngine::start(test)?];
    let mut company = Company {
        provider: Provider::start(voters),
        recordings: Default::default(),
        ids: BTreeMap::new(),
    };
    // These two outlast the first month, and one of them the sale of its project.
    for (project, name) in [(0, word("job", 0)), (SELLS, "sold-while-it-runs".to_owned())] {
        company.run(project, &name, company.nano(0, 20), company.nano(1, 15));
    }
    company.replay(0);
    let provider = &company.provider;
    provider.says(&format!("tariff publish {}", provider.plan("basic", 2, "0.002")));
    let rows = (0..JOINS).map(|customer| {
        let [handle, project, name] = ["handle", "project", "Person"].map(|kind| word(kind, customer));
        format!("{handle},basic,{project},{},{name}\n", provider.first)
    });
    let sheet = provider.file(
        "customers.csv",
        "customer,plan,projects,from,name\n".to_owned() + &String::from_iter(rows),
    );
    assert!(
        provider
            .says(&format!("customer import {sheet}"))
            .contains("39 new")
    );
    provider.is_refused(
        &format!("tariff publish {}", provider.plan("basic", 3, "1")),
        "30 days' notice",
    );
    company.interrupted_month_end();
    assert_eq!(company.bills().len(), 39);

    let [changes, leaves, sells, buys, joins] =
        [CHANGES_PLAN, LEAVES, SELLS, BUYS, JOINS].map(|one| word("handle", one));
    let ([sold, new], name) = (
        [SELLS, JOINS].map(|one| word("project", one)),
        word("Person", JOINS),
    );
    let day = |day| provider.day(1, day);
    for command in [
        format!(
            "add {joins} --plan basic --project {new} --name {name} --from {}",
            day(10)
        ),
        format!("change {changes} --plan pro --from {}", day(15)),
        format!("end {leaves} {}", day(20)),
        format!("change {sells} --remove {sold} --from {}", day(12)),
        format!("change {buys} --project {sold} --from {}", day(12)),
        format!("credit {buys} 1.50 Welcome"),
    ] {
        provider.says(&format!("customer {command}"));
    }
    provider.is_refused(&format!("customer erase {leaves}"), "last bill");
    company.replay(1);
    let provider = &company.provider;
    provider.says("statement draft --all");
    provider.says(&company.month_end(&provider.day(2, 1).to_string()));
    assert!(
        provider
            .says(&format!("customer erase {leaves}"))
            .contains(&format!("provider/{leaves}/2"))
    );
    let kept = String::from_utf8_lossy(&std::fs::read(provider.customers_file()).unwrap()).into_owned();
    assert!(kept.contains(&word("Person", SELLS)) && !kept.contains(&word("Person", LEAVES)));

    let mut collectors = Vec::new();
    for (engine, number) in engines.iter().zip(1..) {
        provider
            .network
            .configure_collector(number, |text| format!("heartbeat_every_s = 1\n{text}"));
        collectors.push(CollectorProcess::of_engine(
            &provider.network,
            number,
            &engine.socket(),
        ));
        for customer in [0, 4 + number] {
            let (name, label) = (
                word("job", customer),
                format!("com.docker.compose.project={}", word("project", customer)),
            );
            let id = engine.run(&[
                "run",
                "-d",
                "--name",
                &name,
                "--label",
                &label,
                engine.image(),
                "sleep",
                "1",
            ]);
            engine.run(&["wait", &id]);
            company.ids.insert(id, customer);
        }
    }
    let end = format!("{:.0}", Timestamp::now() + jiff::SignedDuration::from_secs(1));
    wait_until("both collectors have reported", TIMEOUT, || {
        (provider.tries(&company.month_end(&end)).0 == Some(0)).then_some(())
    });
    assert_books_agree(&company, &end);
    Some(company)
}

/// The second verifier gets every amount, and the bills together have the usage and the journal's totals.
fn assert_books_agree(company: &Company, end: &str) {
    let (provider, mut files) = (&company.provider, company.bills());
    assert_eq!(files.len(), 39 + 40 + 39);
    let statements = Vec::from_iter(files.iter().map(|bill| company.private_statement(bill)));
    files.insert(0, provider.path("genesis.json"));
    let (code, said) = run_python("bill.py", &Vec::from_iter(files.iter().map(PathBuf::as_path)));
    assert_eq!(code, Some(0), "{said}");

    let exact = |value: &Value| parse_exact(value.as_str().unwrap()).unwrap();
    let lines = statements
        .iter()
        .flat_map(|statement| statement["lines"].as_array().unwrap());
    let billed: Exact = lines
        .filter(|line| line["per"] == "second")
        .map(|line| exact(&line["quantity"]))
        .sum();
    let usage = provider.json(&format!(
        "usage --by project --since {} --until {end}",
        provider.first
    ));
    let used = usage
        .as_array()
        .unwrap()
        .iter()
        .map(|group| exact(&group["run_seconds"]));
    assert_eq!(billed, used.sum());

    let journal = std::fs::read_to_string(provider.path("bills/journal.csv")).unwrap();
    let totals = journal
        .lines()
        .skip(1)
        .map(|row| parse_exact(row.rsplit(',').next().unwrap()).unwrap());
    assert_eq!(
        totals.sum::<Exact>(),
        statements
            .iter()
            .map(|statement| exact(&statement["total"]))
            .sum()
    );
    assert_eq!(
        provider.json("statement list --all").as_array().unwrap().len(),
        statements.len()
    );
}

#[test]
fn a_provider_alone_bills_forty_customers_for_three_months() {
    let Some(company) = three_months(1, "a_provider_alone_bills_forty_customers_for_three_months") else {
        return;
    };
    let console = Console::of(&company.provider.network, "provider", &[]);
    use_console(&console, &["customers", "39"]);
}

#[test]
#[ignore = "long"]
fn three_voters_bill_forty_customers_for_three_months() {
    three_months(3, "three_voters_bill_forty_customers_for_three_months");
}
