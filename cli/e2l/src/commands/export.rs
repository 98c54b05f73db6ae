//! `e2l export`: events, runs, usage and readings as files for other tools, one for each day.

use crate::commands::events::moment;
use crate::commands::usage::check_recorded_by;
use crate::error::{CliError, CliResult};
use crate::files::shelf::CacheShelf;
use crate::output::progress::Progress;
use crate::output::stamp;
use crate::session::Session;
use crate::values::collector_name::collector_name;
use e2l_export::{Export, FileFormat, MANIFEST, Manifest, Table, UpdateOptions};
use e2l_ledger::event::Day;
use e2l_ledger::proof::Anchor;
use e2l_usage::EVENTS_CONTRACT;
use std::io::Write;
use std::path::{Path, PathBuf};

/// The options of `e2l export`.
#[derive(Debug, Clone, clap::Args)]
pub struct ExportArgs {
    /// What the rows are
    #[arg(value_enum)]
    what: Table,
    /// Form of the files
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "parquet")]
    format: FileFormat,
    /// Directory for the files; an export that is there is brought up to date
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// From this day of UTC on, such as 2026-11-01 or today [default: the first day that there is]
    #[arg(long, value_name = "DAY", value_parser = day)]
    since: Option<Day>,
    /// Up to this day, which is the first that is left out [default: after the newest day that there is]
    #[arg(long, value_name = "DAY", value_parser = last_day)]
    until: Option<Day>,
    /// Only what this actor has recorded; for runs and usage it may be one collector [default: all]
    #[arg(long, value_name = "ACTOR[/NAME]", value_parser = collector_name)]
    recorded_by: Option<String>,
    /// Add the proofs, from which `e2l verify` computes every row again without a peer. They take about 1 KB for each event
    #[arg(long)]
    proofs: bool,
    /// The chaincode that keeps the events
    #[arg(long, value_name = "NAME", default_value = EVENTS_CONTRACT)]
    chaincode: String,
}

/// Parses a time, and returns its day in UTC.
fn day(text: &str) -> Result<Day, String> {
    moment(text).map(Day::of)
}

/// Parses the end of a period, and returns the period's last day in UTC.
fn last_day(text: &str) -> Result<Day, String> {
    moment(text).map(|end| Day::of(end.saturating_sub(1)))
}

/// Creates or updates the export, and prints the path of its manifest.
///
/// # Errors
/// No peer answers, what it answers is not proven, or a file cannot be written.
pub async fn run(session: &Session, args: &ExportArgs) -> CliResult<()> {
    if args
        .since
        .zip(args.until)
        .is_some_and(|(since, until)| since > until)
    {
        return Err(CliError::usage(
            "the period is empty",
            "name a later day with --until: it is the first that is left out",
        ));
    }
    if args.what == Table::Events && args.recorded_by.as_ref().is_some_and(|by| by.contains('/')) {
        return Err(CliError::usage(
            "an export of events has all collectors of an actor",
            "name only the actor: each exported event names its collector",
        ));
    }
    session.current_config().await?;
    check_recorded_by(session, args.recorded_by.as_deref())?;
    let directory = args.out.join(args.what.as_str());
    let mut manifest = Manifest::new(session.network(), &args.chaincode, args.what, args.format);
    manifest.proofs = args.proofs;
    manifest.recorded_by.clone_from(&args.recorded_by);
    let mut export = Export::open(&directory, manifest)?;
    let shelf = CacheShelf::new(&session.network(), &args.chaincode);
    let options = UpdateOptions {
        since: args.since,
        until: args.until,
        shelf: Some(&shelf),
        note: &|text| session.note(text),
    };
    let mut progress = Progress::new(args.what.as_str(), "day", 0);
    let show = move |done, all| {
        progress.all = all;
        progress.show(done);
    };
    let written = export.update(&session.verifier()?, &options, show).await?;
    let manifest = export.manifest();
    if manifest.lacks_gpus() {
        session.note("this export keeps its columns, which lack GPUs: one in a new directory has them");
    }
    let claim = |name: &str| manifest.as_of.as_ref()?.claim[name].as_i64();
    let scope = claim("height").zip(claim("block_time_nano"));
    let scope = scope.map(|(height, nano)| format!(", as of height {height}, {} UTC", stamp(nano)));
    writeln!(std::io::stdout(), "{}", directory.join(MANIFEST).display())?;
    let rows: u64 = manifest.files.iter().map(|file| file.rows).sum();
    let files = manifest.files.len();
    let days = manifest.files.first().zip(manifest.files.last());
    session.note(&format!(
        "{rows} rows in {files} file{}{}, {written} new or changed; verified{}",
        if files == 1 { "" } else { "s" },
        days.map(|(first, last)| format!(" ({} to {})", first.day, last.day))
            .unwrap_or_default(),
        scope.unwrap_or_default()
    ));
    Ok(())
}

/// Checks an export offline, with a progress bar.
///
/// # Errors
/// As for [`e2l_export::verify`].
pub fn verify(manifest: &Manifest, directory: &Path, genesis: &Anchor) -> CliResult<()> {
    let mut progress = Progress::new("verifying", "day", manifest.files.len() as u64);
    Ok(e2l_export::verify(manifest, directory, genesis, |done| {
        progress.show(done)
    })?)
}
