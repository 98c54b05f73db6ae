//! Answers questions about tariffs and their statements.

use crate::page_source::{Failure, PageSource};
use crate::session::{Session, milliseconds};
use e2l_billing::contract::{Exchange, TariffAction, logs};
use e2l_billing::{
    Biller, BillingError, CHAINCODE, Record, State, TariffMessage, TariffName, deed_in_words,
    sort_by_container,
};
use e2l_reader::actors_of;
use e2l_usage::EVENTS_CONTRACT;
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};

/// Size limit for the list of tariffs: an agreed tariff is read only if the issuer's and the customer's
/// messages each have at most this many bytes. That is enough for 400 ordinary statements.
const LISTED_BYTES: u32 = 256 << 10;
/// Like [`LISTED_BYTES`], for a tariff without an agreed version. This limit is lower because any actor can
/// propose many tariffs.
const LISTED_BYTES_UNAGREED: u32 = 8 << 10;

/// Converts a billing error into the failure that the page shows.
pub fn failed(error: BillingError<Failure>) -> Failure {
    match error {
        BillingError::Source(error) => error,
        BillingError::Invalid(why) => Failure::FalseStatement(format!("Do not pay it: {why}.")),
        _ => Failure::NoAnswer(error.to_string()),
    }
}

/// Returns the [`Biller`] of one tariff.
pub fn biller<'a>(session: &'a Session, name: &TariffName) -> Biller<'a, PageSource> {
    Biller::new(&session.verifier, EVENTS_CONTRACT, name.clone()).with_shelf(&*session.shelf)
}

/// Lists every tariff with its statements. The list is empty if the billing contract is not deployed.
pub async fn bills(session: &Session) -> Result<Value, Failure> {
    if session.verifier.anchor().newest().chaincode(CHAINCODE).is_none() {
        return Ok(json!({ "tariffs": [], "is_deployed": false }));
    }
    let mut tariffs = Vec::new();
    for (name, has_customer) in names(session).await? {
        let unread = match has_customer {
            true => unread(session, &name).await?,
            // An actor needs nobody's consent to bill itself, so it can create thousands of such tariffs.
            // List them without reading them.
            false => Some(json!({ "tariff": name.to_string(), "issuer": name.issuer, "unread": {} })),
        };
        let shown = match unread {
            Some(unread) => unread,
            None => whole(session, &name).await?,
        };
        tariffs.push(shown);
    }
    Ok(json!({ "tariffs": tariffs, "is_deployed": true, "viewer": session.viewer }))
}

/// Returns the names of all tariffs, each with whether its customer differs from its issuer.
async fn names(session: &Session) -> Result<BTreeMap<TariffName, bool>, Failure> {
    let mut names = BTreeMap::new();
    for actor in actors_of(session.verifier.anchor()) {
        for name in names_of(session, &actor).await? {
            let is_customer = name.issuer != actor;
            *names.entry(name).or_default() |= is_customer;
        }
    }
    Ok(names)
}

/// Returns the names of the tariffs that an actor issues or pays.
pub async fn names_of(session: &Session, actor: &str) -> Result<BTreeSet<TariffName>, Failure> {
    let read = session
        .verifier
        .cached_log(CHAINCODE, &logs::tariffs(actor), None)
        .await?;
    Ok(read
        .entries
        .iter()
        .filter_map(|entry| std::str::from_utf8(&entry.value).ok()?.parse().ok())
        .collect())
}

/// Returns one tariff with its statements, regardless of the size of its messages.
pub async fn one_tariff(session: &Session, tariff: &str) -> Result<Value, Failure> {
    let shown = whole(session, &tariff.parse().map_err(Failure::NoAnswer)?).await?;
    Ok(json!({ "tariffs": [shown], "is_deployed": true, "viewer": session.viewer }))
}

/// If a tariff is too large to be read for the list of tariffs, returns a placeholder entry for it. Otherwise
/// returns `None`.
async fn unread(session: &Session, name: &TariffName) -> Result<Option<Value>, Failure> {
    let biller = biller(session, name);
    let Some(summary) = biller.summary().await? else {
        return Ok(None);
    };
    let most = summary
        .agreed_version()
        .map_or(LISTED_BYTES_UNAGREED, |_| LISTED_BYTES);
    for actor in [&name.issuer, &summary.customer] {
        let bytes = biller.message_bytes_of(actor).await?;
        if bytes > most {
            return Ok(Some(json!({
                "tariff": name.to_string(), "issuer": name.issuer, "customer": summary.customer,
                "unread": { "actor": actor, "bytes": bytes },
            })));
        }
    }
    Ok(None)
}

async fn whole(session: &Session, name: &TariffName) -> Result<Value, Failure> {
    let biller = biller(session, name);
    let record = biller.record().await.map_err(failed)?;
    let mut shown = tariff(&record);
    shown["said"] = record.said.iter().map(said).collect();
    Ok(shown)
}

fn tariff(record: &Record) -> Value {
    let exchange = &record.exchange;
    let statements = (1..).map_while(|number| {
        let (issued, said) = record.issued(number)?;
        Some(json!({
            "number": number, "total": issued.total, "until": milliseconds(issued.until_nano), "issued": milliseconds(said.time_nano),
            "state": state(record, number), "corrected_by": record.corrected_by(number),
        }))
    });
    json!({
        "tariff": record.name.to_string(), "issuer": record.name.issuer, "customer": exchange.customer, "currency": exchange.currency,
        "agreed": exchange.agreed_version(), "until": exchange.until_nano.map(milliseconds),
        "open": open_version(exchange), "statements": statements.collect::<Vec<_>>(),
        "excluded": Vec::from_iter(exchange.exclusions.in_force()), "requested": Vec::from_iter(record.requested_exclusions()),
    })
}

/// Returns the number of the tariff version that awaits the customer's answer, if any.
pub fn open_version(exchange: &Exchange) -> Option<usize> {
    let newest = exchange.versions.last()?;
    (!newest.is_agreed && !newest.is_declined && !newest.is_retracted).then_some(exchange.versions.len())
}

/// Returns a statement's state, in the words of `e2l statement list`.
pub fn state(record: &Record, number: u32) -> Option<String> {
    record.state_of(number).as_ref().map(State::to_string)
}

/// Returns the last dispute of each disputed line, followed by its answers, as pairs of actor and text.
fn disputes(record: &Record, number: u32) -> BTreeMap<u32, Vec<(&str, &str)>> {
    let mut disputes = BTreeMap::<_, Vec<_>>::new();
    for said in record.messages_about(number) {
        match &said.deed {
            TariffAction::Dispute { line, reason, .. } => {
                drop(disputes.insert(*line, vec![(said.by.actor.as_str(), reason.as_str())]))
            }
            TariffAction::Answer { line, text, .. } => {
                disputes.entry(*line).or_default().push((&said.by.actor, text))
            }
            _ => {}
        }
    }
    disputes.retain(|line, _| {
        record
            .state(number)
            .is_some_and(|state| state.disputed.contains(line))
    });
    disputes
}

/// Recomputes a statement from the ledger, and returns it with the runs behind each line. Fails if the issuer
/// has signed a different statement.
pub async fn statement(session: &Session, tariff: &str, number: u32) -> Result<Value, Failure> {
    let name: TariffName = tariff.parse().map_err(Failure::NoAnswer)?;
    let biller = biller(session, &name);
    let record = biller.record().await.map_err(failed)?;
    let statement = biller.again(&record, number).await.map_err(failed)?;
    let issued = record.issued(number).map(|(issued, _)| issued.clone());
    if issued != statement.issued() || record.unawaited_collector(&statement).is_some() {
        return Err(Failure::FalseStatement(format!(
            "Do not pay it. Its issuer has signed other amounts, or has not waited for the collectors. The events and the tariff come to {} {}.",
            statement.total, statement.currency
        )));
    }
    let mut runs = biller.runs_of(&record, &statement).await.map_err(failed)?;
    runs.iter_mut().for_each(|parts| sort_by_container(parts));
    let runs = runs.iter().map(|parts| {
        let parts = parts.iter().map(|part| {
            // If the line charges per start or per container, `part.time` is `None`. Then show the time of
            // the whole run.
            let time = part.time.or(part.run.as_ref().map(|run| run.time));
            json!({
                "limits": Vec::from_iter(part.limits_in_words().into_iter().map(|(since, words)| (milliseconds(since), words))),
                "basis": part.basis,
                "container": part.container, "name": part.name, "quantity": e2l_billing::shortened(&part.quantity(), 6),
                "since": time.map(|time| milliseconds(time.from)), "until": time.map(|time| milliseconds(time.to)), "exit_code": part.exit_code(),
            })
        });
        parts.collect::<Vec<_>>()
    });
    Ok(json!({
        "state": state(&record, number), "statement": statement, "period": statement.period_in_words(), "viewer": session.viewer,
        "rows": statement.rows(), "sums": statement.sums(), "notes": statement.notes(), "disputes": disputes(&record, number),
        "services": Vec::from_iter(statement.services.iter().map(|one| (one.group.to_string(), &one.amount))),
        "said": Vec::from_iter(record.messages_about(number).map(said)), "runs": runs.collect::<Vec<_>>(),
    }))
}

fn said(said: &TariffMessage) -> Value {
    json!({
        "deed": said.deed, "words": deed_in_words(&said.deed), "by": said.by.actor, "time": milliseconds(said.time_nano),
        "tx_id": said.transaction,
    })
}
