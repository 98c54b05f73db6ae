//! `e2l reconcile` on a bill with planted errors.

use super::{DAY, Office, PROJECT};
use crate::usage::Scene;
use e2l_event::Event;
use e2l_tests::said;
use serde_json::Value;

/// A row of a provider's own bill.
#[derive(Clone)]
struct Row {
    container: String,
    line: String,
    from: i64,
    to: i64,
    quantity: f64,
    price: f64,
    amount: f64,
}

impl Row {
    fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut row = self.clone();
        change(&mut row);
        row.amount = row.quantity * row.price;
        row
    }
}

fn nano(moment: &Value) -> i64 {
    let moment = moment.as_str().unwrap();
    let moment = time::OffsetDateTime::parse(moment, &time::format_description::well_known::Rfc3339).unwrap();
    i64::try_from(moment.unix_timestamp_nanos()).unwrap()
}

/// The statement's runs as a provider's system would bill them.
fn honest_bill(office: &Office, statement: &str) -> Vec<Row> {
    let shown = office.0.network.json("user", &["statement", "show", statement]);
    let mut rows = Vec::new();
    for line in shown["statement"]["lines"].as_array().unwrap() {
        let number = line["number"].to_string();
        let runs = office
            .0
            .network
            .json("user", &["statement", "show", statement, "--line", &number]);
        let price: f64 = line["price"].as_str().unwrap().parse().unwrap();
        for run in runs.as_array().unwrap() {
            let quantity: f64 = run["quantity"].as_str().unwrap().parse().unwrap();
            rows.push(Row {
                container: run["container"].as_str().unwrap().to_owned(),
                line: line["name"].as_str().unwrap().to_owned(),
                from: nano(&run["billed_from"]),
                to: nano(&run["billed_to"]),
                quantity,
                price,
                amount: quantity * price,
            });
        }
    }
    rows
}

fn csv(rows: &[Row], correction: &str) -> String {
    let mut text = "ID,Line,Start,End,Quantity,Price,EUR\r\n".to_owned();
    for row in rows {
        let Row {
            container,
            line,
            from,
            to,
            quantity,
            price,
            amount,
        } = row;
        let moment = |nano: &i64| format!("{}.{:09}", nano / 1_000_000_000, nano % 1_000_000_000);
        text += &format!(
            "{container},{line},{},{},{quantity:.6},{price},{amount:.8}\r\n",
            moment(from),
            moment(to)
        );
    }
    text + correction
}

#[test]
fn ten_errors_of_a_foreign_bill_are_named_and_no_other() {
    let second = 1_000_000_000;
    let mut scene = Scene::set();
    // Times of whole seconds, so that the bill can say them with decimals.
    scene.now -= scene.now % second;
    let days = |days: i64| days * 86_400;
    let mut lives: Vec<Vec<Event>> = (0..7)
        .map(|number| {
            scene.life(
                &format!("run-{number}"),
                days(2) - number * 100,
                days(2) - number * 100 - 50,
                &[PROJECT],
            )
        })
        .collect();
    // Across the beginning of the second statement.
    lives.push(scene.life("across", days(5) + 100, days(5) - 100, &[PROJECT]));
    let mut paused = scene.life("paused", days(1), days(1) - 600, &[PROJECT]);
    let pause = |action: &str, ago: i64| Event {
        facts: None,
        ..scene.at("paused", action, ago, (0, None))
    };
    paused.splice(
        2..2,
        [pause("pause", days(1) - 100), pause("unpause", days(1) - 200)],
    );
    lives.push(paused);
    // The collector was there before.
    let now = scene.now;
    scene.now -= days(20) * second;
    let mut office = Office::set(&[], scene);
    office.0.now = now;
    office.record(lives.concat());

    let day = |ago: i64| e2l_event::Day::of(now - ago * DAY).to_string();
    let version = |version: u32, from: &str, price: &str, more: &str| {
        format!(
            "name = \"r\"\nversion = {version}\ncustomer = \"user\"\ncurrency = \"EUR\"\nfrom = \"{from}\"\nrecorded_by = \"provider\"\n\
             containers = [\"project=shop\"]\n[[lines]]\nname = \"Time\"\nper = \"second\"\nprice = \"{price}\"\npaused = \"0.5\"\n{more}"
        )
    };
    let memory = "[[lines]]\nname = \"Memory\"\nper = \"cpu-second\"\nprice = \"0.0011\"\n";
    for (number, text) in [
        ("1", version(1, &day(15), "0.01", "")),
        ("2", version(2, &day(4), "0.02", memory)),
    ] {
        let file = office.file("tariff.toml", &text);
        office.does("provider", &["tariff", "propose", file.to_str().unwrap()]);
        office.does("user", &["tariff", "agree", "provider/r", "--version", number]);
    }
    let until = ((now / second) - days(5)).to_string();
    office.does("provider", &["statement", "issue", "--until", &until]);
    let late = office.0.life("late", days(6), days(6) - 100, &[PROJECT]);
    office.record(late);
    let until = (now / second).to_string();
    let issued = office.does("provider", &["statement", "issue", "--until", &until]);
    assert!(issued.contains("correction of statement 1, line 1"), "{issued}");

    let rows = honest_bill(&office, "provider/r/2");
    let columns = "container=ID,line=Line,started=Start,ended=End,quantity=Quantity,price=Price,amount=EUR";
    let compare = |text: &str| {
        let bill = office.file("bill.csv", text);
        let arguments = ["--statement", "provider/r/2", "--columns", columns, "-o", "json"];
        office.0.network.e2l(
            "user",
            &[&["reconcile", bill.to_str().unwrap()], &arguments[..]].concat(),
        )
    };
    let correction = ",,,,,,1.00\r\n";
    let honest = compare(&csv(&rows, correction));
    assert!(honest.status.success(), "{}", said(&honest));

    for (header, value, why) in [
        ("BillingCurrency", "KWD", "in `KWD`"),
        ("eur", "9", "several columns"),
    ] {
        let wider = csv(&rows, correction).replace("\r\n", &format!(",{value}\r\n"));
        let text = said(&compare(&wider.replacen(value, header, 1)));
        assert!(text.contains(why), "{text}");
    }

    let fee = compare(&(csv(&rows, correction) + ",,,,,,100.00\r\n"));
    let text = said(&fee);
    assert!(
        fee.status.code() == Some(1) && text.contains("belongs to no run"),
        "{text}"
    );

    let is =
        |row: &Row, name: &str, line: &str| row.container == e2l_tests::made_up_id(name) && row.line == line;
    let mut wrong = Vec::new();
    for row in &rows {
        let changed = match row {
            row if is(row, "run-0", "Time") => row.with(|row| {
                row.to += second;
                row.quantity += 1.0;
            }),
            row if is(row, "run-2", "Time") => row.with(|row| {
                row.from += 3600 * second;
                row.to += 3600 * second;
            }),
            row if is(row, "run-3", "Time") => row.with(|row| {
                row.to += 3600 * second;
                row.quantity += 3600.0;
            }),
            row if is(row, "run-4", "Time") => row.with(|row| row.price = 0.01),
            row if is(row, "across", "Time") => row.with(|row| {
                row.from -= 100 * second;
                row.quantity += 100.0;
            }),
            row if is(row, "paused", "Time") => row.with(|row| row.quantity = 600.0),
            // Each run is rounded.
            row if row.line == "Memory" => {
                let mut row = row.clone();
                row.amount = (row.amount * 100.0).round() / 100.0;
                row
            }
            row => row.clone(),
        };
        wrong.push(changed);
        if is(row, "run-1", "Time") {
            wrong.push(row.clone());
        }
    }
    wrong.push(rows[0].with(|row| row.container = e2l_tests::made_up_id("ghost")));
    let found = compare(&csv(&wrong, ""));
    assert_eq!(found.status.code(), Some(1), "{}", said(&found));
    let found: Value = serde_json::from_slice(&found.stdout).unwrap();
    let mut kinds: Vec<&str> = found
        .as_array()
        .unwrap()
        .iter()
        .map(|one| one["what"].as_str().unwrap())
        .collect();
    kinds.sort_unstable();
    let expected = [
        "clock-change",
        "correction",
        "doubled",
        "invented",
        "longer",
        "outside",
        "pause",
        "price",
        "rounding",
        "time-zone",
    ];
    assert_eq!(kinds, expected, "{found:#}");
}
