//! A statement is changed in every way that leaves it well formed, and its issuer signs that: none that says anything false is accepted.

use crate::kept;
use e2l_billing::contract::logs::exchange;
use e2l_billing::contract::{Message, TariffAction};
use e2l_billing::{CHAINCODE, Record, Statement, TariffName};
use e2l_ledger::LogEntry;
use e2l_query::Reader;
use e2l_reader::Verifier;
use fastrand::Rng;
use futures::executor::block_on;
use serde_json::{Value, json};

/// Without `E2L_CHANGES`. scripts/test-long.sh tries 100,000.
const CHANGES: usize = 400;

/// All places of a value that hold no list and no object.
fn leaves(value: &Value, at: String, found: &mut Vec<String>) {
    match value {
        Value::Object(fields) => fields
            .iter()
            .for_each(|(name, field)| leaves(field, format!("{at}/{name}"), found)),
        Value::Array(items) => items
            .iter()
            .enumerate()
            .for_each(|(number, item)| leaves(item, format!("{at}/{number}"), found)),
        _ => found.push(at),
    }
}

/// All lists with anything in them.
fn lists(value: &Value, at: String, found: &mut Vec<String>) {
    match value {
        Value::Object(fields) => fields
            .iter()
            .for_each(|(name, field)| lists(field, format!("{at}/{name}"), found)),
        Value::Array(items) if !items.is_empty() => {
            for (number, item) in items.iter().enumerate() {
                lists(item, format!("{at}/{number}"), found);
            }
            found.push(at);
        }
        _ => {}
    }
}

/// Another value of the same form.
fn other(value: &Value, random: &mut Rng) -> Value {
    match value {
        Value::Bool(value) => (!value).into(),
        Value::Number(number) => {
            let number = number.as_i64().unwrap();
            json!(number + [-1, 1, 1000, -number][random.usize(..4)])
        }
        Value::String(text) => {
            let digits: Vec<usize> = text
                .char_indices()
                .filter(|(_, c)| c.is_ascii_digit())
                .map(|(at, _)| at)
                .collect();
            match (digits.is_empty(), random.u8(..4)) {
                (false, 0..=2) => {
                    let at = digits[random.usize(..digits.len())];
                    let mut text = text.clone();
                    text.replace_range(at..=at, &random.u8(..10).to_string());
                    json!(text)
                }
                _ => json!(format!("{text}0")),
            }
        }
        other => other.clone(),
    }
}

/// One change of what the statement says.
fn change(statement: &mut Value, random: &mut Rng) {
    let mut places = Vec::new();
    if random.u8(..10) == 0 {
        lists(statement, String::new(), &mut places);
        let place = &places[random.usize(..places.len())];
        let list = statement.pointer_mut(place).unwrap().as_array_mut().unwrap();
        let at = random.usize(..list.len());
        match random.u8(..3) {
            0 => drop(list.remove(at)),
            1 => list.push(list[at].clone()),
            _ => list.swap(0, at),
        }
        return;
    }
    leaves(statement, String::new(), &mut places);
    let place = &places[random.usize(..places.len())];
    let leaf = statement.pointer_mut(place).unwrap();
    *leaf = other(leaf, random);
}

/// Billionths of an amount.
fn billionths(amount: &str) -> i128 {
    let (whole, fraction) = amount.split_once('.').unwrap_or((amount, ""));
    format!("{whole}{fraction:0<9}").parse().unwrap()
}

/// Whether a statement says what the ledger gives. Its issuer may choose two things: amounts that are not computed from the ledger, such as credits,
/// which change the total; and the height, if the ledger gives the same for both heights.
fn is_true(shown: &Statement, honest: &Statement) -> bool {
    let lines = shown.lines.iter().map(|line| billionths(&line.amount));
    let extras = shown.extras.iter().map(|extra| billionths(&extra.amount));
    let same = Statement {
        extras: honest.extras.clone(),
        total: honest.total.clone(),
        height: honest.height,
        ..shown.clone()
    };
    let rounding = billionths(&shown.total) - lines.chain(extras).sum::<i128>();
    same == *honest && rounding.abs() < billionths("0.01")
}

/// The ledger's record of the tariff, had the issuer signed this statement instead of its own.
fn record_with(
    honest: &[LogEntry],
    statement: &Statement,
    (name, height): (&TariffName, u64),
) -> Option<Record> {
    let issued = statement.issued()?;
    let mut entries = honest.to_vec();
    for entry in &mut entries {
        let mut message: Message = serde_json::from_slice(&entry.value).unwrap();
        if let TariffAction::Issue(own) = &mut message.deed {
            *own = issued.clone();
            entry.value = serde_json::to_vec(&message).unwrap();
        }
    }
    Some(Record::of(name.clone(), &entries, height).unwrap())
}

#[test]
fn no_statement_that_says_anything_false_is_accepted() {
    let html = kept::read("bill/bill.html");
    let issued = kept::verify(&html, "bill").expect("the honest one is valid");
    assert_eq!(issued.issued.unwrap().by.to_string(), "provider/admin/admin");

    let file = kept::parse(&html);
    let verifier = Verifier::new(file.answers().unwrap(), kept::anchor("bill"));
    let name: TariffName = "provider/shop".parse().unwrap();
    let log = exchange(&name.issuer, &name.name);
    let read = block_on(verifier.log(CHAINCODE, &log)).unwrap();
    let height = read.block.header.height;
    let reader = Reader {
        verifier: &verifier,
        cache: None,
        recorded_by: None,
        viewer: "user",
    };
    let mut forged = file.clone();
    let honest = serde_json::to_value(&file.statement).unwrap();
    let changes = std::env::var("E2L_CHANGES").map_or(CHANGES, |count| count.parse().unwrap());
    let (mut random, mut tried, mut accepted) = (Rng::with_seed(7), 0, 0);
    while tried < changes {
        let mut changed = honest.clone();
        for _ in 0..random.usize(1..3) {
            change(&mut changed, &mut random);
        }
        // What has not the form of a statement is no attempt.
        let Ok(shown) = serde_json::from_value::<Statement>(changed) else {
            continue;
        };
        let Some(record) = record_with(&read.entries, &shown, (&name, height)) else {
            continue;
        };
        if shown == file.statement {
            continue;
        }
        tried += 1;
        forged.statement = shown.clone();
        if block_on(reader.confirm(&record, &forged, height)).is_ok_and(|(verdict, ..)| !verdict.is_false()) {
            accepted += 1;
            assert!(is_true(&shown, &file.statement), "accepted: {shown:?}");
        }
    }
    println!("{tried} changed statements, each signed anew: {accepted} accepted, which say nothing false");
}

#[test]
fn record_with_an_unknown_message_asks_for_an_upgrade() {
    let file = kept::parse(&kept::read("bill/bill.html"));
    let verifier = Verifier::new(file.answers().unwrap(), kept::anchor("bill"));
    let mut entries = block_on(verifier.log(CHAINCODE, &exchange("provider", "shop")))
        .unwrap()
        .entries;
    let message =
        json!({ "issuer": "provider", "tariff": "shop", "deed": { "discount": { "percent": 50 } } });
    entries[1].value = message.to_string().into_bytes();
    let error = Record::of("provider/shop".parse().unwrap(), &entries, 99).unwrap_err();
    assert!(
        error.contains("this release cannot read") && error.contains("discount"),
        "{error}"
    );
}
