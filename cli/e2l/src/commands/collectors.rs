//! `e2l collectors`: who watches the engines, and how each is.

use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Listing, Style, Table, sanitise, short_id, stamp};
use crate::session::Session;
use e2l_client::wire::CollectorStatus;
use e2l_identity::{EndsIn, unix_now};
use e2l_ledger::event::Event;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Attribute of a heartbeat that says what keeps the collector from recording what happens.
const TROUBLES: &str = "troubles";

const FIELDS: [&str; 22] = [
    "collector",
    "state",
    "troubles",
    "incarnation",
    "last_batch",
    "last_height",
    "last_time_nano",
    "heartbeat_time_nano",
    "every_s",
    "spooled",
    "lag_ms",
    "engine_ahead_ms",
    "peers_ahead_ms",
    "gaps",
    "inferred",
    "started_nano",
    "version",
    "component",
    "executable",
    "source",
    "statements",
    "certificate_expires",
];

/// Runs the command.
///
/// # Errors
/// No peer answers, or it answers what cannot be read.
pub async fn run(session: &Session) -> CliResult<()> {
    let reply = session.client().collectors().await?;
    let mut table = Table::new([
        Column::new("COLLECTOR"),
        Column::new("STATE"),
        Column::new("HEARD LAST (UTC)"),
        Column::new("BATCH").right().optional(4),
        Column::new("WAITING").right().optional(8),
        Column::new("LAG").right().optional(6),
        Column::new("ENGINE, PEERS CLOCK").right().optional(3),
        Column::new("GAPS").right(),
        Column::new("VERSION").optional(5),
        Column::new("RECORDS BY").optional(2),
        Column::new("EXECUTABLE").optional(1),
        Column::new("SOURCE").shrink(12).optional(7),
    ]);
    let (mut items, mut silent): (Vec<Value>, usize) = (Vec::new(), 0);
    let (mut troubles, mut expiring) = (Vec::new(), Vec::new());
    for status in &reply.collectors {
        let said = said(status)?;
        silent += usize::from(status.silent);
        expiring.extend(expiry(status, &said, unix_now()));
        troubles.extend(said.get(TROUBLES).filter(|said| !said.is_empty()).map(|said| {
            let (said, moment) = (sanitise(said), stamp(status.heartbeat_time_nano));
            format!("{} said at {moment} UTC: {said}", status.member)
        }));
        table.push(row(status, &said));
        items.push(item(status, &said));
    }
    let listing = Listing {
        columns: &FIELDS,
        items: &items,
        table,
    };
    listing.print(session.format())?;
    expiring.iter().for_each(|note| session.note(note));
    let count = match reply.collectors.len() {
        0 => "no collector has brought anything yet".to_owned(),
        1 => "1 collector".to_owned(),
        count => format!("{count} collectors"),
    };
    let silent = match silent {
        0 => String::new(),
        silent => format!(", {silent} of them SILENT"),
    };
    session.note(&format!(
        "{count}{silent}, at height {}: this peer's word; `e2l history COLLECTOR` proves what one said",
        reply.height
    ));
    troubles.iter().for_each(|trouble| session.note(trouble));
    Ok(())
}

/// The collectors as JSON objects, with the fields of `e2l collectors -o json`.
///
/// # Errors
/// As for [`run`].
pub async fn objects(session: &Session) -> CliResult<Vec<Value>> {
    let reply = session.client().collectors().await?;
    let object = |status: &CollectorStatus| Ok(item(status, &said(status)?));
    reply.collectors.iter().map(object).collect()
}

/// Attributes of the newest heartbeat; none if there is none.
fn said(status: &CollectorStatus) -> CliResult<BTreeMap<String, String>> {
    if status.heartbeat.is_empty() {
        return Ok(BTreeMap::new());
    }
    let event = Event::decode(&status.heartbeat).map_err(|error| {
        CliError::refused(
            format!(
                "the peer's answer about {} cannot be read: {error}",
                status.member
            ),
            "ask another actor's peer with --actor NAME; upgrade e2l if the peer is newer",
        )
    })?;
    Ok(event.attributes)
}

/// What there is to say of a collector's certificate: it says itself when that should be replaced.
fn expiry(status: &CollectorStatus, said: &BTreeMap<String, String>, now: i64) -> Option<String> {
    let ends = said.get("certificate_expires")?.parse().ok()?;
    let when = EndsIn { ends, now };
    Some(format!(
        "the certificate of {} {when}: renew it with `e2l cert renew`",
        sanitise(&status.member)
    ))
}

fn state(status: &CollectorStatus, said: &BTreeMap<String, String>) -> (&'static str, Style) {
    let is_troubled = said.get(TROUBLES).is_some_and(|troubles| !troubles.is_empty());
    match (status.silent, status.heartbeat.is_empty()) {
        (true, _) => ("silent", Style::Bad),
        // It is there, and does not see all that happens.
        (false, false) if is_troubled => ("in trouble", Style::Bad),
        (false, false) => ("heard", Style::Good),
        // It has promised none yet, or its source is no engine.
        (false, true) => ("no heartbeat", Style::Dim),
    }
}

fn row(status: &CollectorStatus, said: &BTreeMap<String, String>) -> Vec<Cell> {
    let text = |name: &str| said.get(name).map_or("", String::as_str);
    let (state, style) = state(status, said);
    let number = |name: &str| text(name).parse::<i64>().ok();
    let lag = number("lag_ms").map_or_else(String::new, |lag| format!("{lag} ms"));
    let clocks = match (number("engine_ahead_ms"), number("peers_ahead_ms")) {
        (Some(engine), Some(peers)) => format!("{engine:+}, {peers:+} ms"),
        _ => String::new(),
    };
    vec![
        Cell::from(status.member.clone()),
        Cell::new(state, style),
        Cell::new(stamp(status.last_time_nano), Style::Dim),
        Cell::from(status.last_batch.to_string()),
        Cell::from(text("spooled").to_owned()),
        Cell::from(lag),
        Cell::from(clocks),
        Cell::from(text("gaps").to_owned()),
        Cell::from(text("version").to_owned()),
        Cell::new(code(text("component")), Style::Dim),
        Cell::new(short_id(text("executable")), Style::Dim),
        Cell::from(text("source").to_owned()),
    ]
}

/// A component's digest, shortened, or what stands in its place.
fn code(component: &str) -> &str {
    match component.parse::<e2l_ledger::Digest>() {
        Ok(_) => short_id(component),
        Err(_) => component,
    }
}

fn item(status: &CollectorStatus, said: &BTreeMap<String, String>) -> Value {
    let text = |name: &str| said.get(name).filter(|text| !text.is_empty());
    let number = |name: &str| text(name).and_then(|text| text.parse::<i64>().ok());
    json!({
        "collector": status.member,
        "state": state(status, said).0,
        "troubles": text(TROUBLES),
        "incarnation": status.incarnation,
        "last_batch": status.last_batch,
        "last_height": status.last_height,
        "last_time_nano": status.last_time_nano,
        "heartbeat_time_nano": Some(status.heartbeat_time_nano).filter(|time| *time > 0),
        "every_s": number("every_s"),
        "spooled": number("spooled"),
        "lag_ms": number("lag_ms"),
        "engine_ahead_ms": number("engine_ahead_ms"),
        "peers_ahead_ms": number("peers_ahead_ms"),
        "gaps": number("gaps"),
        "inferred": number("inferred"),
        "started_nano": number("started_nano"),
        "version": text("version"),
        "component": text("component"),
        "executable": text("executable"),
        "source": text("source"),
        "statements": status.statements,
        "certificate_expires": number("certificate_expires"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_that_does_not_see_what_happens_is_not_just_heard() {
        let of = |silent, heartbeat: &'static [u8], troubles: &str| {
            let status = CollectorStatus {
                silent,
                heartbeat: heartbeat.into(),
                ..CollectorStatus::default()
            };
            let said = BTreeMap::from([(TROUBLES.to_owned(), troubles.to_owned())]);
            state(&status, &said).0
        };
        assert_eq!(of(false, b"x", ""), "heard");
        assert_eq!(of(false, b"x", "the engine hangs"), "in trouble");
        assert_eq!(of(true, b"x", "the engine hangs"), "silent");
        assert_eq!(of(false, b"", ""), "no heartbeat");
    }
}
