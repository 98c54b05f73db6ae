//! Decides what the collector does when it compares its spool with the ledger. This is pure code, without
//! clock, disk or network.
//!
//! The ledger's side is the collector's *head*: its last batch there. The two sides disagree after a lost or
//! restored spool, a resume, or a change of the approved code. Callers describe the [`Situation`], pass it to
//! [`decide`], and carry out the [`Action`].

/// The facts of one comparison between spool and ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Situation {
    /// The collector starts without a spool.
    NoSpool {
        /// The head's incarnation; 0 if the ledger has no batch of this collector.
        head_incarnation: u64,
        /// The collector's newest batch that waits at a peer.
        waiting: Option<Waiting>,
    },
    /// The ledger is in the same epoch as the spool.
    SameEpoch {
        /// How the head relates to the spool's batches.
        head: Head,
        /// Whether a majority of the peers has answered. The head from a single peer may be outdated.
        is_majority: bool,
        /// A batch that waits at a peer, and that this spool has not signed.
        waiting: Option<Waiting>,
    },
    /// The ledger is in a higher epoch than the spool: the actors have resumed it.
    NewEpoch {
        /// How the head relates to the spool's batches.
        head: Head,
        /// Whether an unfinal batch holds an event that the ledger has refused. That happens if the collector
        /// crashed after a rewind, before it began the new incarnation that must follow.
        holds_refused: bool,
    },
    /// The spool has carried out [`Action::Rewind`], with this result.
    Rewound(Rewound),
    /// An unfinal batch names a collector component or executable that the actors no longer approve.
    OutdatedCode(NextBatch),
}

/// How the collector's head on the ledger relates to the spool's batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Head {
    /// The head is below the spool's last final batch.
    Behind,
    /// The head is a batch of the spool's incarnation, or the batch that this incarnation follows.
    Own,
    /// The head is a batch that the spool abandoned when it began a new incarnation, but that a leader has
    /// ordered after all.
    GivenUp,
    /// The head is a batch of an earlier incarnation. It is neither given up, nor the predecessor of the
    /// spool's first batch.
    Unfollowed,
    /// The head is above the spool's last batch, or differs from the spool's batch of the same number.
    Foreign,
}

/// A batch of this collector that waits at a peer, and may still be ordered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Waiting {
    /// The batch's incarnation.
    pub incarnation: u64,
    /// Whether the batch has waited so long that it is assumed never to be ordered.
    pub is_overdue: bool,
}

/// How completely a rewind has restored the batches that a resume dropped from the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rewound {
    /// All batches, which can be sent as they are.
    Whole,
    /// All events, but the batches cannot be sent as they are. Some belong to earlier incarnations, or hold a
    /// refused event that was spooled again and would be executed twice.
    EventsOnly,
    /// Some batches are missing, because the spool has already deleted them.
    Incomplete,
}

/// The first unfinal batch above the head.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NextBatch {
    /// There is no such batch.
    Absent,
    /// The batch follows the head.
    Follows {
        /// Whether the batch's component and executable are still approved for the next block.
        is_approved: bool,
    },
    /// The batch's predecessor is not the head.
    Detached {
        /// Whether it is the first batch of its incarnation.
        is_first: bool,
    },
}

/// What the collector does next.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Go on signing and sending.
    Continue,
    /// Do nothing yet, and compare again later.
    Wait,
    /// Create the spool.
    Begin {
        /// The new spool's incarnation.
        incarnation: u64,
        /// Whether an earlier spool was lost, which a gap must record.
        was_lost: bool,
    },
    /// Restore the final batches that a resume has dropped from the ledger, and decide again with
    /// [`Situation::Rewound`].
    Rewind,
    /// Store the new epoch in the spool, and compare again within that epoch.
    EnterEpoch,
    /// Give up the unfinal batches, copy their events into a new incarnation, and record a gap.
    Renew(Cause),
}

/// Why the collector begins a new incarnation. Each cause has its own gap.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The signed batches can no longer be ordered as they are. No event is missing.
    Unacceptable,
    /// The spool is an older copy, or somebody else signs with this key. Events may be missing.
    OlderCopy {
        /// If an unknown batch is overdue at a peer, its incarnation, which the new incarnation must exceed.
        /// Otherwise 0.
        above: u64,
    },
    /// A resume has dropped final batches that the spool has evicted. Their events are missing.
    LostBatches,
}

/// Decides how the collector goes on. The first row that matches applies.
///
/// | situation | condition | action |
/// |---|---|---|
/// | no spool, same epoch | an unknown batch waits at a peer, and is not overdue | `Wait` |
/// | no spool | | `Begin` above all known incarnations, with a gap if the ledger has a head |
/// | same epoch | an unknown batch is overdue | `Renew(OlderCopy)` above its incarnation |
/// | same epoch | head is `Foreign` | `Renew(OlderCopy)` |
/// | same epoch | head is `Unfollowed`, by a majority | `Renew(OlderCopy)` |
/// | same epoch | head is `GivenUp`, by a majority | `Renew(Unacceptable)` |
/// | same epoch | otherwise | `Continue` |
/// | new epoch | head is `Behind` | `Rewind` |
/// | new epoch | head is not `Foreign`, and a batch holds a refused event | `Rewind` |
/// | new epoch | otherwise | `EnterEpoch` |
/// | rewound | `Whole` | `EnterEpoch` |
/// | rewound | `EventsOnly` | `Renew(Unacceptable)` |
/// | rewound | `Incomplete` | `Renew(LostBatches)` |
/// | outdated code | the next batch follows the head, and is approved | `Wait` |
/// | outdated code | the next batch is detached, and not the first | `Wait` |
/// | outdated code | otherwise | `Renew(Unacceptable)` |
///
/// No event is lost silently: a batch is given up only by `Renew`, which copies its events and records a gap.
pub fn decide(situation: Situation) -> Action {
    match situation {
        // The waiting batch may still become the head, and a new batch would contradict it.
        Situation::NoSpool {
            waiting: Some(waiting),
            ..
        }
        | Situation::SameEpoch {
            waiting: Some(waiting),
            ..
        } if !waiting.is_overdue => Action::Wait,
        Situation::NoSpool {
            head_incarnation,
            waiting,
        } => {
            let used = head_incarnation.max(waiting.map_or(0, |waiting| waiting.incarnation));
            Action::Begin {
                incarnation: used.saturating_add(1),
                was_lost: head_incarnation > 0,
            }
        }
        Situation::SameEpoch {
            head,
            is_majority,
            waiting,
        } => match (waiting, head) {
            (Some(overdue), _) => Action::Renew(Cause::OlderCopy {
                above: overdue.incarnation,
            }),
            (None, Head::Foreign) => Action::Renew(Cause::OlderCopy { above: 0 }),
            (None, Head::Unfollowed) if is_majority => Action::Renew(Cause::OlderCopy { above: 0 }),
            (None, Head::GivenUp) if is_majority => Action::Renew(Cause::Unacceptable),
            // Within an epoch, a head that is behind comes from a stale peer or a fork.
            (None, Head::Own | Head::Behind | Head::Unfollowed | Head::GivenUp) => Action::Continue,
        },
        Situation::NewEpoch { head, holds_refused } => match head {
            Head::Behind => Action::Rewind,
            Head::Own | Head::GivenUp | Head::Unfollowed if holds_refused => Action::Rewind,
            _ => Action::EnterEpoch,
        },
        Situation::Rewound(Rewound::Whole) => Action::EnterEpoch,
        Situation::Rewound(Rewound::EventsOnly) => Action::Renew(Cause::Unacceptable),
        Situation::Rewound(Rewound::Incomplete) => Action::Renew(Cause::LostBatches),
        Situation::OutdatedCode(next) => match next {
            // The batch may still be ordered, and its events would then be recorded twice.
            NextBatch::Follows { is_approved: true } => Action::Wait,
            // This batch's predecessor was already proven to be on the ledger, so the reported head is
            // outdated.
            NextBatch::Detached { is_first: false } => Action::Wait,
            _ => Action::Renew(Cause::Unacceptable),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::Action::{Continue, EnterEpoch, Renew, Rewind, Wait};
    use super::*;

    const OLDER_COPY: Action = Renew(Cause::OlderCopy { above: 0 });
    const UNACCEPTABLE: Action = Renew(Cause::Unacceptable);

    fn waiting(incarnation: u64, is_overdue: bool) -> Option<Waiting> {
        Some(Waiting {
            incarnation,
            is_overdue,
        })
    }

    #[test]
    fn each_head_has_its_action_in_the_same_and_in_a_new_epoch() {
        // By one peer, by a majority; in a new epoch without and with a refused event.
        let table = [
            (Head::Behind, [Continue, Continue, Rewind, Rewind]),
            (Head::Own, [Continue, Continue, EnterEpoch, Rewind]),
            (Head::GivenUp, [Continue, UNACCEPTABLE, EnterEpoch, Rewind]),
            (Head::Unfollowed, [Continue, OLDER_COPY, EnterEpoch, Rewind]),
            (Head::Foreign, [OLDER_COPY, OLDER_COPY, EnterEpoch, EnterEpoch]),
        ];
        for (head, actions) in table {
            let same = |is_majority, waiting| Situation::SameEpoch {
                head,
                is_majority,
                waiting,
            };
            let new = |holds_refused| Situation::NewEpoch { head, holds_refused };
            let situations = [same(false, None), same(true, None), new(false), new(true)];
            assert_eq!(situations.map(decide), actions, "{head:?}");
            for is_majority in [false, true] {
                assert_eq!(decide(same(is_majority, waiting(7, false))), Wait);
                assert_eq!(
                    decide(same(is_majority, waiting(7, true))),
                    Renew(Cause::OlderCopy { above: 7 })
                );
            }
        }
    }

    #[test]
    fn a_missing_spool_a_rewind_and_outdated_code_have_their_actions() {
        use Situation::OutdatedCode;
        let no_spool = |head_incarnation, waiting| Situation::NoSpool {
            head_incarnation,
            waiting,
        };
        let begin = |incarnation, was_lost| Action::Begin {
            incarnation,
            was_lost,
        };
        let table = [
            (no_spool(0, None), begin(1, false)),
            (no_spool(3, None), begin(4, true)),
            (no_spool(3, waiting(3, false)), Wait),
            (no_spool(3, waiting(5, true)), begin(6, true)),
            (no_spool(0, waiting(1, true)), begin(2, false)),
            (Situation::Rewound(Rewound::Whole), EnterEpoch),
            (Situation::Rewound(Rewound::EventsOnly), UNACCEPTABLE),
            (Situation::Rewound(Rewound::Incomplete), Renew(Cause::LostBatches)),
            (OutdatedCode(NextBatch::Absent), UNACCEPTABLE),
            (OutdatedCode(NextBatch::Follows { is_approved: true }), Wait),
            (
                OutdatedCode(NextBatch::Follows { is_approved: false }),
                UNACCEPTABLE,
            ),
            (OutdatedCode(NextBatch::Detached { is_first: true }), UNACCEPTABLE),
            (OutdatedCode(NextBatch::Detached { is_first: false }), Wait),
        ];
        for (situation, action) in table {
            assert_eq!(decide(situation), action, "{situation:?}");
        }
    }
}
