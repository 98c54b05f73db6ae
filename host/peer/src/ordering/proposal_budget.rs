//! Limits the block proposals that a peer appends before it knows whether they become blocks.
//!
//! A malicious leader could fill the peer's Raft log with *void* proposals, which never become blocks. Raft
//! would later read them into memory all at once. So each leader has a budget of bytes. An entry stops
//! counting against the budget once Raft has applied it, and it or a later entry has become a block. If no
//! block comes, applied entries stop counting after a pause.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::Instant;

/// A leader's budget for proposals of its own term, in bytes.
const OWN_TERM_BUDGET: usize = 64 << 20;
/// A leader's budget for proposals that it has inherited from earlier terms, in bytes.
const INHERITED_BUDGET: usize = 2 * OWN_TERM_BUDGET;
/// How long void entries go on counting once a budget is used up.
const FULL_FOR: Duration = Duration::from_secs(20);

/// Most bytes that a valid proposal can unpack to, under any limits. A larger claim is refused before
/// anything is unpacked.
const MAX_UNPACKED: u64 = 17 << 20;

/// Returns the bytes that a proposal is charged: `packed`, or the size that its envelopes claim to unpack to,
/// whichever is more. The unpacked size matters because a peer must unpack a committed entry to find out that
/// it is void.
pub fn charged_bytes(packed: usize, unpacked: impl IntoIterator<Item = u64>) -> usize {
    let unpacked = unpacked.into_iter().fold(0, u64::saturating_add);
    // Cap the claimed size. Otherwise an entry from an earlier term with a huge false claim would fit no
    // budget, and could never be replicated.
    packed.max(unpacked.min(MAX_UNPACKED) as usize)
}

/// An entry that a leader wants to append.
#[derive(Clone, Copy)]
pub struct Charge {
    /// The entry's index in the Raft log.
    pub index: u64,
    /// The bytes that the entry is [charged](charged_bytes).
    pub bytes: usize,
    /// Whether the entry is from an earlier term.
    pub is_inherited: bool,
}

/// This peer's position in the Raft log.
#[derive(Clone, Copy)]
pub struct Progress {
    /// Index of the newest block's entry.
    pub block: u64,
    /// Index of the last entry that was executed or found void.
    pub applied: u64,
}

/// The budgets of all leaders, by Raft id and by whether the entries are inherited.
#[derive(Default)]
pub struct ProposalBudgets(Mutex<BTreeMap<(u64, bool), Budget>>);

#[derive(Default)]
struct Budget {
    /// The charged bytes, by log index.
    entries: BTreeMap<u64, usize>,
    full_since: Option<Instant>,
}

impl Budget {
    fn release_up_to(&mut self, index: u64) {
        self.entries = self.entries.split_off(&index.saturating_add(1));
    }
}

impl ProposalBudgets {
    /// Releases the entries above the log's `last` index, which were truncated or never appended.
    pub fn release_above(&self, last: u64) {
        for budget in self.0.lock().values_mut() {
            budget.entries.split_off(&last.saturating_add(1));
        }
    }

    /// Charges `entry` to `leader`'s budget if it fits, and returns whether it did.
    pub fn try_charge(&self, leader: u64, entry: Charge, progress: Progress, now: Instant) -> bool {
        let mut budgets = self.0.lock();
        let budget = budgets.entry((leader, entry.is_inherited)).or_default();
        // Release only entries that Raft has applied: after fetching, the newest block can be far ahead of
        // the Raft log.
        budget.release_up_to(progress.block.min(progress.applied));
        if budget
            .full_since
            .take_if(|since| now >= *since + FULL_FOR)
            .is_some()
        {
            budget.release_up_to(progress.applied);
        }
        // If an index is sent again, charge it once, at the larger of the two sizes. The log may still hold
        // the larger entry.
        let bytes = entry
            .bytes
            .max(budget.entries.get(&entry.index).copied().unwrap_or(0));
        let others = budget.entries.iter().filter(|(index, _)| **index != entry.index);
        let others: usize = others.map(|(_, bytes)| bytes).sum();
        let limit = if entry.is_inherited {
            INHERITED_BUDGET
        } else {
            OWN_TERM_BUDGET
        };
        if others + bytes > limit {
            budget.full_since.get_or_insert(now);
            return false;
        }
        budget.entries.insert(entry.index, bytes);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIAR: u64 = 1;

    fn large(index: u64) -> Charge {
        Charge {
            index,
            bytes: OWN_TERM_BUDGET - 1,
            is_inherited: false,
        }
    }

    fn at(block: u64, applied: u64) -> Progress {
        Progress { block, applied }
    }

    #[test]
    fn a_void_entry_counts_for_as_long_as_it_waits_in_the_log() {
        let (budgets, now) = (ProposalBudgets::default(), Instant::now());
        assert!(budgets.try_charge(LIAR, large(20), at(5, 5), now));
        assert!(
            budgets.try_charge(LIAR, large(20), at(5, 5), now),
            "it is sent again"
        );
        assert!(
            !budgets.try_charge(LIAR, large(21), at(6, 6), now),
            "a block below it"
        );
        assert!(
            !budgets.try_charge(LIAR, large(21), at(6, 6), now + FULL_FOR),
            "time alone"
        );
        assert!(
            !budgets.try_charge(LIAR, large(21), at(6, 20), now + FULL_FOR),
            "applied, and no pause"
        );
        assert!(budgets.try_charge(LIAR, large(21), at(6, 20), now + 2 * FULL_FOR));
        assert!(
            budgets.try_charge(LIAR, large(22), at(21, 21), now + 2 * FULL_FOR),
            "a block came of it"
        );
    }

    #[test]
    fn an_entry_counts_what_it_unpacks_to_and_one_always_fits() {
        for (unpacked, fitting) in [(0, 100), (2 << 20, 16), (u64::MAX, 3)] {
            let (budgets, now) = (ProposalBudgets::default(), Instant::now());
            let bytes = charged_bytes(17_000, [unpacked; 2]);
            let taken = (100..200).filter(|index| {
                budgets.try_charge(
                    LIAR,
                    Charge {
                        bytes,
                        ..large(*index)
                    },
                    at(5, 5),
                    now,
                )
            });
            assert_eq!(taken.count(), fitting);
        }
    }

    #[test]
    fn the_next_leader_has_its_own_budget_and_more_for_what_it_has_inherited() {
        let (budgets, now) = (ProposalBudgets::default(), Instant::now());
        assert!(budgets.try_charge(LIAR, large(6), at(5, 5), now));
        let inherited = |index| Charge {
            is_inherited: true,
            ..large(index)
        };
        let taken = [6, 7, 8].map(|index| budgets.try_charge(2, inherited(index), at(5, 5), now));
        assert_eq!(taken, [true, true, false]);
        assert!(budgets.try_charge(2, large(8), at(5, 5), now));
    }

    #[test]
    fn a_fetched_block_gives_no_room_and_a_shorter_log_does() {
        let (budgets, now) = (ProposalBudgets::default(), Instant::now());
        assert!(budgets.try_charge(LIAR, large(7), at(100, 5), now));
        assert!(!budgets.try_charge(LIAR, large(6), at(100, 5), now));
        budgets.release_above(5);
        assert!(budgets.try_charge(LIAR, large(6), at(100, 5), now));
    }
}
