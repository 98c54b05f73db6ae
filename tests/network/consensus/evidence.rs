//! Who signs two stories is found out, by name, with proof that anybody can check; nobody else is.

use bytes::Bytes;
use e2l_identity::Identity;
use e2l_ledger::{Canonical, Digest, Envelope, Role, SignedVote, Signer, Vote};
use e2l_store::Intruder;
use e2l_tests::{Members, Network, TIMEOUT, TestCollector, announce, copy_dir, event, said, wait_until};
use e2l_transport::wire::peering_client::PeeringClient;
use e2l_transport::{Channel, Target, connect, wire};
use serde_json::Value;

/// Waits until every one of these peers has found this, and nothing else: peers pass evidence on.
fn all_find(network: &Network, actors: &[&str], guilty: &[(String, String)]) {
    for actor in actors {
        wait_until(&format!("{actor} has the evidence"), TIMEOUT, || {
            let found = found(network, actor);
            assert!(
                found.iter().all(|piece| guilty.contains(piece)),
                "only the guilty: {found:?}"
            );
            (found.len() == guilty.len()).then_some(())
        });
    }
}

/// Speaks to the peer of `target` with the key of another actor's peer.
async fn speak_as(members: &Members, identity: &Identity, target: &str) -> PeeringClient<Channel> {
    let target = Target::new(&members.address(target).unwrap(), members.tls(identity).unwrap()).unwrap();
    PeeringClient::new(connect(&target).await.unwrap())
}

/// What an actor's peer has found: guilty and what.
fn found(network: &Network, actor: &str) -> Vec<(String, String)> {
    let list = network.json(actor, &["status", "evidence"]);
    let text = |piece: &Value, field: &str| piece[field].as_str().unwrap().to_owned();
    let pieces = list.as_array().unwrap().iter();
    pieces
        .map(|piece| (text(piece, "guilty"), text(piece, "what")))
        .collect()
}

/// Writes what an actor's peer has found, and checks it with no peer.
fn verify_offline(network: &Network, actor: &str) {
    let directory = network.root().join("evidence");
    let written = network.e2l(
        actor,
        &["status", "evidence", "--out", directory.to_str().unwrap()],
    );
    assert!(written.status.success());
    let output = std::process::Command::new(e2l_tests::binary("e2l"))
        .arg("verify")
        .arg(directory.join("evidence-1.json"))
        .arg("--genesis")
        .arg(network.root().join("genesis.json"))
        .output()
        .unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(output.status.success() && said.starts_with("valid: "), "{said}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_collector_that_numbers_two_batches_alike_is_convicted() {
    let network = Network::start(2);
    let members = Members::of(&network).unwrap();
    let mut honest = members.collector(2, "provider").unwrap();
    let mut liar = members.collector(1, "provider").unwrap();
    honest.submit(vec![event("web", "start")]).await.unwrap();
    let mut other = liar.clone();
    liar.submit(vec![event("web", "start")]).await.unwrap();
    members.settled(&Network::actors(), 2).await.unwrap();
    assert_eq!(found(&network, "user"), []);

    // The same number, another content, at a peer that has the first on its ledger.
    other.client = members.only(&other.identity, "user").unwrap();
    let error = other.submit(vec![event("web", "die")]).await.unwrap_err();
    assert!(
        error
            .to_string()
            .contains("two batches may never have one number"),
        "{error}"
    );
    let guilty = [(
        "provider/collector/collector-1".to_owned(),
        "signed two batches with number 1 in incarnation 1".to_owned(),
    )];
    assert_eq!(found(&network, "user"), guilty);
    all_find(&network, &Network::actors(), &guilty);
    verify_offline(&network, "user");
    let status = members.reader("user").unwrap().status().await.unwrap();
    assert!(
        status
            .alarms
            .iter()
            .any(|alarm| alarm.message.contains("collector-1")),
        "{:?}",
        status.alarms
    );

    // Sending the same batch again, byte for byte, is no contradiction.
    let batch = TestCollector::encode(honest.batch(vec![event("web", "die")]));
    let first = honest.client.submit(batch.clone()).await.unwrap();
    let again = honest.client.submit(batch).await.unwrap();
    assert_eq!(
        (first.height, first.first_index),
        (again.height, again.first_index)
    );
    assert_eq!(found(&network, "user"), guilty);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_that_endorses_two_headers_is_convicted_and_stops_nobody() {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let mut collector = members.collector(1, "provider").unwrap();
    collector.submit(vec![event("web", "start")]).await.unwrap();
    members.settled(&Network::actors(), 1).await.unwrap();
    let (liar, _) = kill_a_follower(&mut network);
    let identity = members.identity(liar, Role::Peer, "peer").unwrap();
    let told = network.wait_for_leader();
    let mut stub = speak_as(&members, &identity, &told).await;
    for header in 1..=20 {
        announce(&mut stub, endorses(&members, liar, 2, header))
            .await
            .unwrap();
    }
    let guilty = [(
        format!("{liar}/peer/peer"),
        "endorsed two headers at height 2".to_owned(),
    )];
    let others: Vec<&str> = Network::actors()
        .into_iter()
        .filter(|actor| *actor != liar)
        .collect();
    all_find(&network, &others, &guilty);
    verify_offline(&network, &told);
    // Its lies are no endorsements, and the other two go on.
    drop(stub);
    let receipt = collector.submit(vec![event("web", "die")]).await.unwrap();
    assert!(!receipt.endorsed_by.contains(&liar.to_owned()), "{receipt:?}");
    wait_until("both go on", TIMEOUT, || {
        let others = Network::actors().into_iter().filter(|actor| *actor != liar);
        let heights: Vec<u64> = others
            .map(|actor| network.view(actor).map_or(0, |view| view.final_height))
            .collect();
        heights.iter().all(|height| *height == 2).then_some(())
    });
    assert_eq!(found(&network, &told), guilty);
    // Two of its twenty statements are kept: they are the evidence.
    network.stop_peer(&told);
    let ledger = members.home(&told, "peer").join("data/ledger");
    let votes = Intruder::open(&ledger).unwrap().records("votes").unwrap();
    let of_liar = votes.iter().filter(|vote| {
        let endorsement = vote.key.starts_with(&2_u64.to_be_bytes());
        endorsement && vote.key.windows(liar.len()).any(|part| part == liar.as_bytes())
    });
    assert_eq!(of_liar.count(), 2);
}

/// Kills a follower's peer, so that the test can lie with its key. Returns its actor and the other actors.
fn kill_a_follower(network: &mut Network) -> (&'static str, Vec<&'static str>) {
    let leader = network.wait_for_leader();
    let liar = Network::actors()
        .into_iter()
        .find(|actor| *actor != leader)
        .unwrap();
    network.kill_peer(liar);
    network.wait_for_leader();
    let others: Vec<&str> = Network::actors()
        .into_iter()
        .filter(|actor| *actor != liar)
        .collect();
    (liar, others)
}

/// An announcement of an actor's endorsement of a made-up header.
fn endorses(members: &Members, actor: &str, height: u64, header: u8) -> wire::AnnounceRequest {
    let vote = Vote {
        network: members.digest(),
        height,
        header: Digest([header; 32]),
    };
    let signed = SignedVote::sign(vote, &members.signing_key(actor).unwrap());
    wire::AnnounceRequest {
        votes: vec![Bytes::from(signed.encode())],
        ..Default::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_batch_that_is_forwarded_under_a_number_on_the_ledger_convicts_its_collector() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let mut liar = members.collector(1, "provider").unwrap();
    let mut other = liar.clone();
    liar.submit(vec![event("web", "start")]).await.unwrap();
    members.settled(&Network::actors(), 1).await.unwrap();
    let rival = other.batch(vec![event("web", "die")]);
    let leader = network.wait_for_leader();
    let follower = Network::actors()
        .into_iter()
        .find(|actor| *actor != leader)
        .unwrap();
    let identity = members.identity(follower, Role::Peer, "peer").unwrap();
    let mut stub = speak_as(&members, &identity, &leader).await;
    let forwarded = wire::ForwardedEnvelope {
        envelope: Envelope::Batch(rival).encode().into(),
        certificate: liar.identity.certificate().der().to_vec().into(),
        ..Default::default()
    };
    let answer = stub.forward(wire::ForwardRequest {
        envelopes: vec![forwarded],
    });
    let outcome = answer.await.unwrap().into_inner().outcomes.remove(0);
    assert_eq!(outcome.reason(), wire::refusal::Reason::Conflict, "{outcome:?}");
    let guilty = [(
        "provider/collector/collector-1".to_owned(),
        "signed two batches with number 1 in incarnation 1".to_owned(),
    )];
    all_find(&network, &Network::actors(), &guilty);
}

#[test]
#[ignore = "long"]
fn a_collector_that_was_restored_while_its_last_batch_waits_does_not_contradict_itself() {
    let network = Network::start(1);
    network.configure_synthetic(1, 0.0, 10);
    let start = |arguments: &[&str]| network.collector(1, &[&["--source", "synthetic"], arguments].concat());
    let finish = |mut collector: std::process::Child| {
        let ended = || collector.try_wait().expect("its state");
        let ended = wait_until("the collector ends", TIMEOUT, ended);
        assert!(ended.success(), "{ended}\n{}", network.collector_log(1));
    };
    finish(start(&["--exit-when-done"]));
    let (spool, older) = (
        network.collector_home(1).join("spool"),
        network.root().join("older"),
    );
    copy_dir(&spool, &older);
    // Long enough for what follows to happen before the next block.
    network.decide(&["proposal", "create", "limits", "block_timeout_ms=15000"]);
    let mut killed = start(&[]);
    wait_until("its batch waits", TIMEOUT, || {
        let status = network.json("provider", &["status", "peer"]);
        let waiting = status.get(0).unwrap_or(&status)["pool_envelopes"].as_u64();
        (waiting > Some(0)).then_some(())
    });
    killed.kill().unwrap();
    killed.wait().unwrap();
    std::fs::remove_dir_all(&spool).unwrap();
    copy_dir(&older, &spool);
    finish(start(&["--exit-when-done"]));
    for actor in Network::actors() {
        assert_eq!(found(&network, actor), []);
    }
    let gaps = network.json("user", &["events", "--type", "collector", "--action", "gap"]);
    assert_eq!(gaps.as_array().unwrap().len(), 1, "{gaps}");
}

#[test]
#[ignore = "long"]
fn a_collector_that_was_restored_from_an_older_copy_does_not_contradict_itself() {
    let mut network = Network::start(1);
    network.configure_synthetic(1, 0.0, 100);
    let start = |network: &Network| network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    let finish = |network: &Network, mut collector: std::process::Child| {
        let ended = || collector.try_wait().expect("its state");
        let ended = wait_until("the collector ends", TIMEOUT, ended);
        assert!(ended.success(), "{ended}\n{}", network.collector_log(1));
    };
    let (spool, older) = (
        network.collector_home(1).join("spool"),
        network.root().join("older"),
    );
    finish(&network, start(&network));
    copy_dir(&spool, &older);
    finish(&network, start(&network));
    let restore = || {
        std::fs::remove_dir_all(&spool).unwrap();
        copy_dir(&older, &spool);
    };

    restore();
    finish(&network, start(&network));
    // Two hundred before, one gap, one hundred after.
    network.wait_for_agreement(301);

    // It cannot ask: what it takes waits, unsigned.
    restore();
    Network::actors()
        .into_iter()
        .for_each(|actor| network.stop_peer(actor));
    let collector = start(&network);
    network.start_peers();
    finish(&network, collector);
    network.wait_for_agreement(402);

    for actor in Network::actors() {
        assert_eq!(found(&network, actor), []);
    }
    let gaps = network.json("user", &["events", "--type", "collector", "--action", "gap"]);
    let reasons = gaps.as_array().unwrap().iter();
    let reasons: Vec<&str> = reasons
        .map(|gap| gap["attributes"]["reason"].as_str().unwrap())
        .collect();
    assert_eq!(reasons, ["spool restored from an older copy"; 2]);
    // No absence is claimed without them.
    for arguments in [&["history", "nothing"][..], &["events", "--container", "nothing"]] {
        let absent = said(&network.e2l("user", arguments));
        assert!(
            absent.contains("events may be missing, for there are 2 gaps"),
            "{absent}"
        );
    }
}
