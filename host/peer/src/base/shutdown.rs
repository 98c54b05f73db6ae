//! How a peer comes to stop.

use futures::FutureExt;
use std::panic::AssertUnwindSafe;
use tokio::sync::watch;

/// Any task can demand a shutdown. The daemon then begins it, which ends the calls that would go on for ever.
#[derive(Debug, Default)]
pub struct Shutdown {
    reason: watch::Sender<Option<String>>,
    begun: watch::Sender<bool>,
}

impl Shutdown {
    /// The peer must stop, and says this. Later reasons are consequences of the first one.
    pub fn demand(&self, why: String) {
        self.reason.send_modify(|reason| {
            reason.get_or_insert(why);
        });
    }

    /// Becomes a reason when this peer must stop.
    pub fn reason(&self) -> watch::Receiver<Option<String>> {
        self.reason.subscribe()
    }

    /// Runs a part that the peer cannot be without. If it panics, the peer must stop: half dead it would go on telling wrong things
    /// of itself and of others.
    pub(super) async fn unless_panicked(&self, part: impl Future<Output = ()>) {
        let Err(panic) = AssertUnwindSafe(part).catch_unwind().await else {
            return;
        };
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied());
        self.demand(format!(
            "a part of this peer has panicked, which is a defect: {}; start it again, and report this",
            text.unwrap_or("it does not say why")
        ));
    }

    /// Ends what would go on for ever: the peer is to stop.
    pub fn begin(&self) {
        self.begun.send_replace(true);
    }

    /// Whether this peer is about to stop. Its port is closed from then on.
    pub fn has_begun(&self) -> bool {
        *self.begun.borrow()
    }

    /// Becomes true when this peer is about to stop.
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
