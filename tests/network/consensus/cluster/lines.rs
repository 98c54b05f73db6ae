//! Lines between the peers that are slow and long, or lead nowhere.

use e2l_client::{ClientOptions, LedgerClient, Outcome, PeerAddress};
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::{Member, Role};
use e2l_tests::{
    Line, Members, Network, Relay, TIMEOUT, TestCollector, component, event, eventually, free_addresses,
    free_ports, http_get, metric, wait_until,
};
use std::time::Duration;

/// Bytes that make the contract large: they take a line longer than a follower waits for its leader.
const BALLAST: usize = 2 << 20;

/// The events contract with a section that nobody reads and that cannot be packed.
fn large_contract(network: &Network) -> String {
    let mut section = vec![4];
    section.extend_from_slice(b"rest");
    section.extend(std::iter::repeat_with(|| fastrand::u8(..)).take(BALLAST));
    let mut contract = std::fs::read(component()).unwrap();
    contract.push(0);
    let mut length = section.len();
    while length >= 0x80 {
        contract.push((length & 0x7f) as u8 | 0x80);
        length >>= 7;
    }
    contract.push(length as u8);
    contract.extend(section);
    let path = network.root().join("large.wasm");
    std::fs::write(&path, contract).unwrap();
    path.to_str().unwrap().to_owned()
}

/// A running network with such a line in front of each peer.
async fn network_over(line: Line) -> (Network, Vec<Relay>) {
    let behind = free_addresses();
    let mut lines = Vec::new();
    for address in &behind {
        lines.push(Relay::to(address.clone(), line).await);
    }
    let named = [0, 1, 2].map(|number: usize| lines[number].address.clone());
    let mut network = Network::builder().addresses(&named).create();
    for (actor, address) in Network::actors().into_iter().zip(&behind) {
        network.listen_at(actor, address);
    }
    network.start_peers();
    (network, lines)
}

fn term(network: &Network) -> u64 {
    let status = network.json("provider", &["status", "peer"]);
    let status = status.get(0).unwrap_or(&status);
    status["raft_term"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_large_contract_is_deployed_over_slow_lines_and_ends_no_lead() {
    let (network, _lines) = network_over(Line::LONG).await;
    let before = term(&network);
    let contract = large_contract(&network);
    network.decide(&["chaincode", "propose", &contract, "--name", "second"]);
    for actor in Network::actors() {
        wait_until("every peer has the contract", TIMEOUT, || {
            let listed = network.json(actor, &["chaincode", "list"]);
            let mut listed = listed.as_array().unwrap().iter();
            listed.any(|one| one["chaincode"] == "second").then_some(())
        });
    }
    // The contract begins a new Raft group, and with it one new term.
    assert!(term(&network) <= before + 1, "its leader was taken for lost");
}

/// A collector of this actor whose certificate has nearly 8 KB. It speaks to that actor's peer.
fn padded_collector(members: &Members, actor: &str) -> TestCollector {
    let authority = Authority::load(actor, &members.home(actor, "ca")).unwrap();
    let member = Member {
        actor: actor.to_owned(),
        role: Role::Collector,
        name: "padded".to_owned(),
    };
    let (validity, padding) = (
        Validity::days(jiff::Timestamp::now(), 1),
        vec!["a".repeat(60); 115],
    );
    let issued = authority
        .issue(&members.config().network, &member, validity, &padding)
        .unwrap();
    let home = tempfile::tempdir().unwrap();
    issued.write(home.path(), "it").unwrap();
    let identity = Identity::load(&home.path().join("it.pem"), &home.path().join("it.key")).unwrap();
    let client = members.only(&identity, actor).unwrap();
    TestCollector::new(identity.into(), client, members.digest())
}

/// A follower sends the certificate with each batch, so these small batches fill its line to the leader for ten seconds.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn small_batches_with_a_large_certificate_are_forwarded_over_a_slow_line() {
    const BATCHES: usize = 200;
    let (network, _lines) = network_over(Line {
        rate: 150_000,
        ..Line::LONG
    })
    .await;
    let leader = network.wait_for_leader();
    let follower = Network::actors()
        .into_iter()
        .find(|actor| *actor != leader)
        .unwrap();
    let mut collector = padded_collector(&Members::of(&network).unwrap(), follower);
    let mut stream = collector.client.submit_stream(BATCHES).await.unwrap();
    for tag in 0..BATCHES {
        let batch = TestCollector::encode(collector.batch(vec![event("web", "start")]));
        stream.send(tag as u64, batch).await.unwrap();
    }
    for _ in 0..BATCHES {
        let answer = tokio::time::timeout(TIMEOUT, stream.recv())
            .await
            .expect("an answer");
        assert!(matches!(answer, Ok(Some((_, Outcome::Final(_))))), "{answer:?}");
    }
}

/// An audit fetches eight blocks at a time. Together these take longer than one call may take alone.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn large_blocks_that_share_a_slow_line_all_arrive() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let mut collector = members.collector(1, "provider").unwrap();
    let mut large = event("web", "start");
    large.attributes.insert("padding".to_owned(), "a".repeat(2000));
    let height = collector.submit(vec![large; 300]).await.unwrap().height;
    let bytes = members
        .reader("provider")
        .unwrap()
        .block(height)
        .await
        .unwrap()
        .block
        .len() as u64;

    let mut peer = PeerAddress::voters(members.config(), Some("provider")).remove(0);
    let line = Relay::to(
        peer.address,
        Line {
            rate: 8 * bytes / 32,
            ..Line::SHORT
        },
    )
    .await;
    peer.address = line.address.clone();
    let options = ClientOptions {
        read_timeout: Duration::from_secs(2),
        failover_timeout: Duration::ZERO,
        ..ClientOptions::default()
    };
    let tls = members
        .tls(&members.identity("provider", Role::Client, "client").unwrap())
        .unwrap();
    let reader = LedgerClient::new(vec![peer], &tls, options).unwrap();
    futures::future::try_join_all((0..8).map(|_| reader.block(height)))
        .await
        .unwrap();
}

/// One of the provider's collectors that knows a single peer, wherever that is.
fn collector_at(network: &Network, number: usize, actor: &str, address: &str) -> TestCollector {
    let members = Members::of(network).unwrap();
    let name = format!("collector-{number}");
    let identity = members.identity("provider", Role::Collector, &name).unwrap();
    let mut peers = PeerAddress::voters(members.config(), Some(actor));
    peers.truncate(1);
    peers[0].address = address.to_owned();
    let options = ClientOptions {
        submit_timeout: TIMEOUT,
        failover_timeout: TIMEOUT,
        ..ClientOptions::default()
    };
    let client = LedgerClient::new(peers, &members.tls(&identity).unwrap(), options).unwrap();
    TestCollector::new(identity, client, members.digest())
}

#[test]
#[ignore = "long"]
fn a_peer_that_the_others_cannot_call_does_not_keep_the_lead_and_still_takes_work() {
    // It founds the network, and so leads first.
    const FOUNDER: &str = "developer";
    let mut network = Network::builder().collectors(2).create();
    let [address, _, _] = free_addresses();
    let [port] = free_ports();
    let metrics = format!("127.0.0.1:{port}");
    network.listen_at(FOUNDER, &address);
    network.configure_peer(FOUNDER, |text| {
        format!("{text}\n[metrics]\nlisten = \"{metrics}\"\n")
    });
    // Waits until one leads that can be asked.
    network.start_peers();
    network.configure_synthetic(1, 0.0, 200);
    let mut collector = network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    assert!(
        collector.wait().unwrap().success(),
        "{}",
        network.collector_log(1)
    );
    // Who asks for the founder's peer is answered by another one.
    let leader = wait_until("another leads", TIMEOUT, || {
        let mut others = Network::actors().into_iter().filter(|actor| *actor != FOUNDER);
        others.find(|actor| network.view(actor).is_some_and(|view| view.role == "leader"))
    });
    wait_until("it says why it does not lead", TIMEOUT, || {
        let log = network.peer_log(FOUNDER);
        log.contains("this peer is not reached at").then_some(())
    });
    // No leader reaches it. The others say who leads, and that one takes what it has.
    let mut collector = collector_at(&network, 2, FOUNDER, &address);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime
        .block_on(collector.submit(vec![event("web", "start")]))
        .unwrap();
    let named = format!("leader: {leader}");
    let text = wait_until("it names the leader", TIMEOUT, || {
        let (_, text) = http_get(&metrics, "/healthz");
        text.contains(&named).then_some(text)
    });
    assert!(!text.contains("stands still"), "{text}");
    assert_eq!(http_get(&metrics, "/healthz").0, 200, "{text}");
    wait_until("one cause has one alarm", TIMEOUT, || {
        let (_, text) = http_get(&metrics, "/metrics");
        (metric(&text, "e2l_peer_alarms") == 1.0).then_some(())
    });
}

#[test]
fn a_peer_without_a_vote_passes_events_on() {
    let addresses = free_addresses();
    let network = Network::builder().addresses(&addresses).start();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let mut collector = runtime.block_on(async { collector_at(&network, 1, "user", &addresses[2]) });
    network.decide(&["proposal", "create", "vote", "user", "no"]);
    wait_until("it has forgotten its leader", TIMEOUT, || {
        let status = network.json("user", &["status", "peer"]);
        let leader = &status.get(0).unwrap_or(&status)["leader"];
        leader.as_str().is_none_or(str::is_empty).then_some(())
    });
    runtime
        .block_on(collector.submit(vec![event("web", "start")]))
        .unwrap();
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_collectors_largest_batches_arrive_over_200_kbit_a_second() {
    let behind = &free_addresses()[0];
    let line = Relay::to(
        behind.clone(),
        Line {
            rate: 25_000,
            ..Line::SHORT
        },
    )
    .await;
    let mut network = Network::builder()
        .addresses(std::slice::from_ref(&line.address))
        .create();
    network.listen_at("provider", behind);
    network.start_peer("provider");
    let events = (1..=80).map(|number| {
        let noise = String::from_iter((0..20_000).map(|_| fastrand::alphanumeric()));
        let actor = serde_json::json!({"ID": format!("{number:064}"), "Attributes": {"noise": noise}});
        format!(r#"{{"Type":"container","Action":"create","Actor":{actor},"scope":"local","time":{number}}}"#)
            + "\n"
    });
    let file = network.root().join("events.jsonl");
    std::fs::write(&file, String::from_iter(events)).unwrap();
    // The events gather into full batches, as in a backlog.
    network.configure_collector(1, |text| text + "[testing.batch]\ngather_ms = 1000\n");
    let mut collector = network.collector(
        1,
        &[
            "--exit-when-done",
            "--source",
            &format!("replay:{}", file.display()),
        ],
    );
    let ended = wait_until("everything is final", Duration::from_secs(240), || {
        collector.try_wait().unwrap()
    });
    assert!(ended.success(), "{}", network.collector_log(1));
    assert_eq!(network.view("provider").unwrap().transactions, 80);
}

/// The votes of 256 blocks take 90 KB. Both other peers send them at once, so they take more than ten seconds on this line.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_backlog_of_votes_gets_through_a_slow_line() {
    const BLOCKS: u64 = 260;
    let [provider, developer, behind] = free_addresses();
    let slow = Line {
        rate: 16_000,
        ..Line::SHORT
    };
    let line = Relay::to(behind.clone(), slow).await;
    // Until the backlog is there, nobody can call this peer. It fetches the blocks over connections of its own.
    line.cut(true);
    let mut network = Network::builder()
        .addresses(&[provider, developer, line.address.clone()])
        .collectors(2)
        .create();
    network.listen_at("user", &behind);
    network.start_peer("provider");
    network.start_peer("developer");
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    for _ in 0..BLOCKS {
        collector.submit(vec![event("web", "start")]).await.unwrap();
    }
    network.start_peer("user");
    let user = collector_at(&network, 2, "user", &behind).client;
    let has_blocks = || async {
        anyhow::ensure!(user.status().await?.applied_height == BLOCKS);
        Ok(())
    };
    eventually("it has the blocks", TIMEOUT, has_blocks)
        .await
        .unwrap();

    line.cut(false);
    let is_quiet = || async {
        let before = line.sent_bytes();
        tokio::time::sleep(Duration::from_secs(5)).await;
        let (sent, status) = (line.sent_bytes() - before, collector.client.status().await?);
        let is_linked = status
            .peers
            .iter()
            .any(|one| one.actor == "user" && one.reachable);
        anyhow::ensure!(is_linked && sent < 3 * slow.rate, "{sent} bytes: {status:?}");
        Ok(())
    };
    eventually("the votes have arrived", 2 * TIMEOUT, is_quiet)
        .await
        .unwrap();
}

/// The block takes more than five seconds, so a second peer is asked for it. A third copy would only slow these two down.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_block_comes_over_a_slow_line_in_two_copies_at_most() {
    const BLOCK: usize = 600_000;
    const SOURCES: [&str; 3] = ["provider", "developer", "fourth"];
    let [provider, developer, nowhere, fourth, user] = free_ports().map(|port| format!("127.0.0.1:{port}"));
    let further = ["--actors", "fourth", "--addresses", &fourth];
    let mut network = Network::builder()
        .addresses(&[provider.clone(), developer.clone(), nowhere])
        .collectors(2)
        .arguments(&further)
        .create();
    SOURCES.into_iter().for_each(|actor| network.start_peer(actor));
    let mut large = event("web", "start");
    large
        .attributes
        .insert("padding".to_owned(), "a".repeat(BLOCK / 3));
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    collector.submit(vec![large; 3]).await.unwrap();

    // Nobody can call the last peer, and it calls all others over one line.
    let slow = Line {
        rate: 36_000,
        ..Line::SHORT
    };
    let first = Relay::to(provider, slow).await;
    let lines = [&first, &first.also_to(developer), &first.also_to(fourth)];
    let moved = SOURCES.iter().zip(lines).map(|(actor, Relay { address, .. })| {
        format!("\n[[moved]]\nactor = {actor:?}\nname = \"peer\"\naddress = {address:?}\nuntil_height = 1\n")
    });
    let moved = String::from_iter(moved);
    network.listen_at("user", &user);
    network.configure_peer("user", |settings| format!("{settings}{moved}"));
    network.start_peer("user");
    let reader = collector_at(&network, 2, "user", &user).client;
    let has_it = || async {
        anyhow::ensure!(reader.status().await?.applied_height == 1);
        Ok(())
    };
    eventually("it has the block", 3 * TIMEOUT, has_it).await.unwrap();
    let bytes = first.answered_bytes();
    assert!(bytes < 5 * BLOCK as u64 / 2, "{bytes} bytes");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_idle_ledger_sends_few_bytes() {
    let (network, lines) = network_over(Line::SHORT).await;
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    collector.submit(vec![event("web", "start")]).await.unwrap();
    // The quietest line leads to the leader. It carries the two followers' announcements, and no heartbeats of Raft.
    let is_quiet = || async {
        let passed = || lines.iter().map(|line| line.sent_bytes() + line.answered_bytes());
        let (before, began) = (Vec::from_iter(passed()), std::time::Instant::now());
        tokio::time::sleep(Duration::from_secs(6)).await;
        let grown = Vec::from_iter(passed().zip(before).map(|(after, before)| after - before));
        let rate = grown.iter().min().unwrap() / began.elapsed().as_secs();
        anyhow::ensure!(rate < 4000, "{rate} bytes a second");
        Ok(())
    };
    eventually("the line is quiet", TIMEOUT, is_quiet).await.unwrap();
}
