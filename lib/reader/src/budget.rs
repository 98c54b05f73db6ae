//! Limits how much memory a reader spends on what each actor has recorded.
//!
//! An actor may write gigabytes a day, and most questions read all actors' events. Each actor therefore has a budget of its own. An actor
//! that uses it up is left out of the answer as a whole, and the reader must say so. The other actors' part of the answer stays complete.
//!
//! All sizes are estimates of memory, in bytes. They are computed from the ledger's content, and not measured.

use crate::member_name::actor_of;
use crate::verify::Unproven;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::Glance;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// What each collector costs. That is more than its memory, because its history takes a request of its own.
pub(crate) const COLLECTOR: u64 = 32 << 10;
/// What an entry of a list or a map costs, without its texts.
pub(crate) const ENTRY: u64 = 192;

/// What an encoded event takes once it is decoded.
pub fn decoded_size(encoded: &[u8]) -> u64 {
    let glance = Glance::of(encoded).and_then(Result::ok);
    let attributes = glance.map_or(0, |event| event.attributes().count());
    (1024 + 128 * attributes + encoded.len()) as u64
}

/// How many bytes of memory each actor's recordings may take.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReadLimit {
    usual: u64,
    of_actors: BTreeMap<String, u64>,
}

impl Default for ReadLimit {
    /// 512 MiB. That is enough for about 300,000 containers a day.
    fn default() -> Self {
        Self::NONE.usually(512 << 20)
    }
}

impl ReadLimit {
    /// No actor has a limit.
    pub const NONE: Self = Self {
        usual: u64::MAX,
        of_actors: BTreeMap::new(),
    };

    /// Sets the limit of all actors that have no limit of their own.
    pub fn usually(self, bytes: u64) -> Self {
        Self { usual: bytes, ..self }
    }

    /// Sets one actor's limit. With 0 the actor is excluded from the start.
    pub fn with(mut self, actor: &str, bytes: u64) -> Self {
        self.of_actors.insert(actor.to_owned(), bytes);
        self
    }

    /// Lifts the limit of an actor, unless it has one of its own. `member` is `ACTOR` or `ACTOR/NAME`.
    pub fn trusting(mut self, member: &str) -> Self {
        let actor = actor_of(member);
        self.of_actors.entry(actor.to_owned()).or_insert(u64::MAX);
        self
    }

    /// For a question about one actor's recordings: [`trusting`](Self::trusting) that actor, and reading nothing of the others.
    pub fn only(self, member: &str) -> Self {
        let actor = actor_of(member);
        Self::NONE.usually(0).with(actor, self.trusting(actor).of(actor))
    }

    /// An actor's limit.
    pub fn of(&self, actor: &str) -> u64 {
        self.of_actors.get(actor).copied().unwrap_or(self.usual)
    }

    /// The actors that have a limit of their own.
    pub fn actors(&self) -> impl Iterator<Item = &str> {
        self.of_actors.keys().map(String::as_str)
    }

    /// The actors that have a limit of their own, and it is 0.
    pub fn excluded(&self) -> impl Iterator<Item = &str> {
        self.actors().filter(|actor| self.of(actor) == 0)
    }
}

/// Bytes of memory, by actor.
#[derive(Debug, Clone, Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Costs(BTreeMap<String, u64>);

impl Costs {
    /// Adds to an actor's costs, and returns their sum.
    pub fn add(&mut self, actor: &str, bytes: u64) -> u64 {
        let Some(sum) = self.0.get_mut(actor) else {
            self.0.insert(actor.to_owned(), bytes);
            return bytes;
        };
        *sum = sum.saturating_add(bytes);
        *sum
    }

    pub fn retain(&mut self, is_kept: impl Fn(&String) -> bool) {
        self.0.retain(|actor, _| is_kept(actor));
    }

    pub fn subtract(&mut self, actor: &str, bytes: u64) {
        if let Some(sum) = self.0.get_mut(actor) {
            *sum = sum.saturating_sub(bytes);
        }
    }

    pub fn of(&self, actor: &str) -> u64 {
        self.0.get(actor).copied().unwrap_or_default()
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(actor, bytes)| (actor.as_str(), *bytes))
    }
}

/// Counts what one reading keeps of each actor, and remembers who has reached the limit.
#[derive(Debug)]
pub struct Budget {
    limit: ReadLimit,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    costs: Costs,
    exceeded: BTreeSet<String>,
}

impl Budget {
    /// Nothing is spent yet.
    pub fn new(limit: ReadLimit) -> Self {
        Self {
            limit,
            state: Mutex::default(),
        }
    }

    /// The limit that it enforces.
    pub fn limit(&self) -> &ReadLimit {
        &self.limit
    }

    /// The actors that have reached their limit, and are left out. Those that were excluded from the start are not among them.
    pub fn exceeded(&self) -> BTreeSet<String> {
        self.state().exceeded.clone()
    }

    /// All actors that are left out: the excluded ones, and those that have reached their limit.
    pub fn left_out(&self) -> BTreeSet<String> {
        let excluded = self.limit.excluded().map(str::to_owned);
        excluded.chain(self.exceeded()).collect()
    }

    /// Whether an actor's recordings are still read.
    pub fn admits(&self, actor: &str) -> bool {
        self.limit.of(actor) > 0 && !self.state().exceeded.contains(actor)
    }

    /// Bytes that the last reading has kept of an actor's recordings.
    pub fn spent(&self, actor: &str) -> u64 {
        self.state().costs.of(actor)
    }

    /// Counts memory that the reader keeps.
    ///
    /// # Errors
    /// [`Unproven::TooLarge`]: the actor has reached its limit, and is left out from now on.
    pub fn charge(&self, actor: &str, bytes: u64) -> Result<(), Unproven> {
        let sum = self.state().costs.add(actor, bytes);
        self.check(actor, sum)
    }

    /// As [`charge`](Self::charge), for each actor that is still admitted.
    pub(crate) fn charge_all(&self, costs: &Costs) -> Result<(), Unproven> {
        let mut admitted = costs.iter().filter(|(actor, _)| self.admits(actor));
        admitted.try_for_each(|(actor, bytes)| self.charge(actor, bytes))
    }

    /// As [`charge`](Self::charge), for memory that is freed again soon. It is compared with the limit on its own, and not counted.
    pub(crate) fn check(&self, actor: &str, bytes: u64) -> Result<(), Unproven> {
        let limit = self.limit.of(actor);
        if bytes < limit {
            return Ok(());
        }
        if limit > 0 {
            self.state().exceeded.insert(actor.to_owned());
        }
        Err(Unproven::TooLarge(actor.to_owned()))
    }

    /// Takes back what was charged.
    pub(crate) fn refund(&self, actor: &str, bytes: u64) {
        self.state().costs.subtract(actor, bytes);
    }

    /// Runs a reading. If an actor reaches its limit meanwhile, the reading is repeated without that actor.
    pub(crate) async fn repeat_until_it_fits<F: Future>(&self, read: impl Fn() -> F) -> F::Output {
        loop {
            self.state().costs = Costs::default();
            let before = self.exceeded();
            let result = read().await;
            if self.exceeded() == before {
                return result;
            }
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
