//! Recovers a spool by replaying its segments.

use super::directory::Directory;
use super::error::SpoolError;
use super::kept::Kept;
use super::record::{Checkpoint, EVENT_PREFIX, Record};
use super::reserve::Reserve;
use super::segment::{self, Content, Segment};
use super::stored::StoredBatch;
use super::{Owner, Spool, reopening};
use borsh::BorshDeserialize;
use e2l_ledger::event::Event;
use std::path::{Path, PathBuf};

/// See [`Spool::open`].
pub fn open(directory: Directory, owner: &Owner) -> Result<Result<Spool, Directory>, SpoolError> {
    reopening::complete(directory.path())?;
    let numbers = segment::list(directory.path())?.into_iter();
    let files = Vec::from_iter(numbers.map(|number| (number, segment::path_of(directory.path(), number))));
    let Some(mut spool) = read(&directory, &files)? else {
        return Ok(Err(directory));
    };
    check_owner(&spool, owner)?;
    spool.kept = Kept::list(directory.path())?;
    spool.note_final(spool.head.final_batch, spool.head.failed);
    // If the disk was full, segments may have been deleted although no `Final` record could be written. The
    // reserve file then has the last final batch.
    if let Some(full) = spool.was_full {
        spool.finalize(full.final_batch, full.failed);
    }
    check_complete(&spool)?;
    Ok(Ok(spool))
}

/// Replays the segment files of one incarnation, each given by its first commit number and its path. The
/// result holds the final batches too.
pub fn read(directory: &Directory, files: &[(u64, PathBuf)]) -> Result<Option<Spool>, SpoolError> {
    let mut spool = None;
    for (index, (number, path)) in files.iter().enumerate() {
        // A crash can leave an incomplete write only in the last `.seg` file, never in a `.kept` file.
        let last = index + 1 == files.len() && *path == segment::path_of(directory.path(), *number);
        match Segment::open(path.clone(), *number)? {
            Some((segment, bytes)) => read_segment(&mut spool, directory, segment, &bytes, last)?,
            None => drop_torn(directory.path(), path, last)?,
        }
    }
    Ok(spool)
}

fn no_checkpoint<T>() -> Result<T, SpoolError> {
    Err(SpoolError::Corrupt {
        path: "spool".into(),
        offset: 0,
        why: "it has no first segment".to_owned(),
    })
}

/// Deletes a last segment with an incomplete header. The collector crashed while creating it, so it holds
/// nothing.
fn drop_torn(directory: &Path, path: &Path, last: bool) -> Result<(), SpoolError> {
    if !last {
        return Err(SpoolError::Corrupt {
            path: path.to_owned(),
            offset: 0,
            why: "its header is cut off".to_owned(),
        });
    }
    std::fs::remove_file(path).map_err(SpoolError::io("delete", path))?;
    segment::sync_directory(directory)
}

fn read_segment(
    spool: &mut Option<Spool>,
    directory: &Directory,
    mut segment: Segment,
    bytes: &[u8],
    last: bool,
) -> Result<(), SpoolError> {
    let mut groups = Vec::new();
    let content = segment.walk(bytes, |group, payload, offset| {
        groups.push((group, payload, offset));
        Ok(())
    })?;
    let good = match content {
        Content::Good(good) if good == bytes.len() || last => good,
        Content::Good(at) | Content::Damaged(at) => {
            return Err(segment.corrupt(
                at as u64,
                "a frame's checksum does not match, and it is not the last",
            ));
        }
    };
    let Some((_, checkpoint, offset)) = groups.first() else {
        // The collector crashed while creating the segment, before its checkpoint was synced.
        if !last {
            return Err(segment.corrupt(segment::HEADER as u64, "it is empty, and it is not the last"));
        }
        return segment.delete();
    };
    segment.checkpoint_bytes = offset + checkpoint.len() as u64;
    let first_group = segment.first_group;
    let mut waiting = Some(segment);
    for (group, payload, offset) in groups {
        read_group(
            spool,
            directory,
            &mut waiting,
            (group, payload, offset, first_group),
        )?;
    }
    let Some(spool) = spool else {
        return no_checkpoint();
    };
    if good < bytes.len()
        && let Some(segment) = spool.segments.back_mut()
    {
        let torn = bytes.len() - good;
        tracing::warn!(segment = %segment.path.display(), bytes = torn, "cut off a torn write at the spool's end");
        segment.truncate(good as u64)?;
    }
    Ok(())
}

fn read_group(
    spool: &mut Option<Spool>,
    directory: &Directory,
    waiting: &mut Option<Segment>,
    (group, mut payload, offset, segment): (u64, &[u8], u64, u64),
) -> Result<(), SpoolError> {
    let length = payload.len();
    while !payload.is_empty() {
        let at = offset + (length - payload.len()) as u64;
        let record = Record::deserialize(&mut payload);
        let corrupt = |why: String| match (spool.as_ref().and_then(|s| s.segments.back()), waiting.as_ref()) {
            (_, Some(segment)) | (Some(segment), None) => segment.corrupt(at, why),
            (None, None) => SpoolError::Corrupt {
                path: "spool".into(),
                offset: at,
                why,
            },
        };
        let record = record.map_err(|error| corrupt(format!("a record is not readable: {error}")))?;
        if let Some(opened) = waiting.as_ref() {
            let Record::Checkpoint(checkpoint) = &record else {
                return Err(corrupt("the segment does not start with a checkpoint".to_owned()));
            };
            if group != opened.first_group {
                return Err(corrupt(format!(
                    "its first group is {group}, its name says another"
                )));
            }
            if let Some(why) = spool
                .as_ref()
                .and_then(|spool| contradiction(spool, checkpoint, group))
            {
                return Err(corrupt(why));
            }
            begin_segment(spool, directory, waiting, checkpoint, group)?;
            continue;
        }
        let why = match spool.as_mut() {
            Some(spool) => apply(spool, record, group, segment, at),
            None => Err("there is no checkpoint before it".to_owned()),
        };
        if let Err(why) = why {
            let path = spool
                .as_ref()
                .and_then(|s| s.segments.back())
                .map(|s| s.path.clone());
            return Err(SpoolError::Corrupt {
                path: path.unwrap_or_default(),
                offset: at,
                why,
            });
        }
    }
    if let Some(spool) = spool {
        spool.next_group = group + 1;
    }
    Ok(())
}

fn begin_segment(
    spool: &mut Option<Spool>,
    directory: &Directory,
    waiting: &mut Option<Segment>,
    checkpoint: &Checkpoint,
    group: u64,
) -> Result<(), SpoolError> {
    if spool.is_none() {
        let reserve = Reserve::open(directory.path())?;
        *spool = Some(Spool::empty(directory.share(), checkpoint.clone(), reserve));
    }
    if let Some(spool) = spool {
        spool.next_group = group;
        spool.segments.extend(waiting.take());
    }
    Ok(())
}

/// Checks a later segment's checkpoint against the replayed records. Returns the mismatch, if there is one.
fn contradiction(spool: &Spool, checkpoint: &Checkpoint, group: u64) -> Option<String> {
    if group != spool.next_group {
        return Some(format!(
            "groups {} to {} before it are missing",
            spool.next_group,
            group - 1
        ));
    }
    let known = Checkpoint {
        recent: checkpoint.recent.clone(),
        ..spool.head.clone()
    };
    (known != *checkpoint).then(|| "its checkpoint contradicts the segments before it".to_owned())
}

fn apply(spool: &mut Spool, record: Record, group: u64, segment: u64, at: u64) -> Result<(), String> {
    if group != spool.next_group {
        return Err(format!("group {group} follows group {}", spool.next_group));
    }
    match record {
        Record::Checkpoint(_) => return Err("a checkpoint stands in the middle of a segment".to_owned()),
        Record::Event {
            sequence,
            bytes,
            fingerprint,
        } => {
            let event = next_event(spool, sequence, &bytes)?;
            let place = (segment, at + EVENT_PREFIX);
            spool.note_event(place, bytes, fingerprint, event.received_nano);
            spool.known.note(&event);
        }
        Record::Batch {
            header,
            signature,
            first_event,
        } => {
            let expected = (
                spool.head.head_sequence + 1,
                spool.head.next_unbatched,
                spool.head.head_digest,
            );
            let end = first_event + u64::from(header.count);
            if (header.sequence, first_event, header.previous) != expected || end > spool.head.next_event {
                return Err(format!("batch {} does not follow", header.sequence));
            }
            let digest = header.digest();
            spool.note_batch(
                StoredBatch {
                    header,
                    signature,
                    first_event,
                },
                digest,
            );
        }
        // After a resume, a later record may make final batches unfinal again. So no batch is dropped from
        // memory yet.
        Record::Final { batch, failed } => (spool.head.final_batch, spool.head.failed) = (batch, failed),
        Record::Refused { batch, index } => spool.note_refused(batch, index),
        Record::Epoch(epoch) => spool.head.epoch = epoch,
        Record::Again { sequence, bytes } => {
            let event = next_event(spool, sequence, &bytes)?;
            spool.note_event((segment, at + EVENT_PREFIX), bytes, None, event.received_nano);
        }
        Record::Requeued { sequence, bytes } => {
            if !(spool.head.next_unbatched..=spool.head.next_event).contains(&sequence) {
                return Err(format!(
                    "event {sequence} is requeued outside of the waiting events"
                ));
            }
            let event = Event::decode(&bytes).map_err(|error| error.to_string())?;
            spool.note_requeued(sequence, (segment, at + EVENT_PREFIX), bytes, event.received_nano);
        }
        Record::Position(position) => spool.head.position = Some(position),
        // Only the first segment's snapshot is needed. Later ones repeat what the replayed events have built.
        Record::Known(known) if spool.segments.len() == 1 => spool.known = known,
        Record::Known(_) => {}
        Record::LeftOut { fingerprint } => {
            spool.recent.insert(fingerprint);
        }
        Record::Unrecorded { bytes, fingerprint } => {
            let event = Event::decode(&bytes).map_err(|error| error.to_string())?;
            spool.known.note(&event);
            fingerprint.map(|fingerprint| spool.recent.insert(fingerprint));
        }
        Record::Component(component) => spool.note_component(component),
        Record::Reopened(known) => spool.known = known,
        Record::Limits(limits) => spool.known.set_limits(limits),
        Record::GivenUp(batches) => spool.given_up = batches,
    }
    Ok(())
}

/// Decodes an event, and checks that it has the next sequence number.
fn next_event(spool: &Spool, sequence: u64, bytes: &[u8]) -> Result<Event, String> {
    let expected = spool.head.next_event;
    if sequence != expected {
        return Err(format!("event {sequence} stands where {expected} is expected"));
    }
    Event::decode(bytes).map_err(|error| error.to_string())
}

/// Checks that all unfinal events and batches were found. None may be missing, because a segment file is
/// removed only when everything in it is final.
fn check_complete(spool: &Spool) -> Result<(), SpoolError> {
    let batches = spool.batches.iter().map(|batch| batch.first_event);
    let needed = batches
        .chain([spool.head.next_unbatched])
        .min()
        .unwrap_or_default();
    let signed_and_final = spool
        .batches
        .front()
        .map_or(spool.head.head_sequence, |batch| batch.header.sequence - 1);
    if needed >= spool.first_stored && signed_and_final == spool.head.final_batch {
        return Ok(());
    }
    Err(SpoolError::Corrupt {
        path: spool.directory.path().to_owned(),
        offset: 0,
        why: format!("its first segments are missing: event {needed} is not final and not there"),
    })
}

fn check_owner(spool: &Spool, owner: &Owner) -> Result<(), SpoolError> {
    let head = &spool.head;
    if (head.network, &head.sender) == (owner.network, &owner.sender) {
        return Ok(());
    }
    Err(SpoolError::Foreign {
        path: spool.directory.path().to_owned(),
        found: format!("{} in network {}", head.sender, head.network.short()),
        expected: format!("{} in network {}", owner.sender, owner.network.short()),
    })
}
