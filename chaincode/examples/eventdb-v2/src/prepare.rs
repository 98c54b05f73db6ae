//! The preparation: version 1 has no index, so that of its events is built while it goes on.

use crate::event2ledger::ledger::{logs, state};
use crate::listing::texts;
use crate::transition::{OWN, Transition};
use crate::{Rejection, reject};
use e2l_event::Day;
use e2l_event::logs::{ACTORS, days, of_day};

/// Most entries that one step reads: 4 to 7 ms at each peer, reckoned from one migration of 35,000 (0.5 to 0.9 s).
const ENTRIES: u32 = 256;
/// A step ends when it has read this many bytes: events are far from equal in size.
const BYTES: usize = 512 << 10;
/// Entries read at once. The largest of them together leave most of the memory and of the fuel.
const PAGE: u32 = 16;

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
    let mut step = Step { entries: 0, bytes: 0 };
    let actors = texts(ACTORS);
    for actor in &actors {
        if !step.index_actor(actor)? {
            return Ok(false);
        }
    }
    actors.iter().for_each(|actor| state::delete(&progress(actor)));
    Ok(true)
}

/// What a step has read.
struct Step {
    entries: u32,
    bytes: usize,
}

impl Step {
    /// Indexes an actor's next entries; false if some are left for the next step.
    fn index_actor(&mut self, actor: &str) -> Result<bool, Rejection> {
        let days = Vec::from_iter(texts(&days(actor)).iter().filter_map(|day| Day::parse(day)));
        let mut read = positions(actor);
        read.resize(days.len(), 0);
        let (before, mut is_done) = (self.entries, true);
        for (day, next) in days.into_iter().zip(&mut read) {
            is_done = is_done && self.index(&of_day(actor, day), next)?;
        }
        if self.entries > before {
            keep(actor, &read);
        }
        Ok(is_done)
    }

    /// Indexes the entries of a day's log from `next` on; false if some are left for the next step.
    fn index(&mut self, log: &[u8], next: &mut u64) -> Result<bool, Rejection> {
        let length = logs::length(log);
        while *next < length {
            if self.entries >= ENTRIES || self.bytes >= BYTES {
                return Ok(false);
            }
            for entry in logs::read(log, *next, PAGE.min(ENTRIES - self.entries)) {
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

/// Key of how far an actor's events are read: of each day, in the order of their log, the position of the next entry to be read.
fn progress(actor: &str) -> Vec<u8> {
    [OWN.as_bytes(), b"progress/", actor.as_bytes()].concat()
}

fn positions(actor: &str) -> Vec<u64> {
    let kept = state::get(&progress(actor)).unwrap_or_default();
    let (positions, _) = kept.as_chunks::<8>();
    positions.iter().map(|bytes| u64::from_be_bytes(*bytes)).collect()
}

fn keep(actor: &str, positions: &[u64]) {
    let bytes: Vec<u8> = positions.iter().flat_map(|position| position.to_be_bytes()).collect();
    state::put(&progress(actor), &bytes);
}
