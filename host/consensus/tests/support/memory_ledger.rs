use bytes::Bytes;
use e2l_consensus::{
    Application, ApplicationError, Committed, Incoming, OrderedAt, Refusal, Retry, SnapshotPoint,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// A ledger whose every height is final at once. It outlives its node, as a disk does.
#[derive(Default)]
pub struct MemoryLedger {
    state: Mutex<State>,
    /// Where a peer that is far behind finds what it misses: the ledgers of the nodes 1, 2 and so on.
    archive: Mutex<Vec<Arc<MemoryLedger>>>,
    /// How often blocks were fetched for a pointer.
    pub fetches: AtomicUsize,
    /// Payloads that were given for one place.
    pub contradictions: Mutex<Vec<[Bytes; 2]>>,
    /// How many fetches of height [`ENDLESS`](Self::ENDLESS) have begun.
    pub endless_fetches: AtomicUsize,
}

#[derive(Default, Clone)]
struct State {
    /// The last entry that Raft has applied.
    applied: Option<OrderedAt>,
    proposals: Vec<Bytes>,
    /// Where each of them was ordered.
    ordered: Vec<OrderedAt>,
}

impl MemoryLedger {
    /// A fetch of this height never ends.
    pub const ENDLESS: u64 = 1 << 30;

    pub fn knows(&self, others: &[Arc<Self>]) {
        *self.archive.lock() = others.to_vec();
    }

    pub fn proposals(&self) -> Vec<Bytes> {
        self.state.lock().proposals.clone()
    }

    /// Adds a block that was fetched from another peer, not taken from the log.
    pub fn import(&self, proposal: &'static str, ordered: OrderedAt) {
        let mut state = self.state.lock();
        state.proposals.push(proposal.into());
        state.ordered.push(ordered);
    }

    /// Returns a function that takes the ledger back to where it stands now.
    pub fn savepoint(self: &Arc<Self>) -> impl FnOnce() + use<> {
        let (ledger, state) = (self.clone(), self.state.lock().clone());
        move || *ledger.state.lock() = state
    }

    /// The longest ledger of the group.
    fn longest(&self) -> State {
        let archive = self.archive.lock().clone();
        let all = archive.iter().map(|ledger| ledger.state.lock().clone());
        let longest = all.max_by_key(|state| state.proposals.len());
        longest.unwrap_or_else(|| self.state.lock().clone())
    }
}

impl Application for MemoryLedger {
    /// No block comes of a proposal that begins with `void`, nor of one whose block was fetched.
    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>> {
        let mut state = self.state.lock();
        for Committed { ordered, proposal } in entries {
            let is_new = state.ordered.last().is_none_or(|newest| ordered.follows(newest));
            if let Some(proposal) = proposal.filter(|proposal| is_new && !proposal.starts_with(b"void")) {
                state.proposals.push(proposal);
                state.ordered.push(ordered);
            }
            state.applied = Some(ordered);
        }
        std::future::ready(Ok(())).boxed()
    }

    fn snapshot_point(&self) -> Option<SnapshotPoint> {
        let mut point = self.newest_block();
        // The suite of openraft takes snapshots of logs without proposals.
        if point.height == 0 {
            point.ordered = self.state.lock().applied?;
        }
        Some(point)
    }

    fn newest_block(&self) -> SnapshotPoint {
        let state = self.state.lock();
        SnapshotPoint {
            height: state.proposals.len() as u64,
            header: [7; 32],
            ordered: state.ordered.last().copied().unwrap_or_default(),
        }
    }

    fn validate(&self, _leader: u64, entries: &[Incoming<'_>]) -> Result<(), Refusal> {
        for entry in entries {
            if entry.payload.starts_with(b"bad") {
                return Err(Refusal {
                    index: entry.index,
                    why: "it is bad".to_owned(),
                    retry: match entry.payload.starts_with(b"bad early") {
                        true => Retry::WhenApplied,
                        false => Retry::Never,
                    },
                });
            }
        }
        Ok(())
    }

    fn contradiction(&self, held: &[u8], sent: &[u8]) {
        let pair = [held, sent].map(Bytes::copy_from_slice);
        self.contradictions.lock().push(pair);
    }

    fn catch_up(&self, height: u64, header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>> {
        if height == Self::ENDLESS {
            self.endless_fetches.fetch_add(1, Ordering::SeqCst);
            return futures::future::pending().boxed();
        }
        let (longest, wanted) = (self.longest(), usize::try_from(height).unwrap());
        if header != [7; 32] || !(1..=longest.ordered.len()).contains(&wanted) {
            return futures::future::ready(Err("nobody proves it".to_owned())).boxed();
        }
        let mut state = self.state.lock();
        if state.ordered.len() < wanted {
            self.fetches.fetch_add(1, Ordering::SeqCst);
            state.proposals = longest.proposals[..wanted].to_vec();
            state.ordered = longest.ordered[..wanted].to_vec();
        }
        futures::future::ready(Ok(longest.ordered[wanted - 1])).boxed()
    }

    fn executed_index(&self, node: u64) -> Option<u64> {
        let other = self.archive.lock().get(node as usize - 1)?.clone();
        Some(other.newest_block().ordered.index)
    }
}
