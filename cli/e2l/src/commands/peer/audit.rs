//! `e2l peer audit`: verifies whole ledgers block by block, and compares them.

mod export;
mod files;
mod offline;

use self::export::Export;
pub use self::files::audit_files;
use self::offline::{Offline, Replayer};
use crate::error::{CliError, CliResult, Exit};
use crate::files::checkpoint;
use crate::output::progress::Progress;
use crate::output::{Cell, Column, Format, Listing, Style, Table};
use crate::session::{Session, say_wrapped};
use e2l_client::{LedgerClient, VerifyError};
use e2l_ledger::proof::{Anchor, Auditor, FinalHeaderProof};
use e2l_ledger::{Block, Canonical, Digest, GenesisFile};
use e2l_reader::{Checkpoint, learn_changes};
use e2l_transport::ClientError;
use futures::StreamExt;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

/// Maximum number of concurrent requests to one peer.
pub(super) const AT_ONCE: usize = 8;

/// Arguments of `e2l peer audit`.
#[derive(Debug, Clone, clap::Args)]
pub struct AuditArgs {
    /// Audit only this actor's peer; repeatable [default: all voters' peers]
    #[arg(long = "of", value_name = "ACTOR")]
    pub of: Vec<String>,
    /// Audit the `data_dir` of a stopped peer or a backup instead, without changing it. This needs no key
    #[arg(long, value_name = "DIR", conflicts_with = "of")]
    pub data_dir: Option<PathBuf>,
    /// With --data-dir: your copy of the genesis [default: your network's, or else the one beside that directory]
    #[arg(long, value_name = "FILE", requires = "data_dir")]
    pub genesis: Option<PathBuf>,
    /// Execute every transaction again, and compare each result and state root
    #[arg(long)]
    pub replay: bool,
    /// Directory with the contracts' components (DIGEST.wasm), for --replay and --export [default: that of
    /// your peer]
    #[arg(long, value_name = "DIR")]
    pub chaincode_dir: Option<PathBuf>,
    /// Also write the genesis and each valid block with its proof into this new directory, for an independent
    /// verifier
    #[arg(long, value_name = "DIR")]
    pub export: Option<PathBuf>,
}

/// The result of auditing one ledger.
struct AuditResult {
    actor: String,
    height: u64,
    transactions: u64,
    refused: u64,
    sealed: u64,
    /// Digests of the headers, block 1 first.
    headers: Vec<Digest>,
    /// The finality proof of the newest verified block.
    newest: Option<FinalHeaderProof>,
    finding: Option<Finding>,
}

/// Why the audit of a ledger stopped early.
pub(super) enum Finding {
    /// The ledger fails a check.
    False(String),
    /// The audit cannot go on: the peer does not answer, or a local process or file fails.
    Unreachable(String),
}

const FIELDS: [&str; 7] = [
    "actor",
    "height",
    "transactions",
    "refused",
    "sealed",
    "valid",
    "finding",
];

fn read_checkpoint(path: Option<&Path>, anchor: &Anchor) -> CliResult<Option<Checkpoint>> {
    path.map_or(Ok(None), |path| checkpoint::read(path, anchor))
}

/// Audits running peers.
///
/// # Errors
/// Exit 1 when a ledger is false or two differ, 2 when a peer does not answer.
pub async fn run(session: &Session, args: &AuditArgs) -> CliResult<()> {
    let anchor = session.anchor();
    let known = read_checkpoint(session.checkpoint(), anchor)?;
    let mut all = Vec::new();
    let components = args.chaincode_dir.clone().or_else(|| session.chaincode_dir());
    let offline = Offline::new(session.genesis_file(), components.clone())?;
    let export = export(args, session.genesis_file(), components.as_deref())?;
    // Audit the current voters. If a peer withholds or forges the configuration, its audit below finds that.
    let current = session.current_client().await;
    let client = current.unwrap_or_else(|_| session.client().clone());
    // Reading the configuration may have revealed a resume that dropped the checkpoint's block. So check the
    // checkpoint again.
    read_checkpoint(session.checkpoint(), anchor)?;
    for actor in actors(session, &args.of)? {
        let client = client.only(&actor).ok_or_else(|| {
            CliError::usage(
                format!("actor `{actor}` has no peer"),
                "name an actor that runs a peer",
            )
        })?;
        let replayer = args.replay.then(|| offline.replayer()).transpose()?;
        let mut audited = AuditResult::of(actor);
        let mut auditor = Auditor::new(anchor, session.genesis_header());
        let consumers = BlockConsumers(replayer, export.clone());
        let walked = walk(&mut auditor, (&client, anchor), consumers, &mut audited).await;
        audited.finding = walked.err();
        audited.take(&auditor);
        audited.contains(known);
        all.push(audited);
    }
    let differs = first_difference(&all);
    print(session.format(), &all)?;
    if let Some(difference) = differs {
        return Err(CliError::refused(
            difference,
            "both are endorsed by a quorum: `e2l status evidence` at both peers names who signed both",
        ));
    }
    verdict(&all, args)?;
    move_checkpoint(session.checkpoint(), anchor, &all)
}

/// Begins the export that `--export` asks for. Only one ledger may be exported, because the files of two
/// ledgers would be mixed.
fn export(args: &AuditArgs, genesis: &GenesisFile, components: Option<&Path>) -> CliResult<Option<Export>> {
    let Some(directory) = &args.export else {
        return Ok(None);
    };
    if args.data_dir.is_none() && args.of.len() != 1 {
        return Err(CliError::usage(
            "--export writes only one ledger",
            "name its actor with --of ACTOR, or a stopped peer's files with --data-dir",
        ));
    }
    Export::begin(directory, genesis, components).map(Some)
}

/// The optional consumers of each verified block: the replay and the export.
struct BlockConsumers(Option<Replayer>, Option<Export>);

impl BlockConsumers {
    /// Verifies one block, and then replays and exports it as requested.
    fn take(
        &mut self,
        auditor: &mut Auditor<'_>,
        audited: &mut AuditResult,
        encoded: &[u8],
        proof: &[u8],
    ) -> Result<(), Finding> {
        let height = auditor.height() + 1;
        let fail = |why: String| Finding::False(format!("block {height}: {why}"));
        let block = Block::decode(encoded).map_err(|error| fail(error.to_string()))?;
        let decoded = FinalHeaderProof::decode(proof).map_err(|error| fail(error.to_string()))?;
        auditor
            .check(&block, &decoded)
            .map_err(|error| Finding::False(error.to_string()))?;
        if let Some(replayer) = &mut self.0 {
            replayer.execute(encoded)?;
        }
        if let Some(export) = &mut self.1 {
            export.write_block(&block, encoded, proof)?;
        }
        audited.headers.push(block.header.digest());
        audited.newest = Some(decoded);
        Ok(())
    }
}

/// Advances the user's checkpoint file, if there is one, to the newest audited block.
fn move_checkpoint(path: Option<&Path>, anchor: &Anchor, all: &[AuditResult]) -> CliResult<()> {
    let newest = all.iter().filter_map(|audited| audited.newest.as_ref());
    let newest = newest.max_by_key(|proof| proof.header.height);
    let (Some(path), Some(proof)) = (path, newest) else {
        return Ok(());
    };
    checkpoint::write(path, anchor, proof)?;
    say_wrapped(
        Style::Dim,
        &format!(
            "the checkpoint {} is at height {}",
            path.display(),
            proof.header.height
        ),
    );
    Ok(())
}

fn actors(session: &Session, named: &[String]) -> CliResult<Vec<String>> {
    let voters: Vec<String> = session
        .config()
        .voters()
        .map(|(actor, _)| actor.name.clone())
        .collect();
    match named.iter().find(|actor| !voters.contains(actor)) {
        Some(unknown) => Err(CliError::usage(
            format!("`{unknown}` is not a voting actor with a peer"),
            format!("name some of: {}", voters.join(", ")),
        )),
        None if named.is_empty() => Ok(voters),
        None => Ok(named.to_vec()),
    }
}

impl AuditResult {
    fn of(actor: String) -> Self {
        Self {
            actor,
            height: 0,
            transactions: 0,
            refused: 0,
            sealed: 0,
            headers: Vec::new(),
            newest: None,
            finding: None,
        }
    }

    fn take(&mut self, auditor: &Auditor<'_>) {
        self.height = auditor.height();
        self.transactions = auditor.transactions();
        self.refused = auditor.refused();
        self.sealed = auditor.sealed();
    }

    /// Records a finding if the ledger does not contain the checkpoint's block.
    fn contains(&mut self, checkpoint: Option<Checkpoint>) {
        let (Some(Checkpoint { height, header }), None) = (checkpoint, &self.finding) else {
            return;
        };
        let at = usize::try_from(height.saturating_sub(1)).ok();
        self.finding = match at.and_then(|at| self.headers.get(at)) {
            Some(found) if *found == header => return,
            Some(found) => Some(Finding::False(format!(
                "at height {height} it has block {}, the last checkpoint is {}",
                found.short(),
                header.short()
            ))),
            None => Some(Finding::False(format!(
                "it ends at height {}, the last checkpoint is at {height}",
                self.height
            ))),
        };
    }
}

async fn walk(
    auditor: &mut Auditor<'_>,
    (client, anchor): (&LedgerClient, &Anchor),
    mut consumers: BlockConsumers,
    audited: &mut AuditResult,
) -> Result<(), Finding> {
    let unreachable = |error: ClientError| Finding::Unreachable(error.to_string());
    let tip = client.status().await.map_err(unreachable)?.final_height;
    learn_changes(client, anchor).await.map_err(|error| match error {
        VerifyError::Client(error) => unreachable(error),
        error => Finding::False(error.to_string()),
    })?;
    let blocks = futures::stream::iter(1..=tip).map(|height| client.block(height));
    let mut blocks = std::pin::pin!(blocks.buffered(AT_ONCE));
    let mut progress = Progress::new(&audited.actor, "block", tip);
    while let Some(reply) = blocks.next().await {
        let reply = reply.map_err(unreachable)?;
        consumers.take(auditor, audited, &reply.block, &reply.finality)?;
        progress.show(auditor.height());
    }
    if let Some(export) = &consumers.1 {
        export.write_failed_proposals(client).await?;
    }
    Ok(())
}

/// Describes the first height at which two of the ledgers differ, if any do.
fn first_difference(all: &[AuditResult]) -> Option<String> {
    // Compare each ledger with the longest one. A shorter ledger could end below the height at which two
    // others differ.
    let longest = all.iter().rev().max_by_key(|audited| audited.headers.len())?;
    for other in all {
        let both = longest.headers.iter().zip(&other.headers);
        if let Some((height, (a, b))) = (1..).zip(both).find(|(_, (a, b))| a != b) {
            return Some(format!(
                "at height {height} {} has block {} and {} has block {}",
                longest.actor,
                a.short(),
                other.actor,
                b.short()
            ));
        }
    }
    None
}

fn print(format: Format, all: &[AuditResult]) -> CliResult<()> {
    let mut table = Table::new([
        Column::new("LEDGER OF").names(),
        Column::new("BLOCKS").right(),
        Column::new("TRANSACTIONS").right(),
        Column::new("REFUSED").right(),
        Column::new("SEALED").right(),
        Column::new("RESULT").shrink(20),
    ]);
    let mut items: Vec<Value> = Vec::new();
    for audited in all {
        let (result, style, finding) = match &audited.finding {
            None => ("valid".to_owned(), Style::Good, None),
            Some(Finding::False(why)) => (format!("FALSE: {why}"), Style::Bad, Some(why)),
            Some(Finding::Unreachable(why)) => (format!("not audited: {why}"), Style::Bad, Some(why)),
        };
        table.push(vec![
            Cell::from(audited.actor.clone()),
            Cell::from(audited.height.to_string()),
            Cell::from(audited.transactions.to_string()),
            Cell::from(audited.refused.to_string()),
            Cell::from(audited.sealed.to_string()),
            Cell::new(result, style),
        ]);
        items.push(json!({
            "actor": audited.actor,
            "height": audited.height,
            "transactions": audited.transactions,
            "refused": audited.refused,
            "sealed": audited.sealed,
            "valid": audited.finding.is_none(),
            "finding": finding,
        }));
    }
    let listing = Listing {
        columns: &FIELDS,
        items: &items,
        table,
    };
    listing.print(format)
}

fn verdict(all: &[AuditResult], args: &AuditArgs) -> CliResult<()> {
    let mut findings: BTreeMap<u8, String> = BTreeMap::new();
    for audited in all {
        let (exit, why) = match &audited.finding {
            None => continue,
            Some(Finding::False(why)) => (Exit::Refused as u8, why),
            Some(Finding::Unreachable(why)) => (Exit::Usage as u8, why),
        };
        findings
            .entry(exit)
            .or_insert_with(|| format!("the ledger of {}: {why}", audited.actor));
    }
    let (if_false, if_unreadable) = match args.data_dir {
        Some(_) => (
            "keep the files as they are, and compare them with another peer's or another backup",
            "name the `data` directory of a stopped peer or of a backup, as a user who may read it",
        ),
        None => (
            "see `e2l status incidents` and `e2l status peer` of that actor, and compare with another's",
            "check that peer with `e2l status peers`, and audit again. On a slow line, raise --timeout",
        ),
    };
    match findings.pop_first() {
        None => {
            let tips = all.iter().map(|audited| audited.height);
            let (low, high) = (tips.clone().min().unwrap_or(0), tips.max().unwrap_or(0));
            let executed = if args.replay {
                "every transaction executed again, with the same results"
            } else {
                "not executed again (--replay does)"
            };
            let which = if all.len() > 1 { "all agree" } else { "valid" };
            say_wrapped(
                Style::Dim,
                &format!("{which} up to height {low}; the newest is {high}; {executed}"),
            );
            Ok(())
        }
        Some((exit, why)) if exit == Exit::Refused as u8 => Err(CliError::refused(why, if_false)),
        Some((_, why)) => Err(CliError::usage(why, if_unreadable)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_short_ledger_hides_no_fork_of_the_others() {
        let ledger = |actor: &str, blocks: &[u8]| AuditResult {
            headers: blocks.iter().map(|byte| Digest([*byte; 32])).collect(),
            ..AuditResult::of(actor.to_owned())
        };
        let all = [
            ledger("liar", &[1]),
            ledger("a", &[1, 2]),
            ledger("b", &[1, 3, 4]),
        ];
        assert!(first_difference(&all).unwrap().starts_with("at height 2"));
        assert_eq!(first_difference(&all[..2]), None);
    }
}
