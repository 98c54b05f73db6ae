//! What a malicious peer claims of others when they start again.

use super::stage::{HONEST, Stage};
use e2l_client::wire::StandingReply;
use e2l_consensus::{MessageKind, forge};
use e2l_ledger::{Canonical, Digest, RaftStanding, SignedStanding, SignedVote, Vote};
use e2l_tests::{PATIENCE, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn claims_keep_no_peer_from_voting_after_a_rolling_upgrade() {
    let mut stage = Stage::set("majority").await;
    for actor in HONEST {
        stage.network.stop_peer(actor);
        stage.network.start_peer(actor);
    }
    // Without the malicious peer each of the two needs the other's vote.
    stage.the_honest_go_on(0).await;
    stage.nobody_is_convicted();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_false_end_of_the_log_keeps_a_rejoining_peer_from_voting_only_while_it_is_told() {
    let mut stage = Stage::set("majority").await;
    stage.network.stop_peer(HONEST[1]);
    stage.liar.say_log_ends_at(u64::MAX);
    stage.network.try_start_peer(HONEST[1], &["--rejoin"]).unwrap();
    wait_until("it has heard the lie", PATIENCE, || {
        (stage.liar.times_said() >= 2).then_some(())
    });
    stage.liar.say_log_ends_at(stage.liar.beginning.entry);
    wait_until("it votes again", PATIENCE, || {
        stage
            .network
            .peer_log(HONEST[1])
            .contains("has caught up and votes again")
            .then_some(())
    });
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_accepts_a_loss_follows_no_leader_until_it_has_heard_all_voters() {
    let mut stage = Stage::set("majority").await;
    let mut story = stage.liar.beginning.clone();
    stage.order(&mut story, 1).await;
    stage.both_finalize(1).await;
    HONEST.iter().for_each(|actor| stage.network.stop_peer(actor));
    let mark = format!("actors/{}/peer/data/accept-loss", HONEST[0]);
    std::fs::write(stage.network.root().join(mark), "").unwrap();
    stage.network.start_peer(HONEST[0]);

    // The silent peer might have a block 2. At an ordinary start, a peer waits only 3 s for it.
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    let (term, me) = (stage.liar.term(), stage.liar.raft_id);
    let append = forge::append((term, me), (term, me, story.entry), vec![None], false).unwrap();
    let answer = stage
        .liar
        .send(HONEST[0], me, MessageKind::AppendEntries, append)
        .await;
    assert!(answer.is_err(), "it takes entries");
    assert_eq!(stage.status(0).await.applied_height, 1);
}

/// From now on the liar shows the second honest peer a promise of a very high term, as a lost log of this generation could have signed it.
fn show_promise(stage: &Stage, generation: u64) {
    let key = stage.members.signing_key(HONEST[1]).unwrap();
    let standing = RaftStanding {
        network: stage.members.digest(),
        raft_id: stage.liar.raft_id_of(HONEST[1]),
        generation,
        term: 1_000_000,
        leader: stage.liar.raft_id,
        entry: 0,
    };
    stage.liar.say_standing(StandingReply {
        term: stage.liar.term(),
        leads: true,
        voting: true,
        raft_standing: SignedStanding::sign(standing, &key).encode().into(),
        ..StandingReply::default()
    });
}

/// Restarts the second honest peer, and waits until it votes. Returns how often it has had to recover so far.
async fn recoveries_after_restart(stage: &mut Stage, arguments: &[&str]) -> usize {
    stage.network.stop_peer(HONEST[1]);
    stage.network.try_start_peer(HONEST[1], arguments).unwrap();
    wait_until("it has asked the liar", PATIENCE, || {
        (stage.liar.times_said() > 0).then_some(())
    });
    stage.liar.others_vote().await;
    stage
        .network
        .peer_log(HONEST[1])
        .matches("has caught up and votes again")
        .count()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_promise_from_before_a_recovery_is_not_another_loss() {
    let mut stage = Stage::set("majority").await;
    stage.liar.say_log_ends_at(stage.liar.beginning.entry);
    assert_eq!(recoveries_after_restart(&mut stage, &["--rejoin"]).await, 1);
    // A later generation does show a loss, but only once.
    for (generation, recoveries) in [(0, 1), (5, 1), (1 << 63, 2), (1 << 63, 2)] {
        show_promise(&stage, generation);
        assert_eq!(
            recoveries_after_restart(&mut stage, &[]).await,
            recoveries,
            "generation {generation}"
        );
    }
    stage.the_honest_go_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_vote_that_its_key_has_not_signed_does_not_end_a_peers_signing() {
    let mut stage = Stage::set("majority").await;
    let vote = Vote {
        network: stage.members.digest(),
        height: 1 << 62,
        header: Digest([7; 32]),
    };
    let by_liar = SignedVote::sign(vote, &stage.liar.signing_key);
    let relabelled = SignedVote {
        key: stage.members.signing_key(HONEST[1]).unwrap().public_key(),
        ..by_liar.clone()
    };
    for forged in [by_liar, relabelled] {
        stage.liar.say_standing(StandingReply {
            vote: forged.encode().into(),
            term: stage.liar.term(),
            leads: true,
            voting: true,
            ..StandingReply::default()
        });
        assert_eq!(recoveries_after_restart(&mut stage, &[]).await, 0);
    }
    stage.the_honest_go_on(0).await;
}
