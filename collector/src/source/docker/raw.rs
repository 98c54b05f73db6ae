//! Requests to an engine, each on a connection of its own.

use super::endpoint::Endpoint;
use super::fault::{EngineError, Fault};
use super::trimmed::Trimmed;
use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::HOST;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use std::io;
use std::time::Duration;
use tokio::time::timeout;

/// Longest wait for an answer, or for it to go on.
pub const TIMEOUT: Duration = Duration::from_secs(30);
/// Longest answer that is read as a whole, bytes, after it was trimmed.
const MAX_ANSWER: usize = 64 << 20;
/// Longest error message, bytes.
const MAX_MESSAGE: usize = 4096;

/// What the engine answers, in JSON.
///
/// # Errors
/// It does not, refuses, or answers with something else.
pub async fn json<T: DeserializeOwned>(endpoint: &Endpoint, path: &str) -> Result<T, EngineError> {
    trimmed_json(endpoint, path, Trimmed::default()).await
}

/// Like [`json`], but `kept` chooses what is kept of the answer.
///
/// # Errors
/// As for [`json`].
pub async fn trimmed_json<T: DeserializeOwned>(
    endpoint: &Endpoint,
    path: &str,
    kept: Trimmed,
) -> Result<T, EngineError> {
    let text = text(endpoint, path, kept).await.map_err(|fault| fault.of(path))?;
    serde_json::from_slice(&text).map_err(|error| Fault::from(error).of(path))
}

async fn text(endpoint: &Endpoint, path: &str, mut text: Trimmed) -> Result<BytesMut, Fault> {
    let mut body = within(open(endpoint, path)).await?;
    while let Some(data) = within(next(&mut body)).await? {
        text.push(&data);
        if text.len() > MAX_ANSWER {
            return Err(Fault::TooLong);
        }
    }
    Ok(text.take())
}

/// The body of an answer, as it comes. The engine may take its time with the first byte.
///
/// # Errors
/// It is not there, or refuses.
pub async fn open(endpoint: &Endpoint, path: &str) -> Result<Incoming, Fault> {
    get(endpoint, path).await.map(Response::into_body)
}

/// Like [`open`], with the answer's headers.
///
/// # Errors
/// As for [`open`].
pub async fn get(endpoint: &Endpoint, path: &str) -> Result<Response<Incoming>, Fault> {
    let (stream, host) = endpoint.connect().await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // It ends with the answer's body, which says itself if it is cut short.
    tokio::spawn(connection);
    let request = Request::get(path).header(HOST, host);
    let request = request.body(Empty::<Bytes>::new()).map_err(io::Error::other)?;
    let answer = sender.send_request(request).await?;
    match answer.status() {
        StatusCode::OK => Ok(answer),
        _ => Err(refusal(answer).await),
    }
}

/// The next piece of a body.
///
/// # Errors
/// The connection breaks.
pub async fn next(body: &mut Incoming) -> Result<Option<Bytes>, Fault> {
    while let Some(frame) = body.frame().await {
        if let Ok(data) = frame?.into_data() {
            return Ok(Some(data));
        }
    }
    Ok(None)
}

/// Not longer than an engine may take.
///
/// # Errors
/// It took longer, or what was asked failed.
pub async fn within<T>(asked: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
    timeout(TIMEOUT, asked)
        .await
        .unwrap_or(Err(Fault::Silent(TIMEOUT)))
}

async fn refusal(mut answer: Response<Incoming>) -> Fault {
    let body = within(next(answer.body_mut())).await.ok().flatten();
    refused(answer.status(), &body.unwrap_or_default())
}

/// What an engine answers that refuses, with the beginning of what it says.
pub fn refused(status: StatusCode, said: &[u8]) -> Fault {
    let said = &said[..said.len().min(MAX_MESSAGE)];
    Fault::Status {
        status,
        message: String::from_utf8_lossy(said).trim().to_owned(),
    }
}
