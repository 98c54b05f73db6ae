//! Conversions between gRPC statuses, refusals and [`ClientError`].

use crate::grpc::error::ClientError;
use crate::wire;
use crate::wire::refusal::Reason;
use http::HeaderMap;
use prost::Message;
use std::error::Error;
use std::time::Duration;
use tonic::metadata::MetadataValue;
use tonic::{Code, Status};

/// Trailer that carries a [`wire::Refusal`].
const REFUSAL_KEY: &str = "e2l-refusal-bin";
/// Longer status messages are truncated, because HTTP/2 trailers have their own size limit.
const MAX_MESSAGE_CHARS: usize = 1000;
/// The retry delay for a `RESOURCE_EXHAUSTED` status that specifies no delay.
const BUSY_RETRY: Duration = Duration::from_millis(200);

/// Creates a refusal with no retry delay and no expected sequence number.
pub fn refusal(reason: Reason, message: impl Into<String>) -> wire::Refusal {
    wire::Refusal {
        reason: reason.into(),
        message: message.into(),
        retry_after_ms: 0,
        expected_sequence: 0,
    }
}

/// Returns the refusal of a read that needs the present state, by an actor's peer that has halted.
pub fn halted(actor: &str) -> wire::Refusal {
    let message = format!(
        "the peer of {actor} has halted, so its ledger may be out of date: see `e2l status peers`, and docs/how-to/recovery.md"
    );
    refusal(Reason::Unavailable, message)
}

/// Truncates a refusal's message to 1000 characters. Apply it to every refusal received, because the message
/// is later copied and logged.
pub fn shortened(mut refusal: wire::Refusal) -> wire::Refusal {
    refusal.message = refusal.message.chars().take(MAX_MESSAGE_CHARS).collect();
    refusal
}

/// Cuts the message of the status in these headers or trailers to 1000 characters, if there is one.
pub(crate) fn shorten_message(headers: &mut HeaderMap) {
    const MESSAGE: &str = "grpc-message";
    if headers
        .get(MESSAGE)
        .is_some_and(|text| text.len() > MAX_MESSAGE_CHARS)
        && let Some(status) = Status::from_header_map(headers)
    {
        let text: String = status.message().chars().take(MAX_MESSAGE_CHARS).collect();
        // tonic does the percent-encoding.
        let short = Status::new(status.code(), text).into_http::<()>();
        if let Some(text) = short.headers().get(MESSAGE) {
            headers.insert(MESSAGE, text.clone());
        }
    }
}

/// Builds the status with which a server refuses a whole call. [`status_refusal`] extracts the refusal again.
/// Messages are cut to 1000 characters.
pub fn refusal_status(refusal: &wire::Refusal) -> Status {
    let carried = shortened(refusal.clone());
    let mut status = Status::new(code(refusal.reason()), carried.message.clone());
    let value = MetadataValue::from_bytes(&carried.encode_to_vec());
    status.metadata_mut().insert_bin(REFUSAL_KEY, value);
    status
}

/// Extracts the refusal from a status, if it carries one.
pub fn status_refusal(status: &Status) -> Option<wire::Refusal> {
    let bytes = status.metadata().get_bin(REFUSAL_KEY)?.to_bytes().ok()?;
    wire::Refusal::decode(bytes).ok()
}

fn code(reason: Reason) -> Code {
    match reason {
        Reason::Unspecified => Code::Internal,
        Reason::Malformed => Code::InvalidArgument,
        Reason::Unauthentic => Code::Unauthenticated,
        Reason::Forbidden => Code::PermissionDenied,
        Reason::SequenceGap | Reason::WrongNetwork | Reason::OtherCode => Code::FailedPrecondition,
        Reason::Conflict => Code::Aborted,
        Reason::Busy => Code::ResourceExhausted,
        Reason::Unavailable => Code::Unavailable,
        Reason::Duplicate => Code::AlreadyExists,
    }
}

/// Converts a status into a client's error. `last_failure` is the connection's own last error: with TLS 1.3,
/// a refused certificate shows only there, as an alert after the handshake.
pub(crate) fn status_error(address: &str, status: &Status, last_failure: Option<String>) -> ClientError {
    if let Some(refusal) = status_refusal(status) {
        return ClientError::refused(&refusal);
    }
    let address = address.to_owned();
    // A status has an error source only if it was created locally, from a broken connection.
    if status.code() == Code::Unavailable || status.source().is_some() {
        let why = last_failure.unwrap_or_else(|| transport_reason(status));
        return ClientError::Unreachable { address, why };
    }
    let message = status.message().to_owned();
    match status.code() {
        Code::PermissionDenied | Code::Unauthenticated => ClientError::Denied { address, message },
        Code::NotFound => ClientError::NotFound { address, message },
        Code::InvalidArgument | Code::FailedPrecondition => ClientError::Invalid { address, message },
        Code::DataLoss => ClientError::Damaged {
            address,
            why: message,
        },
        Code::ResourceExhausted => ClientError::Refused {
            reason: Reason::Busy,
            message,
            retry_after: Some(BUSY_RETRY),
            expected_sequence: 0,
        },
        code => ClientError::Protocol {
            address,
            why: format!(
                "{} ({code:?})",
                if message.is_empty() {
                    "no message"
                } else {
                    &message
                }
            ),
        },
    }
}

/// Formats a status's innermost cause. The outer ones only say "transport error".
fn transport_reason(status: &Status) -> String {
    let mut innermost = status.message().to_owned();
    let mut source = status.source();
    while let Some(error) = source {
        innermost = error.to_string();
        source = error.source();
    }
    format!("{innermost}: try again, or see the peer's log")
}
