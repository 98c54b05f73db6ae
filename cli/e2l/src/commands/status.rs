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
    // Defer any error from this part. It must not hide the comparison of the peers, which explains why a peer
    // does not answer.
    let rest = async {
        let incidents = incidents::objects(session, 0).await?.len();
        let evidence = session.verifier()?.evidence().await?.len();
        if session.format() != Format::Table {
            let collectors = collectors::objects(session).await?;
            let listing = Listing {
                columns: &["peers", "collectors", "incidents", "evidence"],
                items: &[
                    json!({"peers": answers, "collectors": collectors, "incidents": incidents, "evidence": evidence}),
                ],
                table: Table::new([]),
            };
            return listing.print_one(session.format());
        }
        writeln!(std::io::stdout())?;
        collectors::run(session).await?;
        session.note(&match (incidents, evidence) {
            (0, 0) => "no incidents, and no evidence against anybody".to_owned(),
            _ => format!(
                "incidents: {incidents}, see `e2l status incidents`; pieces of evidence: {evidence}, see `e2l status evidence`"
            ),
        });
        Ok(())
    };
    if session.format() == Format::Table {
        peers::print(session, &answers)?;
    }
    let shown = rest.await;
    peers::judge(&answers, session).and(shown)
}
