//! Unauthenticated callers and greedy members cannot harm other callers.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use crate::support;

use e2l_client::{LedgerClient, SubmitReceiver, SubmitSender};
use e2l_transport::{ClientError, IncomingLimits, Target, connect, wire};
use futures::future::join_all;
use h2::client::Builder;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use support::raw::{self, call};
use support::{Behaviour, Network, TestPeer, bytes, client, options};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::{TlsAcceptor, TlsConnector};

fn start(network: &Network, limits: IncomingLimits) -> TestPeer {
    TestPeer::start_with(network, "provider", "127.0.0.1:0", Behaviour::default(), limits)
}

async fn ends(mut stream: impl tokio::io::AsyncRead + Unpin) {
    let mut rest = Vec::new();
    let read = stream.read_to_end(&mut rest);
    // Closed or reset: both are an end.
    let _ = tokio::time::timeout(Duration::from_secs(20), read)
        .await
        .expect("the server hangs up");
}

#[tokio::test]
async fn garbage_is_hung_up_on_while_others_are_served() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let client = client(&network, &[&peer]);
    let (sender, mut receiver) = client.submit_stream(8).await.unwrap().split();
    let garbage: [&[u8]; 4] = [
        b"GET / HTTP/1.1\r\n\r\n",
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n",
        &[0x16, 0x03, 0x01, 0xff, 0xff, 0x01, 0x00],
        &[0; 4096],
    ];
    for (tag, bytes_sent) in (0..).zip(garbage.iter().cycle().take(40)) {
        let mut stranger = TcpStream::connect(peer.socket).await.unwrap();
        stranger.write_all(bytes_sent).await.unwrap();
        stranger.shutdown().await.unwrap();
        ends(stranger).await;
        sender.send(tag, bytes("fine")).await.unwrap();
        assert_eq!(receiver.recv().await.unwrap().unwrap().0, tag);
    }
}

#[tokio::test]
async fn garbage_inside_tls_ends_that_connection_alone() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let client = client(&network, &[&peer]);
    client.status().await.unwrap();
    let connector = TlsConnector::from(network.client("provider", "client", "mallory"));
    let tcp = TcpStream::connect(peer.socket).await.unwrap();
    let name = ServerName::try_from("127.0.0.1").unwrap();
    let mut mallory = connector.connect(name, tcp).await.unwrap();
    mallory.write_all(&[0xff; 1 << 16]).await.unwrap();
    ends(mallory).await;
    client.status().await.unwrap();
}

#[tokio::test]
async fn half_open_connections_neither_block_nor_stay() {
    let network = Network::new(&["provider"]);
    let limits = IncomingLimits {
        handshakes: 16,
        handshake_timeout: Duration::from_millis(1500),
        ..IncomingLimits::default()
    };
    let peer = start(&network, limits);
    let mut silent = Vec::new();
    for _ in 0..64 {
        silent.push(TcpStream::connect(peer.socket).await.unwrap());
    }
    // Silent connections fill all handshake slots, so the oldest is dropped.
    assert_eq!(
        client(&network, &[&peer]).status().await.unwrap().actor,
        "provider"
    );
    for stream in silent {
        ends(stream).await;
    }
}

#[tokio::test]
async fn a_member_with_too_many_connections_shuts_out_itself_alone() {
    let network = Network::new(&["provider"]);
    let limits = IncomingLimits {
        connections_per_member: 2,
        ..IncomingLimits::default()
    };
    let peer = start(&network, limits);
    let greedy = |_| {
        let tls = network.client("provider", "client", "greedy");
        let options = e2l_client::ClientOptions {
            failover_timeout: Duration::ZERO,
            ..options()
        };
        LedgerClient::new(vec![peer.address()], &tls, options).unwrap()
    };
    let clients: Vec<_> = (0..3).map(greedy).collect();
    clients[0].status().await.unwrap();
    clients[1].status().await.unwrap();
    clients[2].status().await.unwrap_err();
    client(&network, &[&peer]).status().await.unwrap();
    // A place becomes free with its connection.
    drop(clients);
    let admitted = async {
        while greedy(0).status().await.is_err() {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(Duration::from_secs(20), admitted)
        .await
        .expect("there is room again");
}

/// Another peer can pass a member's handshake on to this one. The member then sees that it is wrong here, and
/// says nothing.
#[tokio::test]
async fn a_handshake_alone_takes_none_of_a_members_places() {
    let network = Network::new(&["provider"]);
    let limits = IncomingLimits {
        connections_per_member: 2,
        ..IncomingLimits::default()
    };
    let peer = start(&network, limits);
    let tls = network.client("provider", "client", "misled");
    let mut silent = Vec::new();
    for _ in 0..8 {
        let tcp = TcpStream::connect(peer.socket).await.unwrap();
        let name = ServerName::try_from("127.0.0.1").unwrap();
        silent.push(TlsConnector::from(tls.clone()).connect(name, tcp).await.unwrap());
    }
    let client = LedgerClient::new(vec![peer.address()], &tls, options()).unwrap();
    client.status().await.unwrap();
}

/// A connection from an address of this machine: 127.0.0.0/8 is all its own.
async fn connect_from(last: u8, to: SocketAddr) -> TcpStream {
    let socket = TcpSocket::new_v4().unwrap();
    let from = SocketAddr::from((Ipv4Addr::new(127, 0, 0, last), 0));
    socket.bind(from).unwrap();
    socket.connect(to).await.unwrap()
}

#[tokio::test]
async fn a_flood_of_half_open_connections_ends_itself_and_no_slow_handshake_from_elsewhere() {
    let network = Network::new(&["provider"]);
    let limits = IncomingLimits {
        handshakes: 16,
        // Nothing ends because of the time here.
        handshake_timeout: Duration::from_secs(3600),
        ..IncomingLimits::default()
    };
    let peer = start(&network, limits);
    let slow = connect_from(2, peer.socket).await;
    let mut flood = Vec::new();
    for number in 0..200 {
        flood.push(connect_from(3 + number % 4, peer.socket).await);
    }
    for stream in flood.drain(..180) {
        ends(stream).await;
    }
    let connector = TlsConnector::from(network.client("provider", "client", "far-away"));
    let name = ServerName::try_from("127.0.0.1").unwrap();
    let tls = connector.connect(name, slow).await.unwrap();
    let (mut sender, connection) = h2::client::handshake(tls).await.unwrap();
    tokio::spawn(connection);
    let answer = call(&mut sender, "Status", &wire::StatusRequest {}).await;
    assert_eq!(answer.await.unwrap().status(), http::StatusCode::OK);
}

#[tokio::test]
async fn answers_that_nobody_takes_are_made_for_a_few_calls_only() {
    const SIZE: usize = 1 << 20;
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let mut answers = Vec::new();
    // The same member on two connections.
    for _ in 0..2 {
        let mut sender = raw::connect(
            &peer,
            network.client("provider", "client", "deaf"),
            &Builder::new(),
        )
        .await;
        for _ in 0..50 {
            let request = wire::GetBlockRequest { height: SIZE as u64 };
            answers.push(call(&mut sender, "GetBlock", &request).await);
        }
        // This call comes later and needs no such slot. Its headers get past the unread answers.
        let events = call(&mut sender, "Events", &wire::EventsRequest::default()).await;
        assert_eq!(events.await.unwrap().status(), http::StatusCode::OK);
    }
    let made = peer.behaviour.calls.load(Ordering::SeqCst);
    assert!((1..=16).contains(&made), "{made} answers wait for nobody");
    client(&network, &[&peer]).status().await.unwrap();

    // The other answers are produced when these have been read.
    let taken = answers.into_iter().map(|answer| async {
        let mut body = answer.await.unwrap().into_body();
        let mut bytes = 0;
        while let Some(data) = body.data().await {
            let data = data.unwrap();
            body.flow_control().release_capacity(data.len()).unwrap();
            bytes += data.len();
        }
        bytes
    });
    let taken = tokio::time::timeout(Duration::from_secs(60), join_all(taken)).await;
    assert!(taken.unwrap().iter().all(|bytes| *bytes > SIZE));
    assert_eq!(peer.behaviour.calls.load(Ordering::SeqCst), 100);
}

#[tokio::test]
async fn messages_that_never_end_are_refused_when_they_would_take_too_much() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let mut sender = raw::connect(
        &peer,
        network.client("provider", "client", "stammerer"),
        &Builder::new(),
    )
    .await;
    let mut begun = Vec::new();
    for number in 0..5 {
        let (response, mut body) = raw::open(&mut sender, "Submit").await;
        let length = (25_u32 << 20).to_be_bytes();
        let frame = [&[0], &length[..], &[7]].concat();
        body.send_data(frame.into(), false).unwrap();
        let mut answer = response.await.unwrap().into_body();
        if number < 3 {
            begun.push((body, answer));
            continue;
        }
        // Three times 25 MiB are under way, and 80 is the most.
        let trailers = answer.trailers().await.unwrap().unwrap();
        assert_eq!(trailers["grpc-status"], "8", "{trailers:?}");
    }
    // Cancelling a call frees its memory.
    drop(begun);
    client(&network, &[&peer]).status().await.unwrap();
}

/// Opens a stream as this member of the provider, and sends one message of 25 MiB. Returns both ends of the
/// stream once that is answered.
async fn send_long_message(
    (network, peer): (&Network, &TestPeer),
    member: &str,
) -> Result<(SubmitSender, SubmitReceiver), ClientError> {
    let tls = network.client("provider", "collector", member);
    let client = LedgerClient::new(vec![peer.address()], &tls, options())?;
    let (sender, mut receiver) = client.submit_stream(8).await?.split();
    sender.send(1, vec![7; 25 << 20].into()).await?;
    receiver.recv().await?.expect("an answer");
    Ok((sender, receiver))
}

#[tokio::test]
async fn a_long_message_counts_for_as_long_as_its_stream_keeps_the_buffer() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let send = |member| send_long_message((&network, &peer), member);
    let mut open = Vec::new();
    for _ in 0..3 {
        open.push(send("greedy").await.unwrap());
    }
    let refused = send("greedy").await.err().expect("a member has 80 MiB");
    assert!(refused.to_string().contains("too many bytes"), "{refused}");
}

#[tokio::test]
#[ignore = "long"]
async fn streams_that_have_had_long_messages_do_not_keep_the_room_of_their_actor() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    // An actor's collectors have 256 MiB.
    let mut open = Vec::new();
    for number in 0..10 {
        let member = format!("host-{number}");
        open.push(send_long_message((&network, &peer), &member).await.unwrap());
    }
    // They stay open and idle.
    for _ in 0..60 {
        if send_long_message((&network, &peer), "late").await.is_ok() {
            return;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    panic!("the actor's other collectors find no room");
}

/// Answers every call of one connection with details that are no Base64, in the headers or in the trailers.
async fn answer_with_bad_details(listener: TcpListener, tls: TlsAcceptor, in_trailers: bool) {
    let stream = tls.accept(listener.accept().await.unwrap().0).await.unwrap();
    let mut connection = h2::server::handshake(stream).await.unwrap();
    let mut status = http::HeaderMap::new();
    for (name, value) in [("grpc-status", "14"), ("grpc-status-details-bin", "!!!")] {
        status.insert(name, value.parse().unwrap());
    }
    while let Some(Ok((_, mut respond))) = connection.accept().await {
        let mut response = http::Response::new(());
        if in_trailers {
            let mut body = respond.send_response(response, false).unwrap();
            body.send_trailers(status.clone()).unwrap();
        } else {
            *response.headers_mut() = status.clone();
            respond.send_response(response, true).unwrap();
        }
    }
}

#[tokio::test]
async fn an_answer_with_malformed_status_details_is_an_error_and_no_panic() {
    let network = Network::new(&["provider"]);
    for in_trailers in [false, true] {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        tokio::spawn(answer_with_bad_details(
            listener,
            network.server("provider").into(),
            in_trailers,
        ));
        let target = Target::new(&address, network.client("provider", "client", "reader")).unwrap();
        let mut stub = wire::ledger_client::LedgerClient::new(connect(&target).await.unwrap());
        let status = stub.status(wire::StatusRequest::default()).await.unwrap_err();
        assert_eq!(status.code(), tonic::Code::Unavailable);
    }
}

/// Starts `calls` calls of the developer. Each blocks a server thread until `is_stuck` is cleared.
async fn occupy_threads(peer: &TestPeer, tls: &Arc<ClientConfig>, calls: usize) {
    peer.behaviour.is_stuck.store(true, Ordering::SeqCst);
    for _ in 0..calls {
        let stuck = LedgerClient::new(vec![peer.address()], tls, options()).unwrap();
        tokio::spawn(async move { stuck.status().await });
    }
    while peer.behaviour.calls.load(Ordering::SeqCst) == 0 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    // The other calls are on their way.
    tokio::time::sleep(Duration::from_millis(500)).await;
}

#[tokio::test]
async fn an_actor_that_occupies_its_threads_delays_no_other_actor() {
    let network = Network::new(&["provider", "developer"]);
    let peer = TestPeer::start(&network, "provider");
    let tls = network.client("developer", "client", "mallory");
    occupy_threads(&peer, &tls, 16).await;
    let answer = client(&network, &[&peer]).status().await;
    peer.behaviour.is_stuck.store(false, Ordering::SeqCst);
    answer.unwrap();
}
