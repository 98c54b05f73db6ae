//! `e2l status collectors`: each collector's state, from its newest heartbeat.

use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Listing, Style, Table, sanitise, short_id, stamp};
use crate::session::Session;
use e2l_identity::{EndsIn, unix_now};
use e2l_ledger::event::Event;
use e2l_ledger::event::report::Heartbeat;
use e2l_transport::wire::{CollectorStatus, CollectorsReply};
use serde_json::{Value, json};

const FIELDS: [&str; 23] = [
    "collector",
    "state",
    "alarms",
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
    "selector",
    "statements",
    "certificate_expires",
];

/// The collectors, as a peer reports them.
pub(super) struct Collectors {
    pub table: Table,
    pub objects: Vec<Value>,
    pub notes: Vec<String>,
}

impl Collectors {
    pub async fn read(session: &Session) -> CliResult<Self> {
        describe(&session.client().collectors().await?)
    }
}

/// Runs `e2l status collectors`.
///
/// # Errors
/// No peer answers, or a heartbeat cannot be decoded.
pub async fn run(session: &Session) -> CliResult<()> {
    let Collectors {
        table,
        objects,
        notes,
    } = Collectors::read(session).await?;
    let listing = Listing {
        columns: &FIELDS,
        items: &objects,
        table,
    };
    listing.print(session.format())?;
    notes.iter().for_each(|note| session.note(note));
    Ok(())
}

fn describe(reply: &CollectorsReply) -> CliResult<Collectors> {
    let mut table = Table::new([
        Column::new("COLLECTOR").names().shrink(40),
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
    let (mut alarms, mut expiring, mut limited) = (Vec::new(), Vec::new(), Vec::new());
    for status in &reply.collectors {
        let heartbeat = heartbeat_of(status)?;
        silent += usize::from(status.silent);
        expiring.extend(expiry(status, &heartbeat, unix_now()));
        alarms.extend(heartbeat.alarms.as_ref().map(|alarms| {
            let (alarms, moment) = (sanitise(alarms), stamp(status.heartbeat_time_nano));
            format!("{} said at {moment} UTC: {alarms}", status.member)
        }));
        limited.extend(
            heartbeat
                .selector
                .as_ref()
                .map(|only| format!("{} records only {}", status.member, sanitise(only))),
        );
        table.push(row(status, &heartbeat));
        items.push(item(status, &heartbeat));
    }
    let count = match reply.collectors.len() {
        0 => "no collector has sent a batch yet".to_owned(),
        1 => "1 collector".to_owned(),
        count => format!("{count} collectors"),
    };
    let silent = match silent {
        0 => String::new(),
        silent => format!(", {silent} of them SILENT"),
    };
    let summary = format!(
        "{count}{silent}, at height {}: not verified; `e2l history COLLECTOR` proves a collector's reports",
        reply.height
    );
    Ok(Collectors {
        table,
        objects: items,
        notes: [expiring, limited, vec![summary], alarms].concat(),
    })
}

/// The collectors as JSON objects, with the fields of `e2l status collectors -o json`.
///
/// # Errors
/// As for [`run`].
pub async fn objects(session: &Session) -> CliResult<Vec<Value>> {
    Ok(Collectors::read(session).await?.objects)
}

/// Decodes a collector's newest heartbeat. Returns an empty heartbeat if it has sent none.
fn heartbeat_of(status: &CollectorStatus) -> CliResult<Heartbeat> {
    if status.heartbeat.is_empty() {
        return Ok(Heartbeat::default());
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
    Ok(Heartbeat::from_attributes(&event.attributes))
}

/// Returns a reminder to renew a collector's certificate, if renewal is due. Only then does a heartbeat
/// contain the expiry time.
fn expiry(status: &CollectorStatus, heartbeat: &Heartbeat, now: i64) -> Option<String> {
    let ends = heartbeat.certificate_expires?;
    let when = EndsIn { ends, now };
    Some(format!(
        "the certificate of {} {when}: renew it with `e2l network cert renew`",
        sanitise(&status.member)
    ))
}

fn state(status: &CollectorStatus, heartbeat: &Heartbeat) -> (&'static str, Style) {
    match (status.silent, status.heartbeat.is_empty()) {
        (true, _) => ("silent", Style::Bad),
        // The collector is running, but its heartbeat reports alarms.
        (false, false) if heartbeat.alarms.is_some() => ("degraded", Style::Bad),
        (false, false) => ("heard", Style::Good),
        // The collector has not announced heartbeats yet, or its source is not a container engine.
        (false, true) => ("no heartbeat", Style::Dim),
    }
}

fn row(status: &CollectorStatus, heartbeat: &Heartbeat) -> Vec<Cell> {
    let text = |text: &Option<String>| text.clone().unwrap_or_default();
    let (state, style) = state(status, heartbeat);
    let count = |count: Option<u64>| count.map_or_else(String::new, |count| count.to_string());
    let lag = heartbeat
        .lag_ms
        .map_or_else(String::new, |lag| format!("{lag} ms"));
    let clocks = match (heartbeat.engine_ahead_ms, heartbeat.peers_ahead_ms) {
        (Some(engine), Some(peers)) => format!("{engine:+}, {peers:+} ms"),
        _ => String::new(),
    };
    vec![
        Cell::from(status.member.clone()),
        Cell::new(state, style),
        Cell::new(stamp(status.last_time_nano), Style::Dim),
        Cell::from(status.last_batch.to_string()),
        Cell::from(count(heartbeat.spooled)),
        Cell::from(lag),
        Cell::from(clocks),
        Cell::from(count(heartbeat.gaps)),
        Cell::from(text(&heartbeat.version)),
        Cell::new(code(&text(&heartbeat.component)), Style::Dim),
        Cell::new(short_id(&text(&heartbeat.executable)), Style::Dim),
        Cell::from(text(&heartbeat.source)),
    ]
}

/// Shortens a collector component's digest. Any other text is returned unchanged.
fn code(component: &str) -> &str {
    match component.parse::<e2l_ledger::Digest>() {
        Ok(_) => short_id(component),
        Err(_) => component,
    }
}

fn item(status: &CollectorStatus, heartbeat: &Heartbeat) -> Value {
    json!({
        "collector": status.member,
        "state": state(status, heartbeat).0,
        "alarms": heartbeat.alarms,
        "incarnation": status.incarnation,
        "last_batch": status.last_batch,
        "last_height": status.last_height,
        "last_time_nano": status.last_time_nano,
        "heartbeat_time_nano": Some(status.heartbeat_time_nano).filter(|time| *time > 0),
        "every_s": heartbeat.every_s,
        "spooled": heartbeat.spooled,
        "lag_ms": heartbeat.lag_ms,
        "engine_ahead_ms": heartbeat.engine_ahead_ms,
        "peers_ahead_ms": heartbeat.peers_ahead_ms,
        "gaps": heartbeat.gaps,
        "inferred": heartbeat.inferred,
        "started_nano": heartbeat.started_nano,
        "version": heartbeat.version,
        "component": heartbeat.component,
        "executable": heartbeat.executable,
        "source": heartbeat.source,
        "selector": heartbeat.selector,
        "statements": status.statements,
        "certificate_expires": heartbeat.certificate_expires,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_that_does_not_see_what_happens_is_not_just_heard() {
        let of = |silent, heartbeat: &'static [u8], alarms: &str| {
            let status = CollectorStatus {
                silent,
                heartbeat: heartbeat.into(),
                ..CollectorStatus::default()
            };
            let heartbeat = Heartbeat {
                alarms: (!alarms.is_empty()).then(|| alarms.to_owned()),
                ..Heartbeat::default()
            };
            state(&status, &heartbeat).0
        };
        assert_eq!(of(false, b"x", ""), "heard");
        assert_eq!(of(false, b"x", "the engine hangs"), "degraded");
        assert_eq!(of(true, b"x", "the engine hangs"), "silent");
        assert_eq!(of(false, b"", ""), "no heartbeat");
    }
}
