//! `e2l status incidents`: damage to a peer's own records.

use super::peers::Answer;
use crate::error::CliResult;
use crate::output::{Cell, Column, Listing, Style, Table, quoted, stamp};
use crate::session::Session;
use e2l_client::LedgerClient;
use e2l_transport::wire::{self, IncidentsRequest};
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Arguments of `e2l status incidents`.
#[derive(Debug, Clone, clap::Args)]
pub struct IncidentsArgs {
    /// Show only the newest N incidents; 0 shows all
    #[arg(long, value_name = "N", default_value_t = 100)]
    pub limit: u32,
}

const FIELDS: [&str; 9] = [
    "found_nano",
    "what",
    "height",
    "last_height",
    "found_by",
    "why",
    "quarantined",
    "repaired_from",
    "repaired_nano",
];

fn object(incident: &wire::Incident) -> Value {
    json!({
        "found_nano": incident.found_nano,
        "what": incident.what,
        "height": incident.height,
        "last_height": incident.last_height,
        "found_by": incident.found_by,
        "why": incident.why,
        "quarantined": incident.quarantined,
        "repaired_from": Some(&incident.repaired_from).filter(|actor| !actor.is_empty()),
        "repaired_nano": Some(incident.repaired_nano).filter(|time| *time > 0),
    })
}

/// Returns the newest `limit` incidents as JSON objects; 0 means all.
///
/// # Errors
/// No peer answers.
pub async fn objects(session: &Session, limit: u32) -> CliResult<Vec<Value>> {
    let (incidents, _) = read(session.client(), limit).await?;
    Ok(incidents.iter().map(object).collect())
}

/// Counts the incidents of each peer that has answered with its status. Peers do not share their incidents.
pub(super) async fn count_by_actor(
    session: &Session,
    answers: &[Answer],
) -> CliResult<BTreeMap<String, usize>> {
    let client = session.current_client().await?;
    let mut counts = BTreeMap::new();
    for answer in answers {
        if let Answer::Status(status) = answer
            && let Some(peer) = client.only(&status.actor)
        {
            counts.insert(status.actor.clone(), read(&peer, 0).await?.0.len());
        }
    }
    Ok(counts)
}

/// Runs the command.
///
/// # Errors
/// No peer answers.
pub async fn run(session: &Session, args: &IncidentsArgs) -> CliResult<()> {
    // Each peer has its own incidents, and the client fails over if the preferred peer is down. So find out
    // which peer answers, and then ask only that peer.
    let actor = session.status().await?.actor;
    let peer = session.client().only(&actor);
    let (incidents, more) = read(peer.as_ref().unwrap_or(session.client()), args.limit).await?;
    let mut table = Table::new([
        Column::new("FOUND (UTC)"),
        Column::new("DAMAGED").shrink(10),
        Column::new("BY").optional(2),
        Column::new("WHY").shrink(24),
        Column::new("KEPT").right().optional(1),
        Column::new("REPAIRED").shrink(16),
    ]);
    let mut items: Vec<Value> = Vec::new();
    for incident in &incidents {
        let repaired = match incident.repaired_from.as_str() {
            "" => Cell::new("not yet", Style::Bad),
            actor => Cell::from(format!("from {actor}, {}", stamp(incident.repaired_nano))),
        };
        table.push(vec![
            Cell::new(stamp(incident.found_nano), Style::Dim),
            Cell::from(incident.what.clone()),
            Cell::from(incident.found_by.clone()),
            Cell::from(incident.why.clone()),
            Cell::from(format!("{} records", incident.quarantined)),
            repaired,
        ]);
        items.push(object(incident));
    }
    let listing = Listing {
        columns: &FIELDS,
        items: &items,
        table,
    };
    listing.print(session.format())?;
    let older = if more {
        "; there are older ones (--limit 0)"
    } else {
        ""
    };
    let actor = quoted(actor);
    session.note(&match incidents.len() {
        0 => format!("{actor}'s peer has found no damage"),
        1 => format!("1 incident at {actor}'s peer{older}; `-o json` has the whole text"),
        count => format!("{count} incidents at {actor}'s peer{older}; `-o json` has the whole texts"),
    });
    Ok(())
}

/// The newest incidents, oldest first, and whether there are more. A `limit` of 0 means all.
async fn read(client: &LedgerClient, limit: u32) -> CliResult<(Vec<wire::Incident>, bool)> {
    let (mut pages, mut before, mut count) = (Vec::new(), String::new(), 0);
    loop {
        let left = if limit == 0 { 0 } else { limit - count };
        let request = IncidentsRequest { limit: left, before };
        let reply = client.incidents(request).await?;
        count += u32::try_from(reply.incidents.len()).unwrap_or(u32::MAX);
        pages.push(reply.incidents);
        before = reply.before;
        let full = limit > 0 && count >= limit;
        if before.is_empty() || full {
            let incidents = pages.into_iter().rev().flatten().collect();
            return Ok((incidents, !before.is_empty()));
        }
    }
}
