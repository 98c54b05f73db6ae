//! Calls and streams outlive the peer that served them.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use crate::support;

use e2l_client::{ClientOptions, LedgerClient, PeerAddress};
use e2l_transport::{ClientError, IncomingLimits, wire};
use futures::StreamExt;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::time::Duration;
use support::{Behaviour, Network, TestPeer, bytes, client, options};
use tokio::io::AsyncReadExt;
use tokio::net::{TcpListener, TcpStream};
use wire::refusal::Reason;

fn two() -> (Network, TestPeer, TestPeer) {
    let network = Network::new(&["provider", "user"]);
    let first = TestPeer::start(&network, "provider");
    let second = TestPeer::start(&network, "user");
    (network, first, second)
}

#[tokio::test]
async fn calls_go_to_the_next_peer_and_back_to_the_preferred_one() {
    let (network, mut first, second) = two();
    let client = client(&network, &[&first, &second]);
    assert_eq!(client.status().await.unwrap().actor, "provider");
    first.kill();
    assert_eq!(client.status().await.unwrap().actor, "user");
    assert_eq!(client.submit(bytes("a")).await.unwrap().endorsed_by, ["user"]);

    let address = first.socket.to_string();
    let _again = TestPeer::start_with(
        &network,
        "provider",
        &address,
        Behaviour::default(),
        IncomingLimits::default(),
    );
    let back = async {
        while client.status().await.unwrap().actor != "provider" {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), back)
        .await
        .expect("the preferred peer is asked again");
}

#[tokio::test]
async fn a_peer_that_cannot_serve_is_passed_over_and_a_refusal_is_not() {
    let (network, first, second) = two();
    let client = client(&network, &[&first, &second]);
    client.query("eventdb", "unavailable", bytes("")).await.unwrap();
    assert_eq!(second.behaviour.calls.load(Ordering::SeqCst), 1);

    let forbidden = client
        .only("provider")
        .unwrap()
        .query("eventdb", "forbidden", bytes(""))
        .await;
    let Err(ClientError::Refused { reason, message, .. }) = forbidden else {
        panic!("{forbidden:?}")
    };
    assert_eq!(
        (reason, message.as_str()),
        (Reason::Forbidden, "collectors do not ask")
    );
    let unknown = client.query("eventdb", "nonsense", bytes("")).await.unwrap_err();
    assert!(matches!(unknown, ClientError::NotFound { .. }), "{unknown}");
    assert_eq!(
        second.behaviour.calls.load(Ordering::SeqCst) + first.behaviour.calls.load(Ordering::SeqCst),
        4
    );
}

#[tokio::test]
async fn a_silent_peer_is_given_up() {
    let (network, first, _second) = two();
    let tls = network.client("provider", "client", "cli");
    let options = ClientOptions {
        read_timeout: Duration::from_millis(200),
        failover_timeout: Duration::ZERO,
        ..options()
    };
    let client = LedgerClient::new(vec![first.address()], &tls, options).unwrap();
    let error = client.query("eventdb", "silence", bytes("")).await.unwrap_err();
    assert!(
        matches!(error, ClientError::Timeout { call: "query", .. }),
        "{error}"
    );
    assert!(error.to_string().contains("send the same again"), "{error}");
}

/// Passes one connection on to a peer. The answers travel at 1.6 MB a second at most.
async fn slow_line(listener: TcpListener, peer: SocketAddr) -> std::io::Result<()> {
    let (mut from_client, mut to_client) = listener.accept().await?.0.into_split();
    let (mut from_peer, mut to_peer) = TcpStream::connect(peer).await?.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut from_client, &mut to_peer).await });
    while tokio::io::copy(&mut (&mut from_peer).take(16_000), &mut to_client).await? > 0 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(())
}

#[tokio::test]
#[ignore = "long"]
async fn a_large_answer_on_a_slow_line_is_awaited_while_it_arrives() {
    let (network, peer, _second) = two();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = PeerAddress {
        address: listener.local_addr().unwrap().to_string(),
        ..peer.address()
    };
    tokio::spawn(slow_line(listener, peer.socket));
    let options = ClientOptions {
        read_timeout: Duration::from_secs(2),
        failover_timeout: Duration::ZERO,
        ..options()
    };
    let tls = network.client("provider", "client", "cli");
    let client = LedgerClient::new(vec![address], &tls, options).unwrap();
    // The test's peer sends a block of as many bytes as its height says.
    assert_eq!(client.block(4_000_000).await.unwrap().block.len(), 4_000_000);
    assert_eq!(
        client.collectors().await.unwrap().collectors[0].heartbeat.len(),
        4_000_000
    );
    let answer = client.query("eventdb", "echo", vec![0; 4_000_000].into()).await;
    assert_eq!(answer.unwrap().output.len(), 4_000_000);
}

#[tokio::test]
async fn nobody_there_says_what_to_do() {
    let (network, mut first, mut second) = two();
    first.kill();
    second.kill();
    let tls = network.client("provider", "client", "cli");
    let options = ClientOptions {
        failover_timeout: Duration::ZERO,
        ..options()
    };
    let peers = vec![first.address(), second.address()];
    let client = LedgerClient::new(peers, &tls, options).unwrap();
    let error = client.status().await.unwrap_err();
    assert!(matches!(error, ClientError::NoPeer { tried: 2, .. }), "{error}");
    let text = error.to_string();
    assert!(
        text.contains(&first.socket.to_string()) && text.contains(&second.socket.to_string()),
        "{text}"
    );
    assert!(text.contains("nothing listens there: start the peer"), "{text}");
}

#[tokio::test]
async fn busy_peers_are_asked_again_and_conflicts_are_told() {
    let (network, first, _second) = two();
    let client = client(&network, &[&first]);
    first.behaviour.busy.store(2, Ordering::SeqCst);
    let done = client.submit(bytes("a")).await.unwrap();
    assert_eq!(done.outputs, [bytes("a")]);
    assert_eq!(first.behaviour.calls.load(Ordering::SeqCst), 3);
    let conflict = client.submit(bytes("conflict")).await.unwrap_err();
    assert!(
        matches!(
            conflict,
            ClientError::Refused {
                reason: Reason::Conflict,
                ..
            }
        ),
        "{conflict}"
    );
    assert!(conflict.to_string().contains("batch 7 is known"), "{conflict}");
    assert_eq!(first.behaviour.calls.load(Ordering::SeqCst), 4);
}

#[tokio::test]
async fn a_stream_of_events_goes_on_elsewhere_without_doubles_or_holes() {
    for limit in [0, 14] {
        let network = Network::new(&["provider", "user"]);
        let start = |actor, full_heights, partial| {
            let behaviour = Behaviour {
                full_heights,
                partial,
                ..Behaviour::default()
            };
            TestPeer::start_with(
                &network,
                actor,
                "127.0.0.1:0",
                behaviour,
                IncomingLimits::default(),
            )
        };
        // The first has two of the three events of height 4, and dies.
        let mut first = start("provider", 3, 2);
        let second = start("user", 6, 0);
        let client = client(&network, &[&first, &second]);
        let request = wire::EventsRequest {
            limit,
            ..Default::default()
        };
        let mut stream = client.events(request).await.unwrap();
        let mut seen = Vec::new();
        while let Some(reply) = stream.next().await {
            seen.extend(
                reply
                    .unwrap()
                    .events
                    .iter()
                    .map(|event| (event.height, event.index)),
            );
            if seen.len() == 11 {
                first.kill();
            }
        }
        let mut expected: Vec<(u64, u32)> = (1..=6)
            .flat_map(|height| (0..3).map(move |i| (height, i)))
            .collect();
        expected.truncate(if limit == 0 { 18 } else { 14 });
        assert_eq!(seen, expected);
    }
}

#[tokio::test]
async fn messages_over_four_megabytes_pass() {
    let (network, first, _second) = two();
    let block = client(&network, &[&first]).block(20 << 20).await.unwrap();
    assert_eq!(block.block.len(), 20 << 20);
}

#[tokio::test]
async fn a_query_begins_anew_when_the_height_of_a_slow_answer_is_gone() {
    let (network, first, second) = two();
    let client = client(&network, &[&first, &second]);
    let agreed = client.query_agreed(2, "eventdb", "busy", bytes("")).await;
    assert_eq!(agreed.unwrap().height, 100);
}

#[test]
fn no_peer_makes_its_caller_wait_for_long() {
    let refusal = wire::Refusal {
        retry_after_ms: u64::MAX,
        ..e2l_transport::refusal(Reason::Busy, "come back later")
    };
    assert_eq!(
        ClientError::refused(&refusal).retry_after(),
        Some(Duration::from_secs(10))
    );
}

#[tokio::test]
async fn a_query_waits_for_a_failing_peer_only_once() {
    let actors = ["provider", "developer", "user"];
    let network = Network::new(&actors);
    let peers = actors.map(|actor| TestPeer::start(&network, actor));
    let client = client(&network, &peers.each_ref());
    let calls = || peers[0].behaviour.calls.load(std::sync::atomic::Ordering::SeqCst);
    assert_eq!(
        client
            .query_agreed(2, "eventdb", "apart", bytes(""))
            .await
            .unwrap()
            .height,
        1
    );
    assert_eq!(calls(), 1);
}
