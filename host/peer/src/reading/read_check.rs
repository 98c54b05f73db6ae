//! Verifies what a query has read against the state root, before its result is returned.

use super::Reader;
use super::proofs::damaged_log;
use crate::chain::{BlockReadError, Chain, ChainError, Executed, verified_block};
use e2l_execution::{ReadRun, Reads};
use e2l_ledger::StateKey;
use e2l_ledger::proof::{prove_range_with, verify_range};
use e2l_store::{StateCheck, StoreError, View};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Verifies all `reads` of a query on the final snapshot `at`.
///
/// # Errors
/// A record is damaged, or cannot be checked now.
pub async fn check_reads(
    reader: &Arc<Reader>,
    at: &Arc<Executed>,
    reads: Reads,
) -> Result<(), BlockReadError> {
    if reads.scanned {
        check_keys(reader, at).await?;
    }
    let (owned, at) = (reader.clone(), at.clone());
    let checked = reader
        .process
        .blocking(move || check_runs(&owned.chain, &at.view, &reads.runs, &reads.heights));
    checked.await.map_err(|_| ChainError::Stopped)?
}

/// Attributes the store error that ended a query to the damaged block, state or `log`.
pub fn damaged_read(error: StoreError, log: Option<StateKey>) -> BlockReadError {
    match (error.damaged_height(), log) {
        (None, Some(log)) if !error.is_state_damage() => damaged_log(&log, &error).into(),
        _ => error.into(),
    }
}

/// Checks that no state key is missing. The Merkle map cannot prove which keys lie in a range, so this reads
/// the whole state.
async fn check_keys(reader: &Reader, at: &Executed) -> Result<(), BlockReadError> {
    let mut check = StateCheck::new(View::clone(&at.view));
    loop {
        let step = reader.process.blocking(move || (check.step(), check));
        let (is_complete, rest) = step.await.map_err(|_| ChainError::Stopped)?;
        if is_complete? {
            return Ok(());
        }
        check = rest;
    }
}

/// Verifies the ranges of log entries that a query has read. Each is checked against its log's Merkle root,
/// which the state commits to.
fn check_runs(
    chain: &Chain,
    view: &View,
    runs: &[ReadRun],
    heights: &BTreeSet<u64>,
) -> Result<(), BlockReadError> {
    for run in runs {
        if is_of_log(view, run)? {
            continue;
        }
        // The entries do not match. Their values are read from blocks, so first check whether the real damage
        // is in a block.
        for height in heights {
            if let Err(damaged @ BlockReadError::Damaged { .. }) = verified_block(chain, *height) {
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

fn is_of_log(view: &View, run: &ReadRun) -> Result<bool, BlockReadError> {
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
