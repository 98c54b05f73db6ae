//! A Raft node.

mod messages;
mod voters;

use crate::application::Application;
use crate::elections::Elections;
use crate::error::{ConsensusError, ProposeError};
use crate::guard::Guard;
use crate::instance::{Instance, Lasting};
use crate::leadership::{Leadership, RaftRole};
use crate::log_standing::step_down;
use crate::members::Members;
use crate::network::Network;
use crate::options::RaftOptions;
use crate::participation::{Participation, SharedParticipation};
use crate::reached::Place;
use crate::tasks::Proposed;
use crate::transport::Transport;
use crate::turns::Turns;
use crate::types::{NOBODY, Payload, TypeConfig};
use bytes::Bytes;
use e2l_store::RaftLog;
use openraft::raft::VoteRequest;
use openraft::{CommittedLeaderId, Config, LeaderId, LogId, Raft, SnapshotPolicy, Vote};
use parking_lot::RwLock;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Mutex, oneshot, watch};

/// How long a leader may take to learn whether it still leads.
const LINEARIZABLE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long a leader waits before it tries again to give up its lead, and how often it does.
const GIVE_UP_PAUSE: Duration = Duration::from_millis(100);
const GIVE_UP_TRIES: usize = 20;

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

/// A Raft node.
pub struct RaftNode {
    lasting: Lasting,
    instance: RwLock<Arc<Instance>>,
    guard: Arc<Guard>,
    /// Held while a sender's request for a vote, or its bare heartbeat, is in openraft's queue. That queue has no limit of its own.
    /// Do not wait for `appending` while holding it.
    queueing: Turns,
    /// Whether this node was shut down. Held while openraft is restarted.
    is_shut_down: Mutex<bool>,
    /// How long a leader counts as heard or followed after the last sign of it.
    lease: Duration,
}

impl RaftNode {
    /// Opens the log and starts as a follower.
    ///
    /// # Errors
    /// A corrupt log, an application that cannot say where it stands, unusable settings.
    pub async fn start(
        options: RaftOptions,
        application: Arc<dyn Application>,
        transport: Arc<dyn Transport>,
    ) -> Result<Self, ConsensusError> {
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
        let config = config
            .validate()
            .map_err(|error| ConsensusError::Settings(error.to_string()))?;
        let log = RaftLog::open(&options.dir)?;
        step_down(&log, options.node_id)?;
        options.reached.note_generation(log.generation()?);
        let newest = application.newest_block().ordered.index;
        log.note_height(options.height)?;
        log.note_executed(options.height, newest)?;
        let [lease, shortest] =
            [options.election_timeout_max_ms, options.election_timeout_min_ms].map(Duration::from_millis);
        let leadership = watch::Sender::new(Leadership::default());
        let lasting = Lasting {
            node_id: options.node_id,
            config: Arc::new(config),
            network: Network {
                transport,
                reached: options.reached,
                leadership: leadership.subscribe(),
                heartbeat: Duration::from_millis(options.heartbeat_ms),
                others_first: Duration::from_millis(options.election_timeout_min_ms),

                application: application.clone(),
            },
            application,
            log,
            participation: Arc::new(SharedParticipation::new(options.participation)),
            elections: Arc::new(Elections::new(lease, (shortest, lease))),
            applied: Arc::default(),
            appending: Arc::default(),
            leadership,
            fatal: watch::Sender::new(None),
        };
        let instance = Instance::start(&lasting, Members::of(&*lasting.application)).await?;
        let guard = Arc::new(Guard::new(&lasting));

        Ok(Self {
            lasting,
            instance: RwLock::new(Arc::new(instance)),
            guard,
            queueing: Turns::default(),
            is_shut_down: Mutex::default(),
            lease,
        })
    }

    fn instance(&self) -> Arc<Instance> {
        self.instance.read().clone()
    }

    fn raft(&self) -> Raft<TypeConfig> {
        self.instance.read().raft.clone()
    }

    /// Starts the group's first election. Does nothing unless this node has the lowest id of the genesis, a new log and no block.
    /// If that node does not run, the others hold the election 30 s after their start.
    ///
    /// # Errors
    /// Ordering has stopped.
    pub async fn initialize(&self) -> Result<(), ConsensusError> {
        let founder = self.lasting.application.founder();
        let Reach { term, last, .. } = self.reach();
        let has_blocks = self.lasting.application.newest_block().height > 0;
        if founder != Some(self.lasting.node_id) || term > 0 || last > 0 || has_blocks {
            return Ok(());
        }
        let stood = self.raft().trigger().elect().await;
        stood.map_err(|error| ConsensusError::Start(error.to_string()))
    }

    /// This node does not vote any more: it leads nobody, and stands for no election.
    pub async fn resign(&self) {
        self.lasting.participation.set(Participation::Waiting);
        self.give_up_lead().await;
    }

    /// Says whether enough of the other voters call this node. One that cannot be called gets no work from them: it stands
    /// for no election, and gives up the lead if it has it.
    pub async fn reached(&self, reached: bool) {
        self.lasting.elections.reached(reached);
        if !reached && self.lasting.leadership.borrow().is_leader() {
            tracing::warn!("too few of the others reach this node: it gives up the lead");
            self.give_up_lead().await;
        }
    }

    /// Gives up the lead, and stands in no election for some seconds. Use it when this node could not propose in the next term either.
    /// A former leader's timer usually ends first, so it would win again and again.
    pub async fn step_aside(&self) {
        self.give_up_lead().await;
        self.lasting.elections.step_aside();
    }

    /// Ends this node's lead, if it leads: in the next term it votes for nobody, and the others elect a leader when they
    /// hear it no more. It may be this one again. Returns when that is so, or cannot be for now.
    pub async fn give_up_lead(&self) {
        let mut leadership = self.lasting.leadership.subscribe();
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
            match self.raft().vote(request.clone()).await {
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

    /// How far this node takes part.
    pub fn participation(&self) -> Participation {
        self.lasting.participation.get()
    }

    /// Whether the log has lost promises, and this node has not voted again since.
    ///
    /// # Errors
    /// The log cannot be read.
    pub fn is_rejoining(&self) -> Result<bool, ConsensusError> {
        Ok(self.lasting.log.is_rejoining()?)
    }

    /// Changes how far this node takes part. That it is on its way back is durable on return.
    ///
    /// # Errors
    /// The log cannot be written.
    pub fn participate(&self, participation: Participation) -> Result<(), ConsensusError> {
        if participation != Participation::Waiting {
            let rejoining = participation == Participation::Following;
            if self.is_rejoining()? != rejoining {
                self.lasting.log.set_rejoining(rejoining)?;
            }
        }
        self.lasting.participation.set(participation);
        if participation == Participation::Voting {
            self.lasting.elections.begin();
        }
        Ok(())
    }

    /// Gives the log a generation above both its present one and `above`. Call it when a recovery is complete, before this node votes again.
    ///
    /// # Errors
    /// The log cannot be read or written.
    pub fn begin_generation(&self, above: u64) -> Result<(), ConsensusError> {
        let generation = self.lasting.log.generation()?.max(above).saturating_add(1);
        self.lasting.log.save_generation(generation)?;
        self.lasting.network.reached.note_generation(generation);
        Ok(())
    }

    /// How far this node's log reaches.
    pub fn reach(&self) -> Reach {
        let metrics = self.raft().metrics().borrow().clone();
        let index = |id: &LogId<u64>| id.index;
        Reach {
            term: metrics.current_term,
            leader: self.lasting.leadership.borrow().leader,
            last: metrics.last_log_index.unwrap_or(0),
            applied: metrics.last_applied.as_ref().map_or(0, index),
        }
    }

    /// How far this node is now: what it has told others lies no farther, or its files were replaced by older ones.
    pub fn place(&self) -> Place {
        let LeaderId { term, node_id } = self.raft().server_metrics().borrow().vote.leader_id;
        let told = self.lasting.network.reached.get();
        let place = Place {
            generation: told.generation,
            term,
            leader: node_id,
            entry: self.reach().last,
        };
        // openraft's metrics may lag behind its answers.
        place.max(told)
    }

    /// Hands a proposal to Raft; they get there in the order of the calls. The future resolves when the
    /// proposal is applied here, or cannot be.
    pub fn propose(&self, payload: Bytes) -> impl Future<Output = Result<(), ProposeError>> + Send + 'static {
        let (done, waiting) = oneshot::channel();
        let queued = self.instance().proposals.try_send(Proposed {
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
        let raft = self.raft();
        let confirmed = tokio::time::timeout(LINEARIZABLE_TIMEOUT, raft.ensure_linearizable()).await;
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
        self.lasting.leadership.subscribe()
    }

    /// Becomes a reason when ordering has stopped for good: the peer must stop.
    pub fn fatal(&self) -> watch::Receiver<Option<String>> {
        self.lasting.fatal.subscribe()
    }

    /// Stops for good.
    pub async fn shutdown(&self) {
        *self.is_shut_down.lock().await = true;
        self.instance().stop().await;
        self.fail("it was shut down".to_owned());
    }

    /// Tells everybody who waits for this node that it orders no more.
    fn fail(&self, why: String) {
        self.lasting.leadership.send_modify(|known| {
            (known.role, known.leader) = (RaftRole::Follower, None);
        });
        self.lasting.fatal.send_modify(|known| {
            known.get_or_insert(why);
        });
    }
}
