//! The heights that a peer has executed, and what is read at each.

use super::proposals::ordered_at;
use e2l_consensus::OrderedAt;
use e2l_ledger::Header;
use e2l_ledger::proof::Anchor;
use e2l_store::{LedgerStore, StoreError, Tip, View};
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use tokio::sync::watch;

/// Final heights below the newest that are kept.
const KEPT_FINAL: usize = 64;

/// A height that this peer has executed.
#[derive(Clone)]
pub struct Executed {
    /// Its header.
    pub header: Header,
    /// The state right after it.
    pub view: Arc<View>,
    /// The entry of the Raft log that its block came of.
    pub ordered: OrderedAt,
    /// Transactions of all blocks up to here.
    pub transactions: u64,
}

/// The newest final height, and what is read there.
#[derive(Clone)]
pub struct Finalized {
    /// Height, header and state.
    pub at: Arc<Executed>,
}

/// From the last final heights to the newest that is executed. They are together because what is repaired must reach the
/// views of all.
pub struct Heights {
    store: LedgerStore,
    newest: RwLock<Executed>,
    /// The newest final height and those above it.
    open: Mutex<BTreeMap<u64, Executed>>,
    finalized: watch::Sender<Option<Finalized>>,
    /// Final heights below the newest, the newest last.
    past: Mutex<VecDeque<Arc<Executed>>>,
}

impl Heights {
    /// The newest height of a store, `view` right after it.
    ///
    /// # Errors
    /// The store cannot be read.
    pub(super) fn load(
        store: LedgerStore,
        tip: Tip,
        view: Arc<View>,
        anchor: &Anchor,
    ) -> Result<Self, StoreError> {
        let proposal = view.proposal_statement(tip.height)?;
        let newest = Executed {
            header: tip.header,
            transactions: tip.totals.transactions,
            view,
            ordered: proposal.map_or_else(OrderedAt::default, |proposal| {
                ordered_at(anchor, &proposal.header)
            }),
        };
        Ok(Self {
            store,
            open: Mutex::new(BTreeMap::from([(tip.height, newest.clone())])),
            newest: RwLock::new(newest),
            finalized: watch::Sender::new(None),
            past: Mutex::default(),
        })
    }

    /// The newest height executed here.
    pub(super) fn newest(&self) -> Executed {
        self.newest.read().clone()
    }

    /// A block was executed and is durable.
    pub(super) fn on_executed(&self, executed: Executed) {
        let height = executed.header.height;
        *self.newest.write() = executed.clone();
        self.open.lock().insert(height, executed);
    }

    /// A height is final: puts those below it aside. `None` if that was known, or if there is no snapshot of it.
    pub(super) fn close(&self, height: u64) -> Option<Executed> {
        let known = self
            .finalized
            .borrow()
            .as_ref()
            .map(|known| known.at.header.height);
        if known.is_some_and(|known| known >= height) {
            return None;
        }
        let mut open = self.open.lock();
        let at = open.get(&height).cloned()?;
        let above = open.split_off(&height);
        let below = std::mem::replace(&mut *open, above);
        drop(open);
        self.keep_past(below.into_values());
        Some(at)
    }

    /// Shows a final height, unless a newer one is shown.
    pub(super) fn finalize(&self, at: Executed) {
        self.finalized.send_modify(|finalized| {
            let newer = finalized
                .as_ref()
                .is_none_or(|known| known.at.header.height < at.header.height);
            if newer {
                *finalized = Some(Finalized { at: Arc::new(at) });
            }
        });
    }

    /// Keeps the last final heights, for those who want the same height of several peers.
    fn keep_past(&self, below: impl Iterator<Item = Executed>) {
        let mut past = self.past.lock();
        past.extend(below.map(Arc::new));
        let surplus = past.len().saturating_sub(KEPT_FINAL);
        past.drain(..surplus);
    }

    /// The newest final height; `None` until one is known after a start.
    pub(super) fn finalized(&self) -> Option<Finalized> {
        self.finalized.borrow().clone()
    }

    /// Follows the newest final height.
    pub(super) fn watch_finalized(&self) -> watch::Receiver<Option<Finalized>> {
        self.finalized.subscribe()
    }

    /// A final height, if it is the newest or one of the last before.
    pub fn final_at(&self, height: u64) -> Option<Arc<Executed>> {
        let newest = self.finalized().map(|known| known.at);
        if let Some(newest) = newest.filter(|newest| newest.header.height == height) {
            return Some(newest);
        }
        let past = self.past.lock();
        past.iter().find(|at| at.header.height == height).cloned()
    }

    /// Something was repaired, which older views do not see. Views of older heights are not replaced: they go now, or with the next
    /// block.
    pub fn renew_views(&self) {
        self.past.lock().clear();
        let view = Arc::new(self.store.view());
        let mut newest = self.newest.write();
        let height = newest.header.height;
        let current = view.height() == height;
        if current {
            newest.view = view.clone();
        }
        drop(newest);
        let refresh = |executed: &mut Executed| {
            if current && executed.header.height == height {
                executed.view = view.clone();
            }
        };
        self.open.lock().values_mut().for_each(refresh);
        self.finalized.send_if_modified(|finalized| {
            let Some(known) = finalized else { return false };
            let mut at = (*known.at).clone();
            refresh(&mut at);
            known.at = Arc::new(at);
            true
        });
    }
}
