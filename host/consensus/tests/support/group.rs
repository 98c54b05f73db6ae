use super::{MemoryLedger, Wires, eventually};
use bytes::Bytes;
use e2l_consensus::{Application, RaftNode, RaftOptions};
use e2l_core::BlockId;
use e2l_ledger::Digest;
use e2l_store::RaftLog;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Three nodes of one process, with logs on disk. Node 4 can join a later group.
pub struct Group {
    /// What connects them.
    pub wires: Arc<Wires>,
    /// The settings of the nodes that start from now on, except for their ids.
    pub options: RaftOptions,
    ledgers: BTreeMap<u64, Arc<MemoryLedger>>,
    nodes: BTreeMap<u64, Arc<RaftNode>>,
    logs: BTreeMap<u64, RaftLog>,
    directory: tempfile::TempDir,
}

impl Group {
    /// Founds a group and waits for its leader.
    pub async fn found() -> Self {
        let ledgers: BTreeMap<_, Arc<MemoryLedger>> = (1..=4).map(|id| (id, Arc::default())).collect();
        let all: Vec<_> = ledgers.values().cloned().collect();
        for ledger in &all {
            ledger.knows(&all);
        }
        let mut group = Self {
            wires: Arc::default(),
            options: RaftOptions {
                purge_after: 20,
                keep: 5,
                ..RaftOptions::new(0, BTreeSet::from([1, 2, 3]))
            },
            ledgers,
            nodes: BTreeMap::new(),
            logs: BTreeMap::new(),
            directory: tempfile::tempdir().unwrap(),
        };
        for id in [1, 2, 3] {
            group.start(id).await;
        }
        group.leader().await;
        group
    }

    fn log(&mut self, id: u64) -> RaftLog {
        let open = || RaftLog::open(&self.directory.path().join(id.to_string())).unwrap();
        self.logs.entry(id).or_insert_with(open).clone()
    }

    pub async fn start(&mut self, node_id: u64) {
        let options = RaftOptions {
            node_id,
            ..self.options.clone()
        };
        let (log, ledger) = (self.log(node_id), self.ledgers[&node_id].clone());
        let node = RaftNode::start(options, log, ledger, self.wires.end(node_id));
        let node = Arc::new(node.await.unwrap());
        self.wires.plug(node_id, &node);
        self.nodes.insert(node_id, node);
    }

    /// Stops all nodes, and gives these voters' logs to the group that the newest block opens. None of them is started.
    pub async fn close(&mut self, voters: [u64; 3]) {
        let closing = self.ledgers[&self.ids()[0]].newest_block();
        for id in self.ids() {
            self.stop(id).await;
        }
        let (height, digest) = (closing.height, Digest(closing.header));
        let opened_by = BlockId { height, digest };
        for id in voters {
            self.ledgers[&id].catch_up(height, closing.header).await.unwrap();
            let group = e2l_core::Group { epoch: 0, opened_by };
            self.log(id).begin_group(group).unwrap();
        }
        // No message passes between groups.
        self.wires = Arc::default();
        self.options.voters = voters.into();
    }

    /// Takes a node away: nothing reaches it or leaves it.
    pub async fn stop(&mut self, id: u64) {
        self.wires.unplug(id);
        self.nodes.remove(&id).unwrap().shutdown().await;
    }

    pub fn ids(&self) -> Vec<u64> {
        self.nodes.keys().copied().collect()
    }

    pub fn node(&self, id: u64) -> &Arc<RaftNode> {
        &self.nodes[&id]
    }

    pub fn ledger(&self, id: u64) -> &Arc<MemoryLedger> {
        &self.ledgers[&id]
    }

    /// The node that leads and that a majority of the running ones follows.
    pub async fn leader(&self) -> u64 {
        let mut found = 0;
        for _ in 0..1500 {
            for (id, node) in &self.nodes {
                if node.leadership().borrow().is_leader() && node.linearizable().await.is_ok() {
                    found = *id;
                }
            }
            if found > 0 {
                return found;
            }
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
        }
        panic!("nobody leads");
    }

    /// Proposes at whoever leads, until it is applied there.
    pub async fn propose(&self, text: &str) {
        for _ in 0..20 {
            let leader = self.leader().await;
            let payload = Bytes::copy_from_slice(text.as_bytes());
            if self.nodes[&leader].propose(payload).await.is_ok() {
                return;
            }
        }
        panic!("no leader takes {text}");
    }

    /// Proposes once, at a node; its outcome does not matter.
    pub fn propose_at(&self, id: u64, text: &str) {
        let payload = Bytes::copy_from_slice(text.as_bytes());
        tokio::spawn(self.nodes[&id].propose(payload));
    }

    /// Waits until all running nodes have the same `count` proposals, and returns them.
    pub async fn agreed(&self, count: usize) -> Vec<Bytes> {
        let ids = self.ids();
        eventually(&format!("{count} proposals everywhere"), || async {
            ids.iter().all(|id| self.ledgers[id].proposals().len() == count)
        })
        .await;
        let first = self.ledgers[&ids[0]].proposals();
        for id in &ids {
            assert_eq!(self.ledgers[id].proposals(), first, "node {id} has another order");
        }
        first
    }
}
