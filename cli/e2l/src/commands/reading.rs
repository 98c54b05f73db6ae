//! `e2l customer reading`: hands in and lists readings of what no container engine reports (docs/spec/readings.md).

mod fields;
mod import;
mod record;
mod send;
mod show;
mod warnings;

pub use record::record;
pub use warnings::kind_in_words;

use crate::commands::events::moment;
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_ledger::Role;
use e2l_ledger::event::labels::OWNER;
use e2l_portal::NewReading;
use std::path::PathBuf;

/// Subcommands of `e2l customer reading`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum ReadingCommand {
    /// Hand in one reading for an owner
    ///
    /// A level, such as a volume's size, is billed by time. A counter, such as traffic, is billed by its increase. A reading
    /// cannot be changed or removed.
    #[command(group = clap::ArgGroup::new("owner").args(["project", "label"]).required(true))]
    Add(AddArgs),
    /// Hand in the readings of a CSV file; a bad row stops all
    ///
    /// The columns are project (or e2l.owner=VALUE in it), name and value, and optionally resource, kind (level or counter),
    /// time and holds, written as for `e2l customer reading add`. Rows with a time count once, however often they are imported. A file
    /// has at most 50,000 rows.
    Import {
        /// The file, or - for standard input
        #[arg(value_name = "FILE.csv")]
        file: PathBuf,
    },
    /// List the newest reading of each series, verified against the genesis
    List(ListArgs),
}

/// The options that name an owner.
#[derive(Debug, Clone, clap::Args)]
struct OwnerArgs {
    /// The owner is this Compose project, Swarm stack or Kubernetes namespace
    #[arg(long, value_name = "NAME", conflicts_with = "label")]
    project: Option<String>,
    /// The owner is this value of the label e2l.owner
    #[arg(long, value_name = "VALUE")]
    label: Option<String>,
}

impl OwnerArgs {
    fn owner(&self) -> Option<String> {
        let label = self.label.as_ref().map(|value| format!("label:{OWNER}={value}"));
        label.or(self.project.as_deref().map(e2l_customers::owner))
    }
}

/// Arguments of `e2l customer reading add`.
#[derive(Debug, Clone, clap::Args)]
pub struct AddArgs {
    /// The name by which a plan's line bills it, such as volume
    name: String,
    /// Bytes with a unit, such as 12.5GB, 300MiB or 0B; or a whole number of items
    #[arg(allow_negative_numbers = true)]
    value: String,
    #[command(flatten)]
    owner: OwnerArgs,
    /// The thing that was read, if the owner has several. It is on the ledger for ever, so name no person
    #[arg(long, value_name = "NAME")]
    resource: Option<String>,
    /// It is a running total, whose increase is billed. A lower value is a reset
    #[arg(long, conflicts_with = "holds")]
    counter: bool,
    /// When it was read, such as 2026-12-01T06:00Z or 2h; in UTC unless it names a zone [default: now]
    #[arg(long, value_name = "MOMENT")]
    at: Option<String>,
    /// How long a level holds unless it is renewed; at most 32d [default: 2d]
    #[arg(long, value_name = "DURATION")]
    holds: Option<String>,
}

/// Arguments of `e2l customer reading list`.
#[derive(Debug, Clone, clap::Args)]
pub struct ListArgs {
    #[command(flatten)]
    owner: OwnerArgs,
    /// Only series with a reading since this time, such as 2026-12-01 or 2h
    #[arg(long, value_name = "MOMENT", value_parser = moment, default_value = "32d")]
    since: i64,
    /// Only what this actor has handed in [default: all]
    #[arg(long, value_name = "ACTOR")]
    recorded_by: Option<String>,
}

impl ReadingCommand {
    /// Returns the role whose key the subcommand needs.
    pub fn role(&self) -> Role {
        match self {
            Self::List(_) => Role::Client,
            _ => Role::Finance,
        }
    }
}

/// Runs a subcommand of `e2l customer reading`.
///
/// # Errors
/// A reading is not valid, the ledger refuses it, or no peer answers.
pub async fn run(session: &Session, command: &ReadingCommand) -> CliResult<()> {
    match command {
        ReadingCommand::Add(args) => add(session, args).await,
        ReadingCommand::Import { file } => import::run(session, file).await,
        ReadingCommand::List(args) => show::list(session, args).await,
    }
}

async fn add(session: &Session, args: &AddArgs) -> CliResult<()> {
    let reading = NewReading {
        project: args.owner.owner().unwrap_or_default(),
        name: args.name.clone(),
        value: args.value.clone(),
        resource: args.resource.clone(),
        kind: args.counter.then(|| "counter".to_owned()),
        time: args.at.clone(),
        holds: args.holds.clone(),
    };
    let done = record(session, vec![(1, reading)], unix_now_nano()).await?;
    let done = done.map_err(|faults| {
        let why = String::from_iter(faults.into_values());
        CliError::refused(quoted(why), "correct it; nothing was recorded")
    })?;
    show::added(session, &done)
}
