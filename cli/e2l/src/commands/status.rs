//! `e2l status`: the health of peers and collectors, as the peers report it.

pub mod collectors;
mod evidence;
pub mod incidents;
pub mod peers;
mod storage;
mod view;

use crate::error::CliResult;
use crate::output::{Format, Listing, Table};
use crate::session::Session;
use serde_json::json;
use std::collections::BTreeMap;
use std::io::Write;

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

/// Shows all peers and collectors, and counts incidents and evidence. The exit code is that of `status
/// peers`.
async fn overview(session: &Session) -> CliResult<()> {
    let answers = peers::ask_all(session).await;
    let incidents = incidents::count_by_actor(session, &answers).await;
    let evidence = async { CliResult::Ok(session.verifier()?.evidence().await?.len()) }.await;
    // A part that fails must not hide the comparison of the peers, which says why each does not answer.
    let shown = if session.format() == Format::Table {
        peers::print(session, &answers)?;
        writeln!(std::io::stdout())?;
        let shown = collectors::run(session).await;
        if let (Ok(incidents), Ok(evidence)) = (&incidents, &evidence) {
            note_findings(session, incidents, *evidence);
        }
        shown
    } else {
        let collectors = collectors::objects(session).await;
        let listing = Listing {
            columns: &["peers", "collectors", "incidents", "evidence"],
            items: &[json!({
                "peers": answers,
                "collectors": collectors.as_ref().ok(),
                "incidents": incidents.as_ref().ok(),
                "evidence": evidence.as_ref().ok(),
            })],
            table: Table::new([]),
        };
        listing.print_one(session.format())?;
        collectors.map(drop)
    };
    peers::judge(&answers, session)
        .and(shown)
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
    } else if damaged.is_empty() {
        session.note("the peers that answer have no incidents, and there is no evidence against anybody");
    }
}
