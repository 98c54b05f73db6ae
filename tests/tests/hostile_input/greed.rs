//! Members who take as much as they can get.

use super::caller::{Caller, tls};
use super::stage::{Stage, issue, member, valid};
use e2l_client::wire;
use e2l_identity::Authority;
use e2l_ledger::Role;
use e2l_tests::{Members, Network, PATIENCE, TestCollector, event, eventually};

/// Growth of a peer's memory that is no sign of anything.
const USUAL: u64 = 160 << 20;

#[tokio::test(flavor = "multi_thread")]
async fn readers_who_ask_for_everything_and_take_nothing_fill_no_memory() {
    let mut stage = Stage::set().await;
    // What can be compressed would cost little.
    let long = || (0..1200).map(|_| fastrand::alphanumeric()).collect::<String>();
    for _ in 0..10 {
        let events = (0..500).map(|_| {
            let mut event = event("greed", "start");
            event.attributes.insert("note".to_owned(), long());
            event
        });
        let answer = stage.honest.submit(events.collect()).await.unwrap();
        assert!(answer.codes.iter().all(|code| *code == 0));
    }
    stage.goes_on(5000).await;
    let height = stage
        .members
        .reader("user")
        .unwrap()
        .status()
        .await
        .unwrap()
        .final_height;

    let before = stage.network.peer_memory("developer");
    let greedy = stage.issue("user", Role::Client, "greedy", valid());
    let everything = wire::EventsRequest {
        limit: 4_000_000_000,
        newest: true,
        ..wire::EventsRequest::default()
    };
    let mut begun = Vec::new();
    for _ in 0..12 {
        let caller: Caller = stage.caller(&greedy, "developer").await;
        let mut answers = Vec::new();
        for number in 0..100 {
            let request = wire::GetBlockRequest {
                height: height - 1 - number % 10,
            };
            answers.push(caller.begin("Ledger/GetBlock", &request).await.unwrap());
        }
        for _ in 0..5 {
            answers.push(caller.begin("Ledger/Events", &everything).await.unwrap());
        }
        begun.push((caller, answers));
    }
    // Another member asks for the same, and takes it: it has its turn among them.
    let events = stage.members.events("developer").await.unwrap();
    assert!(events.len() > 5000, "{}", events.len());
    let grown = stage.network.peer_memory("developer").saturating_sub(before);
    assert!(grown < USUAL, "{} MB for answers that nobody takes", grown >> 20);
    stage.is_unmoved("answers that nobody takes").await;
    drop(begun);
    stage.goes_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_actor_with_ever_more_members_shuts_out_neither_peers_nor_collectors() {
    let mut network = Network::start_with(1, "[connections]\ntotal = 180\n");
    let members = Members::of(&network).unwrap();
    let mut honest = members.collector(1, "provider").unwrap();
    honest.submit(vec![event("before", "start")]).await.unwrap();

    let authority = Authority::load("user", &members.home("user", "ca")).unwrap();
    let mut taken = Vec::new();
    for number in 0..200 {
        let role = [Role::Client, Role::Admin, Role::Auditor][number % 3];
        let greedy = member("user", role, &format!("m{number}"));
        let identity = issue(&authority, &members.config().network, greedy, valid());
        for actor in Network::actors() {
            let address = members.address(actor).unwrap();
            // Those for which there is no place are hung up on, at the latest when they speak.
            taken.extend(tls(&address, members.tls(&identity).unwrap()).await.ok());
        }
    }

    // A peer that comes back, and a collector that is new, find places everywhere.
    network.kill_peer("developer");
    network.start_peer("developer");
    let mut late = TestCollector::issued(&network, &members, "developer", "late").unwrap();
    let answer = late.submit(vec![event("late", "start")]).await.unwrap();
    // The greedy actor's own readers have shut out each other.
    let others = ["provider", "developer"];
    members.same_ledgers(&others, answer.height).await.unwrap();
    drop(taken);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "minutes: `make test-long` runs it"]
async fn an_actor_that_writes_without_end_is_held_to_its_quota_and_the_others_go_on() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let quota = |bytes: u64| {
        let limit = format!("actor_daily_bytes={bytes}");
        network.decide(&["proposal", "create", "limits", &limit]);
    };
    quota(64 << 20);
    let mut greedy = members.collector(1, "provider").unwrap();
    let mut much = event("greed", "start");
    much.attributes.insert("note".to_owned(), "x".repeat(250_000));
    let mut written = 0;
    let refused = loop {
        match greedy.submit(vec![much.clone(); 4]).await {
            Ok(_) => written += 1,
            Err(error) => break error,
        }
        assert!(written < 150, "nothing ends it");
    };
    assert!(refused.to_string().contains("may write in a day"), "{refused}");
    assert!(written > 60, "{written} MB: {refused}");

    let mut other = TestCollector::issued(&network, &members, "developer", "modest").unwrap();
    other.submit(vec![event("modest", "start")]).await.unwrap();
    // The actors can give it more, and it goes on where it was.
    quota(1 << 30);
    let mut greedy = greedy.resumed().await.unwrap();
    greedy.submit(vec![event("greed", "die")]).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_whose_certificate_expires_in_the_pool_is_not_ordered() {
    let stage = Stage::set().await;
    let (network, members) = (&stage.network, &stage.members);
    network.decide(&["proposal", "create", "limits", "block_timeout_ms=20000"]);
    let height = members.settled(&Network::actors(), 1).await.unwrap();
    let leader = network.wait_for_leader();
    let follower = Network::actors()
        .into_iter()
        .find(|actor| *actor != leader)
        .unwrap();
    let mut validity = valid();
    validity.not_after = time::OffsetDateTime::now_utc() + time::Duration::seconds(8);
    let identity = stage.issue(follower, Role::Collector, "brief", validity);
    let client = members.only(&identity, follower).unwrap();
    let mut collector = TestCollector::new(identity.into(), client, members.digest());
    let waits = tokio::spawn(async move { collector.submit(vec![event("web", "start")]).await });
    for (actor, pooled) in [(&*leader, 1), (&*leader, 0), (follower, 0)] {
        let reader = members.reader(actor).unwrap();
        let status = eventually("it comes and goes", PATIENCE, || async {
            let status = reader.status().await?;
            anyhow::ensure!(status.pool_envelopes == pooled, "{status:?}");
            Ok(status)
        });
        assert_eq!(status.await.unwrap().applied_height, height);
    }
    waits.abort();
}
