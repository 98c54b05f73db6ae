//! Lets a heartbeat wait for a ping of the container engine, so that it vouches for no run beyond the last answer.

use parking_lot::Mutex;
use std::time::Instant;
use tokio::sync::Notify;

/// What the task that pings and the task that sends heartbeats share.
#[derive(Debug, Default)]
pub struct Pings {
    state: Mutex<State>,
    wanted: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// When a ping has last succeeded or failed; `None` if nothing pings.
    concluded: Option<Instant>,
    /// Since when a heartbeat waits.
    awaited: Option<Instant>,
}

impl Pings {
    /// Notes that a ping has succeeded, or that an alarm says why not.
    pub fn conclude(&self) {
        self.state.lock().concluded = Some(Instant::now());
    }

    /// Waits until a heartbeat calls for a ping.
    pub async fn wanted(&self) {
        self.wanted.notified().await;
    }

    /// Calls for a ping, once for each heartbeat. Returns whether that is still awaited.
    pub fn is_awaited(&self) -> bool {
        let mut state = self.state.lock();
        let since = *state.awaited.get_or_insert_with(|| {
            self.wanted.notify_one();
            Instant::now()
        });
        state.concluded.is_some_and(|concluded| concluded < since)
    }

    /// Notes that the heartbeat is recorded.
    pub fn finish_heartbeat(&self) {
        self.state.lock().awaited = None;
    }
}
