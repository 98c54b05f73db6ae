//! Messages that a malicious leader makes up, or sends again.

use super::fixture::{Attack, HONEST};
use e2l_consensus::{MessageKind, forge};
use e2l_tests::TIMEOUT;
use e2l_transport::wire::StatusReply;
use std::time::Duration;

/// A pointer for nothing keeps a peer waiting at most so long.
const ANSWERS_WITHIN: Duration = Duration::from_secs(30);

#[tokio::test(flavor = "multi_thread")]
async fn forged_and_replayed_messages_change_nothing() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    for _ in 0..3 {
        let batch = fixture.batch(0);
        let payload = fixture.liar.continue_story(&mut story, batch);
        fixture.liar.propose(payload, None);
    }
    let stands = |all: &[StatusReply; 2]| all.iter().all(|one| one.sealed_height == 3);
    fixture.until("all have endorsed", TIMEOUT, stands).await;
    let before = fixture.outcome().await;

    let (me, term) = (fixture.liar.raft_id, fixture.liar.term());
    for (actor, other_actor) in [(HONEST[0], HONEST[1]), (HONEST[1], HONEST[0])] {
        let (target, other) = (
            fixture.liar.raft_id_of(actor),
            fixture.liar.raft_id_of(other_actor),
        );
        let vote = |term, candidate| forge::vote_request(term, candidate).unwrap();
        let pointer = |height, header| forge::pointer((term, me), (height, header)).unwrap();
        use MessageKind::{AppendEntries, Snapshot, Vote};
        let cases = [
            // Another's id, and another's candidacy.
            (
                other,
                Vote,
                vote(term + 1, other),
                "the certificate is that of node",
            ),
            (
                target,
                Vote,
                vote(term + 1, target),
                "the certificate is that of node",
            ),
            (me, Vote, vote(term + 1, other), "speaks for node"),
            (
                me,
                AppendEntries,
                forge::heartbeat(term + 1, other).unwrap(),
                "speaks for node",
            ),
            // The end of all terms.
            (me, Vote, vote(u64::MAX, me), "is too far ahead of term"),
            (
                me,
                AppendEntries,
                forge::heartbeat(u64::MAX - 1, me).unwrap(),
                "is too far ahead of term",
            ),
            // Pointers to what nobody has, and to another block than the one that is final.
            (
                me,
                Snapshot,
                pointer(1_000_000, [9; 32]),
                "no peer proves block 4",
            ),
            (me, Snapshot, pointer(4, [9; 32]), "no peer proves block 4"),
            (me, Snapshot, pointer(2, [9; 32]), "the pointer names"),
        ];
        for (sender, kind, body, says) in cases {
            let answer = fixture.liar.send(actor, sender, kind, body);
            let answer = tokio::time::timeout(ANSWERS_WITHIN, answer).await.unwrap();
            let status = answer.expect_err(says);
            assert!(
                status.message().contains(says),
                "{kind:?}: `{}` does not say `{says}`",
                status.message()
            );
        }
        // Everything once more, in order and the other way round: whatever is answered, nothing comes of it.
        let sent = fixture.liar.sent_to(actor);
        assert!(sent.len() > 3);
        for (kind, body) in sent.iter().chain(sent.iter().rev()) {
            let _ = fixture.liar.send(actor, me, *kind, body.clone()).await;
        }
    }
    assert_eq!(fixture.outcome().await, before);
    fixture.nobody_is_convicted();
    fixture.the_honest_live();
    fixture.the_honest_go_on(0).await;
}
