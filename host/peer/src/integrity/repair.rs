//! What is damaged is never served: it is kept aside, what is true is fetched from another peer (or made anew from
//! what holds), checked and written, and the incident is recorded.

use super::damage::{Damage, Damaged};
use super::incident_log::IncidentLog;
use super::log_references::fetch_references;
use crate::base::{Cause, off_workers};
use crate::chain::{Chain, NoProof, Unsound, check_block, sound_block, vote_holds};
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
/// Stands in an incident for whoever repaired what nobody can.
const NOBODY: &str = "nobody";

/// Repairs damage, each once at a time.
pub struct Repairer {
    peers: Arc<Peers>,
    under_way: Mutex<HashSet<Damaged>>,
    incidents: IncidentLog,
}

impl Repairer {
    /// Repairs this peer's store from the other peers.
    pub fn new(peers: Arc<Peers>) -> Arc<Self> {
        Arc::new(Self {
            peers,
            under_way: Mutex::default(),
            incidents: IncidentLog::default(),
        })
    }

    /// Repairs what is reported, until the process ends.
    pub async fn run(self: Arc<Self>, mut reports: mpsc::Receiver<Damage>) {
        while let Some(damage) = reports.recv().await {
            if !self.under_way.lock().insert(damage.what.clone()) {
                continue;
            }
            let this = self.clone();
            tokio::spawn(async move {
                let repaired = this.repair(&damage).await;
                match repaired {
                    // Files that cannot be read or written anew are replaced as a whole. Records that do not hold are
                    // damage of their own, as those of a neighbour.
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
            // Several readers may have found the same damage, and the first report has seen to it.
            Ok(_) => return Ok(()),
            // What cannot be read now is left as it is.
            Err(Unsound::Unproven(NoProof::Store(error))) if !error.is_damage() => return Err(error),
            Err(_) => {}
        }
        let quarantined = chain.store.quarantine_block(height, &case(chain, damage))?;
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

    /// Writes a block and the endorsements of its proof over what is there; returns how many records of its indexes
    /// were kept aside.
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
                .quarantine_indexes(block, &case(&self.peers.chain, damage))?,
            None => 0,
        };
        peers.chain.store.discard_votes(height, |actor, vote| {
            Ok(vote_holds(&peers.chain, height, actor, vote))
        })?;
        take_certificate(peers, proof)?;
        peers.chain.store.rewrite_block(block)?;
        peers.chain.heights.renew_views();
        // A file that is damaged may shine through what was written over it.
        match peers.chain.store.view().block(height) {
            Err(error @ StoreError::Read { .. }) => Err(error),
            _ => Ok(kept),
        }
    }

    /// A block that holds says itself where its transactions stand.
    fn repair_index(&self, height: u64, damage: &Damage) -> Result<(), StoreError> {
        let chain = &self.peers.chain;
        let Ok(Some((block, _))) = sound_block(chain, height) else {
            return Ok(());
        };
        if chain.store.view().index_fault(&block)?.is_none() {
            return Ok(());
        }
        let quarantined = chain.store.quarantine_indexes(&block, &case(chain, damage))?;
        self.incidents.opened(chain, damage, quarantined)?;
        chain.store.rewrite_indexes(&block)?;
        chain.heights.renew_views();
        let me = &chain.me.member().actor;
        self.incidents.closed(chain, &damage.what, me, 0)
    }

    /// Only the blocks say where a transaction stands, if it does: they are read one after the other.
    async fn repair_lookup(self: &Arc<Self>, id: Digest, damage: &Damage) -> Result<(), StoreError> {
        self.incidents.opened(&self.peers.chain, damage, 0)?;
        let (this, case) = (self.clone(), case(&self.peers.chain, damage));
        let searched = self
            .peers
            .process
            .blocking(move || this.rewrite_lookup(&id, &case));
        // A search that was cut off, as at the process's end, has mended nothing.
        let Ok(searched) = searched.await else {
            return Ok(());
        };
        let kept = searched?;
        let me = &self.peers.chain.me.member().actor;
        self.incidents.closed(&self.peers.chain, &damage.what, me, kept)
    }

    /// Returns how many records were set aside.
    fn rewrite_lookup(&self, id: &Digest, case: &str) -> Result<usize, StoreError> {
        let (store, block) = (&self.peers.chain.store, self.block_with(id)?);
        // What leads elsewhere leads to nothing, if no block has the transaction.
        let mut kept = store.set_index_entry_aside(id, case)?;
        if let Some(block) = block {
            // Under another name: what was set aside above may be written anew already, by the block's own repair.
            kept += store.quarantine_indexes(&block, &format!("{case}-block"))?;
            store.rewrite_indexes(&block)?;
        }
        Ok(kept)
    }

    /// The final block that has a transaction. Damaged blocks are left out: when they are repaired so are their indexes.
    fn block_with(&self, id: &Digest) -> Result<Option<Block>, StoreError> {
        for height in 1..=self.peers.chain.agreement.final_height() {
            match sound_block(&self.peers.chain, height) {
                Ok(Some((block, _))) if block.results.iter().any(|result| result.id == *id) => {
                    return Ok(Some(block));
                }
                // It may be this one.
                Err(Unsound::Unproven(NoProof::Store(error))) if !error.is_damage() => return Err(error),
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
            // It reads from blocks, which may have been what was damaged, and are mended by themselves.
            if chain.store.view().check_log(key).is_ok() {
                let me = &chain.me.member().actor;
                return self.incidents.closed(chain, &damage.what, me, 0);
            }
            for link in self.peers.links.all() {
                let view = chain.store.view();
                match off_workers(fetch_references(&link, &view, key)).await {
                    Ok(references) => {
                        if block_in_place(|| chain.store.rewrite_log(&view, key, &references))? {
                            // The view from before still sees what was there.
                            let kept = chain.store.quarantine_log(&view, key, &case(chain, damage))?;
                            chain.heights.renew_views();
                            // As for blocks: files that are damaged are replaced as a whole.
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

    /// Only this peer knew what the record said, so it is only set aside.
    fn repair_record(&self, name: &str, damage: &Damage) -> Result<(), StoreError> {
        let peers = &self.peers;
        let kept = peers
            .chain
            .store
            .set_record_aside(name, &case(&self.peers.chain, damage))?;
        if !kept {
            return Ok(());
        }
        self.incidents.opened(&peers.chain, damage, 1)?;
        self.incidents.closed(&peers.chain, &damage.what, NOBODY, 0)
    }
}

/// Name of what is kept aside.
fn case(chain: &Chain, damage: &Damage) -> String {
    format!("{:020}-{}", chain.process.now_nano(), damage.what.height())
}
