//! Starts elections, with Raft's pre-vote extension.
//!
//! A node that stood for election as soon as it heard no leader would depose a leader that all other nodes
//! still hear. So a node first holds a pre-vote (a *poll* in the code): it asks the others whether they would
//! vote for it, which changes no state. It stands for election only if a majority would.
//!
//! openraft's own elections are off, because they cannot hold back a node that is unfit to lead. The leader's
//! lease is kept here too: see [`request_vote`].

use crate::interface::application::Application;
use crate::interface::scheduler::Scheduler;
use crate::interface::transport::{MessageKind, Transport};
use crate::node::election_timer::ElectionTimer;
use crate::storage::state_machine::{Raft, snapshot};
use crate::storage::types::{
    LeaderId, LogId, NOBODY, Pointer, PreVote, TypeConfig, Vote, VoteRequest, decode, encode, log_id,
    membership,
};
use bytes::Bytes;
use futures::stream::{FuturesUnordered, StreamExt};
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{Fatal, RaftError};
use openraft::raft::VoteResponse;
use openraft::{Instant as _, ServerState};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// An election may take this many times as long as its pre-vote, because voting adds two disk writes to the
/// round trip.
const ELECTION_FACTOR: u32 = 3;
/// Time for the other nodes to hold a few elections after this node has stepped aside.
const HOLD_BACK: Duration = Duration::from_secs(3);
/// After [`Elections::step_aside`], a node starts no election for this many election timeouts plus
/// [`HOLD_BACK`].
const STEP_ASIDE_TIMEOUTS: u32 = 4;

/// In a new network, one designated node starts the first election. The other nodes wait for it only this
/// long, because it may never come up.
const FOUNDER_FIRST: Duration = Duration::from_secs(30);
/// Shortest pause between the pre-votes of the node that starts a new group's first election.
const FIRST_PAUSE: Duration = Duration::from_millis(5);

/// How long a leader waits for a majority's acknowledgement before it starts another election.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(5);

/// The lease that openraft is given, in milliseconds: ten years. It rejects proposals whenever a majority's
/// last acknowledgement is older than its lease, which on a slow link would be always.
pub(crate) const ENDLESS_LEASE_MS: u64 = 10 * 365 * 24 * 3600 * 1000;

/// Passes a vote request to Raft, regardless of its [endless lease](ENDLESS_LEASE_MS). The caller decides
/// whether the leader may be replaced. Raft still denies the vote if it has just found a new leader.
pub(crate) async fn request_vote(
    raft: &Raft,
    request: VoteRequest,
) -> Result<VoteResponse<TypeConfig>, RaftError<TypeConfig>> {
    let current = raft.server_metrics().borrow_watched().vote;
    let request = openraft::raft::VoteRequest {
        vote: request.vote,
        last_log_id: request.last_log_id,
        leadership_transfer_from: Some(current),
    };
    raft.vote(request).await
}

/// Asks Raft to step down as leader of `term`. Fails only if Raft has stopped.
///
/// openraft cannot step down on command, but grants a vote to any candidate whose log is at least as long as
/// its own. So this requests a vote for an invented candidate with the longest possible log.
pub(crate) async fn step_down(raft: &Raft, term: u64) -> Result<(), RaftError<TypeConfig>> {
    let longest = LogId::new(
        LeaderId {
            term: u64::MAX,
            node_id: NOBODY,
        },
        u64::MAX,
    );
    let request = VoteRequest::new(Vote::new(term.saturating_add(1), NOBODY), Some(longest));
    request_vote(raft, request).await.map(drop)
}

/// A node's election state: when it last heard its leader, and whether it may stand for election.
pub(crate) struct Elections {
    timer: Mutex<ElectionTimer>,
    /// The earliest time at which this node may stand for election.
    held_back: Mutex<Instant>,
    /// Longest time from a leader's last message to an election.
    election_timeout: Duration,
    /// Whether enough of the other voters can reach this node.
    reached: AtomicBool,
    leaderless: watch::Sender<bool>,
    scheduler: Arc<dyn Scheduler>,
}

impl Elections {
    /// Creates the state of a node that starts now. `pause` is the shortest and the longest time between the
    /// end of a leader's lease and an election.
    pub fn new(lease: Duration, pause: (Duration, Duration), scheduler: Arc<dyn Scheduler>) -> Self {
        Self {
            timer: Mutex::new(ElectionTimer::new(Instant::now(), lease, pause)),
            held_back: Mutex::new(Instant::now()),
            election_timeout: lease + pause.1,
            reached: AtomicBool::new(true),
            leaderless: watch::Sender::new(false),
            scheduler,
        }
    }

    /// Records a message from the leader.
    pub fn heard_leader(&self) {
        self.timer
            .lock()
            .heard_leader(Instant::now(), self.scheduler.random());
        self.set_leaderless(false);
    }

    /// Records that this node has granted a vote, and gives the candidate time to win.
    pub fn voted(&self) {
        self.timer.lock().voted(Instant::now(), self.scheduler.random());
    }

    fn wait(&self, least: Duration) {
        self.timer
            .lock()
            .wait(Instant::now(), least, self.scheduler.random());
    }

    /// Keeps this node out of elections long enough for the others to time out and hold a few elections. Use
    /// it when this node cannot do a leader's work.
    pub fn step_aside(&self) {
        *self.held_back.lock() = Instant::now() + self.election_timeout * STEP_ASIDE_TIMEOUTS + HOLD_BACK;
    }

    /// Returns whether a leader was heard within its lease.
    pub fn hears_leader(&self) -> bool {
        self.timer.lock().hears_leader(Instant::now())
    }

    /// Returns whether a pre-vote that began at `poll` is outdated, because another node leads or is about
    /// to.
    ///
    /// A leader sends its next heartbeat only after the previous heartbeat was answered. On a link with high
    /// latency, a heartbeat can therefore arrive after the lease has ended, while the pre-vote is running.
    fn is_outdated(&self, poll: Instant) -> bool {
        self.hears_leader() || self.timer.lock().has_followed_since(poll)
    }

    /// Subscribes to a flag that is true while the election timeout has passed without a message from the
    /// leader.
    pub fn leaderless(&self) -> watch::Receiver<bool> {
        self.leaderless.subscribe()
    }

    fn set_leaderless(&self, leaderless: bool) {
        self.leaderless
            .send_if_modified(|known| std::mem::replace(known, leaderless) != leaderless);
    }

    /// Records whether enough of the other voters can reach this node.
    pub fn reached(&self, reached: bool) {
        self.reached.store(reached, Ordering::Release);
    }

    /// Waits until the election timer expires.
    async fn due(&self) {
        loop {
            let due = self.timer.lock().due();
            if due <= Instant::now() {
                return;
            }
            tokio::time::sleep_until(due).await;
        }
    }
}

/// The task that runs pre-votes and starts this node's elections.
pub(crate) struct Candidate {
    pub node_id: u64,
    pub voters: BTreeSet<u64>,
    /// Whether the group is new and this node is designated to start its first election at once. The other
    /// nodes wait for their election timeout.
    pub is_first: bool,
    pub raft: Raft,
    pub elections: Arc<Elections>,
    pub transport: Arc<dyn Transport>,
    pub application: Arc<dyn Application>,
    /// Held while the log is changed by a message or a snapshot.
    pub appending: Arc<tokio::sync::Mutex<()>>,
    /// See [`Network::others_first`](crate::network::Network::others_first).
    pub others_first: Duration,
}

impl Candidate {
    /// Runs until ordering stops.
    pub async fn run(self) {
        let started = Instant::now();
        let mut stood = started;
        if self.is_first {
            self.elections.timer.lock().stand_at(started);
        }
        loop {
            self.elections.due().await;
            let metrics = self.raft.metrics().borrow_watched().clone();
            if metrics.running_state.is_err() {
                return;
            }
            let leads = metrics.state == ServerState::Leader;
            let silence = metrics
                .last_quorum_acked
                .map_or(Duration::MAX, |acked| acked.elapsed());
            if leads && (self.voters.len() == 1 || stood.elapsed().min(silence) < QUORUM_TIMEOUT) {
                self.elections.heard_leader();
                continue;
            }
            self.elections.set_leaderless(true);
            let waits_for_founder =
                !self.is_first && metrics.current_term == 0 && started.elapsed() < FOUNDER_FIRST;
            if waits_for_founder || !self.may_stand() {
                self.elections.wait(Duration::ZERO);
                continue;
            }
            let asked = Instant::now();
            let would_win = self.ask().await && !self.elections.is_outdated(asked);
            let least = if would_win {
                asked.elapsed() * ELECTION_FACTOR + self.others_first
            } else {
                Duration::ZERO
            };
            self.elections.wait(least);
            // The other nodes of a new group may start a moment after this one, so retry soon. The pause
            // doubles with each pre-vote.
            let is_early = self.is_first && started.elapsed() < self.others_first;
            if is_early && !would_win && !self.elections.is_outdated(started) {
                self.elections
                    .timer
                    .lock()
                    .stand_at(Instant::now() + started.elapsed().max(FIRST_PAUSE));
            }
            if would_win && self.lacks_newest_block() {
                if self.install_newest_block().await.is_err() {
                    return;
                }
            } else if would_win {
                stood = Instant::now();
                // If this node still leads but has lost its followers, it needs a new term: after an
                // unacceptable entry, followers may refuse a leader for the rest of its term.
                let has_failed = leads && step_down(&self.raft, metrics.current_term).await.is_err();
                if has_failed || self.raft.trigger().elect(false).await.is_err() {
                    return;
                }
            }
        }
    }

    /// Returns whether the log ends before the newest block's entry. If this node became leader with such a
    /// log, its block proposals would be ignored.
    fn lacks_newest_block(&self) -> bool {
        let block = self.application.newest_block();
        block.height > 0 && self.raft.data_metrics().borrow_watched().last_log < Some(log_id(&block.ordered))
    }

    /// Installs a snapshot of this node's own newest block, so that the log continues after that block.
    /// Needed when the node has fetched blocks from other peers and no leader will send it their entries.
    async fn install_newest_block(&self) -> Result<(), Fatal<TypeConfig>> {
        let _turn = self.appending.lock().await;
        let block = self.application.newest_block();
        // After a lying leader, other entries may be committed at the block's index. openraft would panic.
        let committed = self.raft.data_metrics().borrow_watched().local_committed;
        if committed.is_some_and(|committed| block.ordered.index <= committed.index) {
            return Ok(());
        }
        // openraft accepts snapshots only from a leader, so invent a leader. Its term is above the block's
        // term, so that terms in the log never decrease.
        let term = self
            .raft
            .metrics()
            .borrow_watched()
            .current_term
            .max(block.ordered.term);
        let vote = Vote::new_committed(term.saturating_add(1), NOBODY);
        let pointer = Pointer {
            height: block.height,
            header: block.header,
        };
        let snapshot = snapshot(pointer, log_id(&block.ordered), membership(&self.voters));
        self.raft.install_full_snapshot(vote, snapshot).await.map(drop)
    }

    fn may_stand(&self) -> bool {
        self.elections.reached.load(Ordering::Acquire) && *self.elections.held_back.lock() <= Instant::now()
    }

    /// Runs a pre-vote, and returns whether a majority would vote for this node.
    async fn ask(&self) -> bool {
        let last = self.raft.data_metrics().borrow_watched().last_log;
        let Ok(poll) = encode(&PreVote { last }) else {
            return false;
        };
        let poll = Bytes::from(poll);
        let timeout = self.elections.timer.lock().next_poll();
        let mut answers: FuturesUnordered<_> = self
            .voters
            .iter()
            .copied()
            .filter(|id| *id != self.node_id)
            .map(|id| {
                let answer = self.transport.call(id, MessageKind::Poll, poll.clone(), timeout);
                async move {
                    let answer = answer.await.ok()?;
                    decode::<bool>(&answer).ok()?.then_some(id)
                }
            })
            .collect();
        let mut agree = BTreeSet::from([self.node_id]);
        while 2 * agree.len() <= self.voters.len() {
            match answers.next().await {
                Some(answer) => agree.extend(answer),
                None => return false,
            }
        }
        true
    }
}
