//! Validates other nodes' responses before openraft sees them, as [`Guard`](crate::guard::Guard) validates
//! their requests. openraft trusts responses: a forged response could stop openraft, or make this node the
//! leader without an election.

use crate::guard::terms::highest_term;
use crate::storage::types::{AppendEntriesResponse, LogId, TypeConfig, Vote};
use openraft::raft::AppendEntriesRequest;

/// A response that no honest node sends.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InvalidResponse {
    #[error("the node reports a vote in term {found}, which is too far ahead of term {asked}")]
    Term { found: u64, asked: u64 },
    #[error("the node reports this node as leader of term {0}, in which it is only a candidate")]
    NotWon(u64),
    #[error("the node refuses this leader for a later vote, but names one that is not later")]
    NotLater,
    #[error("the node acknowledges an entry that was not sent to it")]
    NotSent,
    #[error("the node reports a log conflict, but the request named no previous entry")]
    NoConflict,
}

/// A node id that no node has. Within a term, a vote for this id compares as later than any other vote.
const SOMEBODY_ELSE: u64 = u64::MAX;

/// Sanitises the vote in another node's response, so that openraft may adopt it. `asked` is this node's vote.
/// `clock_nano` is the slowest of the voters' clocks.
///
/// openraft adopts any later vote and repeats it in its own responses. So an honest node may report a vote
/// that a malicious node has made up, even a vote for this node. This node must still adopt the vote's term,
/// or the two honest nodes could never elect each other. So the term is kept, but the vote is rewritten so
/// that it makes nobody a leader.
pub(crate) fn checked_vote(asked: &Vote, found: Vote, clock_nano: i64) -> Result<Vote, InvalidResponse> {
    let (asked_id, found_id) = (asked.leader_id, found.leader_id);
    if found_id.term > highest_term(asked_id.term, clock_nano) {
        return Err(InvalidResponse::Term {
            found: found_id.term,
            asked: asked_id.term,
        });
    }
    if found <= *asked {
        return Ok(found);
    }
    // The response claims that this node has won the election. If that is true, this node already knows it,
    // so dropping the response does no harm.
    if found_id == asked_id {
        return Err(InvalidResponse::NotWon(found_id.term));
    }
    match found_id.node_id == asked_id.node_id {
        true => Ok(Vote::new(found_id.term, SOMEBODY_ELSE)),
        false => Ok(Vote::new(found_id.term, found_id.node_id)),
    }
}

/// Checks that the response to an `AppendEntries` request is possible for that request, and sanitises its
/// vote.
pub(crate) fn checked_append(
    sent: &AppendEntriesRequest<TypeConfig>,
    answer: AppendEntriesResponse,
    clock_nano: i64,
) -> Result<AppendEntriesResponse, InvalidResponse> {
    match answer {
        AppendEntriesResponse::Success => Ok(answer),
        AppendEntriesResponse::PartialSuccess(reached) => {
            let holds = |id: &LogId| sent.entries.iter().any(|entry| entry.log_id == *id);
            // If entries were sent, openraft needs a log id to continue from.
            let none_is_enough = reached.is_some() || sent.entries.is_empty();
            if none_is_enough && (reached == sent.prev_log_id || reached.as_ref().is_some_and(holds)) {
                return Ok(answer);
            }
            Err(InvalidResponse::NotSent)
        }
        AppendEntriesResponse::HigherVote(found) if found > sent.vote => {
            checked_vote(&sent.vote, found, clock_nano).map(AppendEntriesResponse::HigherVote)
        }
        AppendEntriesResponse::HigherVote(_) => Err(InvalidResponse::NotLater),
        AppendEntriesResponse::Conflict if sent.prev_log_id.is_some() => Ok(answer),
        AppendEntriesResponse::Conflict => Err(InvalidResponse::NoConflict),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::types::{Entry, EntryPayload, LeaderId};

    const ME: u64 = 1;
    const OTHER: u64 = 2;
    const CLOCK: i64 = 1_800_000_000_000_000_000;

    fn id(term: u64, index: u64) -> LogId {
        LogId::new(LeaderId { term, node_id: ME }, index)
    }

    /// Entries 5 and 6 after entry 4.
    fn sent() -> AppendEntriesRequest<TypeConfig> {
        let entry = |index| Entry {
            log_id: id(7, index),
            payload: EntryPayload::Blank,
        };
        AppendEntriesRequest {
            vote: Vote::new_committed(7, ME),
            prev_log_id: Some(id(6, 4)),
            entries: vec![entry(5), entry(6)],
            leader_commit: None,
        }
    }

    fn check_append(
        sent: &AppendEntriesRequest<TypeConfig>,
        answer: AppendEntriesResponse,
    ) -> Result<(), InvalidResponse> {
        checked_append(sent, answer, CLOCK).map(drop)
    }

    #[test]
    fn a_later_vote_is_near_and_makes_nobody_a_leader() {
        let check = |vote| check_append(&sent(), AppendEntriesResponse::HigherVote(vote));
        assert_eq!(check(Vote::new(8, OTHER)), Ok(()));
        assert_eq!(check(Vote::new_committed(highest_term(7, CLOCK), OTHER)), Ok(()));
        for term in [highest_term(7, CLOCK) + 1, u64::MAX] {
            let far = InvalidResponse::Term {
                found: term,
                asked: 7,
            };
            assert_eq!(check(Vote::new(term, OTHER)), Err(far));
        }
        for (named, taken) in [(ME, SOMEBODY_ELSE), (OTHER, OTHER)] {
            let later = AppendEntriesResponse::HigherVote(Vote::new_committed(8, named));
            let taken = AppendEntriesResponse::HigherVote(Vote::new(8, taken));
            assert_eq!(checked_append(&sent(), later, CLOCK), Ok(taken));
        }
        assert_eq!(check(Vote::new(6, OTHER)), Err(InvalidResponse::NotLater));
        assert_eq!(check(Vote::new_committed(7, ME)), Err(InvalidResponse::NotLater));
    }

    #[test]
    fn an_answer_about_entries_is_about_those_that_were_sent() {
        let check = |reached| check_append(&sent(), AppendEntriesResponse::PartialSuccess(reached));
        for reached in [id(6, 4), id(7, 5), id(7, 6)] {
            assert_eq!(check(Some(reached)), Ok(()));
        }
        for reached in [
            None,
            Some(id(6, 3)),
            Some(id(6, 5)),
            Some(id(7, 7)),
            Some(id(7, u64::MAX)),
        ] {
            assert_eq!(check(reached), Err(InvalidResponse::NotSent), "{reached:?}");
        }
        assert_eq!(check_append(&sent(), AppendEntriesResponse::Conflict), Ok(()));
        let heartbeat = AppendEntriesRequest {
            prev_log_id: None,
            entries: Vec::new(),
            ..sent()
        };
        let check = |answer| check_append(&heartbeat, answer);
        assert_eq!(
            check(AppendEntriesResponse::Conflict),
            Err(InvalidResponse::NoConflict)
        );
        assert_eq!(check(AppendEntriesResponse::PartialSuccess(None)), Ok(()));
        assert_eq!(check(AppendEntriesResponse::Success), Ok(()));
    }

    #[test]
    fn who_is_asked_for_a_vote_gives_that_or_names_another_near_one() {
        let asked = Vote::new(7, ME);
        let believed = |vote| checked_vote(&asked, vote, CLOCK);
        for vote in [asked, Vote::new_committed(6, OTHER), Vote::new(8, OTHER)] {
            assert_eq!(believed(vote), Ok(vote));
        }
        assert_eq!(believed(Vote::new(9, ME)), Ok(Vote::new(9, SOMEBODY_ELSE)));
        assert_eq!(
            believed(Vote::new_committed(7, ME)),
            Err(InvalidResponse::NotWon(7))
        );
        assert!(believed(Vote::new(u64::MAX, OTHER)).is_err());
    }
}
