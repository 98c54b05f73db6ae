//! Blocks and terms that are dated wrongly, and a peer whose clock is ahead.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::now_nano;
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::{Canonical, PackedProposal};
use e2l_reader::rfc3339;
use e2l_tests::{HostClock, TIMEOUT, eventually, wait_until};
use e2l_transport::wire::StatusReply;

const SECOND: i64 = 1_000_000_000;
const HOUR: i64 = 3_600 * SECOND;

#[tokio::test(flavor = "multi_thread")]
async fn blocks_dated_before_their_parent_or_after_the_clock_do_not_come_to_be() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    let batch = fixture.batch(0);
    let payload = fixture.liar.continue_story(&mut story, batch);
    fixture.liar.propose(payload, None);
    let first = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 1);
    fixture.until("the first block", TIMEOUT, first).await;

    // Before the block below: it is committed, and void on both. Its batch may come again.
    let batch = fixture.batch(0);
    let dated_back = fixture.liar.sign(&story, story.time_nano - 1, batch.clone());
    let payload = PackedProposal::pack(&dated_back).encode();
    fixture.liar.propose(payload.into(), None);
    fixture.both_log("a committed proposal is void");
    assert_eq!(fixture.outcome().await.finals, [1, 1]);
    story.entry += 1;
    let payload = fixture.liar.continue_story(&mut story, batch);
    fixture.liar.propose(payload, None);
    let second = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 2);
    fixture.until("the second block", TIMEOUT, second).await;

    // Further ahead than the clocks may drift: it is not appended, and its leader is heard no more.
    let drift_ms = i64::try_from(fixture.members.config().limits.clock_drift_ms).unwrap();
    let batch = fixture.batch(1);
    let ahead = now_nano() + drift_ms * 1_000_000 + 60 * SECOND;
    let early = fixture.liar.sign(&story, ahead, batch);
    let payload = PackedProposal::pack(&early).encode();
    fixture.liar.propose(payload.into(), None);
    fixture.both_log("ahead of this peer's clock");
    assert_eq!(fixture.outcome().await.finals, [2, 2]);
    fixture.the_honest_go_on(0).await;
    assert_eq!(fixture.outcome().await.finals, [3, 3]);
    fixture.nobody_is_convicted();
}

/// The first honest peer's clock is two hours ahead.
async fn with_a_fast_clock() -> (Attack, HostClock) {
    let (mut fixture, clock) = (Attack::start("majority").await, HostClock::new());
    fixture.network.stop_peer(HONEST[0]);
    clock.set(2 * HOUR / SECOND);
    fixture.network.start_peer_with_clock(HONEST[0], &clock);
    fixture.liar.others_vote().await;
    (fixture, clock)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_with_a_fast_clock_takes_no_term_that_the_other_refuses() {
    let (mut fixture, clock) = with_a_fast_clock().await;
    let (liar, ahead) = (&fixture.liar, now_nano() + HOUR);
    let ask = |actor, term: i64| {
        let body = forge::vote_request(term.unsigned_abs(), liar.raft_id).unwrap();
        liar.send(actor, liar.raft_id, MessageKind::Vote, body)
    };
    for actor in HONEST {
        // The bound counts microseconds.
        for term in [(now_nano() - HOUR) / 1000, ahead / 1_000_000] {
            let accepted = || async { Ok(ask(actor, term).await?) };
            eventually("the term is accepted", TIMEOUT, accepted)
                .await
                .unwrap();
        }
        let refusal = ask(actor, ahead / 1000).await.unwrap_err();
        assert!(refusal.message().contains("too far ahead"), "{refusal}");
    }

    let warns = |one: &StatusReply| {
        one.alarms
            .iter()
            .any(|alarm| alarm.message.contains("synchronise the clocks"))
    };
    fixture
        .until("both warn", TIMEOUT, |all| all.iter().all(warns))
        .await;
    clock.set(0);
    fixture
        .until("the alarms end", TIMEOUT, |all| !all.iter().any(warns))
        .await;
    fixture.the_honest_go_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_operator_accepts_the_time_of_a_block_that_only_a_fast_clock_has_allowed() {
    let (mut fixture, clock) = with_a_fast_clock().await;
    fixture.liar.sign_no_votes();
    let (batch, ahead) = (fixture.batch(0), now_nano() + HOUR);
    let block = fixture.liar.sign(&fixture.liar.beginning, ahead, batch);
    let entries = vec![Some(PackedProposal::pack(&block).encode().into())];
    fixture.liar.append(HONEST[0], entries, true).await;
    fixture
        .until_one(0, "it is executed", |status| status.applied_height == 1)
        .await;
    fixture.liar.stop().await;
    clock.set(0);
    let named = format!("its time {} is", rfc3339(ahead));
    wait_until("the other refuses it", TIMEOUT, || {
        fixture.network.peer_log(HONEST[1]).contains(&named).then_some(())
    });

    fixture.network.stop_peer(HONEST[1]);
    let accepting = ["--accept-time", &rfc3339(ahead)];
    fixture.network.try_start_peer(HONEST[1], &accepting).unwrap();
    fixture.the_honest_go_on(1).await;
    let warns = |one: &StatusReply| {
        one.alarms
            .iter()
            .any(|alarm| alarm.message.contains("quotas do not refill"))
    };
    fixture
        .until("both warn", TIMEOUT, |all| all.iter().all(warns))
        .await;
    // The ledger has reached that time, so the option is not needed again.
    fixture.network.stop_peer(HONEST[1]);
    fixture.network.start_peer(HONEST[1]);
    fixture.the_honest_go_on(1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_fast_clock_takes_no_early_block_when_one_of_five_is_away() {
    let (mut fixture, clock) = (
        Attack::start_among(&["fourth", "fifth"], &[]).await,
        HostClock::new(),
    );
    fixture.network.stop_peer("fifth");
    fixture.network.stop_peer(HONEST[0]);
    clock.set(2 * HOUR / SECOND);
    fixture.network.start_peer_with_clock(HONEST[0], &clock);
    let batch = fixture.batch(0);
    let (liar, term, me) = (&fixture.liar, fixture.liar.term(), fixture.liar.raft_id);
    let block = liar.sign(&liar.beginning, now_nano() + HOUR, batch);
    let entries = vec![Some(PackedProposal::pack(&block).encode().into())];
    let append = forge::append((term, me), (term, me, liar.beginning.entry), entries, true).unwrap();
    eventually("it is refused", TIMEOUT, || async {
        let answer = liar
            .send(HONEST[0], me, MessageKind::AppendEntries, append.clone())
            .await;
        assert_eq!(fixture.status(0).await.applied_height, 0);
        anyhow::ensure!(answer.is_err_and(|status| status.message().contains("no majority")));
        Ok(())
    })
    .await
    .unwrap();
}
