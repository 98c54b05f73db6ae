//! Asks an RFC 3161 authority for a time stamp.

use crate::http_client::{http_client, with_causes};
use axum::http::{Request, Uri};
use e2l_billing::STAMP_DRIFT;
use e2l_reader::rfc3339;
use e2l_timestamp::{Error as TokenError, Token, request, token_of};
use http_body_util::{BodyExt, Full, Limited};
use std::error::Error;
use std::fmt;
use std::str::FromStr;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(20);
/// The largest response, in bytes. A usual one has 6,000.
const MAX_RESPONSE: usize = 64 << 10;

/// A time-stamping authority's address. Plain HTTP is safe: it gets only a hash, and signs its answer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Authority(Uri);

impl FromStr for Authority {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let uri = text.parse::<Uri>().ok().filter(|uri| {
            matches!(uri.scheme_str(), Some("http" | "https"))
                && uri.authority().is_some_and(|host| !host.as_str().contains('@'))
        });
        uri.map(Self).ok_or_else(|| {
            "an authority's address begins with http:// or https://, and has no login".to_owned()
        })
    }
}

impl fmt::Display for Authority {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl Authority {
    /// Has a new message stamped at about `now`. Returns the token's bytes, and the token, whose chain is not checked.
    ///
    /// # Errors
    /// It does not answer, or its token is false or has another time. The text begins with the address.
    pub async fn stamp(&self, message: &[u8], now: i64) -> Result<(Vec<u8>, Token), String> {
        let answer = tokio::time::timeout(TIMEOUT, self.ask(message, now)).await;
        let answer = answer.unwrap_or_else(|_| Err("it does not answer in time".into()));
        answer.map_err(|error| format!("{self}: {}", with_causes(&*error)))
    }

    async fn ask(&self, message: &[u8], now: i64) -> Result<(Vec<u8>, Token), Box<dyn Error + Send + Sync>> {
        let request = Request::post(&self.0)
            .header("content-type", "application/timestamp-query")
            .header("user-agent", "event2ledger")
            .body(Full::from(request(message)))?;
        let response = http_client()?.request(request).await?;
        if !response.status().is_success() {
            return Err(format!("it answers {}", response.status()).into());
        }
        let body = Limited::new(response.into_body(), MAX_RESPONSE).collect().await?;
        let bytes = token_of(&body.to_bytes()).map_err(|error| match error {
            TokenError::Malformed(_) => "its answer is no time stamp".to_owned(),
            error => error.to_string(),
        })?;
        let token = Token::verify(&bytes, message)?;
        match token.time_nano().abs_diff(now) <= STAMP_DRIFT.unsigned_abs() {
            true => Ok((bytes, token)),
            false => Err(format!(
                "its time, {:.19} UTC, is not this machine's",
                rfc3339(token.time_nano())
            )
            .into()),
        }
    }
}
