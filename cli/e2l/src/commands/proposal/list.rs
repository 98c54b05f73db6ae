//! `e2l proposal list`.

use super::read::{listed, record};
use super::show::{awaited, view};
use crate::error::CliResult;
use crate::output::{Cell, Column, Listing, Style, Table};
use crate::session::Session;

/// How many closed governance proposals are shown without `--all`. Each is fetched whole, and can have 64 KB.
const NEWEST_CLOSED: usize = 10;

const FIELDS: [&str; 9] = [
    "id",
    "status",
    "changes",
    "proposer",
    "approved_by",
    "rejected_by",
    "awaits",
    "expires_at",
    "note",
];

/// Joins a proposal's changes for a table cell. The number of changes comes first, because a narrow column
/// shows only the first change.
fn summary(changes: &[String]) -> String {
    match changes {
        [only] => only.clone(),
        several => format!("{} changes: {}", several.len(), several.join("; ")),
    }
}

pub(super) async fn list(session: &Session, all: bool) -> CliResult<()> {
    let (ids, block) = listed(session, if all { usize::MAX } else { NEWEST_CLOSED }).await?;
    session.current_config().await?;
    let mut table = Table::new([
        Column::new("PROPOSAL"),
        Column::new("STATUS"),
        Column::new("CHANGES").shrink(24),
        Column::new("PROPOSED BY").shrink(8).optional(1),
        Column::new("APPROVED BY").shrink(8).optional(2),
        Column::new("WAITS FOR").shrink(18),
    ]);
    let mut items = Vec::new();
    let height = block.header.height;
    for id in &ids {
        let (record, _) = record(session, id).await?;
        let approved = record.votes.iter().filter(|(_, vote)| vote.approves);
        let approved: Vec<&str> = approved.map(|(actor, _)| actor.as_str()).collect();
        let changes = record
            .proposal
            .changes
            .iter()
            .map(|proposed| proposed.change.to_string());
        let style = if record.is_open(height) {
            Style::Accent
        } else {
            Style::Dim
        };
        table.push(vec![
            Cell::new(id.to_string().get(..12).unwrap_or_default(), Style::Bold),
            Cell::new(record.status_at(height), style),
            summary(&changes.collect::<Vec<_>>()).into(),
            record.proposer.to_string().into(),
            approved.join(" ").into(),
            awaited(session, &record, height).unwrap_or_default().into(),
        ]);
        items.push(view(session, id, &record, height));
    }
    let listing = Listing {
        columns: &FIELDS,
        items: &items,
        table,
    };
    listing.print(session.format())?;
    session.note(&format!("as of height {height}, proven against the genesis"));
    Ok(())
}
