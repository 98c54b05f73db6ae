//! Opens a peer's ledger.
//!
//! A damaged ledger is moved aside as a whole, and an empty one is created, to be restored from the other
//! peers. Any other error aborts the start and leaves the files as they are.

use super::restore::reaches_log;
use crate::base::{PeerOptions, Platform, Process, data_dir};
use crate::chain::{Chain, tip_fault};
use crate::evidence::EvidencePool;
use anyhow::{Context, Result, anyhow, bail};
use e2l_execution::{Components, ExecutionError, Executor};
use e2l_identity::CurrentIdentity;
use e2l_ledger::{Genesis, SigningKey};
use e2l_runtime::Runtime;
use e2l_store::{
    LedgerStore, RaftLog, SignerStore, StateCheck, StoreError, condemned, is_database, list_set_aside,
    set_aside, wait_until_closed,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Most steps of the state check at a start: enough for about 150,000 keys, in half a second. Damage that is
/// found this early is repaired without a restart. A larger state is checked later, in the background.
const STEPS_AT_START: usize = 100;

/// Suffix of the directory names of ledgers that were set aside.
const LEDGER_ASIDE: &str = "-ledger";

/// The inputs for opening the ledger.
pub struct LedgerOpener<'a> {
    /// The peer's settings.
    pub options: &'a PeerOptions,
    /// The network's genesis.
    pub genesis: &'a Genesis,
    /// This peer's certificate and its key.
    pub identity: Arc<CurrentIdentity>,
    /// The key with which this peer signs blocks.
    pub signing_key: SigningKey,
    /// Clock, threads and network.
    pub platform: Arc<dyn Platform>,
    /// The execution engine's runtime.
    pub runtime: Arc<Runtime>,
    /// The contracts' WebAssembly components.
    pub components: Arc<dyn Components>,
}

/// An open ledger whose newest header has been verified.
pub struct OpenLedger {
    /// The executed chain.
    pub chain: Arc<Chain>,
    /// The stored evidence.
    pub evidence_pool: Arc<EvidencePool>,
    /// The executor, ready for the next block.
    pub executor: Executor,
    /// The Raft log.
    pub log: RaftLog,
    /// The reason, if the ledger must be restored before it is used.
    pub restoring: Option<String>,
}

/// Returns the directory to which damaged databases are moved.
fn aside(options: &PeerOptions) -> PathBuf {
    options.data_dir.join(data_dir::DAMAGED)
}

/// Returns why the ledger must be restored, if that is known without opening it.
fn lost(dir: &Path, log: &RaftLog) -> Result<Option<String>, StoreError> {
    if let Some(why) = condemned(dir)? {
        return Ok(Some(why));
    }
    let gone = !is_database(dir)? && log.group()?.is_some();
    Ok(gone.then(|| "it is gone, and the Raft log is here".to_owned()))
}

impl LedgerOpener<'_> {
    /// Opens the ledger, or creates an empty one if it is damaged.
    ///
    /// # Errors
    /// Anything that a restore cannot fix: another network's ledger, another process that has it open, too
    /// low a limit of open files, a full disk, a missing component, a damaged Raft log or signer file.
    pub fn open(&self) -> Result<OpenLedger> {
        let [dir, raft] = [data_dir::LEDGER, data_dir::RAFT_LOG].map(|name| self.options.data_dir.join(name));
        let log = open_log(&raft)?;
        let why = match lost(&dir, &log)? {
            Some(why) => why,
            None => match self.try_open(&log) {
                Err(error) if error.is_damage() => error.to_string(),
                Err(error) => return Err(error.into()),
                Ok(open) => match tip_fault(&open.chain)? {
                    None => return open.prepared(),
                    Some(why) => why,
                },
            },
        };
        drop(log);
        if !wait_until_closed(data_dir::CLOSE_TIMEOUT) {
            bail!("the damaged ledger in {} cannot be closed: {why}", dir.display());
        }
        let why = self.set_aside(&dir, why)?;
        tracing::error!(%why, "the ledger is damaged: a new one is begun");
        let store = LedgerStore::open(&dir, &self.options.store())?;
        store.set_restoring(Some(&why))?;
        drop(store);
        self.try_open(&open_log(&raft)?)?.prepared()
    }

    /// Moves the ledger aside, if it exists. Returns `why` with the new location appended.
    fn set_aside(&self, dir: &Path, why: String) -> Result<String, StoreError> {
        if !dir.exists() {
            return Ok(why);
        }
        let kept = set_aside(
            dir,
            &aside(self.options),
            &format!("{:020}{LEDGER_ASIDE}", self.platform.now_nano()),
        )?;
        Ok(format!("{why} (set aside in {})", kept.display()))
    }

    /// Copies the incidents and evidence of ledgers that were set aside into a new ledger.
    fn carry_over(&self, store: &LedgerStore) -> Result<(), StoreError> {
        let abandoned = list_set_aside(&self.options.data_dir.join(data_dir::ABANDONED))?;
        for dir in list_set_aside(&aside(self.options))?.into_iter().chain(abandoned) {
            if dir.to_string_lossy().ends_with(LEDGER_ASIDE) {
                let records = store.carry_over(&dir)?;
                tracing::info!(from = %dir.display(), records, "copied incidents and evidence from a former ledger");
            }
        }
        Ok(())
    }

    fn try_open(&self, log: &RaftLog) -> Result<OpenLedger, ExecutionError> {
        let dir = self.options.data_dir.join(data_dir::LEDGER);
        let store = LedgerStore::open(&dir, &self.options.store())?;
        // The ledger may be empty without being marked for a restore, if a crash or a full disk ended the
        // last start between these two steps. Mark it now.
        let has_run_before = log.group()?.is_some() || !list_set_aside(&aside(self.options))?.is_empty();
        if store.genesis().is_err() && store.restoring()?.is_none() && has_run_before {
            store.set_restoring(Some("it is empty, and this peer has run before"))?;
        }
        store.initialize(self.genesis)?;
        let restoring = store.restoring()?;
        if restoring.is_some() || store.tip()?.height == 0 {
            self.carry_over(&store)?;
        }
        let signer_store = SignerStore::open(&self.options.data_dir, self.signing_key.public_key())?;
        let chain = Chain::load(
            Process::new(self.platform.clone()),
            self.genesis,
            self.identity.clone(),
            (self.signing_key.clone(), signer_store, log.group()?),
            store,
            self.options.engine.clone(),
        )?;
        let mut check = StateCheck::new(chain.store.view());
        for _ in 0..STEPS_AT_START {
            if check.step()? {
                break;
            }
        }
        let executor = Executor::new(
            self.runtime.clone(),
            self.components.clone(),
            chain.signatures.clone(),
        );
        Ok(OpenLedger {
            evidence_pool: EvidencePool::load(chain.clone())?,
            chain,
            executor,
            log: log.clone(),
            restoring,
        })
    }
}

impl OpenLedger {
    /// Marks the ledger for a restore if it is an older copy, and compiles the active contracts.
    fn prepared(mut self) -> Result<Self> {
        self.restore_if_older()?;
        // If the network requires another execution engine, another `e2l-peer` program is about to take over.
        // Skip compiling, because this program may be unable to compile the contracts.
        let config = self.chain.agreement.executed_config();
        if config.engine != *self.chain.engine.profile() {
            return Ok(self);
        }
        self.executor.prepare(&config, &self.chain.newest().view)?;
        Ok(self)
    }

    /// Marks the ledger for a restore if the signer file or the Raft log refers to blocks that it lacks.
    fn restore_if_older(&mut self) -> Result<(), StoreError> {
        let (chain, height) = (&self.chain, self.chain.newest().header.height);
        let sign = match chain.agreement.signed() {
            _ if self.restoring.is_some() => return Ok(()),
            Some((signed, _)) if signed.height > height => {
                format!("this peer has executed block {}", signed.height)
            }
            _ if !reaches_log(chain, &self.log) => "this peer's Raft log begins above it".to_owned(),
            _ => return Ok(()),
        };
        let why = format!("it ends at height {height}, but {sign}: it was replaced by an older one");
        chain.store.set_restoring(Some(&why))?;
        self.restoring = Some(why);
        Ok(())
    }
}

/// Opens the Raft log, or creates an empty one.
fn open_log(dir: &Path) -> Result<RaftLog> {
    let damaged = "this peer's Raft log is damaged, so it does not know its votes: replace the peer with `e2l peer replace` \
                   (docs/how-to/recovery.md)";
    if let Some(why) = condemned(dir)? {
        return Err(anyhow!(why).context(damaged));
    }
    match RaftLog::open(dir) {
        Err(error) if error.is_damage() => Err(anyhow!(error).context(damaged)),
        // Raft stores its election vote before it appends any entry. So entries without a vote mean damage.
        Ok(log) if log.last_index().is_some() && log.vote()?.is_none() => {
            Err(anyhow!("its vote is missing").context(damaged))
        }
        opened => opened
            .context("this peer's Raft log, which holds its votes, cannot be read now; it stays as it is"),
    }
}
