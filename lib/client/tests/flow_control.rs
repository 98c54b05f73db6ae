//! Bytes that wait below gRPC belong to a call, on both sides, however the other side uses HTTP/2.

use crate::support::raw::frames::*;
use crate::support::raw::{self, call, framed, open};
use crate::support::{Network, TestPeer, client};
use bytes::Bytes;
use e2l_transport::wire::ledger_client::LedgerClient;
use e2l_transport::{Channel, Target, connect_lazy, wire};
use futures::future::select_all;
use h2::client::{Builder, ResponseFuture, SendRequest};
use h2::server::SendResponse;
use h2::{Reason, RecvStream};
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::server::TlsStream;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns when the server has seen all that was sent on this connection before. A stream does not wait for a
/// turn.
async fn settle(sender: &mut SendRequest<Bytes>) {
    let events = call(sender, "Events", &wire::EventsRequest::default()).await;
    events.await.unwrap();
}

/// Whether the call was refused with `BUSY` before any answer.
async fn is_busy(response: ResponseFuture) -> bool {
    let response = response.await.unwrap();
    response
        .headers()
        .get("grpc-status")
        .is_some_and(|code| code == "8")
}

#[tokio::test]
async fn an_answer_that_waits_for_a_window_keeps_its_place() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let tls = network.client("provider", "client", "stingy");
    let mut sender = raw::connect(&peer, tls, Builder::new().initial_window_size(1)).await;
    let mut answers = Vec::new();
    for _ in 0..100 {
        answers.push(
            call(
                &mut sender,
                "GetBlock",
                &wire::GetBlockRequest { height: 1 << 20 },
            )
            .await,
        );
    }
    // Each exchange makes the server flush its socket.
    for _ in 0..20 {
        settle(&mut sender).await;
    }
    assert_eq!(peer.behaviour.calls.load(Ordering::SeqCst), 16);
    client(&network, &[&peer]).status().await.unwrap();
}

#[tokio::test]
async fn an_error_repeats_only_the_beginning_of_a_long_question() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let target = Target::new(
        &peer.socket.to_string(),
        network.client("provider", "client", "wordy"),
    )
    .unwrap();
    let mut client = LedgerClient::new(connect_lazy(&target));
    // More calls than a member has places, so each must give its place back.
    for _ in 0..20 {
        let query = wire::QueryRequest {
            function: "ü\u{1}".repeat(100_000),
            ..Default::default()
        };
        let status = timeout(TIMEOUT, client.query(query)).await.unwrap().unwrap_err();
        assert_eq!(status.code(), tonic::Code::NotFound);
        assert!(status.message().starts_with("no function `ü\u{1}ü"));
        assert_eq!(status.message().chars().count(), 1000);
    }
}

#[tokio::test]
async fn only_so_many_calls_of_a_member_wait() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let tls = network.client("provider", "client", "hoarder");
    let mut begun = Vec::new();
    for _ in 0..3 {
        let mut sender = raw::connect(&peer, tls.clone(), &Builder::new()).await;
        for _ in 0..100 {
            begun.push(open(&mut sender, "Status").await);
        }
    }
    let (responses, _questions): (Vec<_>, Vec<_>) = begun.into_iter().unzip();
    let first = select_all(responses.into_iter().map(|response| Box::pin(is_busy(response))));
    assert!(timeout(TIMEOUT, first).await.expect("a refusal").0);
    client(&network, &[&peer]).status().await.unwrap();
}

#[tokio::test]
async fn what_is_sent_to_calls_that_wait_counts_against_the_quota() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let tls = network.client("provider", "peer", "made-up");
    let mut sender = raw::connect(&peer, tls.clone(), &Builder::new()).await;
    let mut begun = Vec::new();
    for number in 0..16 + 18 {
        let (response, mut question) = open(&mut sender, "Status").await;
        match number < 16 {
            true => settle(&mut sender).await,
            false => question.send_data(vec![0; 4 << 20].into(), false).unwrap(),
        }
        begun.push((response, question));
    }
    // A member has 80 MiB. When 72 of them wait, a message of 10 MiB finds no room.
    let mut other = raw::connect(&peer, tls, &Builder::new()).await;
    let refused = async {
        loop {
            let (response, mut question) = open(&mut other, "Submit").await;
            question
                .send_data(Bytes::from_static(&[0, 0, 0xa0, 0, 0]), true)
                .unwrap();
            let trailers = response.await.unwrap().into_body().trailers().await;
            if trailers.unwrap().unwrap()["grpc-status"] == "8" {
                return;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    };
    timeout(TIMEOUT, refused).await.expect("the waiting bytes count");
}

#[tokio::test]
async fn calls_that_wait_do_not_take_the_window_of_those_that_are_served() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let mut sender = raw::connect(
        &peer,
        network.client("provider", "client", "eager"),
        &Builder::new(),
    )
    .await;
    let query = framed(&wire::QueryRequest {
        function: "who".to_owned(),
        argument: vec![7; 500_000].into(),
        ..Default::default()
    });
    let mut calls = Vec::new();
    for _ in 0..24 {
        calls.push(open(&mut sender, "Query").await);
        settle(&mut sender).await;
    }
    // The last ones wait for their turn, and send first.
    for (_, question) in calls.iter_mut().rev() {
        question.send_data(query.clone(), true).unwrap();
        settle(&mut sender).await;
    }
    for (response, _) in calls {
        assert!(!timeout(TIMEOUT, is_busy(response)).await.expect("an answer"));
    }
}

#[tokio::test]
async fn streams_that_are_reset_while_they_wait_for_a_window_end_their_connection() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let tls = network.client("provider", "client", "fickle");
    let mut sender = raw::connect(&peer, tls, Builder::new().initial_window_size(1 << 20)).await;
    // This answer is never read, so it keeps the connection's window.
    let unread = call(
        &mut sender,
        "GetBlock",
        &wire::GetBlockRequest { height: 1 << 20 },
    )
    .await;
    let _unread = unread.await.unwrap();
    for _ in 0..2000 {
        let (response, mut question) = open(&mut sender, "GetBlock").await;
        question
            .send_data(framed(&wire::GetBlockRequest { height: 9 }), true)
            .unwrap();
        if response.await.is_err() {
            return;
        }
    }
    panic!("the server keeps 2,000 streams that nobody waits for");
}

#[tokio::test]
async fn the_fields_of_a_decoded_message_count_while_it_waits_for_the_end_of_its_stream() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let mut sender = raw::connect(
        &peer,
        network.client("provider", "client", "lister"),
        &Builder::new(),
    )
    .await;
    // Half a megabyte on the wire, and eight in memory.
    let lists = framed(&wire::GetLogPageRequest {
        more_logs: vec![Bytes::new(); 250_000],
        ..Default::default()
    });
    let mut begun = Vec::new();
    for _ in 0..16 {
        let (response, mut question) = open(&mut sender, "GetLogPage").await;
        question.send_data(lists.clone(), false).unwrap();
        begun.push((Box::pin(is_busy(response)), question));
    }
    let (answers, _questions): (Vec<_>, Vec<_>) = begun.into_iter().unzip();
    assert!(timeout(TIMEOUT, select_all(answers)).await.expect("a refusal").0);
}

/// Bytes that the system keeps unsent on the connection between two local ports.
fn unsent(from: u16, to: u16) -> u64 {
    let (from, to) = (format!(":{from:04X}"), format!(":{to:04X}"));
    let sockets = std::fs::read_to_string("/proc/net/tcp").unwrap();
    let mut rows = sockets
        .lines()
        .map(|line| line.split_whitespace().collect::<Vec<_>>());
    let row = rows.find(|row| row[1].ends_with(&from) && row[2].ends_with(&to));
    row.map_or(0, |row| u64::from_str_radix(&row[4][..8], 16).unwrap())
}

#[tokio::test]
async fn a_closed_connection_leaves_no_unsent_bytes_in_the_system() {
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let tcp = std::net::TcpStream::connect(peer.socket).unwrap();
    tcp.set_nonblocking(true).unwrap();
    let copy = TcpStream::from_std(tcp.try_clone().unwrap()).unwrap();
    let tls = raw::secure(copy, network.client("provider", "client", "deaf")).await;
    let mut settings = Builder::new();
    settings
        .initial_window_size(1 << 20)
        .initial_connection_window_size(1 << 20);
    let (mut sender, mut connection) = settings.handshake(tls).await.unwrap();
    let _answer = call(
        &mut sender,
        "GetBlock",
        &wire::GetBlockRequest { height: 900_000 },
    )
    .await;
    // The connection runs for one turn, which sends the question. Then it reads nothing more.
    assert!(futures::poll!(&mut connection).is_pending());
    let until = async |has_unsent: bool| {
        while (unsent(peer.socket.port(), tcp.local_addr().unwrap().port()) > 0) != has_unsent {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(TIMEOUT, until(true)).await.expect("the answer waits");
    tcp.shutdown(std::net::Shutdown::Write).unwrap();
    // A server that cannot write its last bytes gives up after 70 s.
    timeout(3 * TIMEOUT, until(false))
        .await
        .expect("the answer is discarded");
}

#[tokio::test]
async fn streams_that_h2_refuses_itself_do_not_pile_up_behind_a_full_socket() {
    const WINDOW: [u8; 4] = (1_u32 << 30).to_be_bytes();
    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let tcp = TcpStream::connect(peer.socket).await.unwrap();
    let port = tcp.local_addr().unwrap().port();
    let mut tls = raw::secure(tcp, network.client("provider", "client", "deaf")).await;
    let mut first = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".to_vec();
    first.extend(frame(SETTINGS, 0, 0, &[&[0, 4], &WINDOW[..]].concat()));
    first.extend(frame(WINDOW_UPDATE, 0, 0, &WINDOW));
    tls.write_all(&first).await.unwrap();
    tls.read_u8().await.unwrap();
    tls.write_all(&frame(SETTINGS, ACK, 0, &[])).await.unwrap();
    // Answers of 32 MB in all, which nobody reads.
    let head = b"\x20\x83\x86\x04\x20/event2ledger.v1.Ledger/GetBlock";
    let question = framed(&wire::GetBlockRequest { height: 2 << 20 });
    for stream in (1..32).step_by(2) {
        let call = [
            frame(HEADERS, END_HEADERS, stream, head),
            frame(DATA, END_STREAM, stream, &question),
        ];
        tls.write_all(&call.concat()).await.unwrap();
    }
    while unsent(peer.socket.port(), port) == 0 {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    // Each of these heads is too long, so `h2` queues an answer itself. The reset frees the stream's place,
    // and the answer stays.
    let flood = async {
        for stream in (33..2_000_000).step_by(2) {
            let too_long = frame(HEADERS, END_STREAM | END_HEADERS, stream, &[0x90; 70]);
            let reset = frame(RST_STREAM, 0, stream, &[0, 0, 0, 8]);
            tls.write_all(&[too_long, reset].concat()).await?;
        }
        std::io::Result::Ok(())
    };
    let sent = timeout(TIMEOUT, flood).await.expect("the server hangs up");
    assert!(sent.is_err(), "the server has taken a million streams");
}

type ServerConnection = h2::server::Connection<TlsStream<TcpStream>, Bytes>;

/// A server whose connections the test drives itself.
struct BareServer {
    listener: TcpListener,
    tls: TlsAcceptor,
}

impl BareServer {
    /// Starts it, and makes a client of it.
    async fn start() -> (Self, LedgerClient<Channel>) {
        let network = Network::new(&["provider"]);
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let target = Target::new(&address, network.client("provider", "peer", "leader")).unwrap();
        let tls = network.server("provider").into();
        // The target waits a minute for a silent server, which is longer than these tests do.
        let client = LedgerClient::new(connect_lazy(&target.for_large_messages()));
        (Self { listener, tls }, client)
    }

    async fn accept(&self) -> ServerConnection {
        let tcp = self.listener.accept().await.unwrap().0;
        h2::server::handshake(self.tls.accept(tcp).await.unwrap())
            .await
            .unwrap()
    }
}

/// Makes a call with a question of 1 MiB, which is more than the server's window. The task's result keeps the
/// channel open.
fn ask_much(mut client: LedgerClient<Channel>) -> tokio::task::JoinHandle<LedgerClient<Channel>> {
    tokio::spawn(async move {
        let query = wire::QueryRequest {
            argument: vec![7; 1 << 20].into(),
            ..Default::default()
        };
        client.query(query).await.unwrap_err();
        client
    })
}

/// Fails the next call when the beginning of its question has come. Returns the unread question, whose stream
/// stays open.
async fn answer_early(connection: &mut ServerConnection) -> (RecvStream, SendResponse<Bytes>) {
    let (request, mut respond) = connection.accept().await.unwrap().unwrap();
    let mut question = request.into_body();
    tokio::select! {
        _ = question.data() => {}
        _ = connection.accept() => panic!("only one call is made"),
    }
    let failure = http::Response::builder().header("grpc-status", "14");
    respond.send_response(failure.body(()).unwrap(), true).unwrap();
    (question, respond)
}

#[tokio::test]
async fn a_question_that_was_answered_before_it_was_read_is_discarded() {
    let (server, client) = BareServer::start().await;
    let _client = ask_much(client);
    let mut connection = server.accept().await;
    let (mut question, _respond) = answer_early(&mut connection).await;
    tokio::spawn(async move { connection.accept().await.is_none() });
    let end = async {
        loop {
            if let Err(error) = question.data().await.expect("the question is too long to end") {
                return error.reason();
            }
        }
    };
    assert_eq!(
        timeout(TIMEOUT, end).await.expect("a reset"),
        Some(Reason::CANCEL)
    );
}

#[tokio::test]
async fn a_second_message_fails_a_call_that_has_only_one() {
    let two_empty = || Bytes::from_static(&[0; 10]);
    let (server, mut client) = BareServer::start().await;
    tokio::spawn(async move {
        let mut connection = server.accept().await;
        let (_question, mut respond) = connection.accept().await.unwrap().unwrap();
        let mut answer = respond.send_response(http::Response::new(()), false).unwrap();
        answer.send_data(two_empty(), false).unwrap();
        connection.accept().await;
    });
    let answer = timeout(TIMEOUT, client.status(wire::StatusRequest {})).await;
    assert!(answer.unwrap().unwrap_err().message().contains("second message"));

    let network = Network::new(&["provider"]);
    let peer = TestPeer::start(&network, "provider");
    let mut sender = raw::connect(
        &peer,
        network.client("provider", "client", "twice"),
        &Builder::new(),
    )
    .await;
    let (response, mut question) = open(&mut sender, "Status").await;
    question.send_data(two_empty(), false).unwrap();
    let response = timeout(TIMEOUT, response).await.unwrap().unwrap();
    assert_eq!(response.headers()["grpc-status"], "13");
}

#[tokio::test]
async fn a_connection_that_was_told_to_go_away_does_not_stay_for_an_unread_question() {
    let (server, client) = BareServer::start().await;
    let asking = ask_much(client);
    let mut connection = server.accept().await;
    let _unread = answer_early(&mut connection).await;
    connection.graceful_shutdown();
    let closed = tokio::spawn(async move { while let Some(Ok(_)) = connection.accept().await {} });
    let client = asking.await.unwrap();
    timeout(TIMEOUT, closed)
        .await
        .expect("the client hangs up")
        .unwrap();
    // The channel connects again.
    let _client = ask_much(client);
    let another = timeout(TIMEOUT, server.accept()).await;
    assert!(another.is_ok(), "no other connection");
}

#[tokio::test]
async fn a_server_that_sends_informational_headers_is_hung_up_on() {
    let (server, mut client) = BareServer::start().await;
    let asking = tokio::spawn(async move { (client.status(wire::StatusRequest {}).await, client) });
    let mut connection = server.accept().await;
    let (_question, mut respond) = connection.accept().await.unwrap().unwrap();
    let hint = http::Response::builder().status(103).body(()).unwrap();
    respond.send_informational(hint).unwrap();
    let closed = async { while let Some(Ok(_)) = connection.accept().await {} };
    timeout(TIMEOUT, closed).await.expect("the client hangs up");
    let failure = asking.await.unwrap().0.unwrap_err();
    assert!(failure.message().contains("other than 200"), "{failure}");
}
