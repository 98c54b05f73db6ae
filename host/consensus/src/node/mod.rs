//! Runs one node of a Raft group.
//!
//! [`RaftNode`] connects openraft to the other modules of this crate. `messages` passes incoming requests
//! through the guard, and [`elections`] decides when to stand for election. [`tasks`] passes block proposals
//! to Raft, limits the log's size and reports who leads.

pub(crate) mod election_timer;
pub(crate) mod elections;
mod messages;
pub(crate) mod tasks;

use crate::guard::Guard;
use crate::guard::sender_locks::SenderLocks;
use crate::interface::application::Application;
use crate::interface::error::{ConsensusError, ProposeError};
use crate::interface::leadership::{Leadership, RaftRole};
use crate::interface::options::RaftOptions;
use crate::interface::scheduler::Scheduler;
use crate::interface::transport::Transport;
use crate::network::Network;
use crate::node::elections::{Candidate, ENDLESS_LEASE_MS, Elections, step_down};
use crate::node::tasks::{Proposed, bound_log, follow, hand_over};
use crate::storage::log_store::LogStore;
use crate::storage::startup::prepare;
use crate::storage::state_machine::{Raft, StateMachine};
use crate::storage::types::{LogId, Payload, log_id, membership};
use bytes::Bytes;
use e2l_store::RaftLog;
use openraft::async_runtime::WatchReceiver;
use openraft::{Config, LinearizerOption, ReadPolicy, SnapshotPolicy};
use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, mpsc, oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};

/// How long a leader may take to learn whether it still leads. That takes up to two round trips, because
/// openraft first awaits the heartbeat that is in flight.
const LINEARIZABLE_TIMEOUT: Duration = Duration::from_secs(4);
/// Pause between a leader's attempts to step down.
const GIVE_UP_PAUSE: Duration = Duration::from_millis(100);
const GIVE_UP_TRIES: usize = 20;
/// Most block proposals that wait to be handed to Raft.
const QUEUE: usize = 64;

/// The progress of a node's Raft log. An index is 0 if there is no such entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogProgress {
    /// The current term.
    pub term: u64,
    /// Id of the term's leader, if known.
    pub leader: Option<u64>,
    /// Index of the last entry of this node's log.
    pub last: u64,
    /// Index of the last entry that this node has applied.
    pub applied: u64,
}

/// A node of one Raft group. It votes from its start until it is [shut down](Self::shutdown).
pub struct RaftNode {
    raft: Raft,
    voters: BTreeSet<u64>,
    store: LogStore,
    guard: Arc<Guard>,
    elections: Arc<Elections>,
    proposals: mpsc::Sender<Proposed>,
    /// Held while entries are validated and appended, or a snapshot is installed.
    appending: Arc<Mutex<()>>,
    /// One lock per sender, held while the sender's vote request or heartbeat is in openraft's queue. Each
    /// sender gets only one place in that queue, so that none can fill it. Do not wait for `appending` while
    /// holding one of these locks.
    queueing: SenderLocks,
    /// How long a leader's last message, or a majority's last acknowledgement, counts as current.
    lease: Duration,
    leadership: watch::Sender<Leadership>,
    scheduler: Arc<dyn Scheduler>,
    /// Why ordering has stopped for good.
    fatal: watch::Sender<Option<String>>,
    /// The task that supervises this node's background tasks.
    tasks: parking_lot::Mutex<Option<JoinHandle<()>>>,
}

impl RaftNode {
    /// Starts the node as a follower. The log entries up to the application's newest block count as applied,
    /// and an empty log begins after that block's entry.
    ///
    /// In a new group, the leader that ordered the newest block stands for election at once. If that leader
    /// is no longer a voter, the node with the lowest id does.
    ///
    /// # Errors
    /// The log is corrupt, or begins above that block. The settings are unusable.
    pub async fn start(
        options: RaftOptions,
        log: RaftLog,
        application: Arc<dyn Application>,
        transport: Arc<dyn Transport>,
    ) -> Result<Self, ConsensusError> {
        let not_started = |error: &dyn std::fmt::Display| ConsensusError::Start(error.to_string());
        let (config, node_id) = (config(&options)?, options.node_id);
        let [lease, shortest] =
            [options.election_timeout_max_ms, options.election_timeout_min_ms].map(Duration::from_millis);
        let (voters, newest) = (options.voters, application.newest_block().ordered);
        prepare(&log, node_id, log_id(&newest))?;
        let first = voters.get(&newest.leader).or(voters.first());
        let is_first = log.last_index().is_none() && first == Some(&node_id);

        let (leadership, fatal) = (
            watch::Sender::new(Leadership::default()),
            watch::Sender::new(None),
        );
        let network = Network {
            transport: transport.clone(),
            followers: voters.len().saturating_sub(1),
            leadership: leadership.subscribe(),
            heartbeat: Duration::from_millis(options.heartbeat_ms),
            others_first: shortest,
            application: application.clone(),
        };
        let store = LogStore::new(log.clone(), options.scheduler.clone());
        let machine = StateMachine::new(application.clone(), log.clone());
        let machine = machine.of_group(membership(&voters), log_id(&newest));
        let guard = Guard::new(application.clone(), log, machine.applied_index(), voters.clone());
        let raft = Raft::new(node_id, config, network, store.clone(), machine.clone()).await;
        let raft = raft.map_err(|error| not_started(&error))?;
        machine.started();
        // openraft's metrics are empty until it has handled one request.
        raft.with_raft_state(|_| ())
            .await
            .map_err(|error| not_started(&error))?;

        let (elections, appending) = (
            Arc::new(Elections::new(
                lease,
                (shortest, lease),
                options.scheduler.clone(),
            )),
            Arc::<Mutex<()>>::default(),
        );
        let candidate = Candidate {
            node_id,
            voters: voters.clone(),
            is_first,
            raft: raft.clone(),
            elections: elections.clone(),
            transport,
            application,
            appending: appending.clone(),
            others_first: shortest,
        };
        let (mut work, (proposals, queue)) = (JoinSet::new(), mpsc::channel(QUEUE));
        work.spawn(candidate.run());
        work.spawn(bound_log(raft.clone(), store.recent()));
        work.spawn(hand_over(raft.clone(), queue));
        let tasks = follow(
            &raft,
            elections.leaderless(),
            (leadership.clone(), fatal.clone()),
            work,
        );
        Ok(Self {
            raft,
            voters,
            store,
            guard: Arc::new(guard),
            elections,
            proposals,
            appending,
            queueing: SenderLocks::default(),
            lease,
            leadership,
            scheduler: options.scheduler,
            fatal,
            tasks: Some(tasks).into(),
        })
    }

    /// Records whether enough of the other voters can reach this node. As leader, an unreachable node would
    /// get no forwarded batches. So such a node does not stand for election, and steps down if it leads.
    pub async fn reached(&self, reached: bool) {
        self.elections.reached(reached);
        if !reached && self.leadership.borrow().is_leader() {
            tracing::warn!(
                "too few voters can reach this peer, so it steps down as leader: check its address and firewall"
            );
            self.give_up_lead().await;
        }
    }

    /// Steps down, and does not stand for election for some seconds. Use it when this node could not propose
    /// blocks in the next term either. Without the pause this node would keep winning, because a former
    /// leader's election timer usually expires first.
    pub async fn step_aside(&self) {
        self.give_up_lead().await;
        self.elections.step_aside();
    }

    /// Steps down if this node is the leader, by voting for nobody in the next term. The others then time out
    /// and elect a leader, which may be this node again. Returns once this node has stepped down, or after
    /// about two seconds of trying.
    pub async fn give_up_lead(&self) {
        let mut leadership = self.leadership.subscribe();
        let led = leadership.borrow().clone();
        if !led.is_leader() {
            return;
        }
        for _ in 0..GIVE_UP_TRIES {
            if step_down(&self.raft, led.term).await.is_err() {
                return;
            }
            // A node that has only just been elected may need another try.
            let ended = leadership.wait_for(|now| !now.is_leader() || now.term > led.term);
            if tokio::time::timeout(GIVE_UP_PAUSE, ended).await.is_ok() {
                return;
            }
        }
    }

    /// Returns the progress of this node's log.
    pub fn reach(&self) -> LogProgress {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let index = |id: &LogId| id.index;
        LogProgress {
            term: metrics.current_term,
            leader: self.leadership.borrow().leader,
            last: metrics.last_log_index.unwrap_or(0),
            applied: metrics.last_applied.as_ref().map_or(0, index),
        }
    }

    /// Hands a block proposal to Raft, in the order of the calls. The future resolves when this node has
    /// applied the entry, or has failed to.
    pub fn propose(&self, payload: Bytes) -> impl Future<Output = Result<(), ProposeError>> + Send + 'static {
        let (done, waiting) = oneshot::channel();
        let queued = self.proposals.try_send(Proposed {
            payload: Payload(payload),
            done,
        });
        async move {
            queued.map_err(|_| ProposeError::Stopped)?;
            waiting.await.unwrap_or(Err(ProposeError::Stopped))
        }
    }

    /// Waits until a majority confirms that this node leads, and this node has applied all entries that were
    /// committed before the call.
    ///
    /// # Errors
    /// This node is not the leader, or no majority answers within four seconds.
    pub async fn linearizable(&self) -> Result<(), ConsensusError> {
        let read = LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(LINEARIZABLE_TIMEOUT);
        let confirmed = tokio::time::timeout(LINEARIZABLE_TIMEOUT, self.raft.ensure_linearizable(read)).await;
        match confirmed {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(ConsensusError::NotConfirmed(error.to_string())),
            Err(_) => Err(ConsensusError::NotConfirmed(
                "a majority does not answer".to_owned(),
            )),
        }
    }

    /// Subscribes to this node's view of the leadership.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    /// Subscribes to the reason why ordering has stopped for good. Once there is one, the peer must stop.
    pub fn fatal(&self) -> watch::Receiver<Option<String>> {
        self.fatal.subscribe()
    }

    /// Stops the node permanently. Its log can then be given to another group. The application may still be
    /// executing entries when this returns.
    pub async fn shutdown(&self) {
        let tasks = self.tasks.lock().take();
        if let Some(tasks) = tasks {
            tasks.abort();
            // The task was cancelled or had already ended.
            let _ = tasks.await;
        }
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "ordering did not stop cleanly");
        }
        self.store.close();
        self.leadership.send_modify(|known| {
            (known.role, known.leader) = (RaftRole::Follower, None);
        });
        self.fatal.send_modify(|known| {
            known.get_or_insert_with(|| "it was shut down".to_owned());
        });
    }
}

fn config(options: &RaftOptions) -> Result<Arc<Config>, ConsensusError> {
    let config = Config {
        cluster_name: "event2ledger".to_owned(),
        heartbeat_interval: options.heartbeat_ms,
        election_timeout_min: options.election_timeout_min_ms,
        election_timeout_max: options.election_timeout_max_ms,
        max_payload_entries: options.max_payload_entries,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(options.purge_after),
        max_in_snapshot_log_to_keep: options.keep,
        // `Candidate` starts the elections instead, after a pre-vote.
        enable_elect: false,
        // A follower may come back with a shorter log, after a restore or on a new disk.
        allow_log_reversion: Some(true),
        ..Config::default()
    };
    let mut config = config
        .validate()
        .map_err(|error| ConsensusError::Settings(error.to_string()))?;
    // Without openraft's elections, this setting is only its lease.
    config.election_timeout_max = config.election_timeout_max.max(ENDLESS_LEASE_MS);
    Ok(Arc::new(config))
}
