//! The last known state of the other actors' peers: when they answered and called, and what they reported.

use e2l_transport::wire::Outlook;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::time::Instant;

/// How long a peer's announced status stays valid. It is repeated every second.
const FRESH: Duration = Duration::from_secs(3);

/// The last known state of another actor's peer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Contact {
    /// Whether the peer currently answers.
    pub linked: bool,
    /// When the peer was last heard, in nanoseconds since the Unix epoch; 0 for never.
    pub at_nano: i64,
    /// The executed height that the peer claims; 0 while it does not answer.
    pub applied_height: u64,
    /// The final height that the peer claims; 0 while it does not answer.
    pub final_height: u64,
    /// The peer's last announced status (pending work and leader), and when it arrived.
    outlook: Option<(Instant, Outlook)>,
}

/// The last known state of each other peer, by actor.
#[derive(Default)]
pub struct Contacts(Mutex<BTreeMap<String, Contact>>);

impl Contacts {
    /// Returns the state of `actor`'s peer, or `None` before the first contact or attempt.
    pub fn get(&self, actor: &str) -> Option<Contact> {
        self.0.lock().get(actor).copied()
    }

    /// Returns whether `actor`'s peer currently answers.
    pub fn is_linked(&self, actor: &str) -> bool {
        self.get(actor).is_some_and(|contact| contact.linked)
    }

    /// Returns the status that `actor`'s peer has announced, or `None` if it is not recent.
    pub fn outlook(&self, actor: &str, now: Instant) -> Option<Outlook> {
        let (at, announced) = self.get(actor).and_then(|contact| contact.outlook)?;
        (now.saturating_duration_since(at) < FRESH).then_some(announced)
    }

    /// Records the status that `actor`'s peer has announced. This does not mark the peer as answering: it may
    /// be able to call this peer, and yet be unreachable.
    pub fn on_outlook(&self, actor: &str, announced: Option<Outlook>, now_nano: i64) {
        let mut contact = self.0.lock();
        let entry = contact.entry(actor.to_owned()).or_default();
        entry.at_nano = now_nano;
        entry.outlook = announced.map(|announced| (Instant::now(), announced));
    }

    /// Returns the executed and the final height that `actor`'s peer claims. Both are 0 while it does not
    /// answer.
    pub fn heights(&self, actor: &str) -> (u64, u64) {
        let contact = self.get(actor).unwrap_or_default();
        (contact.applied_height, contact.final_height)
    }

    /// Records the outcome of a call to `actor`'s peer: its executed and final heights, or `None` if it did
    /// not answer.
    pub fn on_link(&self, actor: &str, heights: Option<(u64, u64)>, now_nano: i64) {
        let linked = heights.is_some();
        let mut contact = self.0.lock();
        let entry = contact.entry(actor.to_owned()).or_default();
        (entry.applied_height, entry.final_height) = heights.unwrap_or_default();
        let changed = std::mem::replace(&mut entry.linked, linked) != linked;
        if linked {
            entry.at_nano = now_nano;
        }
        drop(contact);
        match (changed, linked) {
            (true, true) => tracing::info!(peer = actor, "the other peer answers"),
            (true, false) => tracing::warn!(peer = actor, "the other peer does not answer any more"),
            (false, _) => {}
        }
    }
}

/// When each actor's peer has last called this one. Only members can call, so the map is bounded.
#[derive(Default)]
pub struct Callers {
    /// When `silent_for` was first called, which is when this peer starts to listen. That may be hours after
    /// the process started.
    since: OnceLock<Instant>,
    calls: Mutex<BTreeMap<String, Instant>>,
}

impl Callers {
    /// Records a call from `actor`'s peer.
    pub fn note(&self, actor: &str) {
        let now = Instant::now();
        let mut calls = self.calls.lock();
        match calls.get_mut(actor) {
            Some(last) => *last = now,
            None => {
                calls.insert(actor.to_owned(), now);
            }
        }
    }

    /// Returns whether `actor`'s peer has not called for `limit`, while this peer was listening.
    pub fn silent_for(&self, actor: &str, limit: Duration) -> bool {
        let last = self.calls.lock().get(actor).copied();
        last.unwrap_or(*self.since.get_or_init(Instant::now)).elapsed() > limit
    }
}
