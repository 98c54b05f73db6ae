//! The preparation: builds the index for existing events, while version 1 is still active.

use crate::event2ledger::ledger::{logs, state};
use crate::listing::texts;
use crate::transition::{OWN, Transition};
use crate::{Rejection, reject};
use e2l_event::Day;
use e2l_event::logs::{ACTORS, days, of_day};

/// Maximum number of log entries that one preparation step (a call of [`prepare`]) reads. That takes a peer 4
/// to 7 ms, estimated from a migration of 35,000 entries in 0.5 to 0.9 s.
const ENTRIES: u32 = 256;
/// A preparation step also ends after reading this many bytes, because events differ widely in size.
const BYTES: usize = 512 << 10;
/// Number of log entries that are read in one call to the peer. Even if all have the maximum size, they use
/// only a small part of the contract's memory and fuel.
const PAGE: u32 = 16;

/// Runs one preparation step: indexes the next events of the actors' daily logs. Returns true when none are
/// left.
///
/// Between steps, version 1 may append a late event to any day's log. Each step therefore checks all days
/// again, at about 500 units of fuel per day. After the last step, the peer activates this version before it
/// executes another event.
pub fn prepare(from: &str) -> Result<bool, Rejection> {
    // Upgrade only from version 1 or from nothing. A later version may have built this index with
    // different keys.
    if !matches!(from, "" | "1.0.0" | "1.1.0") {
        return Err(reject(format!(
            "version {} follows version 1.0.0 or 1.1.0, not `{from}`",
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

/// The number of log entries and bytes that the current preparation step has read.
struct Step {
    entries: u32,
    bytes: usize,
}

impl Step {
    /// Indexes an actor's next events. Returns false if some are left for the next preparation step.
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

    /// Indexes a day's log, starting at position `next`. Returns false if entries are left for the next
    /// preparation step.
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

/// Returns the state key that stores how far an actor's events are indexed. The value is a list of positions:
/// the next entry to read in each day's log, in the order of the actor's log of days.
fn progress(actor: &str) -> Vec<u8> {
    [OWN.as_bytes(), b"progress/", actor.as_bytes()].concat()
}

fn positions(actor: &str) -> Vec<u64> {
    let kept = state::get(&progress(actor)).unwrap_or_default();
    let (positions, _) = kept.as_chunks::<8>();
    positions.iter().map(|bytes| u64::from_be_bytes(*bytes)).collect()
}

fn keep(actor: &str, positions: &[u64]) {
    let bytes: Vec<u8> = positions
        .iter()
        .flat_map(|position| position.to_be_bytes())
        .collect();
    state::put(&progress(actor), &bytes);
}
