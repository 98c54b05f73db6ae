//! One run of openraft, with fixed voters. A node starts another one when the voters change, and after it has rewound its log.

use crate::application::Application;
use crate::elections::{Candidate, Elections};
use crate::error::ConsensusError;
use crate::leadership::Leadership;
use crate::log_standing::vote_of;
use crate::log_store::LogStore;
use crate::members::Members;
use crate::network::Network;
use crate::participation::SharedParticipation;
use crate::rewind::{NOBODY, finish_rewind};
use crate::state_machine::{Progress, StateMachine};
use crate::tasks::{Proposed, bound_log, follow, hand_over, watch_refusals};
use crate::types::{TypeConfig, encode, encode_entry};
use e2l_store::RaftLog;
use openraft::{Config, Entry, EntryPayload, LogId, Raft, Vote};
use std::sync::Arc;
use tokio::sync::{mpsc, watch};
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
    pub progress: Arc<Progress>,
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
        let machine = StateMachine::new(node.application.clone(), node.log.clone())?;
        finish_rewind(&node.log, machine.applied())?;
        let store = LogStore::new(node.log.clone())?;
        let recent = store.recent();
        let machine = machine.of_group(&members, node.progress.clone(), recent.clone());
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
        work.spawn(watch_refusals(
            raft.clone(),
            node.network.followers.clone(),
            node.progress.clone(),
        ));
        let (proposals, queue) = mpsc::channel(QUEUE);
        work.spawn(hand_over(raft.clone(), queue));
        let candidate = Candidate {
            node_id: node.node_id,
            voters: members.voters.clone(),
            raft: raft.clone(),
            participation: node.participation.clone(),
            elections: node.elections.clone(),
            transport: node.network.transport.clone(),
            application: node.application.clone(),
            progress: node.progress.clone(),
            followers: node.network.followers.clone(),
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

/// Moves the vote up to the term of the last applied entry. That entry may be of a fetched block, or older than a new log. A node
/// that led in an earlier term would make terms go back in its log.
fn catch_up_term(log: &RaftLog, term: u64) -> Result<(), ConsensusError> {
    if vote_of(log)?.leader_id.term < term {
        log.save_vote(&encode(&Vote::new(term, NOBODY))?)?;
    }
    Ok(())
}
