//! The preparation: version 1 has no index, so that of its events is built while it goes on.

use crate::event2ledger::ledger::types::LogEntry;
use crate::event2ledger::ledger::{logs, state};
use crate::transition::{OWN, Transition};
use crate::{Rejection, reject};
use e2l_event::logs::DAYS;

/// Most entries that one step reads: 4 to 7 ms at each peer, reckoned from one migration of 35,000 (0.5 to 0.9 s).
const ENTRIES: u32 = 256;
/// A step ends when it has read this many bytes: events are far from equal in size.
const BYTES: usize = 512 << 10;
/// Entries read at once. The largest of them together leave most of the memory and of the fuel.
const PAGE: u32 = 16;
/// Days read at once.
const DAYS_AT_ONCE: u32 = 1000;

/// Indexes the next entries of the logs of all days; true when there are none left. Version 1 appends meanwhile, to the log of
/// any day, since an event may come late: so each step looks at all of them again, which costs some 500 units of fuel for each
/// day. The host makes this version active before another event follows the last one.
pub fn prepare(from: &str) -> Result<bool, Rejection> {
    // An index of a later version may have other keys.
    if !matches!(from, "" | "1.0.0") {
        return Err(reject(format!(
            "version {} follows version 1.0.0, not `{from}`",
            env!("CARGO_PKG_VERSION")
        )));
    }
    let mut read = positions();
    let mut step = Step { entries: 0, bytes: 0 };
    let mut number = 0;
    loop {
        let days = logs::read(DAYS, number as u64, DAYS_AT_ONCE);
        for day in &days {
            if read.len() == number {
                read.push(0);
            }
            if !step.index(day, &mut read[number])? {
                keep(&read);
                return Ok(false);
            }
            number += 1;
        }
        if (days.len() as u32) < DAYS_AT_ONCE {
            state::delete(&progress());
            return Ok(true);
        }
    }
}

/// What a step has read.
struct Step {
    entries: u32,
    bytes: usize,
}

impl Step {
    /// Indexes the entries of a day from `next` on; false if some are left for the next step.
    fn index(&mut self, day: &LogEntry, next: &mut u64) -> Result<bool, Rejection> {
        let log = [b"day/", day.value.as_slice()].concat();
        let length = logs::length(&log);
        while *next < length {
            if self.entries >= ENTRIES || self.bytes >= BYTES {
                return Ok(false);
            }
            for entry in logs::read(&log, *next, PAGE.min(ENTRIES - self.entries)) {
                if let Some(transition) = Transition::of((&entry.actor, &entry.sender), &entry.value)? {
                    transition.keep(entry.position);
                }
                self.entries += 1;
                self.bytes += entry.value.len();
                *next += 1;
                if self.bytes >= BYTES {
                    break;
                }
            }
        }
        Ok(true)
    }
}

/// Key of how far it is: of each day, in the order of their log, the position of the next entry to be read.
fn progress() -> Vec<u8> {
    [OWN.as_bytes(), b"progress"].concat()
}

fn positions() -> Vec<u64> {
    let kept = state::get(&progress()).unwrap_or_default();
    let (positions, _) = kept.as_chunks::<8>();
    positions.iter().map(|bytes| u64::from_be_bytes(*bytes)).collect()
}

fn keep(positions: &[u64]) {
    let bytes: Vec<u8> = positions.iter().flat_map(|position| position.to_be_bytes()).collect();
    state::put(&progress(), &bytes);
}
