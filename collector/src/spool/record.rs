//! The records in a spool's files.

use crate::events::recent::Fingerprint;
use crate::reconcile::{Known, Limits};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{BatchHeader, Digest, Member, Signature};
use std::collections::VecDeque;

/// One entry of the log. The records of one commit share a frame.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Record {
    /// The spool's state. Every segment file starts with it, so that older files can be deleted.
    Checkpoint(Checkpoint),
    /// A spooled event.
    Event {
        /// Position in the incarnation, from 1.
        sequence: u64,
        /// `Event::encode()`.
        bytes: Vec<u8>,
        /// The fingerprint that detects a repeat; `None` if the source never repeats events.
        fingerprint: Option<Fingerprint>,
    },
    /// A signed batch. It holds consecutive events, starting with `first_event`.
    Batch {
        /// The signed header.
        header: BatchHeader,
        /// The collector's signature.
        signature: Signature,
        /// Sequence number of its first event.
        first_event: u64,
    },
    /// All batches up to this one are final, and later ones are not. After a resume, the number can decrease.
    Final {
        /// Number of the last final batch.
        batch: u64,
        /// How many of the collector's events the ledger has refused up to that batch, over all incarnations.
        failed: u64,
    },
    /// How far a replay source was read.
    Position(Position),
    /// The recorded state of each container and service. Follows a checkpoint.
    Known(Known),
    /// An event that was dropped, for example because it had been inferred before. A repeat of it is dropped
    /// too.
    LeftOut {
        /// The event's fingerprint.
        fingerprint: Fingerprint,
    },
    /// An event that the collector component does not record. It only updates the container's recorded state.
    Unrecorded {
        /// `Event::encode()`, with only the collector's own attributes.
        bytes: Vec<u8>,
        /// The fingerprint that detects a repeat.
        fingerprint: Option<Fingerprint>,
    },
    /// The collector component that records the following events; `None` for the built-in rules.
    Component(Option<Digest>),
    /// The recorded state of each container and service at the start of a new incarnation. Follows the copied
    /// events.
    Reopened(Known),
    /// A refused event that is spooled again. It does not update the container's recorded state a second
    /// time.
    Again {
        /// Position in the incarnation, from 1.
        sequence: u64,
        /// `Event::encode()`.
        bytes: Vec<u8>,
    },
    /// The containers' resource limits. Follows `Known` or `Reopened`.
    Limits(Limits),
    /// The unfinal batches of earlier incarnations, which the collector has abandoned.
    GivenUp(Vec<GivenUp>),
    /// Like `Again`, but inserted among the unbatched events. The sequence numbers of the later events
    /// increase by one.
    Requeued {
        /// Position in the incarnation, from 1.
        sequence: u64,
        /// `Event::encode()`.
        bytes: Vec<u8>,
    },
    /// Marks an event that the ledger did not execute. The collector has spooled a copy or a gap for it.
    Refused {
        /// Number of the batch.
        batch: u64,
        /// Position in the batch, from 0.
        index: u32,
    },
    /// The spool has entered this epoch, whose ledger has all of the spool's final batches.
    Epoch(u64),
}

/// A signed batch of an earlier incarnation that was not on the ledger when this one began.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct GivenUp {
    /// Digest of its header.
    pub digest: Digest,
    /// How many events at the start of the spool must not be sent again if this batch reaches the ledger
    /// after all.
    pub events: u64,
}

/// How far a replay source was read.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Position {
    /// Name of the source.
    pub source: String,
    /// Number of lines that were read.
    pub lines: u64,
}

/// Bytes of an event's record before its encoding: variant tag, sequence number and length.
pub const EVENT_PREFIX: u64 = 1 + 8 + 4;

/// The spool's state at the start of a segment, on which the following records build.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Checkpoint {
    /// Hash of the genesis.
    pub network: Digest,
    /// The collector.
    pub sender: Member,
    /// This spool's incarnation, from 1.
    pub incarnation: u64,
    /// Incarnation and number of the batch on the ledger that this incarnation follows.
    pub follows: (u64, u64),
    /// The epoch in which the final batches are proven.
    pub epoch: u64,
    /// When the spool was created, in nanoseconds since the Unix epoch. Earlier events are not recorded.
    pub opened_nano: i64,
    /// Sequence number of the next event.
    pub next_event: u64,
    /// Sequence number of the first event that is not in a batch yet.
    pub next_unbatched: u64,
    /// Sequence number of the last batch; 0 before the first.
    pub head_sequence: u64,
    /// Digest of the last batch. If this incarnation has none yet, the digest of the batch that it follows.
    pub head_digest: Digest,
    /// Number of the last final batch. All earlier ones are final too.
    pub final_batch: u64,
    /// How many of the collector's events the ledger has refused up to `final_batch`, over all incarnations.
    pub failed: u64,
    /// How far a replay source was read.
    pub position: Option<Position>,
    /// Fingerprints of the last events, oldest first.
    pub recent: Vec<Fingerprint>,
    /// Which collector component has recorded the unbatched events. Each entry has the first sequence number
    /// of a range of events, and the component's digest.
    pub recorded_by: VecDeque<(u64, Option<Digest>)>,
}
