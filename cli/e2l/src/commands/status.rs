//! `e2l status`: the health of peers and collectors, as the peers report it.

pub mod collectors;
mod evidence;
pub mod incidents;
pub mod peers;
mod storage;
mod verdict;
mod view;

use crate::commands::portal::health;
use crate::error::CliResult;
use crate::output::{Format, Listing, Table, Terminal};
use crate::session::Session;
use serde_json::json;
use std::collections::BTreeMap;
use std::io::Write;
use verdict::Verdict;

/// Arguments of `e2l status`.
#[derive(Debug, Clone, clap::Args)]
#[command(disable_help_subcommand = true)]
pub struct StatusArgs {
    /// The part to show. Without it, the overview is shown.
    #[command(subcommand)]
    part: Option<Part>,
}

#[derive(Debug, Clone, clap::Subcommand)]
enum Part {
    /// Compare all peers' heights and headers
    ///
    /// Exit code 1 if two peers contradict each other, 2 if one does not answer.
    Peers,
    /// Show one peer's heights, leader, roots and alarms
    Peer,
    /// Show each collector's last report, spool, clock and gaps
    Collectors,
    /// Show the ledger's size on a peer's disk, and when the disk will be full
    Storage,
    /// List the damage that a peer has found in its database, and the repairs
    Incidents(incidents::IncidentsArgs),
    /// List the members that have signed contradictory messages
    Evidence(evidence::EvidenceArgs),
}

/// Runs the command.
///
/// # Errors
/// A peer does not answer, or two contradict each other.
pub async fn run(session: &Session, args: &StatusArgs) -> CliResult<()> {
    match &args.part {
        None => overview(session).await,
        Some(Part::Peers) => peers::every(session).await,
        Some(Part::Peer) => peers::one(session).await,
        Some(Part::Collectors) => collectors::run(session).await,
        Some(Part::Storage) => storage::run(session).await,
        Some(Part::Incidents(args)) => incidents::run(session, args).await,
        Some(Part::Evidence(args)) => evidence::run(session, args).await,
    }
}

/// Shows a verdict, all peers and collectors, and counts incidents and evidence. The exit code is that of `status
/// peers`.
async fn overview(session: &Session) -> CliResult<()> {
    let answers = peers::ask_all(session).await;
    // A part that fails must not hide the comparison of the peers, which says why each does not answer.
    let (incidents, evidence, collectors) = futures::join!(
        incidents::count_by_actor(session, &answers),
        async { CliResult::Ok(session.verifier()?.evidence().await?.len()) },
        collectors::Collectors::read(session),
    );
    let objects = collectors.as_ref().ok().map(|collectors| &*collectors.objects);
    let verdict = Verdict::of(
        &answers,
        objects,
        evidence.as_ref().ok().copied(),
        health::fault(session),
    );
    if session.format() == Format::Table {
        // People read the overview, also from a pipe or a mail. The subcommands have every column.
        let terminal = Terminal::stdout();
        let terminal = Terminal {
            width: terminal.width.or(Some(80)),
            ..terminal
        };
        let ((style, line), peers) = (verdict.line(), peers::overview(&answers).render(terminal));
        write!(
            std::io::stdout(),
            "{}\n\n{peers}",
            terminal.paint(style, &terminal.wrap(&line, "  "))
        )?;
        if let Ok(collectors) = &collectors {
            write!(std::io::stdout(), "\n{}", collectors.table.render(terminal))?;
            collectors.notes.iter().for_each(|note| session.note(note));
        }
        if let (Ok(incidents), Ok(evidence)) = (&incidents, &evidence) {
            note_findings(session, incidents, *evidence);
        }
    } else {
        let listing = Listing {
            columns: &["peers", "collectors", "incidents", "evidence", "verdict"],
            items: &[json!({
                "verdict": verdict,
                "peers": answers,
                "collectors": objects,
                "incidents": incidents.as_ref().ok(),
                "evidence": evidence.as_ref().ok(),
            })],
            table: Table::new([]),
        };
        listing.print_one(session.format())?;
    }
    peers::judge(&answers, session)
        .and(collectors)
        .and(incidents)
        .and(evidence)
        .map(drop)
}

fn note_findings(session: &Session, incidents: &BTreeMap<String, usize>, evidence: usize) {
    let damaged = Vec::from_iter(incidents.iter().filter(|(_, count)| **count > 0));
    for (actor, count) in &damaged {
        session.note(&format!(
            "incidents of {actor}'s peer: {count}; see `e2l status incidents --actor {actor}`"
        ));
    }
    if evidence > 0 {
        session.note(&format!(
            "pieces of evidence: {evidence}; see `e2l status evidence`"
        ));
    }
}
