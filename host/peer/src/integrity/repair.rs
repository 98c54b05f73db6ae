//! Repairs damaged records.
//!
//! A damaged record is quarantined, that is, kept aside for inspection. Its intact version is fetched from
//! another peer or rebuilt from intact records, then verified and written. An incident records the repair.

use super::damage::{Damage, Damaged};
use super::incident_log::IncidentLog;
use super::log_references::fetch_references;
use crate::base::{Cause, off_workers};
use crate::chain::{BlockReadError, Chain, NoProof, check_block, is_valid_vote, verified_block};
use crate::sync::{Peers, fetch_block, take_certificate};
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Digest, StateKey};
use e2l_store::StoreError;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

/// Pause before all peers are asked again.
const PAUSE: Duration = Duration::from_secs(1);
/// An incident's `repaired_from` if the record is lost for good.
const NOBODY: &str = "nobody";

/// Repairs reported damage, with at most one task for each damaged part.
pub struct Repairer {
    peers: Arc<Peers>,
    under_way: Mutex<HashSet<Damaged>>,
    incidents: IncidentLog,
}

impl Repairer {
    /// Creates a repairer that fetches intact records from `peers`.
    pub fn new(peers: Arc<Peers>) -> Arc<Self> {
        Arc::new(Self {
            peers,
            under_way: Mutex::default(),
            incidents: IncidentLog::default(),
        })
    }

    /// Repairs the reported damage until the process ends.
    pub async fn run(self: Arc<Self>, mut reports: mpsc::Receiver<Damage>) {
        while let Some(damage) = reports.recv().await {
            if !self.under_way.lock().insert(damage.what.clone()) {
                continue;
            }
            let this = self.clone();
            tokio::spawn(async move {
                let repaired = this.repair(&damage).await;
                match repaired {
                    // If the database's files are damaged, only a restore helps. If the repair has merely met
                    // another corrupt record, such as a neighbouring block's, that record is repaired when it
                    // is reported itself.
                    Err(error @ StoreError::Read { .. }) if error.is_damage() => {
                        this.peers.chain.must_restore(&error.to_string());
                    }
                    Err(error) => {
                        let alarm = format!("{} cannot be repaired: {error}", damage.what);
                        this.peers.process.alarms.raise(Cause::RepairFailed, alarm);
                    }
                    Ok(()) => {}
                }
                this.under_way.lock().remove(&damage.what);
            });
        }
    }

    async fn repair(self: &Arc<Self>, damage: &Damage) -> Result<(), StoreError> {
        match &damage.what {
            Damaged::Index(height) => self.repair_index(*height, damage),
            Damaged::Block(height) => self.repair_block(*height, damage).await,
            Damaged::Log(key) => self.repair_log(key, damage).await,
            Damaged::Record(name) => self.repair_record(name, damage),
            Damaged::Lookup(id) => self.repair_lookup(*id, damage).await,
        }
    }

    async fn repair_block(&self, height: u64, damage: &Damage) -> Result<(), StoreError> {
        let chain = &self.peers.chain;
        match check_block(chain, height) {
            // The block is intact again: several readers have reported the same damage, and it was repaired
            // after the first report.
            Ok(_) => return Ok(()),
            // A read failure does not prove damage, so the block stays as it is.
            Err(BlockReadError::Unproven(NoProof::Store(error))) if !error.is_damage() => return Err(error),
            Err(_) => {}
        }
        let quarantined = chain
            .store
            .quarantine_block(height, &quarantine_name(chain, damage))?;
        self.incidents.opened(chain, damage, quarantined)?;
        loop {
            match fetch_block(&self.peers, None, height).await {
                Ok((link, block, proof)) => {
                    let kept = self.write_block(&block, &proof, damage)?;
                    return self.incidents.closed(chain, &damage.what, &link.actor, kept);
                }
                Err(why) => tracing::warn!(height, %why, "no repair from the other peers"),
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Overwrites a block and the endorsements of its proof. Returns how many of its index entries were
    /// quarantined.
    fn write_block(
        &self,
        block: &Block,
        proof: &FinalHeaderProof,
        damage: &Damage,
    ) -> Result<usize, StoreError> {
        let (peers, height) = (&self.peers, block.header.height);
        let kept = match peers.chain.store.view().index_fault(block)? {
            Some(_) => peers
                .chain
                .store
                .quarantine_indexes(block, &quarantine_name(&self.peers.chain, damage))?,
            None => 0,
        };
        peers.chain.store.discard_votes(height, |actor, vote| {
            Ok(is_valid_vote(&peers.chain, height, actor, vote))
        })?;
        take_certificate(peers, proof)?;
        peers.chain.store.rewrite_block(block)?;
        peers.chain.heights.renew_views();
        // Read the block back: a damaged database file can still break reads of an overwritten key.
        match peers.chain.store.view().block(height) {
            Err(error @ StoreError::Read { .. }) => Err(error),
            _ => Ok(kept),
        }
    }

    /// Rebuilds a block's index entries from the intact block.
    fn repair_index(&self, height: u64, damage: &Damage) -> Result<(), StoreError> {
        let chain = &self.peers.chain;
        let Ok(Some((block, _))) = verified_block(chain, height) else {
            return Ok(());
        };
        if chain.store.view().index_fault(&block)?.is_none() {
            return Ok(());
        }
        let quarantined = chain
            .store
            .quarantine_indexes(&block, &quarantine_name(chain, damage))?;
        self.incidents.opened(chain, damage, quarantined)?;
        chain.store.rewrite_indexes(&block)?;
        chain.heights.renew_views();
        let me = &chain.me.member().actor;
        self.incidents.closed(chain, &damage.what, me, 0)
    }

    /// Repairs the index entry of a transaction whose block is unknown, by scanning all blocks.
    async fn repair_lookup(self: &Arc<Self>, id: Digest, damage: &Damage) -> Result<(), StoreError> {
        self.incidents.opened(&self.peers.chain, damage, 0)?;
        let (this, case) = (self.clone(), quarantine_name(&self.peers.chain, damage));
        let searched = self
            .peers
            .process
            .blocking(move || this.rewrite_lookup(&id, &case));
        // A search that was cancelled, as at the end of the process, has repaired nothing.
        let Ok(searched) = searched.await else {
            return Ok(());
        };
        let kept = searched?;
        let me = &self.peers.chain.me.member().actor;
        self.incidents.closed(&self.peers.chain, &damage.what, me, kept)
    }

    /// Rebuilds the index entry of the transaction `id`. Returns how many records were quarantined.
    fn rewrite_lookup(&self, id: &Digest, case: &str) -> Result<usize, StoreError> {
        let (store, block) = (&self.peers.chain.store, self.block_with(id)?);
        // Remove the wrong entry even if no block has the transaction.
        let mut kept = store.set_index_entry_aside(id, case)?;
        if let Some(block) = block {
            // Use a second quarantine name. A concurrent repair of the block may have rewritten the entry
            // that was just set aside, which would then be quarantined twice.
            kept += store.quarantine_indexes(&block, &format!("{case}-block"))?;
            store.rewrite_indexes(&block)?;
        }
        Ok(kept)
    }

    /// Finds the final block that has the transaction `id`. Damaged blocks are skipped, because their repair
    /// also rebuilds their index entries.
    fn block_with(&self, id: &Digest) -> Result<Option<Block>, StoreError> {
        for height in 1..=self.peers.chain.agreement.final_height() {
            match verified_block(&self.peers.chain, height) {
                Ok(Some((block, _))) if block.results.iter().any(|result| result.id == *id) => {
                    return Ok(Some(block));
                }
                // The unreadable block may be the one that has the transaction.
                Err(BlockReadError::Unproven(NoProof::Store(error))) if !error.is_damage() => {
                    return Err(error);
                }
                _ => {}
            }
        }
        Ok(None)
    }

    async fn repair_log(&self, key: &StateKey, damage: &Damage) -> Result<(), StoreError> {
        let chain = &self.peers.chain;
        if chain.store.view().check_log(key).is_ok() {
            return Ok(());
        }
        self.incidents.opened(chain, damage, 0)?;
        loop {
            // A log's values are read from blocks. If the real damage was in a block, then repairing that
            // block has fixed the log too.
            if chain.store.view().check_log(key).is_ok() {
                let me = &chain.me.member().actor;
                return self.incidents.closed(chain, &damage.what, me, 0);
            }
            for link in self.peers.links.all() {
                let view = chain.store.view();
                match off_workers(fetch_references(&link, &view, key)).await {
                    Ok(references) => {
                        if block_in_place(|| chain.store.rewrite_log(&view, key, &references))? {
                            // Quarantine from `view`, which was taken before the rewrite and still has the
                            // damaged records.
                            let kept =
                                chain
                                    .store
                                    .quarantine_log(&view, key, &quarantine_name(chain, damage))?;
                            chain.heights.renew_views();
                            // If the log still cannot be read, the database's files are damaged, and a
                            // restore is needed.
                            if let Err(error @ StoreError::Read { .. }) = chain.store.view().check_log(key) {
                                return Err(error);
                            }
                            return self.incidents.closed(chain, &damage.what, &link.actor, kept);
                        }
                        tracing::warn!(peer = %link.actor, "its log is not the one that the state commits to");
                    }
                    Err(why) => tracing::warn!(peer = %link.actor, %why, "no repair from this peer"),
                }
            }
            tokio::time::sleep(PAUSE).await;
        }
    }

    /// Quarantines a damaged local record. No other peer has a copy, so it cannot be rebuilt.
    fn repair_record(&self, name: &str, damage: &Damage) -> Result<(), StoreError> {
        let peers = &self.peers;
        let kept = peers
            .chain
            .store
            .set_record_aside(name, &quarantine_name(&self.peers.chain, damage))?;
        if !kept {
            return Ok(());
        }
        self.incidents.opened(&peers.chain, damage, 1)?;
        self.incidents.closed(&peers.chain, &damage.what, NOBODY, 0)
    }
}

/// Returns the name under which the damaged records are quarantined.
fn quarantine_name(chain: &Chain, damage: &Damage) -> String {
    format!("{:020}-{}", chain.process.now_nano(), damage.what.height())
}
