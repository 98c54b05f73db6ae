//! `e2l portal outbox`.

use crate::error::{CliError, CliResult};
use crate::output::{Format, Listing, Style, Table, Terminal, quoted, sanitise, stamp};
use crate::session::Session;
use e2l_reader::rfc3339;
use serde_json::json;
use std::io::Write;

const COLUMNS: [&str; 7] = [
    "id", "channel", "customer", "type", "created", "failures", "error",
];

pub fn run(session: &Session, retry: bool, dismiss: Option<&str>) -> CliResult<()> {
    let mut file = session.customers()?;
    if let Some(id) = dismiss
        && !file.settle(id)?
    {
        return Err(CliError::refused(
            format!("no message `{}` waits", quoted(id)),
            "`e2l portal outbox` lists them",
        ));
    }
    if retry {
        file.retry_all()?;
        session.note("the portal tries these again within a minute");
    }
    let (mut waiting, terminal) = (file.undelivered()?, Terminal::stdout());
    waiting.sort_by_key(|one| one.created);
    if session.format() != Format::Table {
        let items = Vec::from_iter(waiting.iter().map(|one| {
            json!({
                "id": one.id, "channel": one.channel.as_str(), "customer": one.handle, "type": one.notice.kind(),
                "created": rfc3339(one.created), "failures": one.failures, "error": one.error,
            })
        }));
        return Listing {
            columns: &COLUMNS,
            items: &items,
            table: Table::new([]),
        }
        .print(session.format());
    }
    if waiting.is_empty() {
        session.note("no mail and no webhook waits");
    }
    for one in waiting {
        let title = format!(
            "{} {} for {}",
            one.channel.as_str(),
            one.notice.kind(),
            one.handle
        );
        let state = match &one.error {
            Some(error) => format!("failures: {}, the last: {error}", one.failures),
            None => "waits for its turn, or for a backup: `e2l doctor` checks those".to_owned(),
        };
        let details = format!(
            "  {}, since {:.16} UTC\n  {}",
            one.id,
            stamp(one.created),
            sanitise(&state)
        );
        writeln!(
            std::io::stdout(),
            "{}\n{}",
            terminal.paint(Style::Bold, &title),
            terminal.wrap(&details, "    ")
        )?;
    }
    Ok(())
}
