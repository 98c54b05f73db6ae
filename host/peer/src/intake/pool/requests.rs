//! The waiting requests of admins and peers. Actors take turns, and so do the keys of each actor, oldest
//! request first.

use super::entry::{Capacity, Entry, Load, Pooled};
use e2l_ledger::Digest;
use e2l_ledger::governance::CALLS_PER_BLOCK;
use std::collections::{BTreeMap, HashMap};

/// A request in the pool.
pub struct Request {
    pub entry: Entry,
    /// Digest of the key that has signed the request.
    key: Digest,
    /// The logical time of the request's arrival.
    arrived: u64,
    pub proposed: bool,
    pub forwarded: bool,
}

/// The requests that were selected for a block proposal.
#[derive(Default)]
pub struct CutRequests {
    pub requests: Vec<Pooled>,
    /// Total transactions and bytes of these requests.
    pub load: Load,
    /// Whether a request was left out because the block is full.
    pub is_full: bool,
}

/// The waiting requests, and the state of their fair scheduling.
#[derive(Default)]
pub struct Requests {
    /// The requests, by transaction id.
    waiting: BTreeMap<Digest, Request>,
    /// A logical clock that ticks whenever a request arrives or is selected.
    clock: u64,
    /// The logical time at which each actor last had a request selected.
    last_cut: HashMap<String, u64>,
    /// The logical time at which each key last had a request selected. Keys take turns, so a stolen key
    /// cannot delay other admins.
    last_cut_of_key: HashMap<Digest, u64>,
}

impl Requests {
    pub fn len(&self) -> usize {
        self.waiting.len()
    }

    pub fn count_of_key(&self, key: &Digest) -> usize {
        self.values().filter(|request| request.key == *key).count()
    }

    pub fn get(&self, id: &Digest) -> Option<&Request> {
        self.waiting.get(id)
    }

    pub fn get_mut(&mut self, id: &Digest) -> Option<&mut Request> {
        self.waiting.get_mut(id)
    }

    pub fn values(&self) -> impl Iterator<Item = &Request> + Clone {
        self.waiting.values()
    }

    pub fn values_mut(&mut self) -> impl Iterator<Item = &mut Request> {
        self.waiting.values_mut()
    }

    pub fn insert(&mut self, id: Digest, entry: Entry) {
        self.clock += 1;
        let request = Request {
            key: entry.pooled.certificate.key_digest(),
            entry,
            arrived: self.clock,
            proposed: false,
            forwarded: false,
        };
        self.waiting.insert(id, request);
    }

    pub fn remove(&mut self, id: &Digest) -> Option<Request> {
        let request = self.waiting.remove(id)?;
        if self.values().all(|other| other.key != request.key) {
            self.last_cut_of_key.remove(&request.key);
        }
        Some(request)
    }

    /// Selects unproposed requests while they fit into `room`, and marks them as proposed.
    ///
    /// The actor that has waited longest goes first, because one request may fill a block. An actor's
    /// requests beyond [`CALLS_PER_BLOCK`] wait for the next block.
    pub fn cut(&mut self, room: &mut Capacity) -> CutRequests {
        let waiting = self.waiting.values_mut();
        let mut waiting: Vec<&mut Request> = waiting.filter(|request| !request.proposed).collect();
        let mut cut = CutRequests::default();
        loop {
            let turn = |request: &Request| {
                let of_actor = self.last_cut.get(request.entry.actor()).copied();
                let of_key = self.last_cut_of_key.get(&request.key).copied();
                (of_actor, of_key, request.arrived)
            };
            let Some(next) = (0..waiting.len()).min_by_key(|place| turn(waiting[*place])) else {
                return cut;
            };
            let request = waiting.swap_remove(next);
            if !room.take(request.entry.load) {
                cut.is_full = true;
                return cut;
            }
            request.proposed = true;
            let actor = request.entry.actor();
            self.clock += 1;
            self.last_cut.insert(actor.to_owned(), self.clock);
            self.last_cut_of_key.insert(request.key, self.clock);
            cut.load += request.entry.load;
            cut.requests.push(request.entry.pooled.clone());
            let of_actor = cut
                .requests
                .iter()
                .filter(|one| one.envelope.sender().actor == actor);
            if of_actor.count() == CALLS_PER_BLOCK {
                waiting.retain(|other| other.entry.actor() != actor);
            }
        }
    }
}
