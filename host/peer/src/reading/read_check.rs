//! What a query has read is compared with what the state commits to, before its answer leaves.

use super::Reader;
use super::proofs::damaged_log;
use crate::chain::{Chain, ChainError, Executed, NoProof, Unsound, sound_block};
use e2l_execution::{ExecutionError, ReadRun, Reads};
use e2l_ledger::StateKey;
use e2l_ledger::proof::{prove_range_with, verify_range};
use e2l_store::{StoreError, View};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Keys compared at a time: blocks are executed in between.
const AT_ONCE: usize = 512;

/// Checks all that a query has read as of `at`, a final height.
///
/// # Errors
/// Something is not what was executed; it cannot be checked now.
pub async fn check_reads(reader: &Arc<Reader>, at: &Arc<Executed>, reads: Reads) -> Result<(), Unsound> {
    let height = at.header.height;
    if let Some(key) = reads.unsteady {
        let key = String::from_utf8_lossy(key.as_bytes()).into_owned();
        return Err(ChainError::from(ExecutionError::StateValue { key }).into());
    }
    let values: Vec<_> = reads.values.into_iter().collect();
    for part in values.chunks(AT_ONCE) {
        let part = part.to_vec();
        reader
            .executor
            .ask(move |executor| executor.check_values(height, &part))
            .await?;
    }
    if reads.scanned {
        check_keys(reader, at).await?;
    }
    let (owned, at) = (reader.clone(), at.clone());
    let checked = reader
        .process
        .blocking(move || check_runs(&owned.chain, &at.view, &reads.runs, &reads.heights));
    checked.await.map_err(|_| ChainError::Stopped)?
}

/// A damaged record that ended a query, as damage of what it belongs to.
pub fn damaged_read(error: StoreError, log: Option<StateKey>) -> Unsound {
    if let StoreError::Corrupt { column: "state", .. } = &error {
        return NoProof::DamagedState(error.to_string()).into();
    }
    match (error.damaged_height(), log) {
        (None, Some(log)) => damaged_log(&log, &error).into(),
        _ => error.into(),
    }
}

/// No key is missing and none is there too many. The map holds hashes of keys and cannot say which lie in a range, so
/// all are looked at.
async fn check_keys(reader: &Reader, at: &Arc<Executed>) -> Result<(), Unsound> {
    let height = at.header.height;
    let (mut after, mut found): (Option<StateKey>, _) = (None, 0);
    loop {
        let view = at.view.clone();
        let read = reader
            .process
            .blocking(move || view.next_state(after.as_ref(), AT_ONCE));
        let pairs = read.await.map_err(|_| ChainError::Stopped)??;
        let keys: Vec<StateKey> = pairs.into_iter().map(|(key, _)| key).collect();
        let Some(last) = keys.last() else { break };
        after = Some(last.clone());
        found += keys.len();
        reader
            .executor
            .ask(move |executor| executor.check_keys(height, &keys))
            .await?;
    }
    let expected = reader
        .executor
        .ask(move |executor| executor.keys_at(height))
        .await?;
    if found == expected {
        return Ok(());
    }
    let missing = ExecutionError::StateKeys {
        height,
        expected,
        found,
    };
    Err(ChainError::from(missing).into())
}

/// The heads of these logs are those that the state commits to: so must the entries be.
fn check_runs(chain: &Chain, view: &View, runs: &[ReadRun], heights: &BTreeSet<u64>) -> Result<(), Unsound> {
    for run in runs {
        if is_of_log(view, run)? {
            continue;
        }
        // Entries read their values from blocks, whose damage is their own.
        for height in heights {
            if let Err(damaged @ Unsound::Damaged { .. }) = sound_block(chain, *height) {
                return Err(damaged);
            }
        }
        let why = format!(
            "its entries from {} to {} are not those that the state commits to",
            run.from, run.end
        );
        return Err(damaged_log(&run.log, &why).into());
    }
    Ok(())
}

fn is_of_log(view: &View, run: &ReadRun) -> Result<bool, Unsound> {
    if run.entries.len() as u64 != run.end - run.from {
        return Ok(false);
    }
    if run.from >= run.head.length {
        return Ok(true);
    }
    let root = |positions| view.log_root(&run.log, positions);
    let beside = prove_range_with(run.head.length, run.from..run.end, root)
        .map_err(|error| damaged_read(error, Some(run.log.clone())))?;
    Ok(verify_range(&run.head, run.from, &run.entries, &beside))
}
