//! A node of one Raft group.

mod messages;

use crate::application::Application;
use crate::elections::{Candidate, Elections};
use crate::error::{ConsensusError, ProposeError};
use crate::guard::Guard;
use crate::leadership::{Leadership, RaftRole};
use crate::log_start::prepare;
use crate::log_store::LogStore;
use crate::members::membership;
use crate::network::Network;
use crate::options::RaftOptions;
use crate::scheduler::Scheduler;
use crate::state_machine::StateMachine;
use crate::tasks::{Proposed, bound_log, follow, hand_over};
use crate::transport::Transport;
use crate::turns::Turns;
use crate::types::{NOBODY, Payload, TypeConfig, log_id};
use bytes::Bytes;
use e2l_store::RaftLog;
use openraft::raft::VoteRequest;
use openraft::{CommittedLeaderId, Config, LogId, Raft, SnapshotPolicy, Vote};
use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, mpsc, oneshot, watch};
use tokio::task::{JoinHandle, JoinSet};

/// How long a leader may take to learn whether it still leads.
const LINEARIZABLE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a leader waits before it tries again to give up its lead, and how often it does.
const GIVE_UP_PAUSE: Duration = Duration::from_millis(100);
const GIVE_UP_TRIES: usize = 20;
/// Proposals that wait to be handed to Raft.
const QUEUE: usize = 64;

/// How far logs reach; indexes, 0 for none.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reach {
    /// The term.
    pub term: u64,
    /// Who leads in it, if known.
    pub leader: Option<u64>,
    /// Last entry of this node's log.
    pub last: u64,
    /// Last one applied here.
    pub applied: u64,
}

/// A node of one Raft group. It votes from its start until it is [shut down](Self::shutdown).
pub struct RaftNode {
    raft: Raft<TypeConfig>,
    voters: BTreeSet<u64>,
    store: LogStore,
    guard: Arc<Guard>,
    elections: Arc<Elections>,
    proposals: mpsc::Sender<Proposed>,
    /// Held while a message with entries is judged and appended, or a snapshot is installed.
    appending: Arc<Mutex<()>>,
    /// Held while a sender's request for a vote, or its bare heartbeat, is in openraft's queue. That queue has no limit of its own.
    /// Do not wait for `appending` while holding it.
    queueing: Turns,
    /// How long a leader counts as heard or followed after the last sign of it.
    lease: Duration,
    leadership: watch::Sender<Leadership>,
    scheduler: Arc<dyn Scheduler>,
    /// Why ordering has stopped for good.
    fatal: watch::Sender<Option<String>>,
    /// Runs everything beside openraft.
    tasks: parking_lot::Mutex<Option<JoinHandle<()>>>,
}

impl RaftNode {
    /// Starts as a follower. The entries up to that of the application's newest block count as applied. An empty log begins there.
    ///
    /// In a new group, the leader of that block stands for election at once. If it is no voter, the node with the lowest id does.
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
        let raft = Raft::new(node_id, config, network, store.clone(), machine).await;
        let raft = raft.map_err(|error| not_started(&error))?;
        // Its metrics are empty until it has answered once.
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
            queueing: Turns::default(),
            lease,
            leadership,
            scheduler: options.scheduler,
            fatal,
            tasks: Some(tasks).into(),
        })
    }

    /// Says whether enough of the other voters call this node. One that cannot be called gets no work from them: it stands
    /// for no election, and gives up the lead if it has it.
    pub async fn reached(&self, reached: bool) {
        self.elections.reached(reached);
        if !reached && self.leadership.borrow().is_leader() {
            tracing::warn!("too few of the others reach this node: it gives up the lead");
            self.give_up_lead().await;
        }
    }

    /// Gives up the lead, and stands in no election for some seconds. Use it when this node could not propose in the next term either.
    /// A former leader's timer usually ends first, so it would win again and again.
    pub async fn step_aside(&self) {
        self.give_up_lead().await;
        self.elections.step_aside();
    }

    /// Ends this node's lead, if it leads: in the next term it votes for nobody, and the others elect a leader when they
    /// hear it no more. It may be this one again. Returns when that is so, or cannot be for now.
    pub async fn give_up_lead(&self) {
        let mut leadership = self.leadership.subscribe();
        let led = leadership.borrow().clone();
        if !led.is_leader() {
            return;
        }
        // openraft has no such command, and votes for whoever has a log as long as its own.
        let request = VoteRequest::new(
            Vote::new(led.term.saturating_add(1), NOBODY),
            Some(LogId::new(CommittedLeaderId::new(u64::MAX, NOBODY), u64::MAX)),
        );
        for _ in 0..GIVE_UP_TRIES {
            match self.raft.vote(request.clone()).await {
                Ok(_) => {}
                // Ordering has stopped.
                Err(_) => return,
            }
            // It refuses while its own lease lasts.
            let ended = leadership.wait_for(|now| !now.is_leader() || now.term > led.term);
            if tokio::time::timeout(GIVE_UP_PAUSE, ended).await.is_ok() {
                return;
            }
        }
    }

    /// How far this node's log reaches.
    pub fn reach(&self) -> Reach {
        let metrics = self.raft.metrics().borrow().clone();
        let index = |id: &LogId<u64>| id.index;
        Reach {
            term: metrics.current_term,
            leader: self.leadership.borrow().leader,
            last: metrics.last_log_index.unwrap_or(0),
            applied: metrics.last_applied.as_ref().map_or(0, index),
        }
    }

    /// Hands a proposal to Raft; they get there in the order of the calls. The future resolves when the
    /// proposal is applied here, or cannot be.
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

    /// Waits until this node has confirmed that it leads and has applied all that was committed before.
    ///
    /// # Errors
    /// It does not lead, or cannot reach a majority.
    pub async fn linearizable(&self) -> Result<(), ConsensusError> {
        let confirmed = tokio::time::timeout(LINEARIZABLE_TIMEOUT, self.raft.ensure_linearizable()).await;
        match confirmed {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(error)) => Err(ConsensusError::NotConfirmed(error.to_string())),
            Err(_) => Err(ConsensusError::NotConfirmed(
                "a majority does not answer".to_owned(),
            )),
        }
    }

    /// Follows who leads.
    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.leadership.subscribe()
    }

    /// Becomes a reason when ordering has stopped for good: the peer must stop.
    pub fn fatal(&self) -> watch::Receiver<Option<String>> {
        self.fatal.subscribe()
    }

    /// Stops for good. The log can then be given to another group. The application may still be executing entries.
    pub async fn shutdown(&self) {
        let tasks = self.tasks.lock().take();
        if let Some(tasks) = tasks {
            tasks.abort();
            // It was cancelled, or had ended before.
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
        install_snapshot_timeout: 10_000,
        snapshot_policy: SnapshotPolicy::LogsSinceLast(options.purge_after),
        max_in_snapshot_log_to_keep: options.keep,
        // See `elections.rs`.
        enable_elect: false,
        ..Config::default()
    };
    let config = config.validate().map(Arc::new);
    config.map_err(|error| ConsensusError::Settings(error.to_string()))
}
