//! A Raft node.

use crate::application::Application;
use crate::elections::{Candidate, Elections};
use crate::electorates::Electorates;
use crate::error::{ConsensusError, ProposeError};
use crate::followers::Followers;
use crate::guard::{Guard, HandleError, MAX_BODY};
use crate::leadership::Leadership;
use crate::log_standing::step_down;
use crate::log_store::LogStore;
use crate::network::Network;
use crate::options::RaftOptions;
use crate::participation::{Participation, SharedParticipation};
use crate::reached::{Place, Reached};
use crate::state_machine::StateMachine;
use crate::tasks::{Proposed, bound_log, follow, hand_over};
use crate::transport::{MessageKind, Transport};
use crate::types::{Payload, TypeConfig, decode, encode};
use bytes::Bytes;
use e2l_store::RaftLog;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{
    ChangeMembers, CommittedLeaderId, Config, LeaderId, LogId, Raft, Snapshot, SnapshotPolicy, Vote,
};
use std::collections::BTreeSet;
use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;

/// How long a leader may take to learn whether it still leads.
const LINEARIZABLE_TIMEOUT: Duration = Duration::from_secs(2);
/// Bytes of entries up to which judging them takes less than handing them to another thread. Raft's own task waits for the
/// same log besides.
const JUDGED_AT_ONCE: usize = 8 << 10;
/// Pause before a leader sends again what this node cannot judge yet.
const NOT_YET: Duration = Duration::from_millis(20);
/// Proposals that wait to be handed to Raft.
const QUEUE: usize = 64;
/// No node has this id.
const NOBODY: u64 = 0;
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
    raft: Raft<TypeConfig>,
    guard: Arc<Guard>,
    /// Held while a message with entries is judged and appended, or a snapshot is installed.
    appending: Arc<tokio::sync::Mutex<()>>,
    log: RaftLog,
    reached: Arc<Reached>,
    application: Arc<dyn Application>,
    node_id: u64,
    elections: Arc<Elections>,
    /// How long a leader counts as heard or followed after the last sign of it.
    lease: Duration,
    proposals: mpsc::Sender<Proposed>,
    leadership: watch::Receiver<Leadership>,
    fatal: watch::Receiver<Option<String>>,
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
        log.note_height(options.height)?;
        let machine = StateMachine::new(application.clone(), log.clone())?;
        let participation = Arc::new(SharedParticipation::new(options.participation));
        let store = LogStore::new(log.clone())?;
        let recent = store.recent();
        let guard = Arc::new(Guard::new(
            application.clone(),
            log.clone(),
            machine.applied_index(),
            participation.clone(),
            recent.clone(),
        ));
        let [lease, shortest] =
            [options.election_timeout_max_ms, options.election_timeout_min_ms].map(Duration::from_millis);
        let elections = Arc::new(Elections::new(lease, (shortest, lease)));
        let (known, leadership) = watch::channel(Leadership::default());
        let network = Network {
            transport: transport.clone(),
            reached: options.reached.clone(),
            leadership: leadership.clone(),
            heartbeat: Duration::from_millis(options.heartbeat_ms),
            followers: Arc::new(Followers::new(options.node_id, lease)),
            application: application.clone(),
        };
        let raft = Raft::new(options.node_id, Arc::new(config), network, store, machine)
            .await
            .map_err(|error| ConsensusError::Start(error.to_string()))?;
        guard.saw_membership(raft.metrics().borrow().membership_config.membership());
        let mut work = JoinSet::new();
        work.spawn(bound_log(raft.clone(), recent));
        let (proposals, queue) = mpsc::channel(QUEUE);
        work.spawn(hand_over(raft.clone(), queue));
        let candidate = Candidate {
            node_id: options.node_id,
            raft: raft.clone(),
            participation,
            elections: elections.clone(),
            transport,
        };
        work.spawn(candidate.run());
        let fatal = follow(&raft, elections.leaderless(), known, work);
        Ok(Self {
            raft,
            guard,
            appending: Arc::default(),
            log,
            reached: options.reached,
            application,
            node_id: options.node_id,
            elections,
            lease,
            proposals,
            leadership,
            fatal,
        })
    }

    /// Founds the group, if nobody has: the voter with the lowest id of the genesis does.
    ///
    /// # Errors
    /// Ordering has stopped.
    pub async fn initialize(&self) -> Result<(), ConsensusError> {
        let start = |error: &dyn fmt::Display| ConsensusError::Start(error.to_string());
        let voters = Electorates(self.application.electorates()).founders();
        let founder = voters.keys().next() == Some(&self.node_id);
        if !founder || self.raft.is_initialized().await.map_err(|error| start(&error))? {
            return Ok(());
        }
        self.raft.initialize(voters).await.map_err(|error| start(&error))
    }

    /// Makes the voters that governance has decided on the group's, if this node leads and they are not: new ones join
    /// as learners first. Says whether there was anything to do.
    ///
    /// # Errors
    /// It does not lead any more, or another change is under way: call again.
    pub async fn bring_in_voters(&self) -> Result<bool, ConsensusError> {
        let electorates = self.application.electorates();
        let Some(decided) = electorates.last() else {
            return Ok(false);
        };
        let wanted: BTreeSet<u64> = decided.voters.keys().copied().collect();
        let stored = self.raft.metrics().borrow().membership_config.clone();
        let membership = stored.membership();
        let nodes: BTreeSet<u64> = membership.nodes().map(|(id, _)| *id).collect();
        let uniform = membership.get_joint_config().len() == 1;
        let has_voters = uniform && membership.voter_ids().eq(wanted.iter().copied());
        if has_voters && nodes == wanted {
            return Ok(false);
        }
        let failed = |error: &dyn fmt::Display| ConsensusError::Membership(error.to_string());
        for (id, node) in decided.voters.iter().filter(|(id, _)| !nodes.contains(id)) {
            let added = self.raft.add_learner(*id, node.clone(), false).await;
            added.map_err(|error| failed(&error))?;
        }
        let change = match has_voters {
            // Replacing the voters would leave these learners, and would be repeated for ever.
            true => ChangeMembers::RemoveNodes(&nodes - &wanted),
            false => ChangeMembers::ReplaceAllVoters(wanted),
        };
        let changed = self.raft.change_membership(change, false).await;
        let changed = changed.map_err(|error| failed(&error))?;
        if let Some(membership) = changed.membership {
            self.guard.saw_membership(&membership);
        }
        Ok(true)
    }

    /// This node does not vote any more: it leads nobody, and stands for no election.
    pub async fn resign(&self) {
        self.guard.participate(Participation::Waiting);
        self.give_up_lead().await;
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

    /// Ends this node's lead, if it leads: in the next term it votes for nobody, and the others elect a leader when they
    /// hear it no more. It may be this one again. Returns when that is so, or cannot be for now.
    pub async fn give_up_lead(&self) {
        let mut leadership = self.leadership.clone();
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

    /// How far this node takes part.
    pub fn participation(&self) -> Participation {
        self.guard.participation()
    }

    /// Changes how far this node takes part. That it is on its way back is durable on return.
    ///
    /// # Errors
    /// The log cannot be written.
    pub fn participate(&self, participation: Participation) -> Result<(), ConsensusError> {
        if participation != Participation::Waiting {
            let rejoining = participation == Participation::Following;
            if self.log.is_rejoining()? != rejoining {
                self.log.set_rejoining(rejoining)?;
            }
        }
        self.guard.participate(participation);
        if participation == Participation::Voting {
            self.elections.begin();
        }
        Ok(())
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

    /// How far this node is now: what it has told others lies no farther, or its files were replaced by older ones.
    pub fn place(&self) -> Place {
        let LeaderId { term, node_id } = self.raft.server_metrics().borrow().vote.leader_id;
        Place {
            term,
            leader: node_id,
            entry: self.reach().last,
        }
    }

    /// Judges a message, and gives it to Raft.
    ///
    /// # Errors
    /// Why it is refused.
    pub async fn handle(
        &self,
        authenticated: u64,
        claimed: u64,
        kind: MessageKind,
        body: Bytes,
    ) -> Result<Bytes, HandleError> {
        if claimed != authenticated {
            return Err(HandleError::OtherSender {
                claimed,
                authenticated,
            });
        }
        if body.len() > MAX_BODY {
            return Err(HandleError::TooLarge(body.len()));
        }
        let answer = match kind {
            MessageKind::AppendEntries => encode(&self.append(authenticated, body).await?),
            MessageKind::Vote => {
                let request = self.guard.vote(authenticated, &body)?;
                // Who stands has asked before, and a majority has answered that it hears no leader. Who stands all the same would only end a
                // lead.
                if self.is_led() {
                    let (vote, last) = (
                        self.raft.server_metrics().borrow().vote,
                        self.raft.data_metrics().borrow().last_log,
                    );
                    encode(&VoteResponse::new(vote, last, false))
                } else {
                    let vote = request.vote;
                    let answer = self.raft.vote(request).await.map_err(stopped)?;
                    if answer.vote_granted {
                        self.reached.note(&vote, None);
                        self.elections.voted();
                    }
                    encode(&answer)
                }
            }
            MessageKind::Poll => {
                let poll = self.guard.poll(authenticated, &body)?;
                encode(&(!self.is_led() && poll.last >= self.raft.data_metrics().borrow().last_log))
            }
            MessageKind::Snapshot => encode(&self.install(authenticated, &body).await?),
        };
        answer.map(Bytes::from).map_err(stopped)
    }

    /// Judges entries and gives them to Raft, one message at a time: the log must not change between the two steps.
    async fn append(&self, sender: u64, body: Bytes) -> Result<AppendEntriesResponse<u64>, HandleError> {
        let is_small = body.len() <= JUDGED_AT_ONCE;
        let turn = match is_small && is_bare_heartbeat(&body) {
            true => None,
            false => Some(self.appending.clone().lock_owned().await),
        };
        // The turn goes with the work, which a sender cannot end by hanging up.
        let guard = self.guard.clone();
        let judge = move || guard.append(sender, &body).map(|judged| (judged, turn));
        let (judged, turn) = match is_small {
            true => judge()?,
            false => tokio::task::spawn_blocking(judge).await.map_err(stopped)??,
        };
        let (vote, partial, reaches) = (judged.request.vote, judged.is_partial, judged.reaches());
        self.heard(&vote);
        let (raft, guard) = (self.raft.clone(), self.guard.clone());
        let answer = tokio::spawn(async move {
            let (electorate, commit) = (judged.electorate(), judged.request.leader_commit);
            let answer = raft.append_entries(judged.request).await.map_err(stopped);
            if matches!(answer, Ok(AppendEntriesResponse::Success)) {
                guard.taken(electorate);
                guard.saw_commit(commit);
            }
            drop(turn);
            answer
        });
        let answer = answer.await.map_err(stopped)??;
        if answer == AppendEntriesResponse::Success {
            self.reached.note(&vote, reaches);
            if partial {
                // The leader sends the rest at once, and it takes a moment to execute what comes before.
                tokio::time::sleep(NOT_YET).await;
                return Ok(AppendEntriesResponse::PartialSuccess(reaches));
            }
        }
        Ok(answer)
    }

    /// Judges a snapshot and gives it to Raft. It changes the log, so it takes its turn as entries do.
    async fn install(&self, sender: u64, body: &[u8]) -> Result<SnapshotResponse<u64>, HandleError> {
        let message = self.guard.snapshot(sender, body)?;
        let electorate = self.guard.point(&message).await?;
        self.heard(&message.vote);
        let turn = self.appending.clone().lock_owned().await;
        let (raft, guard) = (self.raft.clone(), self.guard.clone());
        let installed = tokio::spawn(async move {
            let snapshot = Snapshot {
                meta: message.meta,
                snapshot: Box::new(message.pointer),
            };
            let installed = raft
                .install_full_snapshot(message.vote, snapshot)
                .await
                .map_err(stopped)?;
            guard.taken(electorate);
            drop(turn);
            Ok(installed)
        });
        installed.await.map_err(stopped)?
    }

    /// Whether this node leads and is followed, or has heard a leader lately. One that leads nobody must not keep another from being elected.
    fn is_led(&self) -> bool {
        let followed = self.raft.data_metrics().borrow().millis_since_quorum_ack;
        let is_followed = followed.is_some_and(|since| Duration::from_millis(since) <= self.lease);
        (self.leadership.borrow().is_leader() && is_followed) || self.elections.hears_leader()
    }

    /// Notes that a leader was heard, unless Raft follows a later one.
    fn heard(&self, vote: &Vote<u64>) {
        if *vote >= self.raft.server_metrics().borrow().vote {
            self.elections.heard_leader();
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
        self.leadership.clone()
    }

    /// Becomes a reason when ordering has stopped for good: the peer must stop.
    pub fn fatal(&self) -> watch::Receiver<Option<String>> {
        self.fatal.clone()
    }

    /// Stops.
    pub async fn shutdown(&self) {
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "ordering did not stop cleanly");
        }
    }
}

fn stopped(error: impl fmt::Display) -> HandleError {
    HandleError::Stopped(error.to_string())
}

/// Whether a message says nothing about the log. Leaders send these beside slow messages, so they must not wait.
fn is_bare_heartbeat(body: &[u8]) -> bool {
    decode::<AppendEntriesRequest<TypeConfig>>(body)
        .is_ok_and(|request| request.prev_log_id.is_none() && request.entries.is_empty())
}
