use bytes::Bytes;
use e2l_consensus::{MessageKind, RaftNode, Transport, TransportError};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

/// Connects the nodes of one process.
#[derive(Default)]
pub struct Wires {
    nodes: Mutex<BTreeMap<u64, Weak<RaftNode>>>,
    /// How long a message travels, and how many bytes pass in a second; nothing and 0 for as fast as it goes.
    line: Mutex<(Duration, u64)>,
    /// Pairs that do not hear each other.
    cut: Mutex<BTreeSet<(u64, u64)>>,
    /// Who lies: what it answers to entries and heartbeats, and how often it has.
    lies: Mutex<BTreeMap<u64, (Bytes, usize)>>,
    /// Bytes of all messages that were carried.
    pub carried: AtomicUsize,
}

impl Wires {
    pub fn plug(&self, id: u64, node: &Arc<RaftNode>) {
        self.nodes.lock().insert(id, Arc::downgrade(node));
    }

    pub fn unplug(&self, id: u64) {
        self.nodes.lock().remove(&id);
    }

    /// From now on all wires are long and slow. Messages do not wait for each other.
    pub fn slow_down(&self, way: Duration, bytes_per_second: u64) {
        *self.line.lock() = (way, bytes_per_second);
    }

    /// Cuts two nodes apart, or lets them meet again.
    pub fn cut(&self, pair: (u64, u64), cut: bool) {
        for pair in [pair, (pair.1, pair.0)] {
            if cut {
                self.cut.lock().insert(pair);
            } else {
                self.cut.lock().remove(&pair);
            }
        }
    }

    /// From now on a node answers this to entries and heartbeats, whatever they are; `None` for the truth.
    pub fn lie(&self, id: u64, answer: Option<Bytes>) {
        let mut lies = self.lies.lock();
        match answer {
            Some(answer) => lies.insert(id, (answer, 0)),
            None => lies.remove(&id),
        };
    }

    /// How often a node has told its last lie.
    pub fn lied(&self, id: u64) -> usize {
        self.lies.lock().get(&id).map_or(0, |(_, told)| *told)
    }

    /// The end of the wires at one node.
    pub fn end(self: &Arc<Self>, id: u64) -> Arc<dyn Transport> {
        Arc::new(End {
            id,
            wires: self.clone(),
        })
    }

    fn node(&self, id: u64) -> Option<Arc<RaftNode>> {
        self.nodes.lock().get(&id).and_then(Weak::upgrade)
    }

    async fn travel(&self, bytes: usize) {
        self.carried.fetch_add(bytes, Ordering::SeqCst);
        let (way, rate) = *self.line.lock();
        if rate > 0 {
            tokio::time::sleep(way + Duration::from_secs_f64(bytes as f64 / rate as f64)).await;
        }
    }
}

struct End {
    id: u64,
    wires: Arc<Wires>,
}

impl Transport for End {
    fn call(
        &self,
        target: u64,
        kind: MessageKind,
        body: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        async move {
            // Who is cut off neither sends nor receives.
            let here = self.wires.node(self.id);
            let is_cut = self.wires.cut.lock().contains(&(self.id, target));
            let (Some(_), Some(node), false) = (here, self.wires.node(target), is_cut) else {
                return Err(TransportError::Unreachable("no wire".to_owned()));
            };
            if kind == MessageKind::AppendEntries
                && let Some((lie, told)) = self.wires.lies.lock().get_mut(&target)
            {
                *told += 1;
                return Ok(lie.clone());
            }
            let answer = async {
                self.wires.travel(body.len()).await;
                let answer = node.handle(self.id, self.id, kind, body).await;
                self.wires.travel(0).await;
                answer
            };
            match tokio::time::timeout(timeout, answer).await {
                Ok(answer) => answer.map_err(|error| TransportError::Refused(error.to_string())),
                Err(_) => Err(TransportError::Unreachable("no answer in time".to_owned())),
            }
        }
        .boxed()
    }
}
