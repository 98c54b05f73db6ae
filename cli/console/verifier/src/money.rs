//! Tariffs and statements.

use crate::page_source::Failure;
use crate::question::milliseconds;
use crate::reading::Desk;
use e2l_billing::contract::{StatementState, logs};
use e2l_billing::{Biller, BillingError, CHAINCODE, Record, TariffName};
use e2l_reader::{EVENTS_CONTRACT, actors_of};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// The list reads an agreed tariff only if each side has written at most this many bytes. That is enough for 400 ordinary statements.
const LISTED_BYTES: u32 = 256 << 10;
/// The list reads an unagreed tariff only if it has at most this many bytes. Any actor can propose many of those.
const LISTED_BYTES_UNAGREED: u32 = 8 << 10;

fn failed(error: BillingError<Failure>) -> Failure {
    match error {
        BillingError::Source(error) => error,
        BillingError::Tariff(why) | BillingError::Question(why) => Failure::NoAnswer(why),
        BillingError::Invalid(why) => Failure::FalseStatement(format!("Do not pay it: {why}.")),
        BillingError::Label(_) => Failure::NoAnswer(error.to_string()),
    }
}

fn biller<'a>(desk: &'a Desk, name: &TariffName) -> Biller<'a, crate::page_source::PageSource> {
    Biller::new(&desk.verifier, EVENTS_CONTRACT, name.clone()).with_shelf(&*desk.shelf)
}

/// Every tariff with its statements; none if the network has no contract for them.
pub async fn bills(desk: &Desk) -> Result<Value, Failure> {
    if desk.verifier.anchor().newest().chaincode(CHAINCODE).is_none() {
        return Ok(json!({ "tariffs": [], "is_deployed": false }));
    }
    let mut tariffs = Vec::new();
    for (name, has_customer) in names(desk).await? {
        let unread = match has_customer {
            true => unread(desk, &name).await?,
            // An actor needs nobody's consent to bill itself, so it can make thousands of such tariffs.
            false => Some(json!({ "tariff": name.to_string(), "issuer": name.issuer, "unread": {} })),
        };
        let shown = match unread {
            Some(unread) => unread,
            None => whole(desk, &name).await?,
        };
        tariffs.push(shown);
    }
    Ok(json!({ "tariffs": tariffs, "is_deployed": true }))
}

/// The names of all tariffs, and for each whether another actor than its issuer is the customer.
async fn names(desk: &Desk) -> Result<BTreeMap<TariffName, bool>, Failure> {
    let mut names = BTreeMap::new();
    for actor in actors_of(desk.verifier.anchor()) {
        let read = desk
            .verifier
            .cached_log(CHAINCODE, &logs::tariffs(&actor), None)
            .await?;
        let read = read.entries.iter();
        for name in
            read.filter_map(|entry| std::str::from_utf8(&entry.value).ok()?.parse::<TariffName>().ok())
        {
            let is_customer = name.issuer != actor;
            *names.entry(name).or_default() |= is_customer;
        }
    }
    Ok(names)
}

/// One tariff with its statements, however much was said about it.
pub async fn one_tariff(desk: &Desk, tariff: &str) -> Result<Value, Failure> {
    let shown = whole(desk, &tariff.parse().map_err(Failure::NoAnswer)?).await?;
    Ok(json!({ "tariffs": [shown], "is_deployed": true }))
}

/// What the list shows in place of a tariff that is too large for it. `None` if the tariff is small.
async fn unread(desk: &Desk, name: &TariffName) -> Result<Option<Value>, Failure> {
    let biller = biller(desk, name);
    let Some(summary) = biller.summary().await? else {
        return Ok(None);
    };
    let most = summary
        .agreed_version()
        .map_or(LISTED_BYTES_UNAGREED, |_| LISTED_BYTES);
    for actor in [&name.issuer, &summary.customer] {
        let bytes = biller.bytes_said_by(actor).await?;
        if bytes > most {
            return Ok(Some(json!({
                "tariff": name.to_string(), "issuer": name.issuer, "customer": summary.customer,
                "unread": { "actor": actor, "bytes": bytes },
            })));
        }
    }
    Ok(None)
}

async fn whole(desk: &Desk, name: &TariffName) -> Result<Value, Failure> {
    let biller = biller(desk, name);
    let record = biller.record().await.map_err(failed)?;
    let mut shown = tariff(&record);
    shown["said"] = said(&record).into();
    Ok(shown)
}

fn tariff(record: &Record) -> Value {
    let exchange = &record.exchange;
    let statements = (1_u32..).zip(&exchange.statements).filter_map(|(number, state)| {
        let (issued, said) = record.issued(number)?;
        Some(json!({
            "number": number, "total": issued.total, "until": milliseconds(issued.until_nano), "issued": milliseconds(said.time_nano),
            "state": standing(state), "corrected_by": record.corrected_by(number),
        }))
    });
    let open = exchange
        .versions
        .last()
        .filter(|newest| !newest.is_agreed && !newest.is_declined && !newest.is_retracted);
    json!({
        "tariff": record.name.to_string(), "issuer": record.name.issuer, "customer": exchange.customer, "currency": exchange.currency,
        "agreed": exchange.agreed_version(), "until": exchange.until_nano.map(milliseconds),
        "open": open.map(|_| exchange.versions.len()), "statements": statements.collect::<Vec<_>>(),
        "excluded": Vec::from_iter(exchange.exclusions.in_force()), "requested": Vec::from_iter(record.requested_exclusions()),
    })
}


/// How far a statement has come.
fn standing(state: &StatementState) -> Value {
    json!({ "accepted": state.is_accepted, "disputed": state.disputed, "cancelled": state.is_cancelled })
}

/// A statement, computed anew, and whether that is what its issuer has put on the ledger. Each line has the runs behind it.
pub async fn statement(desk: &Desk, tariff: &str, number: u32) -> Result<Value, Failure> {
    let name: TariffName = tariff.parse().map_err(Failure::NoAnswer)?;
    let biller = biller(desk, &name);
    let record = biller.record().await.map_err(failed)?;
    let statement = biller.again(&record, number).await.map_err(failed)?;
    let issued = record.issued(number).map(|(issued, _)| issued.clone());
    if issued != statement.issued() || record.not_waited_for(&statement).is_some() {
        return Err(Failure::FalseStatement(format!(
            "Do not pay it. Its issuer has signed another statement than the ledger gives, or has not waited for the collectors. The ledger gives {} {}.",
            statement.total, statement.currency
        )));
    }
    let runs = biller.runs_of(&record, &statement).await.map_err(failed)?;
    let runs = runs.iter().map(|parts| {
        let parts = parts.iter().map(|part| {
            json!({
                "limits": Vec::from_iter(part.limits_in_words().map(|(since, words)| (milliseconds(since), words))),
                "container": part.container, "name": part.name, "quantity": e2l_billing::shortened(&part.quantity(), 6),
                "since": part.time.or(part.run.as_ref().map(|run| run.time)).map(|time| milliseconds(time.from)), "until": part.time.map(|time| milliseconds(time.to)),
            })
        });
        parts.collect::<Vec<_>>()
    });
    Ok(json!({
        "state": record.state(number).map(standing), "statement": statement, "rows": statement.rows(), "notes": statement.notes(),
        "said": said(&record), "runs": runs.collect::<Vec<_>>(),
    }))
}

/// Every message about a tariff and its statements.
fn said(record: &Record) -> Vec<Value> {
    let said = record.said.iter();
    said.map(|said| json!({ "deed": said.deed, "by": said.by.actor, "time": milliseconds(said.time_nano), "tx_id": said.transaction })).collect()
}
