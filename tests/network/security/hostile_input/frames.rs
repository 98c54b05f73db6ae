//! HTTP/2 frames that are small themselves, and would keep a large read buffer alive.

use super::caller::tls;
use super::fixture::{Target, valid};
use super::greed::USUAL;
use e2l_ledger::Role;
use tokio::io::{AsyncReadExt, AsyncWriteExt, WriteHalf};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;

const DATA: u8 = 0x0;
const HEADERS: u8 = 0x1;
const SETTINGS: u8 = 0x4;
/// HTTP/2 ignores frames of a type that it does not know.
const UNKNOWN: u8 = 0x77;
const ACK: u8 = 0x1;
const END_HEADERS: u8 = 0x4;

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

/// The headers of a `Status` call, in HPACK. `first` goes before them.
fn status_call(stream: u32, first: &[u8]) -> Vec<u8> {
    let path = b"/event2ledger.v1.Ledger/Status";
    let length = u8::try_from(path.len()).unwrap();
    frame(
        HEADERS,
        END_HEADERS,
        stream,
        &[first, &[0x83, 0x86, 0x04, length], path].concat(),
    )
}

/// A reader's connection to the user's peer, with the settings exchanged. The task ends when the peer hangs up.
async fn connect(fixture: &Target) -> (WriteHalf<TlsStream<TcpStream>>, tokio::task::JoinHandle<()>) {
    let reader = fixture.issue("developer", Role::Client, "framer", valid());
    let (address, config) = (fixture.members.address("user"), fixture.members.tls(&reader));
    let mut stream = tls(&address.unwrap(), config.unwrap()).await.unwrap();
    stream
        .write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        .await
        .unwrap();
    stream.write_all(&frame(SETTINGS, 0, 0, &[])).await.unwrap();
    stream.read_u8().await.unwrap();
    stream.write_all(&frame(SETTINGS, ACK, 0, &[])).await.unwrap();
    let (mut from_peer, to_peer) = tokio::io::split(stream);
    let reading = async move { drop(tokio::io::copy(&mut from_peer, &mut tokio::io::sink()).await) };
    (to_peer, tokio::spawn(reading))
}

#[tokio::test(flavor = "multi_thread")]
async fn small_frames_between_ignored_ones_keep_no_read_buffers() {
    let mut fixture = Target::start().await;
    let before = fixture.network.peer_memory("user");
    let ignored = frame(UNKNOWN, 0, 0, &[0; 16_000]);
    let mut open = Vec::new();
    for _ in 0..6 {
        let (mut peer, reading) = connect(&fixture).await;
        // The member's first 16 calls are served and never get their question. All others wait.
        for stream in (1..=35).step_by(2) {
            peer.write_all(&status_call(stream, &[0x20])).await.unwrap();
        }
        for stream in [33, 35].repeat(2000) {
            let pair = [&ignored[..], &frame(DATA, 0, stream, &[0; 256])].concat();
            peer.write_all(&pair).await.unwrap();
        }
        assert!(!reading.is_finished());
        open.push(peer);
    }
    let grown = fixture.network.peer_memory("user").saturating_sub(before);
    assert!(grown < USUAL, "{} MB for 6 MB of data", grown >> 20);
    fixture.goes_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_caller_that_keeps_its_header_table_is_hung_up_on() {
    let fixture = Target::start().await;
    let (mut peer, reading) = connect(&fixture).await;
    peer.write_all(&status_call(1, &[])).await.unwrap();
    // Silence would end the connection too, but only after 70 s.
    let closed = tokio::time::timeout(std::time::Duration::from_secs(30), reading);
    closed.await.expect("the peer hangs up").unwrap();
}
