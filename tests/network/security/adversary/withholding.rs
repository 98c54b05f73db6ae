//! A leader that keeps back what it should pass on.

use super::fixture::{Attack, HONEST};
use e2l_client::Verifier;
use e2l_collector::spool::{Directory, Owner, Reopening, Spool};
use e2l_ledger::{Call, Envelope, SenderHead, Signer};
use e2l_tests::{CollectorProcess, TIMEOUT, TestCollector, event, wait_until};
use e2l_transport::wire::StatusReply;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

#[tokio::test(flavor = "multi_thread")]
async fn what_a_leader_shows_to_one_follower_alone_reaches_the_other_without_it() {
    let mut fixture = Attack::start("majority").await;
    let mut story = fixture.liar.beginning.clone();
    fixture.liar.be_silent_to(HONEST[1]);
    for _ in 0..3 {
        let batch = fixture.batch(0);
        let payload = fixture.liar.continue_story(&mut story, batch);
        fixture.liar.propose(payload, None);
    }

    let alone = |all: &[StatusReply; 2]| all[0].final_height == 3 && all[1].applied_height == 0;
    fixture.until("one has it", TIMEOUT, alone).await;
    let outcome = fixture.outcome().await;
    assert_eq!(
        outcome.sealed,
        [0, 0],
        "one actor has endorsed nothing: {outcome:?}"
    );
    fixture.the_honest_go_on(0).await;
    assert_eq!(fixture.status(1).await.transactions, 4);
    fixture.nobody_is_convicted();
}

#[tokio::test(flavor = "multi_thread")]
async fn batches_that_a_leader_keeps_back_wait_until_another_leads() {
    let mut fixture = Attack::start("majority").await;
    let mut kept_back = fixture.collectors[1].clone();
    let waiting = tokio::spawn(async move { kept_back.submit(vec![event("db", "start")]).await });
    // It has reached the leader, which orders the other collector's batches alone.
    let held = e2l_tests::eventually("the leader holds it", TIMEOUT, || async {
        let held = fixture.liar.take_forwarded();
        anyhow::ensure!(!held.is_empty(), "nothing was forwarded");
        Ok(held)
    });
    assert_eq!(held.await.unwrap().len(), 1);
    let mut story = fixture.liar.beginning.clone();
    for _ in 0..3 {
        let batch = fixture.batch(0);
        let payload = fixture.liar.continue_story(&mut story, batch);
        fixture.liar.propose(payload, None);
    }
    let others = |all: &[StatusReply; 2]| all.iter().all(|one| one.final_height == 3);
    fixture.until("the others are final", TIMEOUT, others).await;
    // It is seen to wait.
    assert_eq!(fixture.status(0).await.pool_envelopes, 1);
    fixture.liar.stop().await;
    let answer = tokio::time::timeout(Duration::from_secs(60), waiting).await;
    assert_eq!(answer.unwrap().unwrap().unwrap().height, 4);
    fixture.the_honest_go_on(0).await;
    fixture.nobody_is_convicted();
}

/// Batches with their certificates, by sequence number.
type Kept = BTreeMap<u64, (Envelope, Vec<u8>)>;

/// A collector takes 20 events, and is killed while the leader keeps some of its batches.
fn keep_batches(fixture: &Attack) -> Kept {
    let (network, settings) = (
        &fixture.network,
        "\n[testing.batch]\nmax_events = 1\nwindow = 8\n",
    );
    network.configure_collector(1, |text| text + settings);
    network.configure_synthetic(1, 0.0, 20);
    let collector = CollectorProcess::synthetic(network, 1);
    let mut kept = Kept::new();
    wait_until("the leader keeps batches", TIMEOUT, || {
        for forwarded in fixture.liar.take_forwarded() {
            if let Envelope::Batch(batch) = &forwarded.0 {
                kept.insert(batch.header.sequence, forwarded);
            }
        }
        (kept.len() >= 6).then_some(())
    });
    collector.kill();
    kept
}

/// The collector starts again, and takes 5 more events. The leader then orders the kept batches and goes. The collector must finish.
async fn order_after_restart(fixture: &mut Attack, kept: Kept) {
    let network = &fixture.network;
    let streams = || network.collector_log(1).matches("submitting").count();
    let before = streams();
    network.configure_collector(1, |text| text.replace("window = 8", "window = 1"));
    network.configure_synthetic(1, 0.0, 5);
    let mut collector = network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    wait_until("it sends its first batch again", TIMEOUT, || {
        (streams() > before).then_some(())
    });
    let mut story = fixture.liar.beginning.clone();
    let proposals = kept
        .into_values()
        .map(|batch| Some(fixture.liar.continue_story(&mut story, batch)));
    let proposals: Vec<_> = proposals.collect();
    fixture.liar.raft.shutdown().await;
    for actor in HONEST {
        fixture.liar.append(actor, proposals.clone(), true).await;
    }
    fixture.liar.stop().await;
    let ended = wait_until("the collector ends", 2 * TIMEOUT, || {
        collector.try_wait().unwrap()
    });
    assert!(ended.success(), "{}", fixture.network.collector_log(1));
    fixture.nobody_is_convicted();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_restarted_collector_goes_on_when_a_leader_orders_more_batches_than_it_has_sent_again() {
    let mut fixture = Attack::start("majority").await;
    let kept = keep_batches(&fixture);
    order_after_restart(&mut fixture, kept).await;
}

/// Gives up all signed batches in the collector's spool, as the collector does when a component's grace has ended.
/// Returns the number of events in the spool.
fn give_up_batches(fixture: &Attack) -> u64 {
    let owner = Owner {
        network: fixture.members.digest(),
        sender: fixture.collectors[0].identity.certificate().member().clone(),
    };
    let directory = Directory::lock(&fixture.network.collector_home(1).join("spool")).unwrap();
    let mut spool = Spool::open(directory, &owner).unwrap().ok().unwrap();
    let reopening = Reopening {
        preface: None,
        head: &SenderHead::default(),
        component: None,
        forgets_before: None,
        above: 0,
    };
    spool
        .reopen(&reopening, |_| true, |_, _| event("web", "start"))
        .unwrap();
    spool.unfinal()
}

#[tokio::test(flavor = "multi_thread")]
async fn no_event_comes_twice_when_a_leader_orders_batches_that_were_given_up() {
    let mut fixture = Attack::start("majority").await;
    let kept = keep_batches(&fixture);
    let spooled = give_up_batches(&fixture);
    order_after_restart(&mut fixture, kept).await;
    let events = fixture.network.events(HONEST[0]);
    let of_containers = events.iter().filter(|event| event["type"] == "container");
    let log = fixture.network.collector_log(1);
    assert_eq!(of_containers.count() as u64, spooled + 5, "{log}");
    assert!(
        log.contains("recorded anew") && !log.contains("older copy"),
        "{log}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn callers_that_wait_for_a_batch_count_against_their_quota() {
    let mut fixture = Attack::start("majority").await;
    // The liar takes what is forwarded, and never orders it. Each caller of this batch counts as 1 KiB, and a member has 80 MiB.
    let call = Call {
        chaincode: "c".to_owned(),
        function: "f".to_owned(),
        argument: Vec::new(),
    };
    let batch = TestCollector::encode(fixture.collectors[0].batch_of(vec![call]));
    let client = fixture
        .members
        .only(&fixture.collectors[0].identity, HONEST[0])
        .unwrap();
    // One long message on an open stream takes 60 of them.
    let mut long = client.submit_stream(1).await.unwrap();
    long.send(0, vec![0; 60 << 20].into()).await.unwrap();
    long.recv().await.unwrap();
    let (mut senders, mut answers) = (Vec::new(), Vec::new());
    for _ in 0..24 {
        let (sender, mut receiver) = client.submit_stream(1000).await.unwrap().split();
        for tag in 0..1000 {
            sender.send(tag, batch.clone()).await.unwrap();
        }
        senders.push(sender);
        answers.push(Box::pin(async move { receiver.recv().await }));
    }
    let first = tokio::time::timeout(2 * TIMEOUT, futures::future::select_all(answers)).await;
    let answer = format!("{:?}", first.expect("a refusal").0);
    assert!(answer.contains("too many bytes"), "{answer}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_waiting_batch_of_a_revoked_key_is_ignored() {
    let fixture = Attack::start("majority").await;
    let mut collector = fixture.collectors[0].clone();
    let certificate = collector.identity.certificate().clone();
    let kept_back = tokio::spawn(async move { collector.submit(vec![event("db", "start")]).await });
    fixture
        .until_one(0, "the batch waits", |status| status.pool_envelopes == 1)
        .await;
    let anchor = Arc::new(fixture.members.anchor());
    let verifier = Verifier::new(fixture.members.reader(HONEST[0]).unwrap(), anchor.clone());
    let waiting = || async { verifier.sender_place(certificate.member()).await.unwrap().waiting };
    assert!(waiting().await.is_some());
    // Only the reader knows of the revocation, so the peer still shows the batch.
    let mut config = (*anchor.newest()).clone();
    config.revoke(&[certificate.key_digest()].into());
    anchor.know(9, config);
    assert_eq!(waiting().await, None);
    kept_back.abort();
}
