//! gRPC calls on bare HTTP/2, so that a test decides what is read and when.

use super::TestPeer;
use bytes::Bytes;
use h2::SendStream;
use h2::client::{Builder, ResponseFuture, SendRequest};
use prost::Message;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;

/// Does the TLS handshake.
pub async fn secure(tcp: TcpStream, tls: Arc<ClientConfig>) -> TlsStream<TcpStream> {
    let name = ServerName::try_from("127.0.0.1").unwrap();
    TlsConnector::from(tls).connect(name, tcp).await.unwrap()
}

/// Opens a connection with these settings.
pub async fn connect(peer: &TestPeer, tls: Arc<ClientConfig>, settings: &Builder) -> SendRequest<Bytes> {
    let tcp = TcpStream::connect(peer.socket).await.unwrap();
    let (sender, connection) = settings.handshake(secure(tcp, tls).await).await.unwrap();
    tokio::spawn(connection);
    sender
}

/// Sends the headers of a call.
pub async fn open(sender: &mut SendRequest<Bytes>, method: &str) -> (ResponseFuture, SendStream<Bytes>) {
    let request = http::Request::post(format!("https://peer/event2ledger.v1.Ledger/{method}"))
        .header("content-type", "application/grpc")
        .header("te", "trailers");
    *sender = sender.clone().ready().await.unwrap();
    sender.send_request(request.body(()).unwrap(), false).unwrap()
}

/// A message with gRPC's prefix.
pub fn framed(message: &impl Message) -> Bytes {
    let message = message.encode_to_vec();
    let length = u32::try_from(message.len()).unwrap().to_be_bytes();
    [&[0], &length[..], &message].concat().into()
}

/// Begins a call, and takes nothing of its answer.
pub async fn call(sender: &mut SendRequest<Bytes>, method: &str, message: &impl Message) -> ResponseFuture {
    let (response, mut body) = open(sender, method).await;
    body.send_data(framed(message), true).unwrap();
    response
}

/// Frames that `h2` would not send.
pub mod frames {
    pub const DATA: u8 = 0x0;
    pub const HEADERS: u8 = 0x1;
    pub const RST_STREAM: u8 = 0x3;
    pub const SETTINGS: u8 = 0x4;
    pub const WINDOW_UPDATE: u8 = 0x8;

    pub const ACK: u8 = 0x1;
    pub const END_STREAM: u8 = 0x1;
    pub const END_HEADERS: u8 = 0x4;

    pub fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
        let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
        [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
    }
}
