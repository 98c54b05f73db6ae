//! A leader puts a new batch into a block with an old time.

use super::fixture::{Attack, HONEST};
use super::malicious_peer::{Story, now_nano};
use e2l_ledger::{Canonical, Envelope, PackedProposal, SignedProposal, Signer};
use e2l_tests::{HostClock, TIMEOUT, event};

const HOUR: i64 = 3_600_000_000_000;

/// Both honest peers have one clock that can be set. The liar has signed a proposal whose batch is 13 hours newer.
async fn fixture() -> (Attack, HostClock, SignedProposal) {
    let clock = HostClock::new();
    let mut fixture = Attack::start_on(Some(&clock), &[], &["--finality", "majority"]).await;
    let collector = &mut fixture.collectors[0];
    let mut batch = collector.batch(vec![event("web", "start")]);
    batch.header.created_nano += 13 * HOUR;
    let batch = Envelope::Batch(collector.sign(batch.header, batch.calls));
    let certificate = collector.identity.certificate().der().to_vec();
    let proposal = fixture
        .liar
        .sign(&fixture.liar.beginning, now_nano(), (batch, certificate));
    (fixture, clock, proposal)
}

async fn hours_pass(clock: &HostClock, hours: i64) {
    clock.set(hours * 3600);
    // The peers tell each other their time and height at least once a second.
    tokio::time::sleep(std::time::Duration::from_secs(3)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backdated_block_is_refused() {
    let (mut fixture, clock, proposal) = fixture().await;
    hours_pass(&clock, 13).await;
    fixture
        .liar
        .propose(PackedProposal::pack(&proposal).encode().into(), None);
    fixture.both_log("before one of its batches");

    fixture.the_honest_go_on(1).await;
    assert_eq!(fixture.outcome().await.finals, [1, 1]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_follower_that_lags_takes_an_old_block_with_the_batch_of_a_fast_clock() {
    let (fixture, clock, proposal) = fixture().await;
    fixture.liar.sign_no_votes();
    let entries = vec![Some(PackedProposal::pack(&proposal).encode().into())];
    for (honest, hours) in [(0, 0), (1, 13)] {
        clock.set(hours * 3600);
        let append = || async {
            fixture.liar.append(HONEST[honest], entries.clone(), true).await;
            tokio::time::sleep(std::time::Duration::from_millis(300)).await;
            let status = fixture.status(honest).await;
            anyhow::ensure!(status.applied_height == 1, "{status:?}");
            Ok(())
        };
        e2l_tests::eventually("it is executed", TIMEOUT, append)
            .await
            .unwrap();
    }
    fixture
        .until_one(1, "it is final", |status| status.final_height == 1)
        .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_block_that_is_dated_back_by_an_hour_raises_an_alarm() {
    let (fixture, clock, proposal) = fixture().await;
    hours_pass(&clock, 1).await;
    // A void proposal must not take the alarm's place.
    let mut story = fixture.liar.beginning.clone();
    let batch = ((*proposal.envelopes[0]).clone(), proposal.certificates[1].clone());
    let void = fixture.liar.sign(
        &Story {
            height: 50,
            ..story.clone()
        },
        now_nano(),
        batch.clone(),
    );
    fixture
        .liar
        .raft
        .propose(PackedProposal::pack(&void).encode().into())
        .await
        .unwrap();
    story.entry += 1;
    let proposal = fixture.liar.sign(&story, now_nano(), batch);
    fixture
        .liar
        .propose(PackedProposal::pack(&proposal).encode().into(), None);
    fixture
        .until("it is final, and its leader is named", TIMEOUT, |all| {
            let mut alarms = all.iter().flat_map(|one| &one.alarms);
            all[0].final_height == 1
                && alarms.any(|alarm| alarm.message.contains("developer has dated block 1"))
        })
        .await;
}

/// A liar can sign such a proposal with an honest peer's old key, and that peer passes it on when it leads.
#[tokio::test(flavor = "multi_thread")]
async fn nobody_is_blamed_for_a_backdated_proposal_that_cannot_become_a_block() {
    let mut fixture = Attack::start("majority").await;
    let (story, batch) = (fixture.liar.beginning.clone(), fixture.batch(0));
    let later = Story { height: 50, ..story };
    let void = fixture.liar.sign(&later, now_nano() - 24 * HOUR, batch);
    fixture
        .liar
        .propose(PackedProposal::pack(&void).encode().into(), None);
    fixture.both_log("it is not valid yet");
    fixture.the_honest_go_on(1).await;
    for actor in HONEST {
        assert!(!fixture.network.peer_log(actor).contains("has dated block"));
    }
}
