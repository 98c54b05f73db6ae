//! The waiting requests of admins and peers. Actors take turns, and so do the keys of each, with their oldest requests first.

use super::entry::{Entry, Load, Pooled, Room};
use e2l_ledger::Digest;
use e2l_ledger::governance::CALLS_PER_BLOCK;
use std::collections::{BTreeMap, HashMap};

/// One request.
pub struct Request {
    pub entry: Entry,
    /// Digest of the key that has signed it.
    key: Digest,
    /// The clock when it came.
    arrived: u64,
    pub proposed: bool,
    pub forwarded: bool,
}

/// What was cut for a block.
#[derive(Default)]
pub struct CutRequests {
    pub requests: Vec<Pooled>,
    /// Total transactions and bytes of these requests.
    pub load: Load,
    /// Whether a request was left because the block is full.
    pub is_full: bool,
}

/// See the module.
#[derive(Default)]
pub struct Requests {
    /// By transaction id.
    waiting: BTreeMap<Digest, Request>,
    /// Counts requests that come and that are cut.
    clock: u64,
    /// The clock when a request of each actor was last cut.
    last_cut: HashMap<String, u64>,
    /// The clock when a request of each key was last cut. Keys take turns, so a stolen key cannot delay other admins.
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

    /// Takes the requests that are not proposed, as long as there is room, and marks them proposed.
    ///
    /// The actor that has waited longest begins, because one request may fill a block. An actor's requests beyond [`CALLS_PER_BLOCK`] wait
    /// for the next block.
    pub fn cut(&mut self, room: &mut Room) -> CutRequests {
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
