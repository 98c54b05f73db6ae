//! `e2l peer audit --data-dir`: the audit of a stopped peer's files, or of a backup.

use super::offline::{LedgerFiles, Offline};
use super::{
    AuditArgs, AuditResult, BlockConsumers, Finding, export, move_checkpoint, print, read_checkpoint, verdict,
};
use crate::commands::verify::no_genesis;
use crate::error::CliResult;
use crate::output::Style;
use crate::output::progress::Progress;
use crate::session::say_wrapped;
use crate::settings::{Environment, Global};
use e2l_devnet::{NetworkDir, read_genesis};
use e2l_ledger::proof::{Anchor, Auditor};
use std::path::Path;
use std::sync::Arc;

/// Audits the ledger in a data directory, without an identity or a peer.
///
/// # Errors
/// Exit 1 when the ledger is false, 2 when a file cannot be read.
pub fn audit_files(
    args: &AuditArgs,
    data_dir: &Path,
    global: &Global,
    around: &Environment<'_>,
) -> CliResult<()> {
    let settings = global.resolve_if_named(around)?;
    let genesis = match (&args.genesis, &settings) {
        (Some(file), _) => Arc::new(read_genesis(file)?),
        (None, Some(settings)) => settings.genesis()?,
        (None, None) => {
            let file = data_dir.join("..").join(NetworkDir::GENESIS);
            if !file.exists() {
                return Err(no_genesis(&format!(
                    "{} has no genesis beside it",
                    data_dir.display()
                )));
            }
            let genesis = read_genesis(&file)?;
            let note = format!(
                "the genesis is the ledger's own: compare its fingerprint with yours\n{}",
                genesis.genesis.digest()
            );
            say_wrapped(Style::Warn, &note);
            Arc::new(genesis)
        }
    };
    let (format, path) = match &settings {
        Some(settings) => (settings.format, settings.checkpoint.clone()),
        None => (global.format(around)?, global.checkpoint(around, None)),
    };
    let beside = Some(data_dir.join("../chaincode")).filter(|directory| directory.is_dir());
    let components = (args.chaincode_dir.clone().or(beside)).or_else(|| settings?.chaincode_dir());
    let trusted = Anchor::checked(&genesis.genesis);
    let known = read_checkpoint(path.as_deref(), &trusted)?;
    let offline = Offline::new(&genesis, components.clone())?;
    let export = export(args, &genesis, components.as_deref())?;
    // The files list all configuration changes since the genesis, so start with an anchor that knows only the genesis.
    let anchor = &trusted.afresh();
    let consumers = BlockConsumers(args.replay.then(|| offline.replayer()).transpose()?, export);
    let mut audited = AuditResult::of(data_dir.display().to_string());
    let mut auditor = Auditor::new(anchor, anchor.genesis_header().clone());
    audited.finding = read(
        &mut auditor,
        (offline.ledger(data_dir)?, anchor),
        consumers,
        &mut audited,
    )
    .err();
    audited.take(&auditor);
    // The files may contain a resume that has dropped the checkpoint's block. So check the checkpoint again.
    trusted.learn_all(anchor);
    read_checkpoint(path.as_deref(), &trusted)?;
    audited.contains(known);
    let all = [audited];
    print(format, &all)?;
    verdict(&all, args)?;
    move_checkpoint(path.as_deref(), anchor, &all)
}

fn read(
    auditor: &mut Auditor<'_>,
    (mut ledger, anchor): (LedgerFiles, &Anchor),
    mut consumers: BlockConsumers,
    audited: &mut AuditResult,
) -> Result<(), Finding> {
    let mut progress = Progress::new("files", "block", 0);
    while let Some((encoded, proof)) = ledger.next(&mut progress.all, anchor)? {
        consumers.take(auditor, audited, &encoded, &proof)?;
        progress.show(auditor.height());
    }
    Ok(())
}
