//! Properties of statements, on random tariffs, versions and runs.
//!
//! The runs are on a real ledger. The tariffs' messages are not, because each would take a block.

use super::random::{any_versions, simulated_year};
use super::{DAY, with};
use e2l_billing::contract::{Extra, Message, TariffAction};
use e2l_billing::{
    BilledRuns, Coverage, Draft, Exact, Fate, Fetcher, Pricing, Record, Statement, Until, parse_exact,
};
use e2l_client::LedgerClient;
use e2l_event::Day;
use e2l_ledger::{Digest, Domain, LogEntry, Member, Provenance, Role};
use e2l_reader::{RecordingSource, Verifier};
use e2l_tests::Members;
use e2l_usage::{EVENTS_CONTRACT, Gathered, Gatherer, Interval, Key, Question};
use serde_json::{Value, json};
use std::sync::Arc;

/// The recorded runs, and the messages about one tariff.
#[derive(Clone)]
struct Ledger<'a> {
    verifier: &'a Verifier<RecordingSource<LedgerClient>>,
    /// The height of the last event, and the time of all messages.
    height: u64,
    now: i64,
    messages: Vec<LogEntry>,
}

impl Ledger<'_> {
    /// Appends a message, and returns its digest.
    fn say(&mut self, actor: &str, deed: TariffAction) -> String {
        let (issuer, tariff) = ("provider".to_owned(), "shop".to_owned());
        let value = serde_json::to_vec(&Message { issuer, tariff, deed }).unwrap();
        let digest = Domain::Value.hash(&value).to_string();
        let sender = Member {
            actor: actor.to_owned(),
            role: Role::Admin,
            name: "admin".to_owned(),
        };
        let provenance = Provenance {
            transaction: Digest::ZERO,
            sender: Arc::new(sender),
            height: self.height + 1,
            index: 0,
            block_time_nano: self.now,
        };
        let position = self.messages.len() as u64;
        self.messages.push(LogEntry {
            position,
            provenance,
            value,
        });
        digest
    }

    /// A copy in which these versions are agreed, numbered in their order.
    fn agreeing(&self, versions: &[Value]) -> Self {
        let mut ledger = self.clone();
        for (version, tariff) in (1..).zip(versions) {
            let tariff = serde_json::from_value(with(tariff, json!({ "version": version }))).unwrap();
            let digest = ledger.say("provider", TariffAction::Propose(tariff));
            ledger.say("user", TariffAction::Agree { version, digest });
        }
        ledger
    }

    fn record(&self) -> Record {
        let record = Record::of("provider/shop".parse().unwrap(), &self.messages, self.height).unwrap();
        assert_eq!(
            record.said.len(),
            self.messages.len(),
            "a message breaks the rules"
        );
        record
    }

    /// Issues the next statement, with a credit, and checks that its rows add up.
    async fn issue(&mut self, until: i64) -> Statement {
        let record = self.record();
        let credit = Extra {
            text: "Credit".to_owned(),
            amount: "-3".to_owned(),
        };
        let draft = Draft::new(&record, Until::Moment(until), vec![credit]);
        let fetcher = Fetcher::new(self.verifier, record.name.clone(), None);
        let evidence = fetcher.draft(&record, &draft).await.unwrap();
        let pricing = Pricing::of(&evidence);
        let statement = pricing.statement();
        let (rows, taxes) = (statement.rows(), &statement.taxes);
        let net = sum(rows
            .iter()
            .map(|row| &row.amount)
            .filter(|amount| !amount.is_empty()));
        assert_eq!(net, sum([&statement.net]));
        assert_eq!(
            net + sum(taxes.iter().map(|tax| &tax.amount)),
            sum([&statement.total])
        );
        assert_eq!(
            sum(statement.services.iter().map(|one| &one.amount)),
            sum([&statement.proven_sum()])
        );
        for (line, runs) in statement
            .lines
            .iter()
            .zip(pricing.runs())
            .filter(|(line, _)| line.name != "fee")
        {
            assert_eq!(
                runs.iter().map(|run| &run.exact).sum::<Exact>(),
                sum([&line.quantity]),
                "{line:?}"
            );
        }
        self.say("provider", TariffAction::Issue(statement.issued().unwrap()));
        statement
    }

    /// The run time within `period` that statements bill or will bill, and the rest, in nanoseconds.
    async fn billed_and_unbilled(&self, usage: &Gathered, period: Interval) -> [u128; 2] {
        let (record, mut billed, mut sums) = (self.record(), BilledRuns::default(), [0; 2]);
        let fetcher = Fetcher::new(self.verifier, record.name.clone(), None);
        fetcher
            .add_billed_runs(&record, period, &mut billed)
            .await
            .unwrap();
        let coverage = Coverage::of(&[record], self.verifier.anchor());
        for container in &usage.containers {
            for (fate, nano) in billed.fates(
                &coverage,
                (container, usage.watch(container)),
                &usage.life(container),
                period,
            ) {
                sums[usize::from(!matches!(fate, Fate::Billed | Fate::Due))] += u128::from(nano);
            }
        }
        sums
    }
}

fn sum<'a>(numbers: impl IntoIterator<Item = &'a String>) -> Exact {
    let number = |text: &String| parse_exact(text).unwrap_or_else(|| text.parse().unwrap());
    numbers.into_iter().map(number).sum()
}

/// Returns whether a host's size has limited one of the tariff's lines.
async fn check_tariff(
    empty: &Ledger<'_>,
    random: &mut fastrand::Rng,
    (usage, ran): (&Gathered, u128),
) -> bool {
    let now = empty.now;
    let (zone, rule, currency) = random
        .choice([
            ("UTC", "UTC0", "EUR"),
            ("Asia/Tokyo", "JST-9", "JPY"),
            ("Europe/Berlin", "CET-1CEST,M3.5.0,M10.5.0/3", "KWD"),
        ])
        .unwrap();
    let mut versions = any_versions(random, ("shop", zone, currency), now);
    versions
        .iter_mut()
        .for_each(|version| version["time_zone_rule"] = rule.into());
    let whole = empty.agreeing(&versions).issue(now).await;

    let (mut ledger, cut) = (empty.agreeing(&versions), now - random.i64(1..380 * DAY));
    let parts = [ledger.issue(cut).await, ledger.issue(now).await];
    let lines = || parts.iter().flat_map(|part| &part.lines);
    assert_eq!(
        sum(lines().map(|line| &line.exact)),
        sum(whole.lines.iter().map(|line| &line.exact))
    );
    let unit = parse_exact(&format!(
        "1{}",
        "0".repeat(whole.total.split('.').nth(1).map_or(0, str::len))
    ))
    .unwrap()
    .recip();
    for name in whole.lines.iter().map(|line| &line.name) {
        let [cut, whole] = [Vec::from_iter(lines()), Vec::from_iter(&whole.lines)].map(|lines| {
            sum(lines
                .into_iter()
                .filter(|line| line.name == *name)
                .map(|line| &line.amount))
        });
        assert!(
            &cut - &whole <= unit && &whole - &cut <= unit,
            "line {name}: {cut} and {whole}"
        );
    }

    let from = Day::of(now - random.i64(1..390) * DAY).to_string();
    let place = versions.partition_point(|version| version["from"].as_str() <= Some(&from));
    if versions[place - 1]["from"] != from {
        let mut more = versions.clone();
        more.insert(place, with(&versions[place - 1], json!({ "from": from })));
        let same = empty.agreeing(&more).issue(now).await;
        assert_eq!(
            (
                &same.net,
                same.sums()
                    .into_iter()
                    .map(|row| (row.text, row.amount))
                    .collect::<Vec<_>>()
            ),
            (
                &whole.net,
                whole
                    .sums()
                    .into_iter()
                    .map(|row| (row.text, row.amount))
                    .collect()
            )
        );
    }

    let by_second = |version: &Value| {
        let line = json!({ "name": "time", "per": "second", "price": "1", "of": version["lines"][1]["of"] });
        with(version, json!({ "lines": [line] }))
    };
    let mut ledger = empty.agreeing(&Vec::from_iter(versions.iter().map(by_second)));
    let first = ledger.issue(cut).await;
    let [billed, unbilled] = ledger.billed_and_unbilled(usage, Interval::new(0, now)).await;
    let seconds = sum(first
        .lines
        .iter()
        .chain(&ledger.issue(now).await.lines)
        .map(|line| &line.quantity));
    assert_eq!(
        (seconds, billed + unbilled),
        (sum([&e2l_usage::decimal(billed, 9)]), ran)
    );
    whole.lines.iter().any(|line| line.above_hosts.is_some())
}

#[test]
fn sums_depend_neither_on_cuts_nor_on_idle_versions_and_everything_adds_up() {
    let mut random = fastrand::Rng::with_seed(83);
    let office = simulated_year(&mut random);
    let members = Members::of(&office.0.network).unwrap();
    let (height, now) = (office.height(), office.0.now);
    office.0.runtime.block_on(async {
        let source = RecordingSource::new(members.reader("provider").unwrap());
        let verifier = Verifier::new(source, Arc::new(members.anchor()));
        let question = Question {
            period: Interval::new(0, now),
            of: None,
            recorded_by: None,
            sum_by: None,
        };
        let gatherer = Gatherer::new(&verifier, EVENTS_CONTRACT, None);
        let lines = gatherer.gather(question).await.unwrap().usage(&Key::Host).lines();
        let ran = lines.iter().map(|line| line.measured.run.most).sum();
        let usage = gatherer.gather(question).await.unwrap();
        let empty = Ledger {
            verifier: &verifier,
            height,
            now,
            messages: Vec::new(),
        };
        let mut limited = 0;
        for _ in 0..25 {
            limited += usize::from(check_tariff(&empty, &mut random, (&usage, ran)).await);
        }
        assert!(limited >= 10, "only {limited} tariffs have met the host's size");
    });
}
