//! The spool: a write-ahead log that holds events and signed batches until they are safe on the ledger.
//!
//! ```text
//! take ──► events ──cut──► batches ──finalize──► kept segments ──► evicted
//!                             ▲                        │
//!                             └──────── rewind ────────┘
//! ```
//!
//! [`Spool::take`], [`Spool::cut`] and [`Spool::finalize`] change memory and buffer *records*.
//! [`Spool::commit`] appends the buffer to the last *segment* file as one checksummed *frame*, with one write
//! and one sync. Commits are numbered; the number is called a *group*. [`Spool::open`] replays the records.
//!
//! If spool and ledger disagree, [`decide`] says what to do: for example [`Spool::rewind`] after a resume, or
//! [`Spool::reopen`] to begin a new incarnation.

mod batches;
mod decision;
mod directory;
mod error;
mod frame;
mod kept;
mod position;
mod record;
mod recovery;
mod refused;
mod reopening;
mod reserve;
mod rewind;
mod segment;
mod stored;

pub use batches::{BatchLimits, CHAINCODE, FUNCTION};
pub use decision::{Action, Cause, Head, NextBatch, Rewound, Situation, Waiting, decide};
pub use directory::Directory;
pub use error::SpoolError;
pub use position::LedgerView;
pub use record::Position;
pub use refused::RefusedEvent;
pub use reopening::Reopening;
pub use reserve::FullDisk;
pub use stored::Prepared;

use crate::events::recent::{Fingerprint, Recent};
use crate::reconcile::{Inventory, Known};
use bytes::Bytes;
use e2l_ledger::event::Event;
use e2l_ledger::{Digest, Member, SenderHead};
use kept::Kept;
use record::{Checkpoint, EVENT_PREFIX, GivenUp, Record};
use reserve::Reserve;
use segment::Segment;
use std::collections::VecDeque;
use stored::{StoredBatch, StoredEvent};

/// A new segment file begins when the last one has this many bytes, not counting the [`Checkpoint`] at its
/// start.
const SEGMENT_BYTES: u64 = 8 << 20;
/// Bytes of the disk that spooled events must leave free, because their batches must be written before they
/// can be sent.
const HEADROOM: u64 = 4 << 20;
/// Most bytes of events that are cached in memory. Further events are read from disk when they are sent.
const MEMORY_BYTES: usize = 64 << 20;

/// The network and collector that a spool belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Owner {
    /// Hash of the genesis.
    pub network: Digest,
    /// The collector.
    pub sender: Member,
}

/// The starting point of a new spool.
#[derive(Debug, Clone)]
pub struct Opening {
    /// Its incarnation, from 1.
    pub incarnation: u64,
    /// The sender's last batch on the ledger.
    pub head: SenderHead,
    /// The epoch of the block that proves `head`.
    pub epoch: u64,
    /// Now, nanoseconds since the Unix epoch.
    pub opened_nano: i64,
}

/// A collector's write-ahead log of events and signed batches. See the [module](self).
pub struct Spool {
    directory: Directory,
    segments: VecDeque<Segment>,
    kept: Kept,
    /// Batches of earlier incarnations that a resume has dropped. [`Self::rewind`] loads them, and
    /// [`Self::reopen`] copies their events.
    earlier: Vec<Spool>,
    /// Size limit in bytes. The spool applies it only to the files of final batches; the pipeline limits the
    /// rest.
    max_bytes: u64,
    next_group: u64,
    /// The frame of the next commit. Its first bytes are reserved for the header.
    buffer: Vec<u8>,
    head: Checkpoint,
    recent: Recent,
    /// The events that are not final, oldest first.
    events: VecDeque<StoredEvent>,
    /// Sequence number of the first entry of `events`.
    first_stored: u64,
    batches: VecDeque<StoredBatch>,
    given_up: Vec<GivenUp>,
    cached_bytes: usize,
    /// Whether events or batches wait for a commit.
    dirty: bool,
    /// The state of each container and service, folded from the events.
    known: Known,
    reserve: Reserve,
    /// Set if the previous run ended with a full disk.
    was_full: Option<FullDisk>,
    /// BLAKE3 digest of the executable, which every batch names.
    executable: Digest,
    /// Set while copies of refused events wait for a commit: what was final before the copies were made. The
    /// segments with the original events must not be retired until the copies are on disk.
    settled: Option<Settled>,
    /// Sequence number of the last event that [`Self::requeue`] has inserted since the last batch was signed.
    last_requeued: Option<u64>,
}

/// The position up to which a spool is final.
#[derive(Debug, Clone, Copy)]
struct Settled {
    batch: u64,
    failed: u64,
    /// Sequence number of the first event that is not final.
    first_stored: u64,
}

impl Spool {
    /// Recovers the spool in a directory. If there is none, the inner `Err` returns the directory for
    /// [`Spool::begin`].
    ///
    /// # Errors
    /// The spool is damaged, unreadable, or belongs to another collector.
    pub fn open(directory: Directory, owner: &Owner) -> Result<Result<Self, Directory>, SpoolError> {
        recovery::open(directory, owner)
    }

    /// Returns whether a directory holds a spool. An unreadable directory counts as one.
    pub fn exists(path: &std::path::Path) -> bool {
        path.exists() && !segment::list(path).is_ok_and(|segments| segments.is_empty())
    }

    /// Begins a spool.
    ///
    /// # Errors
    /// Files cannot be written.
    pub fn begin(directory: Directory, owner: &Owner, opening: &Opening) -> Result<Self, SpoolError> {
        let head = Checkpoint {
            network: owner.network,
            sender: owner.sender.clone(),
            incarnation: opening.incarnation,
            follows: (opening.head.incarnation, opening.head.sequence),
            epoch: opening.epoch,
            opened_nano: opening.opened_nano,
            next_event: 1,
            next_unbatched: 1,
            head_sequence: 0,
            head_digest: opening.head.digest,
            final_batch: 0,
            failed: opening.head.failed,
            position: None,
            recent: Vec::new(),
            recorded_by: [(1, None)].into(),
        };
        // Delete any kept segments of a lost spool, or they would be mistaken for this spool's.
        Kept::list(directory.path())?.shrink_to(0)?;
        let (reserve, was_full) = Reserve::open(directory.path())?;
        let mut spool = Self::empty(directory, head, (reserve, was_full));
        spool.rotate()?;
        Ok(spool)
    }

    fn empty(
        directory: Directory,
        head: Checkpoint,
        (reserve, was_full): (Reserve, Option<FullDisk>),
    ) -> Self {
        Self {
            directory,
            segments: VecDeque::new(),
            kept: Kept::default(),
            earlier: Vec::new(),
            max_bytes: u64::MAX,
            next_group: 1,
            buffer: vec![0; frame::HEADER],
            recent: Recent::new(head.recent.iter().copied()),
            events: VecDeque::new(),
            // Earlier events are in earlier segments. If those segments are gone, the events are final.
            first_stored: head.next_event,
            batches: VecDeque::new(),
            given_up: Vec::new(),
            cached_bytes: 0,
            dirty: false,
            known: Known::default(),
            reserve,
            was_full,
            executable: Digest::ZERO,
            settled: None,
            last_requeued: None,
            head,
        }
    }

    /// Sets the BLAKE3 digest of the executable, which new batches name.
    pub fn set_executable(&mut self, executable: Digest) {
        self.executable = executable;
    }

    /// Sets the spool's size limit, in bytes. The files of final batches may take a share of this limit, or
    /// of the available disk space if that is less.
    pub fn set_max_bytes(&mut self, max_bytes: u64) {
        self.max_bytes = max_bytes;
    }

    /// The collector it belongs to.
    pub fn sender(&self) -> &Member {
        &self.head.sender
    }

    /// Returns the size of the spool's files in bytes. It excludes the files that are kept only for their
    /// final batches, and the initial state record, which even an empty spool needs.
    pub fn bytes(&self) -> u64 {
        let all: u64 = self.segments.iter().map(|segment| segment.size).sum();
        all - self.segments.front().map_or(0, |first| first.checkpoint_bytes)
    }

    /// Returns the backlog, meaning the bytes that wait for the ledger, and the largest backlog that
    /// `max_bytes` and the disk allow. Both exclude the size of one segment file, because the first one may
    /// hold only final batches.
    pub fn backlog(&self, max_bytes: u64) -> (u64, u64) {
        let backlog = (self.bytes() + self.buffer.len() as u64).saturating_sub(SEGMENT_BYTES);
        let free = (backlog > 0).then(|| self.free_bytes()).flatten();
        let on_disk = backlog.saturating_add(free.unwrap_or(u64::MAX).saturating_sub(HEADROOM));
        (backlog, on_disk.min(max_bytes.saturating_sub(SEGMENT_BYTES)))
    }

    /// Returns whether unfinal events have nearly filled the disk. With more events, there would be no room
    /// to write the batches in which they are sent.
    pub fn fills_disk(&self) -> bool {
        let unwritten = self.buffer.len() as u64;
        // A spool that is smaller than one segment could free no space by waiting, so it never counts as
        // full.
        self.bytes() + unwritten >= SEGMENT_BYTES + frame::HEADER as u64
            && self.free_bytes().is_some_and(|free| free < unwritten + HEADROOM)
    }

    /// Returns the free bytes of the disk. Kept segments count as free, because they are deleted when space
    /// is needed.
    fn free_bytes(&self) -> Option<u64> {
        Some(self.directory.free_bytes()?.saturating_add(self.kept.bytes()))
    }

    /// Returns the fingerprints of the most recent events, oldest first.
    pub fn recent(&self) -> Vec<Fingerprint> {
        self.recent.list()
    }

    /// Returns the recorded state of each container and service.
    pub fn recorded(&self) -> &Known {
        &self.known
    }

    /// See [`Known::touch`].
    pub fn touch(&mut self, id: &str, number: u64) {
        self.known.touch(id, number);
    }

    /// See [`Known::note_silence`].
    pub fn note_silence(&mut self) {
        self.known.note_silence();
    }

    /// See [`Known::note_comparison`].
    pub fn note_comparison(&mut self, inventory: &Inventory) {
        self.known.note_comparison(inventory);
    }

    /// Returns the spool's incarnation.
    pub fn incarnation(&self) -> u64 {
        self.head.incarnation
    }

    /// Returns when the spool was created, in nanoseconds since the Unix epoch.
    pub fn opened_nano(&self) -> i64 {
        self.head.opened_nano
    }

    /// Number of the last batch that was signed; 0 for none.
    pub fn last_batch(&self) -> u64 {
        self.head.head_sequence
    }

    /// Batches that are signed and not final.
    pub fn in_flight(&self) -> u64 {
        self.batches.len() as u64
    }

    /// Events that are in no batch yet.
    pub fn unbatched(&self) -> u64 {
        self.head.next_event - self.head.next_unbatched
    }

    /// Events that are not final yet.
    pub fn unfinal(&self) -> u64 {
        self.events.len() as u64
    }

    /// Returns when the oldest unfinal event began to wait, in nanoseconds since the Unix epoch; `None` if
    /// all are final.
    pub fn oldest_unfinal_nano(&self) -> Option<i64> {
        let oldest = self.incarnations().find_map(|part| part.events.front());
        oldest.map(|event| event.since_nano)
    }

    /// Returns whether a recent event had this fingerprint.
    pub fn knows(&self, fingerprint: &Fingerprint) -> bool {
        self.recent.contains(fingerprint)
    }

    /// Returns how many lines of the named replay source were read; 0 if the spool has read another source.
    pub fn position(&self, source: &str) -> u64 {
        self.head
            .position
            .as_ref()
            .filter(|at| at.source == source)
            .map_or(0, |at| at.lines)
    }

    /// Notes how many lines of a replay source were read.
    pub fn set_position(&mut self, position: Position) {
        self.put(&Record::Position(position.clone()));
        self.head.position = Some(position);
    }

    /// Remembers the fingerprint of a dropped event, so that a repeat of it is dropped too. Durable after the
    /// next commit.
    pub fn leave_out(&mut self, fingerprint: Fingerprint) {
        self.put(&Record::LeftOut { fingerprint });
        self.recent.insert(fingerprint);
        self.dirty = true;
    }

    /// Appends an event, and sets its sequence number. Durable after the next commit. `since_nano` is the
    /// time from which the event's latency is measured.
    pub fn take(&mut self, event: &mut Event, fingerprint: Option<Fingerprint>, since_nano: i64) {
        event.sequence = self.head.next_event;
        let place = self.next_place();
        let bytes = self.put_event(Record::Event {
            sequence: event.sequence,
            bytes: event.encode(),
            fingerprint,
        });
        self.dirty = true;
        self.note_event(place, bytes, fingerprint, since_nano);
        self.known.note(event);
    }

    /// Buffers an event's record, and returns the event's encoding.
    fn put_event(&mut self, record: Record) -> Vec<u8> {
        self.put(&record);
        match record {
            Record::Event { bytes, .. } | Record::Again { bytes, .. } | Record::Requeued { bytes, .. } => {
                bytes
            }
            // The other kinds hold no event that is sent.
            _ => Vec::new(),
        }
    }

    /// Returns the segment and file offset at which the next event's encoding will lie.
    fn next_place(&self) -> (u64, u64) {
        let segment = self.segments.back().map_or(0, |segment| segment.first_group);
        let base = self.segments.back().map_or(0, |segment| segment.size);
        (segment, base + self.buffer.len() as u64 + EVENT_PREFIX)
    }

    fn note_event(
        &mut self,
        (segment, offset): (u64, u64),
        bytes: Vec<u8>,
        fingerprint: Option<Fingerprint>,
        since_nano: i64,
    ) {
        let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
        let room = self.cached_bytes + bytes.len() <= MEMORY_BYTES;
        self.cached_bytes += if room { bytes.len() } else { 0 };
        let bytes = room.then(|| Bytes::from(bytes));
        self.events.push_back(StoredEvent {
            sequence: self.head.next_event,
            segment,
            offset,
            length,
            bytes,
            since_nano,
            is_refused: false,
        });
        if let Some(segment) = self.segments.back_mut() {
            segment.last_event = self.head.next_event;
        }
        self.head.next_event += 1;
        if let Some(fingerprint) = fingerprint {
            self.recent.insert(fingerprint);
        }
    }

    /// Returns how many of this collector's events the ledger has refused to execute, up to the last final
    /// batch and over all incarnations.
    pub fn failed(&self) -> u64 {
        self.head.failed
    }

    /// Marks all batches up to `batch` as final, and drops them and their events from memory. `failed` is the
    /// ledger's count of this collector's refused events at that batch.
    pub fn finalize(&mut self, batch: u64, failed: u64) {
        if batch <= self.head.final_batch {
            return;
        }
        self.put(&Record::Final { batch, failed });
        self.note_final(batch, failed);
    }

    fn note_final(&mut self, batch: u64, failed: u64) {
        while let Some(first) = self.batches.front()
            && first.header.sequence <= batch
        {
            let end = first.first_event + u64::from(first.header.count);
            while self.first_stored < end {
                let gone = self.events.pop_front();
                self.cached_bytes -= gone.and_then(|event| event.bytes).map_or(0, |bytes| bytes.len());
                self.first_stored += 1;
            }
            self.batches.pop_front();
        }
        (self.head.final_batch, self.head.failed) = (batch, failed);
    }

    /// Returns the position up to which segments count as final, and may be retired.
    fn settled(&self) -> Settled {
        self.settled.unwrap_or(Settled {
            batch: self.head.final_batch,
            failed: self.head.failed,
            first_stored: self.first_stored,
        })
    }

    /// Returns whether a commit is worth a sync: there are new events or batches, or a whole segment file has
    /// become final. Newly final batches alone are not worth it, because after a crash the peers would just
    /// confirm them again.
    pub fn wants_commit(&self) -> bool {
        self.dirty || (self.segments.len() > 1 && self.segments.front().is_some_and(|s| self.is_final(s)))
    }

    /// Writes and syncs all buffered records. Then sets aside the segment files that have become final, and
    /// deletes such files if they have expired or take too much room.
    ///
    /// # Errors
    /// After [`SpoolError::Full`] nothing is lost, and the call can be repeated. After any other error, stop
    /// and open the spool again.
    pub fn commit(&mut self) -> Result<(), SpoolError> {
        while self.buffer.len() > frame::HEADER {
            match self.write_group() {
                Err(SpoolError::Full { .. }) if self.kept.evict_oldest()? => {}
                written => written?,
            }
        }
        self.dirty = false;
        if self
            .segments
            .back()
            .is_some_and(|segment| segment.size >= segment.checkpoint_bytes + SEGMENT_BYTES)
        {
            match self.rotate() {
                // The last segment keeps growing until the disk has room for another.
                Err(SpoolError::Full { .. }) => self.buffer.truncate(frame::HEADER),
                done => done?,
            }
        }
        self.trim()
    }

    /// Writes a [`FullDisk`] marker into the preallocated reserve file, and retires final segment files to
    /// free space.
    ///
    /// # Errors
    /// The reserve file cannot be written.
    pub fn record_full_disk(&mut self, since_nano: i64) -> Result<(), SpoolError> {
        let settled = self.settled();
        self.reserve.record(FullDisk {
            since_nano,
            final_batch: settled.batch,
            failed: settled.failed,
        })?;
        self.trim()
    }

    /// Erases the [`FullDisk`] marker. Call it once the gap for the full disk is durable.
    ///
    /// # Errors
    /// The reserve cannot be written.
    pub fn forget_full_disk(&mut self) -> Result<(), SpoolError> {
        self.was_full = None;
        self.reserve.clear()
    }

    /// Returns the marker that the previous process left in the reserve file if it ended with a full disk.
    pub fn full_disk(&self) -> Option<FullDisk> {
        self.was_full
    }

    fn put(&mut self, record: &Record) {
        // Writing to memory cannot fail, and no record comes near 4 GiB.
        let written = borsh::to_writer(&mut self.buffer, record);
        debug_assert!(written.is_ok());
    }

    fn write_group(&mut self) -> Result<(), SpoolError> {
        let group = self.next_group;
        if let Some(segment) = self.segments.back_mut() {
            frame::seal(&mut self.buffer, group, &segment.salt);
            segment.append(&self.buffer)?;
        }
        self.settled = None;
        self.next_group += 1;
        self.buffer.truncate(frame::HEADER);
        Ok(())
    }

    /// Begins a new segment file, which starts with a [`Checkpoint`]. The buffer must be empty.
    fn rotate(&mut self) -> Result<(), SpoolError> {
        let mut segment = Segment::create(self.directory.path(), self.next_group)?;
        self.head.recent = self.recent.list();
        self.put(&Record::Checkpoint(self.head.clone()));
        self.put(&Record::Known(self.known.clone()));
        self.put(&Record::Limits(self.known.limits().clone()));
        frame::seal(&mut self.buffer, self.next_group, &segment.salt);
        if let Err(error) = segment.append(&self.buffer) {
            if matches!(error, SpoolError::Full { .. }) {
                segment.delete()?;
            }
            return Err(error);
        }
        segment.checkpoint_bytes = segment.size;
        self.segments.push_back(segment);
        self.next_group += 1;
        self.buffer.truncate(frame::HEADER);
        Ok(())
    }

    fn is_final(&self, segment: &Segment) -> bool {
        let settled = self.settled();
        segment.last_event < settled.first_stored && segment.last_batch <= settled.batch
    }

    fn trim(&mut self) -> Result<(), SpoolError> {
        let (count, last) = (self.segments.len(), (self.head.incarnation, self.settled().batch));
        while self.segments.len() > 1 && self.segments.front().is_some_and(|s| self.is_final(s)) {
            if let Some(segment) = self.segments.pop_front() {
                self.kept.add(self.directory.path(), segment.first_group, last)?;
            }
        }
        if self.segments.len() < count {
            segment::sync_directory(self.directory.path())?;
        }
        if self.kept.bytes() == 0 {
            return Ok(());
        }
        let on_disk = self.free_bytes().unwrap_or(u64::MAX).saturating_add(self.bytes());
        self.kept
            .shrink_to(kept::share(self.max_bytes.min(on_disk), self.bytes()))
    }
}
