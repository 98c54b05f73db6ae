//! HTTP requests to a container engine, each on its own connection.
//!
//! They use hyper directly, because bollard buffers a whole response, and a container's owner can make a
//! response arbitrarily large.

use super::bounded_json::BoundedJson;
use super::endpoint::{Endpoint, TIMEOUT};
use super::error::{EngineError, Fault};
use bytes::{Bytes, BytesMut};
use http_body_util::{BodyExt, Empty};
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::HOST;
use hyper::{Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::de::DeserializeOwned;
use std::io;
use tokio::time::timeout;

/// Longest buffered response after trimming, in bytes.
const MAX_ANSWER: usize = 64 << 20;
/// Longest error message, bytes.
const MAX_MESSAGE: usize = 4096;

/// Sends a `GET` request, and parses the trimmed response as JSON.
///
/// # Errors
/// The request fails or is refused, or the response is too long or not the expected JSON.
pub async fn json<T: DeserializeOwned>(endpoint: &Endpoint, path: &str) -> Result<T, EngineError> {
    trimmed_json(endpoint, path, BoundedJson::default()).await
}

/// Like [`json`], but `kept` chooses which parts of the response are kept.
///
/// # Errors
/// As for [`json`].
pub async fn trimmed_json<T: DeserializeOwned>(
    endpoint: &Endpoint,
    path: &str,
    kept: BoundedJson,
) -> Result<T, EngineError> {
    Ok(answer(endpoint, path, kept).await?.0)
}

/// Like [`trimmed_json`], but also returns whether Podman has answered.
///
/// # Errors
/// As for [`json`].
pub async fn answer<T: DeserializeOwned>(
    endpoint: &Endpoint,
    path: &str,
    kept: BoundedJson,
) -> Result<(T, bool), EngineError> {
    let read = async {
        let response = within(get(endpoint, path)).await?;
        let is_podman = is_from_podman(&response);
        Ok((
            serde_json::from_slice(&text(response.into_body(), kept).await?)?,
            is_podman,
        ))
    };
    read.await.map_err(|fault: Fault| fault.of(path))
}

/// Returns whether a response is Podman's.
pub fn is_from_podman(response: &Response<Incoming>) -> bool {
    response.headers().contains_key("Libpod-API-Version")
}

async fn text(mut body: Incoming, mut text: BoundedJson) -> Result<BytesMut, Fault> {
    while let Some(data) = within(next(&mut body)).await? {
        text.push(&data);
        if text.len() > MAX_ANSWER {
            return Err(Fault::TooLong);
        }
    }
    Ok(text.take())
}

/// Sends a `GET` request, and returns the streaming body. There is no timeout.
///
/// # Errors
/// The connection fails, or the status is not 200.
pub async fn open(endpoint: &Endpoint, path: &str) -> Result<Incoming, Fault> {
    get(endpoint, path).await.map(Response::into_body)
}

/// Like [`open`], but also returns the response's headers.
///
/// # Errors
/// As for [`open`].
pub async fn get(endpoint: &Endpoint, path: &str) -> Result<Response<Incoming>, Fault> {
    let (stream, host) = endpoint.connect().await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // This task ends with the response's body. Connection errors show up when the body is read.
    tokio::spawn(connection);
    let request = Request::get(path).header(HOST, host);
    let request = request.body(Empty::<Bytes>::new()).map_err(io::Error::other)?;
    let answer = sender.send_request(request).await?;
    match answer.status() {
        StatusCode::OK => Ok(answer),
        _ => Err(refusal(answer).await),
    }
}

/// Returns the next piece of a body, or `None` at its end.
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

/// Awaits a request for at most [`TIMEOUT`].
///
/// # Errors
/// The request fails or times out.
pub async fn within<T>(asked: impl Future<Output = Result<T, Fault>>) -> Result<T, Fault> {
    timeout(TIMEOUT, asked)
        .await
        .unwrap_or(Err(Fault::Silent(TIMEOUT)))
}

async fn refusal(mut answer: Response<Incoming>) -> Fault {
    let body = within(next(answer.body_mut())).await.ok().flatten();
    refused(answer.status(), &body.unwrap_or_default())
}

/// Builds the error for a status other than 200, with the beginning of the response's body.
pub fn refused(status: StatusCode, said: &[u8]) -> Fault {
    let said = &said[..said.len().min(MAX_MESSAGE)];
    Fault::Status {
        status,
        message: String::from_utf8_lossy(said).trim().to_owned(),
    }
}
