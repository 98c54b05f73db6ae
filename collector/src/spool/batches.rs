//! Signs events in batches, and rebuilds signed batches byte for byte.

use super::Spool;
use super::error::SpoolError;
use super::record::Record;
use super::stored::{Prepared, StoredBatch, StoredEvent};
use crate::events::recent::Fingerprint;
use e2l_ledger::event::{Event, EventError};
use e2l_ledger::limits::{ARGUMENT_MAX_BYTES, BATCH_MAX_BYTES, BATCH_MAX_TRANSACTIONS};
use e2l_ledger::{BatchHeader, Call, Canonical, Digest, Envelope, PackedEnvelope, SignedBatch, Signer};

/// Name of the events contract.
pub const CHAINCODE: &str = "eventdb";
/// The events contract's function that records one event.
pub const FUNCTION: &str = "createEvent";
/// Bytes that a call costs beyond its argument (`Call::size`).
const CALL_BYTES: usize = CHAINCODE.len() + FUNCTION.len() + 12;
/// Bytes that a batch costs beyond its calls (`SignedBatch::size`).
const BATCH_BYTES: usize = 512;

/// Size limits of a batch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BatchLimits {
    /// Most events.
    pub events: usize,
    /// Most bytes, as `SignedBatch::size` counts.
    pub bytes: usize,
    /// Most bytes of one event's encoding.
    pub event_bytes: usize,
}

impl BatchLimits {
    /// Returns the batch format's own limits, with at most `max_events` in a batch.
    pub fn new(max_events: usize) -> Self {
        Self {
            events: max_events.clamp(1, BATCH_MAX_TRANSACTIONS as usize),
            bytes: BATCH_MAX_BYTES as usize,
            event_bytes: ARGUMENT_MAX_BYTES as usize,
        }
    }
}

impl Spool {
    /// Returns whether enough events wait to fill a batch.
    pub fn fills(&self, limits: &BatchLimits) -> bool {
        let (count, bytes) = self.fitting(limits);
        let more = (count as u64) < self.unbatched();
        count == limits.events || more || bytes >= limits.bytes
    }

    fn unbatched_events(&self) -> impl Iterator<Item = &StoredEvent> {
        let batched = (self.head.next_unbatched - self.first_stored) as usize;
        self.events.range(batched..)
    }

    fn fitting(&self, limits: &BatchLimits) -> (usize, usize) {
        let (mut count, mut bytes) = (0, BATCH_BYTES);
        for event in self
            .unbatched_events()
            .take(limits.events.min(self.recorded_alike()))
        {
            let more = event.length as usize + CALL_BYTES;
            if count > 0 && bytes + more > limits.bytes {
                break;
            }
            (count, bytes) = (count + 1, bytes + more);
        }
        (count, bytes)
    }

    /// Signs the next batch, or returns `None` if no event waits. The batch must not be sent before the next
    /// [`commit`](Self::commit).
    ///
    /// # Errors
    /// Events cannot be read from disk.
    pub fn cut(
        &mut self,
        limits: &BatchLimits,
        signer: &dyn Signer,
        now_nano: i64,
    ) -> Result<Option<Prepared>, SpoolError> {
        let (count, _) = self.fitting(limits);
        if count == 0 {
            return Ok(None);
        }
        let first_event = self.head.next_unbatched;
        let calls = self.calls(first_event, count)?;
        let header = BatchHeader {
            network: self.head.network,
            sender: self.head.sender.clone(),
            incarnation: self.head.incarnation,
            sequence: self.head.head_sequence + 1,
            previous: self.head.head_digest,
            created_nano: now_nano,
            count: u32::try_from(count).unwrap_or(u32::MAX),
            calls_root: SignedBatch::calls_root(&calls),
            component: self.next_component(),
            executable: self.executable,
        };
        let batch = SignedBatch::sign(header, calls, signer);
        let (header, signature) = (batch.header.clone(), batch.signature.clone());
        self.put(&Record::Batch {
            header: header.clone(),
            signature: signature.clone(),
            first_event,
        });
        self.dirty = true;
        let digest = header.digest();
        self.note_batch(
            StoredBatch {
                header,
                signature,
                first_event,
            },
            digest,
        );
        Ok(Some(self.prepared(batch, first_event, digest)))
    }

    pub(super) fn note_batch(&mut self, batch: StoredBatch, digest: Digest) {
        self.head.head_sequence = batch.header.sequence;
        self.head.head_digest = digest;
        self.head.next_unbatched = batch.first_event + u64::from(batch.header.count);
        self.last_requeued = None;
        self.forget_recorded_by();
        if let Some(segment) = self.segments.back_mut() {
            segment.last_batch = batch.header.sequence;
        }
        self.batches.push_back(batch);
    }

    /// Returns every [unfinal batch](Self::unfinal_batch), oldest first.
    ///
    /// # Errors
    /// As for [`Self::unfinal_batch`].
    pub fn unfinal_batches(&mut self, signer: &dyn Signer) -> Result<Vec<Prepared>, SpoolError> {
        (self.head.final_batch + 1..)
            .map_while(|sequence| self.unfinal_batch(sequence, signer).transpose())
            .collect()
    }

    /// Rebuilds the batch with this number byte for byte. Returns `None` if it is final or does not exist.
    ///
    /// A batch that was signed with an older certificate is signed again. Its digest stays the same, because
    /// it excludes the signature.
    ///
    /// # Errors
    /// Events cannot be read from disk, or are not those that were signed.
    pub fn unfinal_batch(
        &mut self,
        sequence: u64,
        signer: &dyn Signer,
    ) -> Result<Option<Prepared>, SpoolError> {
        let Some(StoredBatch {
            header,
            mut signature,
            first_event,
        }) = self.stored_batch(sequence).cloned()
        else {
            return Ok(None);
        };
        let calls = self.calls(first_event, header.count as usize)?;
        let digest = header.digest();
        if signature.certificate != signer.certificate().digest() {
            signature = signer.sign(&digest);
        }
        let batch = SignedBatch {
            header,
            calls,
            signature,
        };
        if !batch.is_consistent() {
            return Err(SpoolError::Corrupt {
                path: self.directory.path().to_owned(),
                offset: 0,
                why: format!(
                    "the events of batch {} are not those that were signed",
                    batch.header.sequence
                ),
            });
        }
        Ok(Some(self.prepared(batch, first_event, digest)))
    }

    pub(super) fn stored_batch(&self, sequence: u64) -> Option<&StoredBatch> {
        let at = self
            .batches
            .binary_search_by_key(&sequence, |stored| stored.header.sequence);
        self.batches.get(at.ok()?)
    }

    fn prepared(&mut self, batch: SignedBatch, first_event: u64, digest: Digest) -> Prepared {
        let start = (first_event - self.first_stored) as usize;
        let count = batch.calls.len();
        let mut since_nano = Vec::with_capacity(count);
        for event in self.events.range_mut(start..start + count) {
            since_nano.push(event.since_nano);
            // Drop the cached bytes: the envelope holds them from now on.
            self.cached_bytes -= event.bytes.take().map_or(0, |bytes| bytes.len());
        }
        Prepared {
            incarnation: batch.header.incarnation,
            sequence: batch.header.sequence,
            digest,
            previous: batch.header.previous,
            created_nano: batch.header.created_nano,
            component: batch.header.component,
            executable: batch.header.executable,
            certificate: batch.signature.certificate,
            packed: PackedEnvelope::pack(&Envelope::Batch(batch)).encode().into(),
            since_nano,
        }
    }

    fn calls(&self, first_event: u64, count: usize) -> Result<Vec<Call>, SpoolError> {
        let start = (first_event - self.first_stored) as usize;
        let events = self.events.range(start..start + count);
        let numbered = events.zip(first_event..);
        numbered
            .map(|(stored, sequence)| self.encoding_at(stored, sequence).map(call))
            .collect()
    }

    /// Encodes a stored event with this sequence number.
    fn encoding_at(&self, stored: &StoredEvent, sequence: u64) -> Result<Vec<u8>, SpoolError> {
        if stored.sequence == sequence {
            return self.bytes_of(stored);
        }
        let event = self.event_of(stored)?;
        Ok(Event { sequence, ..event }.encode())
    }

    /// Reads and decodes a stored event.
    pub(super) fn event_of(&self, stored: &StoredEvent) -> Result<Event, SpoolError> {
        let corrupt = |error: EventError| SpoolError::Corrupt {
            path: self.directory.path().to_owned(),
            offset: stored.offset,
            why: error.to_string(),
        };
        Event::decode(&self.bytes_of(stored)?).map_err(corrupt)
    }

    fn bytes_of(&self, event: &StoredEvent) -> Result<Vec<u8>, SpoolError> {
        if let Some(bytes) = &event.bytes {
            return Ok(bytes.to_vec());
        }
        let found = self
            .segments
            .iter()
            .find(|segment| segment.first_group == event.segment);
        let segment = found.ok_or_else(|| SpoolError::Corrupt {
            path: self.directory.path().to_owned(),
            offset: event.offset,
            why: format!("segment {} is gone while its events are not final", event.segment),
        })?;
        segment.read(event.offset, event.length)
    }
}

// A batch names one collector component, and holds only events that this component has recorded.
impl Spool {
    /// Returns the digest of the collector component that records new events; `None` for the built-in rules.
    pub fn component(&self) -> Option<Digest> {
        self.head.recorded_by.back().and_then(|(_, component)| *component)
    }

    /// Sets the collector component that records the events spooled from now on. Durable after the next
    /// commit.
    pub fn record_by(&mut self, component: Option<Digest>) {
        if component == self.component() {
            return;
        }
        self.put(&Record::Component(component));
        self.note_component(component);
        self.dirty = true;
    }

    /// Updates a container's recorded state from an event that is not sent to the ledger. `event` must be
    /// stripped of its labels. Durable after the next commit.
    pub fn pass_over(&mut self, event: &Event, fingerprint: Option<Fingerprint>) {
        self.put(&Record::Unrecorded {
            bytes: event.encode(),
            fingerprint,
        });
        if let Some(fingerprint) = fingerprint {
            self.recent.insert(fingerprint);
        }
        self.known.note(event);
        self.dirty = true;
    }

    pub(super) fn note_component(&mut self, component: Option<Digest>) {
        let first = self.head.next_event;
        // If the previous component has recorded no event, remove its entry.
        if self.head.recorded_by.back().is_some_and(|(at, _)| *at == first) {
            self.head.recorded_by.pop_back();
        }
        if self.head.recorded_by.back().map(|(_, component)| *component) != Some(component) {
            self.head.recorded_by.push_back((first, component));
        }
        // All earlier events may already be in batches.
        self.forget_recorded_by();
    }

    /// Returns the component that recorded the events of the next batch.
    fn next_component(&self) -> Option<Digest> {
        self.head
            .recorded_by
            .front()
            .and_then(|(_, component)| *component)
    }

    /// Returns how many waiting events in a row were recorded by the same component as the first one.
    fn recorded_alike(&self) -> usize {
        let end = self
            .head
            .recorded_by
            .get(1)
            .map_or(self.head.next_event, |(first, _)| *first);
        usize::try_from(end - self.head.next_unbatched).unwrap_or(usize::MAX)
    }

    /// Drops the entries of `recorded_by` whose events are all in batches.
    fn forget_recorded_by(&mut self) {
        let next = self.head.next_unbatched;
        while self
            .head
            .recorded_by
            .get(1)
            .is_some_and(|(first, _)| *first <= next)
        {
            self.head.recorded_by.pop_front();
        }
    }
}

fn call(argument: Vec<u8>) -> Call {
    Call {
        chaincode: CHAINCODE.to_owned(),
        function: FUNCTION.to_owned(),
        argument,
    }
}
