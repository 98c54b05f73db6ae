//! When the other actors' peers have last answered, and when they have last called.

use e2l_transport::wire::Outlook;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::Duration;
use tokio::time::Instant;

/// How long what a peer says of its work and its leader holds. It says it anew every second.
const FRESH: Duration = Duration::from_secs(3);

/// What is known of another actor's peer.
#[derive(Debug, Clone, Copy, Default)]
pub struct Heard {
    /// Whether it answers now.
    pub linked: bool,
    /// When it last answered or said something, nanoseconds since the Unix epoch; 0 for never.
    pub at_nano: i64,
    /// The height that it says it has executed; 0 while it does not answer.
    pub applied_height: u64,
    /// The height that it says is final; 0 while it does not answer.
    pub final_height: u64,
    /// What it last said of its work and its leader, and when.
    outlook: Option<(Instant, Outlook)>,
}

/// By actor.
#[derive(Default)]
pub struct HeardPeers(Mutex<BTreeMap<String, Heard>>);

impl HeardPeers {
    /// When an actor's peer was last heard; `None` before the first attempt.
    pub fn get(&self, actor: &str) -> Option<Heard> {
        self.0.lock().get(actor).copied()
    }

    /// Whether an actor's peer answers now.
    pub fn is_linked(&self, actor: &str) -> bool {
        self.get(actor).is_some_and(|heard| heard.linked)
    }

    /// What an actor's peer says of its work and its leader; `None` if it has said nothing lately.
    pub fn outlook(&self, actor: &str, now: Instant) -> Option<Outlook> {
        let (at, said) = self.get(actor).and_then(|heard| heard.outlook)?;
        (now.saturating_duration_since(at) < FRESH).then_some(said)
    }

    /// An actor's peer has said something. It may be one that does not answer.
    pub fn on_outlook(&self, actor: &str, said: Option<Outlook>, now_nano: i64) {
        let mut heard = self.0.lock();
        let entry = heard.entry(actor.to_owned()).or_default();
        entry.at_nano = now_nano;
        entry.outlook = said.map(|said| (Instant::now(), said));
    }

    /// What an actor's peer says of its heights, applied and final. Both are 0 while it does not answer.
    pub fn heights(&self, actor: &str) -> (u64, u64) {
        let heard = self.get(actor).unwrap_or_default();
        (heard.applied_height, heard.final_height)
    }

    /// An actor's peer has answered with its heights, applied and final. `None` if it does not answer.
    pub fn on_link(&self, actor: &str, heights: Option<(u64, u64)>, now_nano: i64) {
        let linked = heights.is_some();
        let mut heard = self.0.lock();
        let entry = heard.entry(actor.to_owned()).or_default();
        (entry.applied_height, entry.final_height) = heights.unwrap_or_default();
        let changed = std::mem::replace(&mut entry.linked, linked) != linked;
        if linked {
            entry.at_nano = now_nano;
        }
        drop(heard);
        match (changed, linked) {
            (true, true) => tracing::info!(peer = actor, "the other peer answers"),
            (true, false) => tracing::warn!(peer = actor, "the other peer does not answer any more"),
            (false, _) => {}
        }
    }
}

/// When each actor's peer has last called. Only members call, so it is bounded.
#[derive(Default)]
pub struct Callers {
    /// When silence was first asked about. That is when this peer begins to listen, which may be hours after its start.
    since: OnceLock<Instant>,
    calls: Mutex<BTreeMap<String, Instant>>,
}

impl Callers {
    /// An actor's peer calls.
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

    /// Whether an actor's peer has not called for so long. This peer must have listened for that time.
    pub fn silent_for(&self, actor: &str, limit: Duration) -> bool {
        let last = self.calls.lock().get(actor).copied();
        last.unwrap_or(*self.since.get_or_init(Instant::now)).elapsed() > limit
    }
}
