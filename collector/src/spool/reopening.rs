//! Begins a new incarnation: copies all events that are not on the ledger into a new spool, which atomically
//! replaces the old one.
//!
//! The new spool is written in a subdirectory. Once it is durable, the marker file `reopened` is created.
//! After a crash, the collector uses the new spool if the marker exists, and otherwise the old one. The old
//! segment files are kept, because a resume may drop their final batches.

use super::directory::Directory;
use super::error::SpoolError;
use super::kept::Kept;
use super::record::{Checkpoint, Record};
use super::reserve::{FullDisk, Reserve};
use super::{HEADROOM, Owner, Spool, segment};
use crate::reconcile::Known;
use e2l_ledger::event::{Event, EventKind};
use e2l_ledger::{Digest, SenderHead};
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;

/// Subdirectory in which the new spool is written.
const NEW: &str = "reopening";
/// Marker file that says that the new spool is complete. It holds the new spool's first commit number, and
/// the number of the old incarnation.
const MARKER: &str = "reopened";
/// Number of copied events between two commits.
const GROUP: u64 = 1024;

/// The parameters of a new incarnation.
pub struct Reopening<'a> {
    /// The collector's last batch on the ledger, as the peers have proven.
    pub head: &'a SenderHead,
    /// The collector component that records events from now on.
    pub component: Option<Digest>,
    /// If set, the new spool forgets the recorded containers and services, so that running ones are recorded
    /// again. Events before this time (nanoseconds since the Unix epoch) are not inferred.
    pub forgets_before: Option<i64>,
    /// An incarnation number that is already in use elsewhere. The new incarnation is higher.
    pub above: u64,
    /// A gap to insert before the first copied report of the collector, such as a heartbeat. Readers let a
    /// loss begin at the last report before its gap. If that report came first, it would hide the loss.
    pub preface: Option<Event>,
}

impl Spool {
    /// Begins a new incarnation after `reopening.head`, with the events that are not on the ledger.
    ///
    /// `anew` rewrites each such event, and returns `false` to leave it out. `closing_gap` builds the gap
    /// that follows the copied events, from the numbers of copied and omitted events.
    ///
    /// # Errors
    /// As for [`Spool::commit`]. The old spool then remains.
    pub fn reopen(
        &mut self,
        reopening: &Reopening<'_>,
        mut anew: impl FnMut(&mut Event) -> bool,
        closing_gap: impl FnOnce(u64, u64) -> Event,
    ) -> Result<(), SpoolError> {
        // If the ledger has refused events that the spool cannot identify, do not mark their batches as
        // final: the events must be copied. That is unnecessary if the spool forgets its containers, because
        // it then infers their states from the container engine.
        if !self.has_unknown_failures(reopening.head) || reopening.forgets_before.is_some() {
            self.finalize(self.reached_by(reopening.head), reopening.head.failed);
        }
        self.commit()?;
        // After the commit, the segments say which batches are final. So clear the batch number in the
        // reserve file, which would be wrong for the new incarnation.
        if let Some(full) = self.was_full {
            self.reserve.record(FullDisk {
                final_batch: 0,
                ..full
            })?;
        }
        // Delete kept segments to make room for the copy, but only if that frees enough and no events are
        // copied from them.
        let spare = self
            .free_bytes()
            .and_then(|free| free.checked_sub(self.bytes() + HEADROOM));
        if let Some(spare) = spare.filter(|_| self.earlier.is_empty()) {
            self.kept.shrink_to(spare)?;
        }
        let path = self.directory.path().to_owned();
        let first = match self.write_anew(reopening, &mut anew, closing_gap) {
            Err(error) if error.is_lack_of_room() => {
                remove(&path.join(NEW))?;
                return Err(SpoolError::NoRoomForCopy(path));
            }
            written => written?,
        };
        write_marker(&path, first, self.head.incarnation)
            .map_err(SpoolError::writing("write", &path.join(MARKER)))?;
        self.read_again()
    }

    /// Reloads this spool from its files.
    pub(super) fn read_again(&mut self) -> Result<(), SpoolError> {
        let (owner, executable, max_bytes) = (self.owner(), self.executable, self.max_bytes);
        let path = self.directory.path().to_owned();
        let missing = || SpoolError::Corrupt {
            path: path.clone(),
            offset: 0,
            why: "its segments are missing after a rewind or a new incarnation".to_owned(),
        };
        let opened = Self::open(self.directory.share(), &owner)?;
        *self = opened.map_err(|_| missing())?;
        (self.executable, self.max_bytes) = (executable, max_bytes);
        Ok(())
    }

    fn owner(&self) -> Owner {
        Owner {
            network: self.head.network,
            sender: self.head.sender.clone(),
        }
    }

    /// Writes the new spool in a subdirectory, and returns the number of its first commit.
    fn write_anew(
        &self,
        reopening: &Reopening<'_>,
        anew: &mut impl FnMut(&mut Event) -> bool,
        closing_gap: impl FnOnce(u64, u64) -> Event,
    ) -> Result<u64, SpoolError> {
        let place = self.directory.path().join(NEW);
        remove(&place)?;
        let directory = Directory::lock(&place)?;
        let head = self.checkpoint_after(reopening);
        let reserve = Reserve::open(directory.path())?;
        let mut new = Self::empty(directory, head, reserve);
        let known = match reopening.forgets_before {
            Some(_) => Known::default(),
            None => self.known.clone(),
        };
        new.known = known.clone();
        // Continue the commit numbers, which name the files. The names then tell old segments from new ones.
        new.next_group = self.next_group;
        new.rotate()?;
        let mut preface = reopening.preface.clone();
        let delivered = self.events_delivered_by(reopening.head);
        let (mut kept, mut left_out) = (Vec::new(), 0);
        let events = self
            .incarnations()
            .flat_map(|part| part.events.iter().map(move |stored| (part, stored)));
        for (at, (part, stored)) in (0_u64..).zip(events) {
            if at < delivered || stored.is_refused {
                continue;
            }
            let mut event = part.event_of(stored)?;
            if let Some(mut gap) = preface.take_if(|_| event.kind == EventKind::Collector) {
                new.take(&mut gap, None, stored.since_nano);
            }
            if anew(&mut event) {
                new.take(&mut event, None, stored.since_nano);
                kept.push(at);
            } else {
                left_out += 1;
            }
            if (at + 1).is_multiple_of(GROUP) {
                new.commit()?;
            }
        }
        let mut gap = closing_gap(kept.len() as u64, left_out);
        let now_nano = gap.received_nano;
        new.take(&mut gap, None, now_nano);
        new.put(&Record::GivenUp(self.given_up_for(reopening.head, &kept)));
        // Write `known` after the copied events, so that a spool which forgets its containers also forgets
        // what those events say. Readers end each run that is not recorded again after the gap.
        let limits = known.limits().clone();
        new.put(&Record::Reopened(known));
        new.put(&Record::Limits(limits));
        new.commit()?;
        Ok(self.next_group)
    }

    fn checkpoint_after(&self, reopening: &Reopening<'_>) -> Checkpoint {
        let Reopening {
            head,
            component,
            forgets_before,
            above,
            ..
        } = reopening;
        let last = self.head.incarnation.max(head.incarnation).max(*above);
        Checkpoint {
            network: self.head.network,
            sender: self.head.sender.clone(),
            // Never reuse an incarnation number, even if none of its batches has reached the ledger.
            incarnation: last.saturating_add(1),
            follows: (head.incarnation, head.sequence),
            epoch: self.head.epoch,
            opened_nano: forgets_before.unwrap_or(self.head.opened_nano),
            next_event: 1,
            next_unbatched: 1,
            head_sequence: 0,
            head_digest: head.digest,
            final_batch: 0,
            failed: head.failed,
            position: self.head.position.clone(),
            recent: self.recent.list(),
            recorded_by: [(1, *component)].into(),
        }
    }
}

/// Finishes or undoes an interrupted [`Spool::reopen`]: a complete new spool replaces the old one, and an
/// incomplete one is deleted.
///
/// # Errors
/// Files cannot be moved.
pub fn complete(path: &Path) -> Result<(), SpoolError> {
    let (place, whole) = (path.join(NEW), path.join(MARKER));
    let (first, incarnation) = match std::fs::read_to_string(&whole) {
        Ok(text) => parse_marker(&text).ok_or_else(|| SpoolError::Corrupt {
            path: whole.clone(),
            offset: 0,
            why: "it does not name a group and an incarnation".to_owned(),
        })?,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return remove(&place),
        Err(error) => return Err(SpoolError::io("read", &whole)(error)),
    };
    for old in segment::list(path)?.into_iter().filter(|number| *number < first) {
        Kept::default().add(path, old, (incarnation, u64::MAX))?;
    }
    if place.exists() {
        for new in segment::list(&place)? {
            let (from, to) = (segment::path_of(&place, new), segment::path_of(path, new));
            std::fs::rename(&from, &to).map_err(SpoolError::io("move", &from))?;
        }
    }
    segment::sync_directory(path)?;
    remove(&place)?;
    std::fs::remove_file(&whole).map_err(SpoolError::io("delete", &whole))?;
    segment::sync_directory(path)
}

fn parse_marker(text: &str) -> Option<(u64, u64)> {
    let (first, incarnation) = text.split_once(' ')?;
    Some((first.parse().ok()?, incarnation.parse().ok()?))
}

fn write_marker(path: &Path, first: u64, incarnation: u64) -> io::Result<()> {
    let new = path.join(format!("{MARKER}.new"));
    let mut file = File::create(&new)?;
    write!(file, "{first} {incarnation}")?;
    file.sync_all()?;
    std::fs::rename(&new, path.join(MARKER))?;
    File::open(path)?.sync_all()
}

fn remove(place: &Path) -> Result<(), SpoolError> {
    match std::fs::remove_dir_all(place) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(SpoolError::io("delete", place)(error)),
        _ => Ok(()),
    }
}
