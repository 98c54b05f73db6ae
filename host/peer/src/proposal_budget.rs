//! Limits on proposals that a peer appends before it knows whether a block comes of them.
//!
//! A malicious leader could fill the peer's Raft log with void ones.
//! Each signer therefore has a budget of bytes, which every new block resets.
//! A full budget is also reset after a while: an honest leader may have taken more than one budget between two blocks.

use e2l_ledger::Member;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// Most bytes that a leader may send of its own proposals before another block is executed here.
const FIRST_HAND: usize = 64 << 20;
/// Most bytes that later leaders may send of them. It is more than an honest one can have taken first hand, or its log would not get through.
const SECOND_HAND: usize = 2 * FIRST_HAND;
/// How long nothing more is taken once a budget is used up.
const FULL_FOR: Duration = Duration::from_secs(20);

/// Whom bytes are counted against.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub enum Account {
    /// A leader's own proposals.
    Own(Member),
    /// A signer's proposals that later leaders send.
    SignedBy(Member),
    /// Bad proposals that the leader with this Raft id has inherited.
    PassedOnBy(u64),
}

/// Bytes that were appended since the newest block, by account.
#[derive(Default)]
pub struct ProposalBudgets(Mutex<Counted>);

#[derive(Default)]
struct Counted {
    /// The newest height.
    newest: u64,
    budgets: BTreeMap<Account, Budget>,
}

#[derive(Default)]
struct Budget {
    taken: usize,
    full_since: Option<Instant>,
}

impl ProposalBudgets {
    /// Whether an account has room for so many more bytes. If so they are counted.
    pub fn has_room(&self, newest: u64, account: Account, bytes: usize, now: Instant) -> bool {
        let mut counted = self.0.lock();
        if counted.newest != newest {
            *counted = Counted {
                newest,
                budgets: BTreeMap::new(),
            };
        }
        let limit = match account {
            Account::Own(_) => FIRST_HAND,
            Account::SignedBy(_) | Account::PassedOnBy(_) => SECOND_HAND,
        };
        let budget = counted.budgets.entry(account).or_default();
        if budget.full_since.is_some_and(|since| now >= since + FULL_FOR) {
            *budget = Budget::default();
        }
        // One proposal always goes.
        if budget.taken > 0 && budget.taken.saturating_add(bytes) > limit {
            budget.full_since.get_or_insert(now);
            return false;
        }
        budget.taken += bytes;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_signer_fills_no_log_and_a_new_block_gives_room_again() {
        let (taken, liar) = (ProposalBudgets::default(), Member::peer("a", "peer"));
        let (other, now) = (Member::peer("b", "peer"), Instant::now());
        assert!(
            taken.has_room(5, Account::Own(liar.clone()), FIRST_HAND * 2, now),
            "one always goes"
        );
        assert!(!taken.has_room(5, Account::Own(liar.clone()), 1, now));
        assert!(
            taken.has_room(5, Account::Own(other), FIRST_HAND, now),
            "others are not held to it"
        );
        assert!(
            taken.has_room(5, Account::SignedBy(liar.clone()), FIRST_HAND * 2, now),
            "the next leader gets its log through"
        );
        assert!(
            taken.has_room(5, Account::Own(liar.clone()), FIRST_HAND, now + FULL_FOR),
            "not for ever"
        );
        assert!(taken.has_room(6, Account::Own(liar.clone()), 1, now));
    }
}
