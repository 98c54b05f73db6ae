//! `e2l status storage`: the ledger's size on a peer's disk, and when the disk will be full.

use crate::error::{CliError, CliResult};
use crate::output::{Column, Format, Listing, Table, bytes, sanitise, stamp};
use crate::session::Session;
use crate::unix_now_nano;
use e2l_transport::wire::{Storage, StorageShare};
use serde::Serialize;
use std::collections::BTreeMap;
use std::io::Write;

const DAY_SECONDS: u64 = 86_400;
/// If the disk will last this many days or more, no date is forecast.
const HORIZON_DAYS: u64 = 3650;

/// The JSON form of a [`Storage`]. Sizes are in bytes.
#[derive(Debug, Clone, Serialize)]
pub(super) struct StorageView {
    kinds: BTreeMap<String, u64>,
    actors: BTreeMap<String, u64>,
    bytes_per_day: u64,
    observed_seconds: u64,
    free_bytes: u64,
    days_left: Option<u64>,
}

const FIELDS: [&str; 6] = [
    "kinds",
    "actors",
    "bytes_per_day",
    "observed_seconds",
    "free_bytes",
    "days_left",
];

impl From<&Storage> for StorageView {
    fn from(storage: &Storage) -> Self {
        let by_name = |shares: &[StorageShare]| {
            shares
                .iter()
                .map(|share| (share.name.clone(), share.bytes))
                .collect()
        };
        Self {
            kinds: by_name(&storage.kinds),
            actors: by_name(&storage.actors),
            bytes_per_day: storage.bytes_per_day,
            observed_seconds: storage.observed_seconds,
            free_bytes: storage.free_bytes,
            days_left: storage.days_left,
        }
    }
}

/// Shows the use of a peer's disk.
///
/// # Errors
/// No peer answers, or it cannot measure its disk.
pub async fn run(session: &Session) -> CliResult<()> {
    let status = session.status().await?;
    let peer = format!("{}'s peer", sanitise(&status.actor));
    let Some(storage) = &status.storage else {
        return Err(CliError::usage(
            format!("{peer} has not measured its disk"),
            "try again, and then see its log",
        ));
    };
    let listing = Listing {
        columns: &FIELDS,
        items: &[StorageView::from(storage)],
        table: shares("KIND", &storage.kinds),
    };
    listing.print_one(session.format())?;
    if session.format() != Format::Table {
        return Ok(());
    }
    let actors = shares("SUBMITTED BY", &storage.actors).render(crate::output::Terminal::stdout());
    Ok(write!(
        std::io::stdout(),
        "\n{actors}\n{}",
        outlook(&peer, storage, unix_now_nano())
    )?)
}

fn total(shares: &[StorageShare]) -> u64 {
    shares
        .iter()
        .fold(0, |sum, share| sum.saturating_add(share.bytes))
}

fn shares(title: &'static str, shares: &[StorageShare]) -> Table {
    let mut table = Table::new([
        Column::new(title).reserve(12),
        Column::new("SIZE").right().reserve(9),
        Column::new("SHARE").right(),
    ]);
    for share in shares {
        let percent = 100.0 * share.bytes as f64 / total(shares).max(1) as f64;
        table.push(vec![
            share.name.as_str().into(),
            bytes(share.bytes).into(),
            format!("{percent:.0}%").into(),
        ]);
    }
    table
}

/// Three sentences, each on its own line: the size, the growth, and when the disk is full.
fn outlook(peer: &str, storage: &Storage, now_nano: i64) -> String {
    let (used, free) = (bytes(total(&storage.kinds)), bytes(storage.free_bytes));
    let (observed_days, daily) = (
        storage.observed_seconds / DAY_SECONDS,
        bytes(storage.bytes_per_day),
    );
    let growth = match observed_days {
        0 => "The ledger is less than a day old: it is too early to tell how fast it grows.".to_owned(),
        1 => format!("The ledger grows by {daily} a day."),
        days => format!("The ledger grows by {daily} a day, on average over {days} days."),
    };
    let full = match (observed_days, storage.days_left) {
        (0, None) => "`e2l network plan` estimates it.".to_owned(),
        (0, Some(_)) => format!("Even at {daily} a day, the disk is full within 30 days."),
        (_, Some(0)) => "At that rate the disk is full within a day.".to_owned(),
        (_, Some(days @ ..HORIZON_DAYS)) => {
            let date = stamp(now_nano + (days * DAY_SECONDS) as i64 * 1_000_000_000);
            let plural = if days == 1 { "" } else { "s" };
            format!("At that rate the disk is full in {days} day{plural}, on {date:.10}.")
        }
        _ => "At that rate the disk lasts more than ten years.".to_owned(),
    };
    format!("The data of {peer} takes {used}, and {free} are free.\n{growth}\n{full}\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_day_on_which_the_disk_is_full_is_named() {
        let storage = Storage {
            kinds: vec![StorageShare {
                name: "state".to_owned(),
                bytes: 52_400_000_000,
            }],
            bytes_per_day: 180_000_000,
            observed_seconds: 7 * DAY_SECONDS + 5,
            free_bytes: 9_000_000_000,
            days_left: Some(31),
            ..Storage::default()
        };
        assert_eq!(
            outlook("user's peer", &storage, 0),
            "The data of user's peer takes 52.4 GB, and 9.0 GB are free.\n\
             The ledger grows by 180 MB a day, on average over 7 days.\n\
             At that rate the disk is full in 31 days, on 1970-02-01.\n"
        );
    }
}
