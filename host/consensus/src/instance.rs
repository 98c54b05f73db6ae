//! One run of openraft, with fixed voters. A node starts another one when the voters change.

use crate::application::Application;
use crate::elections::{Candidate, Elections};
use crate::error::ConsensusError;
use crate::leadership::Leadership;
use crate::log_standing::vote_of;
use crate::log_store::LogStore;
use crate::members::Members;
use crate::network::Network;
use crate::participation::SharedParticipation;
use crate::state_machine::StateMachine;
use crate::tasks::{Proposed, bound_log, follow, hand_over};
use crate::types::{NOBODY, TypeConfig, decode, encode, encode_entry};
use e2l_store::RaftLog;
use openraft::{Config, Entry, EntryPayload, LogId, Raft, Vote};
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tokio::sync::{Mutex, mpsc, watch};
use tokio::task::{JoinHandle, JoinSet};

/// Proposals that wait to be handed to Raft.
const QUEUE: usize = 64;

/// What all instances of a node share.
pub(crate) struct Lasting {
    pub node_id: u64,
    pub config: Arc<Config>,
    pub application: Arc<dyn Application>,
    pub log: RaftLog,
    pub network: Network,
    pub participation: Arc<SharedParticipation>,
    pub elections: Arc<Elections>,
    /// Index of the last entry applied.
    pub applied: Arc<AtomicU64>,
    /// Held while a message with entries is judged and appended, a snapshot is installed, or openraft is restarted.
    pub appending: Arc<Mutex<()>>,
    pub leadership: watch::Sender<Leadership>,
    /// Why ordering has stopped for good.
    pub fatal: watch::Sender<Option<String>>,
}

/// A running openraft, and the tasks beside it.
pub(crate) struct Instance {
    pub raft: Raft<TypeConfig>,
    pub members: Members,
    pub proposals: mpsc::Sender<Proposed>,
    machine: StateMachine,
    tasks: parking_lot::Mutex<Option<JoinHandle<()>>>,
}

impl Instance {
    /// Starts openraft on the log as it is, with these members.
    pub async fn start(node: &Lasting, members: Members) -> Result<Self, ConsensusError> {
        let not_started = |error: &dyn std::fmt::Display| ConsensusError::Start(error.to_string());
        begin(&node.log)?;
        // openraft starts from what is applied. The guard must let a leader tell it the rest again.
        node.log.save_committed(&encode(&None::<LogId<u64>>)?)?;
        let machine = StateMachine::new(node.application.clone(), node.log.clone())?;
        drop_outdated_log(&node.log, machine.applied())?;
        let store = LogStore::new(node.log.clone())?;
        let recent = store.recent();
        let machine = machine.of_group(&members, node.applied.clone());
        catch_up_term(&node.log, machine.applied().leader_id.term)?;
        let raft = Raft::new(
            node.node_id,
            node.config.clone(),
            node.network.clone(),
            store,
            machine.clone(),
        );
        let raft = raft.await.map_err(|error| not_started(&error))?;
        // Its metrics are empty until it has answered once.
        raft.with_raft_state(|_| ())
            .await
            .map_err(|error| not_started(&error))?;

        let mut work = JoinSet::new();
        work.spawn(bound_log(raft.clone(), recent));
        let (proposals, queue) = mpsc::channel(QUEUE);
        work.spawn(hand_over(raft.clone(), queue));
        let candidate = Candidate {
            node_id: node.node_id,
            members: members.clone(),
            raft: raft.clone(),
            participation: node.participation.clone(),
            elections: node.elections.clone(),
            transport: node.network.transport.clone(),
            application: node.application.clone(),
            appending: node.appending.clone(),
            others_first: node.network.others_first,
        };
        work.spawn(candidate.run());
        let told = (node.leadership.clone(), node.fatal.clone());
        let tasks = follow(&raft, node.elections.leaderless(), told, work);
        Ok(Self {
            raft,
            members,
            proposals,
            machine,
            tasks: Some(tasks).into(),
        })
    }

    /// Stops openraft and its tasks. The application may still be executing entries.
    pub async fn stop(&self) {
        let tasks = self.tasks.lock().take();
        if let Some(tasks) = tasks {
            tasks.abort();
            // It was cancelled, or had ended before.
            let _ = tasks.await;
        }
        if let Err(error) = self.raft.shutdown().await {
            tracing::warn!(%error, "ordering did not stop cleanly");
        }
    }

    /// Stops, and waits until this instance can change neither the log nor the ledger any more.
    pub async fn retire(&self) {
        self.stop().await;
        self.machine.retire().await;
    }
}

/// Gives a new log its entry 0, which is the same on every node.
fn begin(log: &RaftLog) -> Result<(), ConsensusError> {
    if log.last_index().or(log.purged_index()).is_some() {
        return Ok(());
    }
    let first = Entry::<TypeConfig> {
        log_id: LogId::default(),
        payload: EntryPayload::Blank,
    };
    log.append(&[(0, encode_entry(&first)?)])?;
    Ok(log.flush()?)
}

/// Empties a log that has another entry in the place of the last applied one, as an older backup of the log can.
fn drop_outdated_log(log: &RaftLog, applied: LogId<u64>) -> Result<(), ConsensusError> {
    let held = log.entries(applied.index..applied.index.saturating_add(1))?;
    if let Some((_, bytes)) = held.first()
        && decode::<Entry<TypeConfig>>(bytes)?.log_id != applied
    {
        log.reset_to(applied.index, &encode(&applied)?)?;
    }
    Ok(())
}

/// Moves the vote up to the term of the last applied entry. That entry may be of a fetched block, or older than a new log. A node
/// that led in an earlier term would make terms go back in its log.
fn catch_up_term(log: &RaftLog, term: u64) -> Result<(), ConsensusError> {
    if vote_of(log)?.leader_id.term < term {
        log.save_vote(&encode(&Vote::new(term, NOBODY))?)?;
    }
    Ok(())
}
