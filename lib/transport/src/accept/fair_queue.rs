//! Shares processor time fairly between the source addresses of TLS handshakes.
//!
//! A replayed ClientHello costs its sender nothing, but costs the server a key exchange and a signature. A
//! flood would put a thousand such computations in front of every other task. So only one handshake computes
//! at a time, and each source address waits behind its own earlier handshakes.

use crate::accept::handshakes::Source;
use std::collections::HashMap;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use tokio::sync::Mutex;

/// The handshake queues of one listener. Each queue is a Tokio mutex, which serves its waiters in order.
#[derive(Default)]
pub(crate) struct FairQueues {
    shared: Arc<Mutex<()>>,
    by_site: Queues,
    by_source: Queues,
}

type Queues = HashMap<Source, Arc<Mutex<()>>>;

/// The three queues that a TLS handshake passes in order: one for its source address, one for that address's
/// [site](Source::site), and one that all handshakes share.
pub(crate) struct Queue {
    own: Arc<Mutex<()>>,
    site: Arc<Mutex<()>>,
    shared: Arc<Mutex<()>>,
}

impl FairQueues {
    /// Returns a source's queue, and forgets the queues that are no longer used.
    pub(crate) fn queue(&mut self, source: Source) -> Queue {
        let find = |queues: &mut Queues, key| {
            queues.retain(|_, queue| Arc::strong_count(queue) > 1);
            queues.entry(key).or_default().clone()
        };
        Queue {
            own: find(&mut self.by_source, source),
            site: find(&mut self.by_site, source.site()),
            shared: self.shared.clone(),
        }
    }
}

impl Queue {
    /// Runs `work`, and waits in all three queues before each poll. The queues are released while `work`
    /// waits for the network.
    pub(crate) async fn run<T>(self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let turn = (
                self.own.lock().await,
                self.site.lock().await,
                self.shared.lock().await,
            );
            // Yield, so that other tasks run first and other handshakes can join their queues.
            tokio::task::yield_now().await;
            if let Poll::Ready(done) = futures::poll!(&mut work) {
                return done;
            }
            drop(turn);
            // Sleep until `work` can make progress. The poll above has registered this task's waker.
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

    /// How many steps of an earlier flood run before that of an honest caller.
    async fn steps_before(honest: Source, flood: [Source; 200]) -> usize {
        let (mut turns, served) = (FairQueues::default(), Arc::new(AtomicUsize::new(0)));
        let mut start = |source| {
            let served = served.clone();
            let step = async move { served.fetch_add(1, Ordering::Relaxed) };
            tokio::spawn(turns.queue(source).run(step))
        };
        let _flood = flood.map(&mut start);
        start(honest).await.unwrap()
    }

    #[tokio::test]
    async fn a_source_does_not_wait_for_the_backlog_of_another() {
        assert!(steps_before(source(2), [source(1); 200]).await < 10);
    }

    #[tokio::test]
    async fn many_sources_of_one_site_share_one_turn() {
        let of = |site, subnet| Source::from(IpAddr::from([0x2001, 0xdb8, site, subnet, 0, 0, 0, 1]));
        let flood = std::array::from_fn(|subnet| of(1, subnet.try_into().unwrap()));
        assert!(steps_before(of(2, 0), flood).await < 10);
        assert!(steps_before(of(1, 0), [of(1, 1); 200]).await < 10);
    }

    #[tokio::test]
    async fn a_silent_caller_holds_no_turn_and_leaves_no_queue() {
        let mut turns = FairQueues::default();
        let (speak, silent) = tokio::sync::oneshot::channel();
        let waiting = turns.queue(source(1)).run(silent);
        let next = turns.queue(source(1)).run(async { speak.send(()) });
        assert_eq!(tokio::join!(waiting, next), (Ok(()), Ok(())));
        turns.queue(source(2));
        assert_eq!(turns.by_source.len(), 1);
    }
}
