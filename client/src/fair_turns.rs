//! Shares processor time between the sources of handshakes.
//!
//! A replayed ClientHello costs its sender nothing, and costs the server a key exchange and a signature. Without turns, a flood puts
//! a thousand such steps in front of every other task. With them, one step runs at a time, and each source waits behind its own.

use crate::handshakes::Source;
use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use tokio::sync::Mutex;

/// The queues of one listener. Tokio's mutex serves its waiters in order.
#[derive(Default)]
pub(crate) struct FairTurns {
    shared: Arc<Mutex<()>>,
    by_source: HashMap<Source, Arc<Mutex<()>>>,
}

/// Where one source's handshakes wait. Only the first of them waits in the shared queue.
pub(crate) struct Queue {
    own: Arc<Mutex<()>>,
    shared: Arc<Mutex<()>>,
}

impl FairTurns {
    /// The queue of a source. Forgets the queues that nobody holds.
    pub(crate) fn queue(&mut self, source: Source) -> Queue {
        self.by_source.retain(|_, queue| Arc::strong_count(queue) > 1);
        Queue {
            own: self.by_source.entry(source).or_default().clone(),
            shared: self.shared.clone(),
        }
    }
}

impl Queue {
    /// Runs `work`, and takes a turn for each poll. No turn is held while `work` waits for the network.
    pub(crate) async fn run<T>(self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let turn = (self.own.lock().await, self.shared.lock().await);
            // Other tasks run first, and other handshakes get into their queues.
            tokio::task::yield_now().await;
            if let Poll::Ready(done) = futures::poll!(&mut work) {
                return done;
            }
            drop(turn);
            // `work` has this task's waker.
            futures::pending!();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::IpAddr;
    use std::sync::atomic::{AtomicUsize, Ordering};

    fn source(number: u8) -> Source {
        IpAddr::from([192, 0, 2, number]).into()
    }

    #[tokio::test]
    async fn a_source_does_not_wait_for_the_backlog_of_another() {
        let (mut turns, served) = (FairTurns::default(), Arc::new(AtomicUsize::new(0)));
        let mut start = |number| {
            let served = served.clone();
            let step = async move { served.fetch_add(1, Ordering::Relaxed) };
            tokio::spawn(turns.queue(source(number)).run(step))
        };
        let _flood = [1; 200].map(&mut start);
        assert!(start(2).await.unwrap() < 10);
    }

    #[tokio::test]
    async fn a_silent_caller_holds_no_turn_and_leaves_no_queue() {
        let mut turns = FairTurns::default();
        let (speak, silent) = tokio::sync::oneshot::channel();
        let waiting = turns.queue(source(1)).run(silent);
        let next = turns.queue(source(1)).run(async { speak.send(()) });
        assert_eq!(tokio::join!(waiting, next), (Ok(()), Ok(())));
        turns.queue(source(2));
        assert_eq!(turns.by_source.len(), 1);
    }
}
