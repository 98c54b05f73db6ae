//! RFC 3161 time stamps: an authority signs that it has seen a message's hash at a certain time.
//!
//! ```text
//! request(message) ─► authority ─► token_of(response) ─► Token::verify(message) ─► Token::check_chain(Roots)
//! ```
//!
//! Nothing here uses a clock or a network. Certificates are judged at the token's own time, so a verdict never changes.
//!
//! ```
//! let refusal = e2l_timestamp::token_of(b"<html>").unwrap_err();
//! assert!(refusal.to_string().starts_with("it is malformed"));
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used))]

mod algorithms;
mod protocol;
mod roots;
mod token;

pub use protocol::{request, token_of};
pub use roots::Roots;
pub use token::Token;

/// Why a time stamp does not count.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// It is no response, token or certificate.
    #[error("it is malformed: {0}")]
    Malformed(String),
    /// The authority has answered with this status, and no token.
    #[error("the authority refuses, with status {0}")]
    Refused(u8),
    /// The token is for another message.
    #[error("it is for other data")]
    OtherMessage,
    /// No certificate in the token fits its signature and is made for time stamps.
    #[error("no certificate for time stamps has signed it")]
    Unsigned,
    /// The certificate of this authority does not lead to a root at the token's time.
    #[error("its authority, {0}, is not certified by a trusted root at that time")]
    Untrusted(String),
}

impl From<der::Error> for Error {
    fn from(error: der::Error) -> Self {
        Self::Malformed(error.to_string())
    }
}
