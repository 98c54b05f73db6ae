//! Takes a backup every day, and after each new bill. A backup's directory is named `TIME-HEIGHT`.

use super::LOOK_EVERY;
use crate::problem::{Problem, Result};
use crate::state::{Portal, Shared};
use e2l_billing::{Accounts, Record};
use e2l_reader::{nano_of, rfc3339};
use e2l_usage::DAY;
use parking_lot::Mutex;
use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The last backup of each of so many days is kept.
const DAYS_KEPT: usize = 7;
/// The longest pause after a failure.
const MAX_PAUSE: Duration = Duration::from_secs(600);
/// Where a backup is written before it gets its name.
const UNFINISHED: &str = ".unfinished";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Backup {
    /// In nanoseconds since the Unix epoch, and in whole seconds.
    pub time: i64,
    pub height: u64,
}

impl Backup {
    fn name(self) -> String {
        format!("{:.19}Z-{}", rfc3339(self.time), self.height).replace(':', ".")
    }

    fn named(name: &str) -> Option<Self> {
        let (time, height) = name.rsplit_once('-')?;
        let backup = Self {
            time: nano_of(&time.replace('.', ":").replace('Z', ".000000000Z"))?,
            height: height.parse().ok()?,
        };
        (backup.name() == name).then_some(backup)
    }
}

/// Returns those of the ascending backups that are no longer needed.
fn outdated(all: &[Backup]) -> Vec<Backup> {
    let days = all
        .chunk_by(|one, next| one.time / DAY == next.time / DAY)
        .rev()
        .enumerate();
    days.flat_map(|(age, day)| &day[..day.len() - usize::from(age < DAYS_KEPT)])
        .copied()
        .collect()
}

/// Lists a directory's backups, the oldest first.
pub fn list(directory: &Path) -> io::Result<Vec<Backup>> {
    let mut all = Vec::new();
    for entry in fs::read_dir(directory)? {
        all.extend(entry?.file_name().to_str().and_then(Backup::named));
    }
    all.sort();
    Ok(all)
}

/// Returns the path and the height of the newest backup that a portal has written into a directory.
///
/// # Errors
/// The directory cannot be read.
pub fn newest_backup(directory: &Path) -> io::Result<Option<(PathBuf, u64)>> {
    Ok(list(directory)?
        .pop()
        .map(|backup| (directory.join(backup.name()), backup.height)))
}

pub struct Backups {
    directory: PathBuf,
    newest: Mutex<Option<Backup>>,
}

impl Backups {
    pub fn open(directory: &Path) -> std::result::Result<Self, String> {
        let backups = Self {
            directory: directory.to_owned(),
            newest: Mutex::default(),
        };
        let found = DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(directory)
            .and_then(|()| list(directory));
        *backups.newest.lock() = found
            .map_err(|error| format!("`backups`: cannot use {}: {error}", directory.display()))?
            .pop();
        Ok(backups)
    }

    pub fn newest(&self) -> Option<Backup> {
        *self.newest.lock()
    }

    /// Takes a backup if the newest lacks a bill, or is a day old. The caller holds `closing`.
    pub fn take_if_due(&self, portal: &Shared, accounts: &Accounts) -> Result<()> {
        let now = portal.backend.now();
        // A backup above the ledger's height is from before a restore, and says nothing about new bills.
        if let Some(newest) = self.newest().filter(|newest| newest.height > accounts.height)
            && newest.height > portal.backend.height()?
        {
            *self.newest.lock() = None;
        }
        let needed = accounts
            .records
            .values()
            .filter_map(Record::last_issue_height)
            .max()
            .unwrap_or(0);
        if self
            .newest()
            .is_some_and(|newest| newest.height >= needed && now - newest.time < DAY)
        {
            return Ok(());
        }
        let failed = |error: io::Error| {
            Problem::internal(format!(
                "cannot write a backup to {}: {error}",
                self.directory.display()
            ))
        };
        let unfinished = self.directory.join(UNFINISHED);
        if unfinished.exists() {
            fs::remove_dir_all(&unfinished).map_err(failed)?;
        }
        let backup = Backup {
            height: portal.backend.back_up(&unfinished.join("backup"))?,
            time: now - now % 1_000_000_000,
        };
        if backup.height < needed {
            return Err(Problem::internal(
                "the backup lacks the newest bill, because your own peer is behind",
            ));
        }
        let finish = || {
            fs::rename(unfinished.join("backup"), self.directory.join(backup.name()))?;
            File::open(&self.directory)?.sync_all()?;
            *self.newest.lock() = Some(backup);
            fs::remove_dir(&unfinished)?;
            let outdated = outdated(&list(&self.directory)?)
                .into_iter()
                .filter(|old| *old != backup);
            outdated
                .map(|old| self.directory.join(old.name()))
                .try_for_each(fs::remove_dir_all)
        };
        tracing::info!(height = backup.height, "a backup is taken");
        finish().map_err(failed)
    }
}

pub async fn keep_up(portal: Portal) {
    let mut pause = LOOK_EVERY;
    loop {
        let taken = portal.blocking(|portal| {
            let _closing = portal.background.closing.lock();
            // Another task reports that the ledger cannot be read.
            let accounts = portal.backend.accounts().ok();
            accounts.map_or(Ok(()), |accounts| {
                portal.background.backups.take_if_due(portal, &accounts)
            })
        });
        let failure = taken.await.err();
        pause = if failure.is_some() {
            MAX_PAUSE.min(2 * pause)
        } else {
            LOOK_EVERY
        };
        portal
            .background
            .report(|status| &mut status.backup_error, failure);
        tokio::time::sleep(pause).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_backup_of_seven_days_is_kept() {
        let all = Vec::from_iter((0..18).map(|number| Backup {
            time: 20_000 * DAY + number * DAY / 2,
            height: number as u64,
        }));
        let outdated = outdated(&all);
        let kept = Vec::from_iter(
            all.iter()
                .filter(|one| !outdated.contains(one))
                .map(|one| one.height),
        );
        assert_eq!(kept, [5, 7, 9, 11, 13, 15, 17]);
        assert_eq!(all[1].name(), "2024-10-04T12.00.00Z-1");
        assert_eq!(
            [Backup::named(&all[1].name()), Backup::named("2024-10-04")],
            [Some(all[1]), None]
        );
    }
}
