//! Opens a peer's ledger and compares its state with the last header. A damaged one is set aside, whole, and a new
//! one is begun, to be restored from the other peers. Any other error ends the start and leaves the files as they are.

use crate::incident::Incident;
use crate::node::Node;
use crate::options::PeerOptions;
use crate::pool::Pool;
use crate::signed_tip::unendorsed;
use crate::votes_in::now_nano;
use anyhow::{Context, Result, anyhow, bail};
use e2l_client::wire;
use e2l_consensus::{LogStanding, begin_rejoining, marker_index};
use e2l_execution::{Components, ExecutionError, Executor};
use e2l_identity::CurrentIdentity;
use e2l_ledger::proof::Pin;
use e2l_ledger::{Genesis, SigningKey};
use e2l_runtime::Runtime;
use e2l_store::{
    LedgerStore, RaftLog, SignerStore, StoreError, accept_lost_writes, condemned, is_database, set_aside,
    wait_until_closed, what_is_aside,
};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// How long a damaged database may take to close.
const CLOSING: Duration = Duration::from_secs(10);

/// End of the names of ledgers that were set aside.
const LEDGER_ASIDE: &str = "-ledger";

/// What the ledger is opened with.
pub struct Opening<'a> {
    /// The peer's settings.
    pub options: &'a PeerOptions,
    /// The network's genesis.
    pub genesis: &'a Genesis,
    /// The blocks that the operator has pinned.
    pub pins: Vec<Pin>,
    /// Who this peer is.
    pub identity: Arc<CurrentIdentity>,
    /// The key with which it signs blocks.
    pub signing_key: SigningKey,
    /// The engine.
    pub runtime: Arc<Runtime>,
    /// The chaincodes' components.
    pub components: Arc<dyn Components>,
}

/// An open ledger whose state is the endorsed one.
pub struct OpenLedger {
    /// The parts of the peer that rest on it.
    pub node: Arc<Node>,
    /// Ready to execute the next block.
    pub executor: Executor,
    /// Why it must be restored before it is used.
    pub restoring: Option<String>,
}

/// Where damaged databases go.
fn aside(options: &PeerOptions) -> PathBuf {
    options.data_dir.join("damaged")
}

/// Records the first height that may be lost. `e2l pin` begins there.
fn record_accepted_loss(store: &LedgerStore) -> Result<(), StoreError> {
    let (height, now) = (store.final_height().min(store.tip()?.height) + 1, now_nano());
    let why = format!("lost from {height} on, which the operator has accepted");
    let incident = Incident {
        height,
        last_height: height,
        found_by: wire::Incident::ACCEPTED_LOSS.to_owned(),
        repaired_from: Some("nobody".to_owned()),
        repaired_nano: Some(now),
        ..Incident::at_start("blocks", why, now)
    };
    incident.save(store, &format!("{now:020}-loss"))
}

impl Opening<'_> {
    /// Opens the ledger, or begins a new one if it is damaged.
    ///
    /// # Errors
    /// Whatever no restore mends: another network's ledger, another process that has it open, too few files that may be
    /// open, a full disk, a missing component.
    pub fn open(&self) -> Result<OpenLedger> {
        let dir = self.options.data_dir.join("ledger");
        let why = match self.lost(&dir)? {
            Some(why) => why,
            None => match self.try_open() {
                Err(error) if error.is_damage() => error.to_string(),
                Err(error) => return Err(error.into()),
                Ok(open) => match unendorsed(&open.node)? {
                    None => return open.prepared(),
                    Some(why) => why,
                },
            },
        };
        if !wait_until_closed(CLOSING) {
            bail!("the damaged ledger in {} cannot be closed: {why}", dir.display());
        }
        let why = self.set_aside(&dir, why)?;
        tracing::error!(%why, "the ledger is damaged: a new one is begun");
        let store = LedgerStore::open(&dir, &self.options.store.options())?;
        store.set_restoring(Some(&why))?;
        drop(store);
        self.try_open()?.prepared()
    }

    /// Removes all signs that the databases have lost their newest writes, because the operator has decided to go on with them.
    ///
    /// # Errors
    /// A database has other damage, or the ledger has no block.
    pub fn accept_loss(&self) -> Result<()> {
        let [ledger, raft] = ["ledger", "raft"].map(|name| self.options.data_dir.join(name));
        for dir in [&ledger, &raft] {
            if !is_database(dir)? {
                bail!("there is no database in {}", dir.display());
            }
        }
        accept_lost_writes(&ledger)?;
        let store = LedgerStore::open(&ledger, &self.options.store.options())?;
        if store.tip()?.height == 0 && store.restoring()?.is_some() {
            bail!(
                "the ledger is empty: replace it with the one in {}",
                aside(self.options).display()
            );
        }
        store.set_restoring(None)?;
        // If the ledger cannot go on, a later start must still notice that the Raft log has lost votes.
        accept_lost_writes(&raft)?;
        RaftLog::open(&raft)?.note_executed(0, 0)?;
        let mut signer_store = self.signer_store()?;
        if signer_store
            .signed()
            .is_some_and(|(height, _)| height > store.view().height())
        {
            signer_store.save(None)?;
        }
        record_accepted_loss(&store)?;
        tracing::warn!(
            "the operator has accepted that this peer has lost its newest data: its key may sign two chains. Afterwards replace every peer, renew the admins' keys, and revoke the old ones (docs/how-to/recovery.md)"
        );
        Ok(())
    }

    /// What can be said before anything is opened.
    fn lost(&self, dir: &Path) -> Result<Option<String>, StoreError> {
        if let Some(why) = condemned(dir)? {
            return Ok(Some(why));
        }
        let gone = !is_database(dir)? && is_database(&self.options.data_dir.join("raft"))?;
        Ok(gone.then(|| "it is gone, and the Raft log is here".to_owned()))
    }

    /// Moves what is there of the ledger aside; returns `why` and where it is.
    fn set_aside(&self, dir: &Path, why: String) -> Result<String, StoreError> {
        if !dir.exists() {
            return Ok(why);
        }
        let kept = set_aside(
            dir,
            &aside(self.options),
            &format!("{:020}{LEDGER_ASIDE}", now_nano()),
        )?;
        Ok(format!("{why} (set aside in {})", kept.display()))
    }

    /// A ledger that was begun anew takes over what this peer has found before.
    fn carry_over(&self, store: &LedgerStore) -> Result<(), StoreError> {
        for dir in what_is_aside(&aside(self.options))? {
            if dir.to_string_lossy().ends_with(LEDGER_ASIDE) {
                let records = store.carry_over(&dir)?;
                tracing::info!(from = %dir.display(), records, "what was found before is taken over");
            }
        }
        Ok(())
    }

    fn signer_store(&self) -> Result<SignerStore, StoreError> {
        SignerStore::open(&self.options.data_dir, self.signing_key.public_key())
    }

    fn has_run_before(&self) -> Result<bool, StoreError> {
        Ok(is_database(&self.options.data_dir.join("raft"))?
            || !what_is_aside(&aside(self.options))?.is_empty())
    }

    fn try_open(&self) -> Result<OpenLedger, ExecutionError> {
        let dir = self.options.data_dir.join("ledger");
        let store = LedgerStore::open(&dir, &self.options.store.options())?;
        // A crash or a full disk may have ended the last start between creating the ledger and marking it.
        if store.genesis().is_err() && store.restoring()?.is_none() && self.has_run_before()? {
            store.set_restoring(Some("it is empty, and this peer has run before"))?;
        }
        store.initialize(self.genesis)?;
        let restoring = store.restoring()?;
        if restoring.is_some() || store.tip()?.height == 0 {
            self.carry_over(&store)?;
        }
        let pool = Pool::new(self.options.pool.clone());
        let engine = self.options.engine.clone();
        let node = Node::new(
            self.genesis,
            &self.pins,
            self.identity.clone(),
            (self.signing_key.clone(), self.signer_store()?),
            store,
            (pool, engine),
        )?;
        let executor = Executor::new(
            &node.store,
            self.runtime.clone(),
            self.components.clone(),
            node.signatures.clone(),
        )?;
        Ok(OpenLedger {
            node,
            executor,
            restoring,
        })
    }
}

impl OpenLedger {
    /// With everything ready that the chaincodes in force need. The state is the endorsed one by now: whatever fails here
    /// is no damage.
    fn prepared(mut self) -> Result<Self> {
        // Another release is about to take over. This one may be unable to compile the contracts.
        let config = self.node.agreement.executed_config();
        if config.engine != *self.node.engine.profile() {
            return Ok(self);
        }
        self.executor.prepare(&config, &self.node.newest().view)?;
        Ok(self)
    }

    /// Compares the ledger with the Raft log, and reads where that stands. With `rejoin` the log is set aside and a
    /// new one begun.
    ///
    /// # Errors
    /// The log is damaged, or older than the ledger: it may have lost promises, and only the operator may say that
    /// this peer is to rejoin. Or it cannot be read now, which says nothing against it.
    pub fn compare_log(&mut self, options: &PeerOptions, rejoin: bool) -> Result<LogStanding> {
        let dir = options.data_dir.join("raft");
        if rejoin {
            // The old log may be the only sign of an older ledger.
            if is_database(&dir)?
                && let Ok(old) = LogStanding::read(&dir)
            {
                if self.has_one_voter()
                    && self.restoring.is_none()
                    && self.node.newest().header.height < old.executed
                {
                    bail!(
                        "the ledger is older than the Raft log, which may hold the only copy of later blocks: start without --rejoin"
                    );
                }
                self.restore_if_below(old.executed)?;
            }
            self.begin_rejoin(options)?;
        }
        let applied = self.node.store.tip()?.raft_applied.unwrap_or_default();
        let applied = marker_index(&applied)?;
        let damaged = "this peer's Raft log is damaged: it may have voted and promised what it no longer knows, so it \
                       does not start; start it once with --rejoin (docs/how-to/recovery.md)";
        if let Some(why) = condemned(&dir)? {
            return Err(anyhow!(why).context(damaged));
        }
        let log = match LogStanding::read(&dir) {
            Err(error) if error.is_damage() => return Err(anyhow!(error).context(damaged)),
            read => read.context(
                "this peer's Raft log, which holds its votes, cannot be read now; it stays as it is",
            )?,
        };
        let reach = log.reach.unwrap_or(0);
        // A log on its way back begins where the ledger ends.
        if reach < applied && !log.rejoining && self.restoring.is_none() {
            bail!(
                "the Raft log in {} ends at entry {reach}, the ledger has applied entry {applied}: the log was lost or \
                 replaced by an older one, and with it what this peer has promised; start it once with --rejoin. If the \
                 ledger is from a backup, first create the empty file `unconfirmed` in the data directory (docs/how-to/recovery.md)",
                dir.display()
            );
        }
        if let Some(purged) = log.purged.filter(|purged| *purged > applied) {
            self.restore_older_copy(&format!(
                "it has applied Raft entry {applied}, and this peer has removed entries up to {purged} as applied"
            ))?;
        }
        // An only voter has nobody to restore from. It executes its Raft log again.
        if !self.has_one_voter() {
            self.restore_if_below(log.executed)?;
        } else if let Some((signed, false)) = self.node.agreement.signed()
            && log.purged.unwrap_or(0) <= applied
            && signed.height <= log.executed + 1
        {
            // That gives the blocks which it has signed. It must sign them on the way, because nobody else has their certificates.
            self.node.agreement.forget_signed()?;
        }
        Ok(log)
    }

    fn has_one_voter(&self) -> bool {
        self.node.config().voters().count() == 1
    }

    /// Demands a restore if the ledger ends below a block that this peer has executed.
    fn restore_if_below(&mut self, executed: u64) -> Result<(), StoreError> {
        let height = self.node.newest().header.height;
        if height >= executed {
            return Ok(());
        }
        self.restore_older_copy(&format!(
            "it ends at height {height}, but this peer has executed block {executed}"
        ))
    }

    fn restore_older_copy(&mut self, sign: &str) -> Result<(), StoreError> {
        if self.restoring.is_none() {
            let why = format!("{sign}: it was replaced by an older one");
            self.node.store.set_restoring(Some(&why))?;
            self.restoring = Some(why);
        }
        Ok(())
    }

    fn begin_rejoin(&self, options: &PeerOptions) -> Result<()> {
        let (dir, now) = (options.data_dir.join("raft"), now_nano());
        let mut why = "the operator had this peer rejoin".to_owned();
        if dir.exists() {
            let kept = set_aside(&dir, &aside(options), &format!("{now:020}-raft"))?;
            why = format!("{why}; its old log is in {}", kept.display());
        }
        begin_rejoining(&dir)?;
        tracing::warn!(%why, "this peer rejoins the group");
        let incident = Incident::at_start("Raft log", why, now);
        let saved: Result<(), StoreError> = incident.save(&self.node.store, &format!("{now:020}-raft"));
        Ok(saved?)
    }
}
