//! Messages that a correct node never sends: each is refused before Raft sees it, for its own reason.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod snapshots;

use crate::support;

use bytes::Bytes;
use e2l_consensus::conformance::{
    AppendEntriesResponse, Entry, EntryPayload, LeaderId, LogId, ORIGIN, Payload, Pointer, SnapshotMessage,
    TypeConfig, Vote, VoteRequest, encode,
};
use e2l_consensus::{ConsensusError, HandleError, MessageKind, RaftNode, RaftOptions};
use e2l_store::RaftLog;
use futures::FutureExt;
use openraft::Membership;
use openraft::raft::{AppendEntriesRequest, VoteResponse};
use std::sync::Arc;
use std::time::Duration;
use support::{MemoryLedger, Wires, eventually};

/// The node under test; node 1 leads it in term 1.
struct Follower {
    node: RaftNode,
    log: RaftLog,
    ledger: Arc<MemoryLedger>,
    _directory: tempfile::TempDir,
}

fn log_id(term: u64, leader: u64, index: u64) -> LogId {
    LogId::new(
        LeaderId {
            term,
            node_id: leader,
        },
        index,
    )
}

fn entry(term: u64, index: u64, payload: EntryPayload) -> Entry {
    Entry {
        log_id: log_id(term, term, index),
        payload,
    }
}

fn proposal(term: u64, index: u64, text: &'static str) -> Entry {
    entry(
        term,
        index,
        EntryPayload::Normal(Payload(Bytes::from_static(text.as_bytes()))),
    )
}

/// A message of the leader of a term, which is the node of the same number, to append after `previous`.
fn append(
    term: u64,
    previous: Option<LogId>,
    entries: Vec<Entry>,
    committed: Option<LogId>,
) -> AppendEntriesRequest<TypeConfig> {
    AppendEntriesRequest {
        vote: Vote::new_committed(term, term),
        prev_log_id: previous,
        entries,
        leader_commit: committed,
    }
}

async fn start(log: &RaftLog, ledger: &Arc<MemoryLedger>) -> Result<RaftNode, ConsensusError> {
    let (options, transport) = (
        RaftOptions::new(2, [1, 2, 3].into()),
        Arc::new(Wires::default()).end(2),
    );
    RaftNode::start(options, log.clone(), ledger.clone(), transport).await
}

impl Follower {
    /// Holds a blank and two proposals; up to the first proposal all is committed.
    async fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        let (log, ledger) = (RaftLog::open(directory.path()).unwrap(), Arc::default());
        let follower = Self {
            node: start(&log, &ledger).await.unwrap(),
            log,
            ledger,
            _directory: directory,
        };
        let entries = vec![
            entry(1, 1, EntryPayload::Blank),
            proposal(1, 2, "first"),
            proposal(1, 3, "second"),
        ];
        let accepted = follower
            .append(&append(1, Some(ORIGIN), entries, Some(log_id(1, 1, 2))))
            .await;
        assert_eq!(accepted.unwrap(), AppendEntriesResponse::Success);
        eventually("the first proposal is applied", || async {
            follower.ledger.proposals() == ["first"]
        })
        .await;
        follower
    }

    async fn append(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendEntriesResponse, HandleError> {
        let leader = request.vote.leader_id.node_id;
        let body = encode(request).unwrap().into();
        let answer = self
            .node
            .handle(leader, leader, MessageKind::AppendEntries, body)
            .await?;
        Ok(e2l_consensus::conformance::decode(&answer).unwrap())
    }

    async fn refused(&self, request: &AppendEntriesRequest<TypeConfig>) -> HandleError {
        let error = self.append(request).await.unwrap_err();
        assert_eq!(self.ledger.proposals(), ["first"]);
        error
    }

    /// What every correct leader sends all the time.
    fn heartbeat(term: u64) -> AppendEntriesRequest<TypeConfig> {
        append(term, Some(log_id(1, 1, 3)), Vec::new(), Some(log_id(1, 1, 2)))
    }
}

#[tokio::test]
async fn a_sender_is_who_its_certificate_says() {
    let follower = Follower::new().await;
    let body: Bytes = encode(&Follower::heartbeat(1)).unwrap().into();
    for kind in [
        MessageKind::AppendEntries,
        MessageKind::Vote,
        MessageKind::Snapshot,
    ] {
        let error = follower.node.handle(3, 1, kind, body.clone()).await.unwrap_err();
        assert!(
            matches!(
                error,
                HandleError::OtherSender {
                    claimed: 1,
                    authenticated: 3
                }
            ),
            "{error}"
        );
    }
    // Node 3 forwards what node 1 said, in its own name.
    let error = follower
        .node
        .handle(3, 3, MessageKind::AppendEntries, body)
        .await
        .unwrap_err();
    assert!(
        matches!(error, HandleError::OtherCandidate { sender: 3, named: 1 }),
        "{error}"
    );
    follower.append(&Follower::heartbeat(1)).await.unwrap();
}

#[tokio::test]
async fn a_node_outside_the_group_is_not_heard() {
    let error = Follower::new().await.refused(&Follower::heartbeat(4)).await;
    assert!(matches!(error, HandleError::NotAVoter(4)), "{error}");
}

#[tokio::test]
async fn nobody_asks_for_votes_for_another_or_in_a_far_term() {
    let follower = Follower::new().await;
    let ask = |node: u64, term: u64| VoteRequest {
        vote: Vote::new(term, node),
        last_log_id: Some(log_id(1, 1, 3)),
    };
    let handle = |request: VoteRequest| {
        let body = encode(&request).unwrap().into();
        follower.node.handle(3, 3, MessageKind::Vote, body)
    };
    let error = handle(ask(1, 2)).await.unwrap_err();
    assert!(matches!(error, HandleError::OtherCandidate { .. }), "{error}");
    let error = handle(ask(3, u64::MAX - 1)).await.unwrap_err();
    assert!(matches!(error, HandleError::Term { .. }), "{error}");
    let has_won = VoteRequest {
        vote: Vote::new_committed(2, 3),
        ..ask(3, 2)
    };
    let error = handle(has_won).await.unwrap_err();
    assert!(matches!(error, HandleError::Malformed(_)), "{error}");
    handle(ask(3, 2)).await.unwrap();
}

#[tokio::test]
async fn messages_whose_sender_hangs_up_do_not_pile_up_in_raft() {
    let follower = Follower::new().await;
    let send = |kind, body: Vec<u8>| follower.node.handle(3, 3, kind, body.into());
    let ask = |term| {
        let request = VoteRequest::new(Vote::new(term, 3), Some(log_id(1, 1, 3)));
        send(MessageKind::Vote, encode(&request).unwrap())
    };
    let term = |answer: Bytes| {
        let answer: VoteResponse<TypeConfig> = e2l_consensus::conformance::decode(&answer).unwrap();
        answer.vote.leader_id.term
    };
    eventually("it hears no leader any more", || async {
        term(ask(10).await.unwrap()) >= 10
    })
    .await;
    // This runtime has one thread, so nothing is worked off meanwhile.
    for term in 100..200 {
        assert!(ask(term).now_or_never().is_none());
    }
    assert_eq!(term(ask(10).await.unwrap()), 100);

    for term in 300..400 {
        let heartbeat = e2l_consensus::forge::heartbeat(term, 3).unwrap();
        assert!(
            send(MessageKind::AppendEntries, heartbeat.into())
                .now_or_never()
                .is_none()
        );
    }
    assert_eq!(term(ask(10).await.unwrap()), 300);
}

#[tokio::test]
async fn what_cannot_be_decoded_is_refused() {
    let follower = Follower::new().await;
    let mut trailing = encode(&Follower::heartbeat(1)).unwrap();
    trailing.push(0);
    let truncated = &trailing[..trailing.len() / 2];
    let bodies = [
        Bytes::from_static(b"garbage"),
        Bytes::new(),
        Bytes::copy_from_slice(truncated),
    ];
    for body in bodies.into_iter().chain([trailing.clone().into()]) {
        for kind in [
            MessageKind::AppendEntries,
            MessageKind::Vote,
            MessageKind::Snapshot,
        ] {
            let answer = follower.node.handle(1, 1, kind, body.clone()).await;
            let error = answer.unwrap_err();
            assert!(matches!(error, HandleError::Malformed(_)), "{kind:?}: {error}");
        }
    }
    let huge = Bytes::from(vec![0; (64 << 20) + 1]);
    let error = follower
        .node
        .handle(1, 1, MessageKind::AppendEntries, huge)
        .await
        .unwrap_err();
    assert!(matches!(error, HandleError::TooLarge(_)), "{error}");
    follower.append(&Follower::heartbeat(1)).await.unwrap();
}

#[tokio::test]
async fn a_leader_tells_one_story() {
    let follower = Follower::new().await;
    let other = append(1, Some(log_id(1, 1, 2)), vec![proposal(1, 3, "another")], None);
    let error = follower.refused(&other).await;
    assert!(
        matches!(error, HandleError::Equivocation { index: 3, term: 1 }),
        "{error}"
    );
    // Both are given to the ledger, which keeps what convicts somebody.
    let pairs = follower.ledger.contradictions.lock().clone();
    assert_eq!(pairs, [[Bytes::from("second"), Bytes::from("another")]]);
    // It is heard no more in that term, so that it is replaced.
    let error = follower.refused(&Follower::heartbeat(1)).await;
    assert!(
        matches!(error, HandleError::RefusedLeader { leader: 1, term: 1 }),
        "{error}"
    );
    follower.append(&Follower::heartbeat(3)).await.unwrap();
}

#[tokio::test]
async fn what_is_applied_is_not_replaced() {
    let follower = Follower::new().await;
    let rewriting = append(
        3,
        Some(log_id(1, 1, 1)),
        vec![proposal(3, 2, "other first")],
        None,
    );
    let error = follower.refused(&rewriting).await;
    assert!(
        matches!(error, HandleError::Applied { index: 2, applied: 2 }),
        "{error}"
    );
}

#[tokio::test]
async fn a_candidate_appends_nothing() {
    let mut heartbeat = Follower::heartbeat(3);
    heartbeat.vote.committed = false;
    let error = Follower::new().await.refused(&heartbeat).await;
    assert!(matches!(error, HandleError::Malformed(_)), "{error}");
}

#[tokio::test]
async fn no_candidate_ends_the_lead_of_a_leader_that_is_heard() {
    let follower = Follower::new().await;
    follower.append(&Follower::heartbeat(1)).await.unwrap();
    let request = VoteRequest::new(Vote::new(9, 3), Some(log_id(9, 3, 1 << 40)));
    let body = encode(&request).unwrap().into();
    let answer = follower.node.handle(3, 3, MessageKind::Vote, body).await.unwrap();
    let answer: VoteResponse<TypeConfig> = e2l_consensus::conformance::decode(&answer).unwrap();
    assert!(!answer.vote_granted && answer.vote == Vote::new_committed(1, 1));
    follower.append(&Follower::heartbeat(1)).await.unwrap();
}

#[tokio::test]
async fn a_leader_cuts_off_nothing_that_it_has_sent() {
    let previous = Some(log_id(1, 1, 3));
    let replacing = append(3, Some(log_id(1, 1, 2)), vec![proposal(3, 3, "other")], None);
    let without_entries = append(3, Some(log_id(2, 2, 3)), Vec::new(), None);
    for cut in [replacing, without_entries] {
        let follower = Follower::new().await;
        let own = append(3, previous, vec![proposal(3, 4, "third")], None);
        follower.append(&own).await.unwrap();
        let error = follower.refused(&cut).await;
        assert!(matches!(error, HandleError::Cut { index: 3, term: 3 }), "{error}");
        assert_eq!(follower.node.reach().last, 4);
    }
}

#[tokio::test]
async fn what_a_leader_calls_committed_must_be_there() {
    let follower = Follower::new().await;
    let blank = entry(2, 4, EntryPayload::Blank);
    let previous = Some(log_id(1, 1, 3));
    for claimed in [
        log_id(1, 1, 1 << 40),
        log_id(2, 2, u64::MAX),
        // Below what is committed, of a term that never was.
        log_id(1, 3, 1),
        log_id(1, 3, 3),
    ] {
        let request = append(2, previous, vec![blank.clone()], Some(claimed));
        assert_eq!(
            follower.append(&request).await.unwrap(),
            AppendEntriesResponse::Success
        );
    }
    let next = append(
        2,
        Some(blank.log_id),
        vec![proposal(2, 5, "third")],
        Some(log_id(2, 2, 5)),
    );
    assert_eq!(
        follower.append(&next).await.unwrap(),
        AppendEntriesResponse::Success
    );
    eventually("ordering goes on", || async {
        follower.ledger.proposals() == ["first", "second", "third"]
    })
    .await;
}

#[tokio::test]
async fn what_is_not_applied_may_be_replaced_by_a_later_leader() {
    let follower = Follower::new().await;
    let lawful = append(
        3,
        Some(log_id(1, 1, 2)),
        vec![proposal(3, 3, "other second")],
        Some(log_id(3, 3, 3)),
    );
    follower.append(&lawful).await.unwrap();
    eventually("the later leader's proposal is applied", || async {
        follower.ledger.proposals() == ["first", "other second"]
    })
    .await;
}

#[tokio::test]
async fn entries_follow_each_other() {
    let previous = Some(log_id(1, 1, 3));
    let cases = [
        vec![proposal(1, 5, "gap")],
        vec![proposal(1, 4, "twice"), proposal(1, 4, "twice")],
        vec![entry(0, 4, EntryPayload::Blank)],
        vec![proposal(2, 4, "a later term than the leader's")],
    ];
    let last = Some(log_id(1, 1, u64::MAX));
    for request in cases
        .map(|entries| append(1, previous, entries, None))
        .into_iter()
        .chain([append(1, last, Vec::new(), None)])
    {
        let follower = Follower::new().await;
        let error = follower.refused(&request).await;
        assert!(matches!(error, HandleError::Order { .. }), "{error}");
    }
}

#[tokio::test]
async fn no_leader_says_who_votes() {
    for (term, voters) in [(1, [1, 2, 3]), (3, [1, 2, 4])] {
        let follower = Follower::new().await;
        let payload = EntryPayload::Membership(Membership::new_with_defaults(vec![voters.into()], []));
        let request = append(term, Some(log_id(1, 1, 3)), vec![entry(1, 4, payload)], None);
        let error = follower.refused(&request).await;
        assert!(error.to_string().contains("it names voters"), "{error}");
    }
}

#[tokio::test]
async fn a_proposal_that_the_ledger_refuses_is_not_appended() {
    let follower = Follower::new().await;
    let request = append(1, Some(log_id(1, 1, 3)), vec![proposal(1, 4, "bad idea")], None);
    let error = follower.refused(&request).await;
    assert!(matches!(error, HandleError::Proposal(_)), "{error}");
    let error = follower.refused(&Follower::heartbeat(1)).await;
    assert!(matches!(error, HandleError::RefusedLeader { .. }), "{error}");
}

/// A pointer to height 1 of node 1, which leads in term 1.
fn pointer(header: [u8; 32]) -> Bytes {
    let message = SnapshotMessage {
        vote: Vote::new_committed(1, 1),
        pointer: Pointer { height: 1, header },
    };
    encode(&message).unwrap().into()
}

#[tokio::test]
async fn a_pointer_that_nobody_proves_is_refused() {
    let follower = Follower::new().await;
    let body = pointer([8; 32]);
    let answer = follower.node.handle(1, 1, MessageKind::Snapshot, body).await;
    let error = answer.unwrap_err();
    assert!(matches!(error, HandleError::Pointer { height: 1, .. }), "{error}");
    follower.append(&Follower::heartbeat(1)).await.unwrap();
}

/// Numbers that are the same in every run.
fn next(state: &mut u64, end: usize) -> usize {
    *state ^= *state << 13;
    *state ^= *state >> 7;
    *state ^= *state << 17;
    usize::try_from(*state % end.max(1) as u64).unwrap()
}

/// What fuzzing would do for Raft's messages: changed at random, sent by the
/// leader itself, they stop nothing and take back nothing that is applied.
#[tokio::test]
async fn mutated_messages_neither_stop_a_node_nor_change_what_is_applied() {
    let follower = Follower::new().await;
    let more = append(
        1,
        Some(log_id(1, 1, 3)),
        vec![proposal(1, 4, "third")],
        Some(log_id(1, 1, 3)),
    );
    let bodies = [
        (
            MessageKind::AppendEntries,
            encode(&Follower::heartbeat(1)).unwrap(),
        ),
        (MessageKind::AppendEntries, encode(&more).unwrap()),
        (
            MessageKind::Vote,
            encode(&VoteRequest::new(Vote::new(2, 1), Some(log_id(1, 1, 3)))).unwrap(),
        ),
        (MessageKind::Snapshot, pointer([7; 32]).to_vec()),
    ];
    let mut state = 0x9e37_79b9_7f4a_7c15;
    let mut refused = 0;
    for number in 0..4000 {
        let (kind, body) = &bodies[number % bodies.len()];
        let mut body = body.clone();
        for _ in 0..=next(&mut state, 3) {
            let at = next(&mut state, body.len());
            match next(&mut state, 4) {
                0 => body.truncate(at.max(1)),
                1 => body.insert(at, next(&mut state, 256) as u8),
                _ => body[at] ^= 1 << next(&mut state, 8),
            }
        }
        let answer = follower.node.handle(1, 1, *kind, Bytes::from(body)).await;
        refused += usize::from(answer.is_err());
    }
    assert!(refused > 1000, "{refused} of 4000 were refused");
    assert!(
        follower.node.fatal().borrow().is_none(),
        "a message has stopped the node"
    );
    let applied = follower.ledger.proposals();
    assert_eq!(
        applied.first().map(|first| &first[..]),
        Some(&b"first"[..]),
        "{applied:?}"
    );
}

#[tokio::test]
async fn what_cannot_be_judged_yet_is_not_taken_yet() {
    let follower = Follower::new().await;
    let entries = vec![proposal(1, 4, "third"), proposal(1, 5, "bad early")];
    let answer = follower
        .append(&append(1, Some(log_id(1, 1, 3)), entries, None))
        .await;
    let taken = AppendEntriesResponse::PartialSuccess(Some(log_id(1, 1, 4)));
    assert_eq!(answer.unwrap(), taken);
    let commit = append(1, Some(log_id(1, 1, 4)), Vec::new(), Some(log_id(1, 1, 4)));
    follower.append(&commit).await.unwrap();
    eventually("all below is applied", || async {
        follower.ledger.proposals().len() == 3
    })
    .await;
    let late = append(1, Some(log_id(1, 1, 4)), vec![proposal(1, 5, "bad early")], None);
    let error = follower.append(&late).await.unwrap_err();
    assert!(matches!(error, HandleError::Proposal(_)), "{error}");
}

#[tokio::test]
async fn a_term_has_one_leader() {
    let of = |term, leader, index| Entry {
        log_id: log_id(term, leader, index),
        payload: EntryPayload::Blank,
    };
    // The entry below is of leader 1, and the present leader is the node of the term's number.
    let entries = [
        (3, vec![of(3, 2, 4)]),
        (3, vec![of(3, 3, 4), of(3, 1, 5)]),
        (3, vec![of(1, 2, 4)]),
    ];
    for (term, entries) in entries {
        let follower = Follower::new().await;
        let error = follower
            .refused(&append(term, Some(log_id(1, 1, 3)), entries, None))
            .await;
        assert!(matches!(error, HandleError::Order { .. }), "{error}");
    }
}

#[tokio::test]
async fn an_invented_committed_entry_gives_its_term_no_second_leader() {
    let second = Entry {
        log_id: log_id(1, 99, 3),
        payload: EntryPayload::Blank,
    };
    let request = append(3, Some(log_id(1, 99, 2)), vec![second], None);
    let error = Follower::new().await.refused(&request).await;
    assert!(
        error.to_string().contains("its term had another leader"),
        "{error}"
    );
}

#[tokio::test]
async fn what_is_committed_does_not_go_back() {
    let follower = Follower::new().await;
    let empty = Entry {
        log_id: log_id(2, 2, 0),
        payload: EntryPayload::Blank,
    };
    let far = Some(log_id(3, 3, 1 << 40));
    let _ = follower.append(&append(3, None, vec![empty], far)).await;
    // It has not ended.
    let next = append(3, Some(log_id(1, 1, 3)), Vec::new(), Some(log_id(1, 1, 3)));
    follower.append(&next).await.unwrap();
    eventually("the second proposal is applied", || async {
        follower.ledger.proposals() == ["first", "second"]
    })
    .await;
}

#[tokio::test]
async fn terms_do_not_go_back_behind_an_invented_committed_entry() {
    let follower = Follower::new().await;
    let request = append(
        3,
        Some(log_id(0, 0, 2)),
        vec![entry(0, 3, EntryPayload::Blank)],
        None,
    );
    let error = follower.refused(&request).await;
    assert!(matches!(error, HandleError::Order { index: 3, .. }), "{error}");
}

#[tokio::test]
async fn a_node_follows_a_leader_whose_term_a_liar_has_raised() {
    let mut heartbeat = Follower::heartbeat(3);
    heartbeat.vote = Vote::new_committed(5_000_000_000, 3);
    Follower::new().await.append(&heartbeat).await.unwrap();
}

#[tokio::test]
async fn messages_that_come_together_are_judged_one_after_the_other() {
    let (last, invented) = (Some(log_id(1, 1, 3)), Some(log_id(u64::MAX, 1, 3)));
    let lies = [
        append(
            1,
            Some(log_id(0, 0, 4)),
            vec![entry(0, 5, EntryPayload::Blank)],
            None,
        ),
        append(2, invented, Vec::new(), invented),
    ];
    for lie in lies {
        let follower = Follower::new().await;
        let blank = Some(log_id(1, 1, 4));
        let commit = append(1, last, vec![entry(1, 4, EntryPayload::Blank)], blank);
        let (committed, _) = tokio::join!(follower.append(&commit), follower.append(&lie));
        committed.unwrap();
        let absent = append(3, Some(log_id(0, 0, 5)), Vec::new(), None);
        assert_eq!(
            follower.append(&absent).await.unwrap(),
            AppendEntriesResponse::Conflict
        );
        let next = append(3, blank, vec![proposal(3, 5, "third")], Some(log_id(3, 3, 5)));
        follower.append(&next).await.unwrap();
        eventually("ordering goes on", || async {
            follower.ledger.proposals().len() == 3
        })
        .await;
    }
}

#[tokio::test]
async fn a_leader_sends_a_few_hundred_entries_at_once_at_most() {
    let blanks = (4..1000)
        .map(|index| entry(1, index, EntryPayload::Blank))
        .collect();
    let request = append(1, Some(log_id(1, 1, 3)), blanks, None);
    let error = Follower::new().await.refused(&request).await;
    assert!(matches!(error, HandleError::TooMany(996)), "{error}");
}

/// Otherwise the node could be elected in a term between the two while it judges, and the verdict would be about another log.
#[tokio::test]
async fn a_later_leaders_vote_is_adopted_before_its_entries_are_judged() {
    let follower = Follower::new().await;
    let with_gap = append(3, Some(log_id(1, 1, 3)), vec![proposal(3, 5, "next")], None);
    follower.refused(&with_gap).await;
    let answer = follower.append(&Follower::heartbeat(1)).await.unwrap();
    assert_eq!(answer, AppendEntriesResponse::HigherVote(with_gap.vote));
}

#[tokio::test]
async fn the_commit_id_of_a_conflicting_request_is_not_kept() {
    let follower = Follower::new().await;
    let absent = Some(log_id(2, 2, 1000));
    let answer = follower.append(&append(3, absent, Vec::new(), absent)).await;
    assert_eq!(answer.unwrap(), AppendEntriesResponse::Conflict);
    let blank = entry(3, 4, EntryPayload::Blank);
    follower
        .append(&append(3, Some(log_id(1, 1, 3)), vec![blank], None))
        .await
        .unwrap();
    follower
        .goes_on_after(log_id(3, 3, 4), &["first", "second", "next"])
        .await;
}

#[tokio::test]
async fn invented_ids_of_a_committed_entry_do_not_block_a_node() {
    let follower = Follower::new().await;
    let entries = vec![proposal(1, 3, "second"), entry(1, 4, EntryPayload::Blank)];
    for (term, entries) in [(50, entries), (51, Vec::new())] {
        let request = append(1, Some(log_id(term, 1, 2)), entries, None);
        let answer = tokio::time::timeout(Duration::from_secs(30), follower.append(&request));
        assert_eq!(answer.await.unwrap().unwrap(), AppendEntriesResponse::Success);
    }
    follower
        .goes_on_after(log_id(1, 1, 4), &["first", "second", "next"])
        .await;
}
