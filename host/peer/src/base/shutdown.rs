//! Coordinates the peer's shutdown.

use futures::FutureExt;
use std::panic::AssertUnwindSafe;
use tokio::sync::watch;

/// The shutdown signal. It has two steps: any task can *request* a shutdown, and the daemon then *begins* it.
/// Beginning the shutdown ends all long-lived gRPC calls.
#[derive(Debug, Default)]
pub struct Shutdown {
    reason: watch::Sender<Option<String>>,
    begun: watch::Sender<bool>,
}

impl Shutdown {
    /// Requests a shutdown. Only the first reason is kept, because later ones are its consequences.
    pub fn request(&self, why: String) {
        self.reason.send_modify(|reason| {
            reason.get_or_insert(why);
        });
    }

    /// Subscribes to the shutdown reason, which is `None` until a shutdown is requested.
    pub fn reason(&self) -> watch::Receiver<Option<String>> {
        self.reason.subscribe()
    }

    /// Runs an essential task, and requests a shutdown if it panics. A half-working peer would report wrong
    /// facts about itself and others.
    pub(super) async fn unless_panicked(&self, part: impl Future<Output = ()>) {
        let Err(panic) = AssertUnwindSafe(part).catch_unwind().await else {
            return;
        };
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        self.request(format!(
            "a part of this peer has panicked, which is a defect: {}; start it again, and report this",
            text.unwrap_or("no message")
        ));
    }

    /// Begins the shutdown, which ends all long-lived gRPC calls.
    pub fn begin(&self) {
        self.begun.send_replace(true);
    }

    /// Returns whether the shutdown has begun. The peer's port is closed from then on.
    pub fn has_begun(&self) -> bool {
        *self.begun.borrow()
    }

    /// Subscribes to a flag that becomes true when the shutdown begins.
    pub fn begun(&self) -> watch::Receiver<bool> {
        self.begun.subscribe()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_peer_stops_when_a_part_of_it_panics_and_not_when_one_ends() {
        for part in [0, 1] {
            let stopping = Shutdown::default();
            let reason = || stopping.reason().borrow().clone();
            futures::executor::block_on(stopping.unless_panicked(async {}));
            assert_eq!(reason(), None);
            let panics = async move {
                assert_ne!(part, 0, "the first");
                panic!("the second")
            };
            futures::executor::block_on(stopping.unless_panicked(panics));
            let said = reason().unwrap();
            assert!(said.contains(["the first", "the second"][part]), "{said}");
        }
    }
}
