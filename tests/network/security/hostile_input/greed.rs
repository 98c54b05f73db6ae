//! Members who take as much as they can get.

use super::caller::{Caller, frame, tls};
use super::fixture::{Target, issue, member, valid};
use e2l_identity::Authority;
use e2l_ledger::{Call, Canonical, Envelope, PackedEnvelope, Role};
use e2l_tests::{Members, Network, TIMEOUT, TestCollector, event, eventually};
use e2l_transport::wire;
use prost::Message;

/// Growth of a peer's memory that is no sign of anything.
pub const USUAL: u64 = 160 << 20;

#[tokio::test(flavor = "multi_thread")]
async fn readers_who_ask_for_everything_and_take_nothing_fill_no_memory() {
    let mut fixture = Target::start().await;
    // What can be compressed would cost little.
    let long = || (0..1200).map(|_| fastrand::alphanumeric()).collect::<String>();
    for _ in 0..10 {
        let events = (0..500).map(|_| {
            let mut event = event("greed", "start");
            event.attributes.insert("note".to_owned(), long());
            event
        });
        let answer = fixture.honest.submit(events.collect()).await.unwrap();
        assert!(answer.codes.iter().all(|code| *code == 0));
    }
    fixture.goes_on(5000).await;
    let height = fixture
        .members
        .reader("user")
        .unwrap()
        .status()
        .await
        .unwrap()
        .final_height;

    let before = fixture.network.peer_memory("developer");
    let greedy = fixture.issue("user", Role::Client, "greedy", valid());
    let everything = wire::EventsRequest {
        limit: 4_000_000_000,
        newest: true,
        ..wire::EventsRequest::default()
    };
    let mut begun = Vec::new();
    for _ in 0..12 {
        let caller: Caller = fixture.caller(&greedy, "developer").await;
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
    let events = fixture.members.events("developer").await.unwrap();
    assert!(events.len() > 5000, "{}", events.len());
    let grown = fixture.network.peer_memory("developer").saturating_sub(before);
    assert!(grown < USUAL, "{} MB for answers that nobody takes", grown >> 20);
    fixture.is_unmoved("answers that nobody takes").await;
    drop(begun);
    fixture.goes_on(0).await;
}

/// Puts a batch on the ledger whose call fails, and whose answer repeats a name of so many bytes. Returns a connection of its collector to
/// the user's peer, and a request body that sends the batch again so many times.
async fn replays_of_a_failed_batch(
    fixture: &mut Target,
    name: usize,
    times: usize,
) -> (Caller, bytes::Bytes) {
    let mut collector = fixture.members.collector(2, "user").unwrap();
    let batch = collector.batch_of(vec![Call {
        chaincode: "z".repeat(name),
        function: "f".to_owned(),
        argument: Vec::new(),
    }]);
    let encoded = TestCollector::encode(batch.clone());
    collector.client.submit(encoded).await.unwrap();
    fixture.goes_on(1).await;
    let request = wire::SubmitRequest {
        packed: PackedEnvelope::pack(&Envelope::Batch(batch)).encode().into(),
        ..wire::SubmitRequest::default()
    };
    let body = frame(&request.encode_to_vec()).repeat(times).into();
    (fixture.caller(&collector.identity, "user").await, body)
}

#[tokio::test(flavor = "multi_thread")]
async fn many_answers_that_need_a_thread_do_not_block_their_stream() {
    let mut fixture = Target::start().await;
    let (caller, body) = replays_of_a_failed_batch(&mut fixture, 10_000, 200).await;
    let reply = caller.raw("Ledger/Submit", body).await.unwrap();
    assert_eq!(reply.messages.len(), 200, "{:?}", reply.status);
}

#[tokio::test(flavor = "multi_thread")]
async fn long_answers_to_batches_that_nobody_takes_fill_no_memory() {
    let mut fixture = Target::start().await;
    let (caller, body) = replays_of_a_failed_batch(&mut fixture, 1_000_000, 80).await;
    let before = fixture.network.peer_memory("user");
    let mut begun = Vec::new();
    for _ in 0..8 {
        begun.push(caller.begin_raw("Ledger/Submit", body.clone()).await.unwrap());
    }
    // Time to make answers. A slow machine makes fewer, and does not fail.
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    let grown = fixture.network.peer_memory("user").saturating_sub(before);
    assert!(grown < USUAL, "{} MB for answers that nobody takes", grown >> 20);
    drop(begun);
    fixture.goes_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_actor_with_ever_more_members_shuts_out_neither_peers_nor_collectors() {
    let mut network = Network::builder()
        .peer_settings("[connections]\ntotal = 180\n")
        .start();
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
            // Those for which there is no place are hung up on.
            if let Ok(mut stream) = tls(&address, members.tls(&identity).unwrap()).await {
                // A connection counts from its first byte. This is the first of HTTP/2.
                let _ = tokio::io::AsyncWriteExt::write_all(&mut stream, b"P").await;
                taken.push(stream);
            }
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
#[ignore = "long"]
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
#[ignore = "long"]
async fn batches_that_wait_in_the_pool_overdraw_a_quota_only_a_little() {
    const WAITING: usize = 24;
    let mut network = Network::start(1);
    network.decide(&["proposal", "create", "limits", "actor_daily_bytes=67108864"]);
    let members = Members::of(&network).unwrap();
    let mut greedy = members.collector(1, "provider").unwrap();
    let mut much = event("greed", "start");
    much.attributes.insert("note".to_owned(), "x".repeat(250_000));
    for _ in 0..64 {
        greedy.submit(vec![much.clone(); 4]).await.unwrap();
    }
    let leader = network.wait_for_leader();
    let followers = Vec::from_iter(Network::actors().into_iter().filter(|actor| *actor != leader));
    greedy.client = members.only(&greedy.identity, &leader).unwrap();
    followers.iter().for_each(|actor| network.kill_peer(actor));
    let mut stream = greedy.client.submit_stream(WAITING + 1).await.unwrap();
    for tag in 1..=WAITING as u64 {
        stream
            .send(tag, TestCollector::encode(greedy.batch(vec![much.clone(); 4])))
            .await
            .unwrap();
    }
    // A stream is read in order, so all batches wait in the pool when this is refused.
    stream.send(0, "no envelope".into()).await.unwrap();
    assert_eq!(stream.recv().await.unwrap().unwrap().0, 0);
    // The leader has the longer log, so it leads again.
    network.start_peer(followers[0]);
    for _ in 0..WAITING {
        tokio::time::timeout(2 * TIMEOUT, stream.recv())
            .await
            .unwrap()
            .unwrap();
    }
    let batches = greedy.client.sender_head(None).await.unwrap().sequence;
    assert!((65..80).contains(&batches), "{batches} MB were written");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn a_batch_whose_certificate_expires_in_the_pool_is_not_ordered() {
    let fixture = Target::start().await;
    let (network, members) = (&fixture.network, &fixture.members);
    network.decide(&["proposal", "create", "limits", "block_timeout_ms=20000"]);
    let height = members.settled(&Network::actors(), 1).await.unwrap();
    let leader = network.wait_for_leader();
    let follower = Network::actors()
        .into_iter()
        .find(|actor| *actor != leader)
        .unwrap();
    let mut validity = valid();
    validity.not_after = jiff::Timestamp::now() + jiff::SignedDuration::from_secs(8);
    let identity = fixture.issue(follower, Role::Collector, "brief", validity);
    let client = members.only(&identity, follower).unwrap();
    let mut collector = TestCollector::new(identity.into(), client, members.digest());
    let waits = tokio::spawn(async move { collector.submit(vec![event("web", "start")]).await });
    for (actor, pooled) in [(&*leader, 1), (&*leader, 0), (follower, 0)] {
        let reader = members.reader(actor).unwrap();
        let status = eventually("it comes and goes", TIMEOUT, || async {
            let status = reader.status().await?;
            anyhow::ensure!(status.pool_envelopes == pooled, "{status:?}");
            Ok(status)
        });
        assert_eq!(status.await.unwrap().applied_height, height);
    }
    waits.abort();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reader_can_leave_out_other_actors_collectors() {
    let mut fixture = Target::start().await;
    fixture.honest.submit(vec![event("web", "start")]).await.unwrap();
    fixture.goes_on(1).await;
    let reader = fixture.members.reader("user").unwrap();
    for (actor, count) in [("provider", 1), ("user", 0)] {
        assert_eq!(reader.collectors_of(actor).await.unwrap().collectors.len(), count);
    }
}
