//! Measures the ledger's disk use, and warns before the disk is full.

use super::Monitor;
use crate::base::Cause;
use e2l_store::{StoreSizes, Totals};
use e2l_transport::wire::{Storage, StorageShare};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Seconds between two measurements.
const INTERVAL_SECONDS: u32 = 10;
/// The alarm is raised this many days before the disk is expected to be full.
const WARNING_DAYS: u64 = 30;
const WARNING: &str =
    "the ledger fills this peer's disk within 30 days: see `e2l status storage`, and enlarge the disk";
const DAY_SECONDS: u64 = 86_400;

/// Measures the disk use periodically and updates its alarm, until the process ends.
pub async fn watch_storage(monitor: Arc<Monitor>, data_dir: PathBuf) {
    loop {
        let (owned, data_dir) = (monitor.clone(), data_dir.clone());
        match monitor.process.blocking(move || measure(&owned, &data_dir)).await {
            Ok(Ok(storage)) => {
                match storage.days_left.filter(|days| *days < WARNING_DAYS) {
                    Some(_) => monitor.process.alarms.raise(Cause::DiskFills, WARNING.to_owned()),
                    None => monitor.process.alarms.clear(&Cause::DiskFills),
                }
                *monitor.storage.lock() = Some(storage);
            }
            Ok(Err(error)) => tracing::warn!(%error, "the disk's use cannot be measured"),
            Err(_) => return,
        }
        for _ in 0..INTERVAL_SECONDS {
            monitor.process.tick().await;
        }
    }
}

fn measure(monitor: &Monitor, data_dir: &Path) -> anyhow::Result<Storage> {
    let (store, disk) = (&monitor.chain.store, nix::sys::statvfs::statvfs(data_dir)?);
    let disk = Disk {
        used: bytes_below(data_dir),
        free: disk.blocks_available().saturating_mul(disk.fragment_size()),
    };
    let totals = store.tip()?.totals;
    let (since_nano, recent) = totals.recent().unwrap_or((i64::MAX, 0));
    let age_nano = monitor.process.now_nano().saturating_sub(since_nano);
    let seconds = u64::try_from(age_nano / 1_000_000_000).unwrap_or(0);
    Ok(forecast(&store.sizes()?, &totals, (recent, seconds), disk))
}

/// Returns the bytes that the files below `directory` occupy. A file that RocksDB removes meanwhile counts as
/// 0.
fn bytes_below(directory: &Path) -> u64 {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let bytes = entries.map(|entry| match entry.metadata() {
        Ok(found) if found.is_dir() => bytes_below(&entry.path()),
        found => found.map_or(0, |file| file.blocks() * 512),
    });
    bytes.sum()
}

/// The bytes that the data directory takes, and the free bytes of its file system.
struct Disk {
    used: u64,
    free: u64,
}

/// Forecasts the disk use. `recent` bytes were submitted within the last `seconds`, and each is assumed to
/// need as much disk as the average submitted byte.
fn forecast(sizes: &StoreSizes, totals: &Totals, (recent, seconds): (u64, u64), disk: Disk) -> Storage {
    let ledger: u64 = sizes.kinds.iter().map(|(_, bytes)| bytes).sum();
    let on_disk = |submitted: u64| scaled(ledger, submitted, totals.bytes());
    let share = |name: &str, bytes| StorageShare {
        name: name.to_owned(),
        bytes,
    };
    let other = ("other", disk.used.saturating_sub(ledger));
    // Average over at least a day, so that a burst in a young ledger, such as an import, is not extrapolated.
    let bytes_per_day = scaled(on_disk(recent), DAY_SECONDS, seconds.max(DAY_SECONDS));
    // RocksDB needs free space for compaction, and that need grows with the ledger.
    let needed_per_day = bytes_per_day + scaled(bytes_per_day, sizes.compaction, ledger);
    // During the first day, growth is underestimated, so `days_left` is only an upper bound. It is then
    // reported only if it is below `WARNING_DAYS`.
    let days_left = disk
        .free
        .saturating_sub(sizes.compaction)
        .checked_div(needed_per_day);
    Storage {
        kinds: sizes
            .kinds
            .iter()
            .chain([&other])
            .map(|(name, bytes)| share(name, *bytes))
            .collect(),
        actors: totals
            .submitted
            .iter()
            .map(|(name, bytes)| share(name, on_disk(*bytes)))
            .collect(),
        bytes_per_day,
        observed_seconds: seconds,
        free_bytes: disk.free,
        days_left: days_left.filter(|days| seconds >= DAY_SECONDS || *days < WARNING_DAYS),
    }
}

/// Returns `bytes * part / whole`, or 0 if `whole` is 0.
fn scaled(bytes: u64, part: u64, whole: u64) -> u64 {
    let scaled = (u128::from(bytes) * u128::from(part)).checked_div(whole.into());
    u64::try_from(scaled.unwrap_or(0)).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of a ledger of 1,000 bytes, for which 4,000 were submitted.
    fn after(recent: u64, seconds: u64) -> Storage {
        let sizes = StoreSizes {
            kinds: vec![("transactions", 750), ("state", 250)],
            compaction: 250,
            ..StoreSizes::default()
        };
        let mut totals = Totals::default();
        totals.submitted = [("provider".to_owned(), 3000), ("user".to_owned(), 1000)].into();
        forecast(
            &sizes,
            &totals,
            (recent, seconds),
            Disk {
                used: 1100,
                free: 1250,
            },
        )
    }

    #[test]
    fn the_disk_is_full_when_a_compaction_has_no_room() {
        let storage = after(560, 7 * DAY_SECONDS);
        assert_eq!((storage.bytes_per_day, storage.days_left), (20, Some(40)));
        let bytes = |shares: &[StorageShare]| Vec::from_iter(shares.iter().map(|share| share.bytes));
        assert_eq!(bytes(&storage.kinds), [750, 250, 100]);
        assert_eq!(bytes(&storage.actors), [750, 250]);
    }

    #[test]
    fn a_first_minute_is_not_extrapolated() {
        assert_eq!(
            after(4000, 60).days_left,
            Some(0),
            "the disk is too small in any case"
        );
        assert_eq!((after(80, 60).bytes_per_day, after(80, 60).days_left), (20, None));
    }

    #[test]
    fn a_ledger_that_does_not_grow_fills_no_disk() {
        assert_eq!(after(0, DAY_SECONDS).days_left, None);
    }
}
