//! What another actor's peer has said.

use e2l_ledger::Digest;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// How long an acknowledgement of a future height is kept after its signer has stopped standing by it. An honest signer may be restarting:
/// the cross-check waits 15 s for it, and the dispute that follows holds finality for another 20 s.
pub(super) const ABANDONED_AFTER: Duration = Duration::from_secs(35);

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Witness {
    /// Votes on heights above those matched.
    pub acknowledged_ahead: BTreeMap<u64, Digest>,
    pub endorsed_ahead: BTreeMap<u64, Digest>,
    /// Highest height whose vote matches our own chain.
    pub acknowledged: u64,
    pub endorsed: u64,
    pub linked: bool,
    pub in_step: bool,
    /// Since when the next height waits for nothing but this peer.
    pub blocking_since: Option<Instant>,
    /// The height that it last said it has executed.
    pub claimed: u64,
    /// The heights of the acknowledgements that it does not stand by, and since when.
    doubted: BTreeMap<u64, Instant>,
}

impl Witness {
    /// Forgets the acknowledgements that this peer has not stood by for [`ABANDONED_AFTER`]. Returns whether there were any.
    ///
    /// A peer stands by one while it answers, and says that it has executed the height below. Otherwise a liar could sign false ones for
    /// future heights and leave. Finality would stop when the ledger gets there, minutes or days later.
    pub fn forget_abandoned(&mut self, now: Instant) -> bool {
        let first_doubted = if self.linked {
            self.claimed.saturating_add(2)
        } else {
            0
        };
        let doubted = self.acknowledged_ahead.range(first_doubted..);
        let doubted = doubted.map(|(height, _)| (*height, self.doubted.get(height).copied().unwrap_or(now)));
        let (abandoned, doubted): (BTreeMap<_, _>, _) =
            doubted.partition(|(_, since)| now.saturating_duration_since(*since) >= ABANDONED_AFTER);
        self.doubted = doubted;
        for height in abandoned.keys() {
            self.acknowledged_ahead.remove(height);
        }
        !abandoned.is_empty()
    }
}
