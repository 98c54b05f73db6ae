//! Reads a stopped peer's ledger, record by record.

use super::read_genesis;
use crate::base::data_dir;
use crate::chain::{change_of, load_configs, stored_proof};
use e2l_daemon::pipe::{Frame, write_frame};
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange, FinalHeaderProof};
use e2l_store::{LedgerStore, StateCheck, StoreError, StoreOptions, View, copy_for_reading};
use std::io;
use std::io::Write;
use std::path::Path;

/// Why an offline audit or replay cannot reach a verdict.
#[derive(Debug, thiserror::Error)]
pub enum OfflineError {
    /// The ledger ends with several blocks that have no proof yet.
    #[error(
        "blocks {first} to {last} are not final, so they and the state were not audited: run the peer until they are final"
    )]
    NotFinal {
        /// Height of the first block without a proof.
        first: u64,
        /// Height of the newest block.
        last: u64,
    },
    /// Replaying a block gives different results, but that proves nothing: the network executed the block
    /// with a different engine profile.
    #[error(
        "block {height} and those above were not replayed: it needs the engine {engine}. Use the release that has it, or leave out --replay. \
         To execute a ledger of several engines, let a peer join that has all `releases`"
    )]
    OtherEngine {
        /// Height of the block.
        height: u64,
        /// The engine profile that was in force for the block.
        engine: String,
    },
    /// The genesis cannot be read or verified.
    #[error("the genesis cannot be used: {0}")]
    Genesis(String),
    /// The ledger's files cannot be used.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The execution engine failed, or a component is missing.
    #[error(transparent)]
    Execution(#[from] e2l_execution::ExecutionError),
    /// A pipe or a temporary directory failed.
    #[error("{0}")]
    Io(#[from] io::Error),
    /// The input is not a valid frame.
    #[error(transparent)]
    Frame(#[from] e2l_daemon::pipe::FrameError),
}

/// Writes all blocks of the ledger in `data_dir` to `pipe` with their proofs, and then the first damage found
/// in its state, indexes or logs. The files are not changed.
///
/// # Errors
/// A peer has the ledger open, the ledger cannot be copied, or the genesis cannot be used. Damage is written
/// to `pipe` as a finding, and is not an error.
pub fn read_ledger(data_dir: &Path, genesis: &Path, pipe: &mut impl Write) -> Result<(), OfflineError> {
    let genesis = read_genesis(genesis)?;
    let copy = tempfile::tempdir()?;
    let dir = copy.path().join("ledger");
    copy_for_reading(&data_dir.join(data_dir::LEDGER), &dir)?;
    let read = LedgerStore::open(&dir, &StoreOptions::default())
        .and_then(|store| store.initialize(&genesis).map(|()| store))
        .map_err(Stop::from)
        .and_then(|store| {
            let anchor = Anchor::checked(&genesis);
            load_configs(&anchor, &store.view())?;
            Reader { store, anchor }.read(pipe)
        });
    let last = match read {
        Ok(()) => Frame::End,
        Err(Stop::Finding(why)) => Frame::Finding(why),
        Err(Stop::Failed(error)) => return Err(error),
    };
    write_frame(pipe, &last)?;
    Ok(pipe.flush()?)
}

enum Stop {
    Finding(String),
    Failed(OfflineError),
}

impl From<StoreError> for Stop {
    fn from(error: StoreError) -> Self {
        // Leave out the error's remedy and directory: they apply to a running peer, not to this copy.
        if let StoreError::Corrupt {
            column, record, why, ..
        } = &error
        {
            return Self::Finding(format!("{column} record `{record}` is corrupt: {why}"));
        }
        if error.is_damage() || matches!(error, StoreError::OtherGenesis { .. }) {
            return Self::Finding(error.to_string());
        }
        Self::Failed(error.into())
    }
}

impl From<io::Error> for Stop {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.into())
    }
}

struct Reader {
    store: LedgerStore,
    anchor: Anchor,
}

impl Reader {
    fn read(&self, pipe: &mut impl Write) -> Result<(), Stop> {
        let view = self.store.view();
        StateCheck::new(view.clone()).finish()?;
        write_frame(pipe, &Frame::Height(view.height()))?;
        for change in self.changes(&view) {
            write_frame(pipe, &Frame::ConfigChange(change.encode()))?;
        }
        for height in 1..=view.height() {
            let missing = || Stop::Finding(format!("block {height} is missing"));
            let block = view.block(height)?.ok_or_else(missing)?;
            if let Some(fault) = view.index_fault(&block)? {
                return Err(Stop::Finding(format!("index of block {height}: {fault}")));
            }
            let Some(proof) = self.proof(&view, height)? else {
                // The newest block often lacks its endorsements when a peer stops.
                if height == view.height() {
                    continue;
                }
                // The block is not final, which proves neither honesty nor forgery. A lying leader can leave
                // many such blocks in an honest ledger. But a forged ledger looks the same, if the intruder
                // has lowered the saved final height.
                if height > self.store.final_height() {
                    pipe.flush()?;
                    return Err(Stop::Failed(OfflineError::NotFinal {
                        first: height,
                        last: view.height(),
                    }));
                }
                let why = format!("block {height}: its files hold no endorsements that make it final");
                return Err(Stop::Finding(why));
            };
            write_frame(pipe, &Frame::Block(block.encode()))?;
            write_frame(pipe, &Frame::Proof(proof.encode()))?;
        }
        for log in view.logs_after(None, usize::MAX)? {
            view.check_log(&log)?;
        }
        Ok(())
    }

    /// Returns the proofs of the configuration changes, up to the first change without one. Read errors are
    /// reported later, with their block.
    fn changes(&self, view: &View) -> Vec<ConfigChange> {
        let changes = self
            .anchor
            .versions()
            .into_iter()
            .skip(1)
            .map_while(|next| change_of(&self.anchor, view, self.proof(view, next.from - 1).ok()??).ok());
        changes.collect()
    }

    /// Returns the unverified finality proof of `height`. The auditor checks its signatures.
    fn proof(&self, view: &View, height: u64) -> Result<Option<FinalHeaderProof>, StoreError> {
        stored_proof(&self.store, view, &self.anchor, height, |_| true)
    }
}
