//! *Kept* segments: spool files whose batches are all final. They are not deleted at once, because a resume
//! can drop final blocks, whose batches must then be sent again.
//!
//! Such a file is renamed to `<first commit>-<incarnation>-<batch>.kept`, and holds no data of any batch
//! after the named one. At startup only the names are read. Sealed batches are older than unsealed ones, so
//! evicting the oldest files removes sealed batches first.

use super::error::SpoolError;
use super::{HEADROOM, segment};
use std::collections::VecDeque;
use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

/// How long a sealed batch is kept. It is needed again if the peers are restored from backups.
const RETENTION: Duration = Duration::from_secs(7 * 24 * 3600);

/// Incarnation and number of a batch.
pub type BatchId = (u64, u64);

struct KeptSegment {
    first_group: u64,
    last: BatchId,
    path: PathBuf,
    bytes: u64,
    /// The file's modification time, which is set when it is renamed.
    since: SystemTime,
}

impl KeptSegment {
    /// Parses a kept segment's file name. Returns `None` for any other file.
    fn at(path: PathBuf) -> Option<Self> {
        let name = path.file_name()?.to_str()?.strip_suffix(".kept")?;
        let numbers: Option<Vec<u64>> = name.split('-').map(|number| number.parse().ok()).collect();
        let [first_group, incarnation, batch] = <[u64; 3]>::try_from(numbers?).ok()?;
        let metadata = path.metadata().ok()?;
        Some(Self {
            first_group,
            last: (incarnation, batch),
            path,
            bytes: metadata.len(),
            since: metadata.modified().ok()?,
        })
    }
}

/// The kept segments of a spool, oldest first.
#[derive(Default)]
pub struct Kept {
    segments: VecDeque<KeptSegment>,
    /// The last batch that is proven to be sealed. It is not saved: after a restart, the peers are asked
    /// again.
    pub sealed: BatchId,
}

impl Kept {
    /// Lists the kept segments in a directory.
    pub fn list(directory: &Path) -> Result<Self, SpoolError> {
        let mut segments = Vec::new();
        for entry in std::fs::read_dir(directory).map_err(SpoolError::io("read", directory))? {
            let entry = entry.map_err(SpoolError::io("read", directory))?;
            segments.extend(KeptSegment::at(entry.path()));
        }
        segments.sort_by_key(|segment| segment.first_group);
        Ok(Self {
            segments: segments.into(),
            sealed: (0, 0),
        })
    }

    /// Returns the total size of the kept segments, in bytes.
    pub fn bytes(&self) -> u64 {
        self.segments.iter().map(|segment| segment.bytes).sum()
    }

    /// Renames a final segment to a kept one. It must hold no data of a batch after `last`. If the disk is
    /// too full even for the rename, the segment is deleted.
    pub fn add(&mut self, directory: &Path, first_group: u64, last: BatchId) -> Result<(), SpoolError> {
        let from = segment::path_of(directory, first_group);
        let to = directory.join(format!("{first_group:020}-{}-{}.kept", last.0, last.1));
        let renamed = File::open(&from)
            .and_then(|file| file.set_modified(SystemTime::now()))
            .and_then(|()| std::fs::rename(&from, &to));
        match renamed.map_err(SpoolError::writing("rename", &from)) {
            Err(SpoolError::Full { .. }) => delete(&from)?,
            renamed => renamed?,
        }
        self.segments.extend(KeptSegment::at(to));
        Ok(())
    }

    /// Returns the first commit number and the path of each kept segment of `incarnation` that may hold data
    /// of a batch after `head`.
    pub fn after(&self, head: BatchId, incarnation: u64) -> Vec<(u64, PathBuf)> {
        self.segments
            .iter()
            .filter(|segment| segment.last.0 == incarnation && segment.last > head)
            .map(|segment| (segment.first_group, segment.path.clone()))
            .collect()
    }

    /// Deletes the segments that are sealed and old. Then evicts the oldest, until the others take at most
    /// `room` bytes.
    pub fn shrink_to(&mut self, room: u64) -> Result<(), SpoolError> {
        while let Some(oldest) = self.segments.front() {
            let is_old = oldest.since.elapsed().is_ok_and(|age| age >= RETENTION);
            let is_expired = is_old && oldest.last <= self.sealed;
            if !is_expired && self.bytes() <= room {
                break;
            }
            self.evict_oldest()?;
        }
        Ok(())
    }

    /// Evicts the oldest segment. Returns false if there is none.
    pub fn evict_oldest(&mut self) -> Result<bool, SpoolError> {
        match self.segments.pop_front() {
            Some(oldest) => delete(&oldest.path).map(|()| true),
            None => Ok(false),
        }
    }

    /// Evicts the oldest segment, and any further ones up to and including `file`. Returns false if there was
    /// none to evict.
    pub fn evict_through(&mut self, file: &Path) -> Result<bool, SpoolError> {
        let is_evicted = self.evict_oldest()?;
        while let Some(next) = self.segments.pop_front_if(|next| next.path.as_path() <= file) {
            delete(&next.path)?;
        }
        Ok(is_evicted)
    }
}

/// Returns how many bytes of `room` the kept segments may take, if unfinal data takes `backlog` bytes.
///
/// Together the two fill at most half of `room`, so that restoring the kept batches does not trigger
/// throttling. But the kept segments retain an eighth until the backlog needs that space: a resume usually
/// follows an outage, during which the backlog grows.
pub fn share(room: u64, backlog: u64) -> u64 {
    let wanted = (room / 2).saturating_sub(backlog).max(room / 8);
    wanted.min(room.saturating_sub(backlog + HEADROOM))
}

/// Deletes a file if it exists. An operator who needed space may have deleted it already.
fn delete(path: &Path) -> Result<(), SpoolError> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        deleted => deleted.map_err(SpoolError::io("delete", path)),
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn an_eighth_of_the_room_is_kept_until_the_backlog_needs_it() {
        let shares = [0, 200, 400, 690, 750, 900].map(|backlog| super::share(800 << 20, backlog << 20) >> 20);
        assert_eq!(shares, [400, 200, 100, 100, 46, 0]);
    }
}
