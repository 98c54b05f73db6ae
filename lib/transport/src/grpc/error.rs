//! Errors of calls to a peer, and advice on how to fix them.

use crate::wire::refusal::Reason;
use std::io;
use std::time::Duration;

/// The cap on a retry delay that a peer asks for. An honest peer never asks for more.
const LONGEST_RETRY: Duration = Duration::from_secs(10);

/// Why a call to a peer failed. It can be cloned, so that one failure can be passed to many waiters.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// An address is not `host:port`.
    #[error("`{address}` is not an address: {why}; write host:port, such as 127.0.0.1:7051")]
    Address {
        /// The invalid address.
        address: String,
        /// What is wrong with it.
        why: String,
    },
    /// No connection, or it was lost before an answer. Whether the peer acted is unknown.
    #[error("cannot reach the peer at {address}: {why}")]
    Unreachable {
        /// `host:port`.
        address: String,
        /// What happened, and what to do about it.
        why: String,
    },
    /// None of several peers answered.
    #[error("none of {tried} peers answered: {attempts}")]
    NoPeer {
        /// The number of peers that were tried.
        tried: usize,
        /// The last failure of each peer.
        attempts: String,
    },
    /// No peer answered, and most peers refuse the caller's certificate for the same reason. An earlier
    /// attempt of the call may still have succeeded.
    #[error("the peers of {actors} refuse this certificate: {why}")]
    CertificateRefused {
        /// The actors of the refusing peers, separated by commas.
        actors: String,
        /// The reason that the peers give, with advice.
        why: &'static str,
    },
    /// The peer did not answer in time.
    #[error(
        "no answer to {call} from {address} within {} s: whether it was done is unknown; send the same again \
         (nothing is stored twice)", after.as_secs_f32()
    )]
    Timeout {
        /// `host:port`.
        address: String,
        /// The name of the call.
        call: &'static str,
        /// The time waited.
        after: Duration,
    },
    /// The peer refused an envelope; nothing of it is stored.
    #[error("refused ({}): {message}; {}", reason.as_str_name(), refusal_remedy(*reason))]
    Refused {
        /// Kind of refusal.
        reason: Reason,
        /// The peer's message.
        message: String,
        /// The delay after which to resend the envelope, or `None` if the peer suggests none.
        retry_after: Option<Duration>,
        /// For `SEQUENCE_GAP`, the batch number that the peer expects next. Otherwise 0.
        expected_sequence: u64,
    },
    /// The caller is not authenticated, or its role is not allowed to make this call.
    #[error("{address} denies this: {message}; use an identity whose role may do it")]
    Denied {
        /// `host:port`.
        address: String,
        /// The peer's message.
        message: String,
    },
    /// The requested item does not exist, or is not final yet.
    #[error("{address} does not have it: {message}")]
    NotFound {
        /// `host:port`.
        address: String,
        /// The peer's message.
        message: String,
    },
    /// The peer rejects the request as invalid.
    #[error("{address} does not accept the request: {message}")]
    Invalid {
        /// `host:port`.
        address: String,
        /// The peer's message, which says what to correct.
        message: String,
    },
    /// A stream broke off. The outcome of unanswered messages is unknown.
    #[error("the stream with {address} broke off: {why}; open a new one and send what is unanswered again")]
    Disconnected {
        /// `host:port`.
        address: String,
        /// What happened.
        why: String,
    },
    /// The peer's copy of the requested data is damaged.
    #[error("the peer at {address} does not serve it: {why}")]
    Damaged {
        /// `host:port`.
        address: String,
        /// The damage found, and what the peer does about it.
        why: String,
    },
    /// An answer that this release does not understand, or a defect of the peer.
    #[error(
        "{address} violates the protocol: {why}; compare the releases of both sides, and see the peer's log"
    )]
    Protocol {
        /// `host:port`.
        address: String,
        /// What is wrong.
        why: String,
    },
}

impl ClientError {
    /// Whether the same call can succeed at another peer, or at the same one later.
    pub fn is_transient(&self) -> bool {
        match self {
            Self::Unreachable { .. }
            | Self::NoPeer { .. }
            | Self::CertificateRefused { .. }
            | Self::Timeout { .. }
            | Self::Disconnected { .. } => true,
            Self::Refused { reason, .. } => matches!(reason, Reason::Busy | Reason::Unavailable),
            _ => false,
        }
    }

    /// Returns the retry delay that the peer asks for, capped at 10 s.
    pub fn retry_after(&self) -> Option<Duration> {
        match self {
            Self::Refused { retry_after, .. } => *retry_after,
            _ => None,
        }
    }

    /// Converts a peer's refusal into an error.
    pub fn refused(refusal: &crate::wire::Refusal) -> Self {
        Self::Refused {
            reason: refusal.reason(),
            message: refusal.message.clone(),
            retry_after: (refusal.retry_after_ms > 0)
                .then(|| Duration::from_millis(refusal.retry_after_ms).min(LONGEST_RETRY)),
            expected_sequence: refusal.expected_sequence,
        }
    }
}

/// Returns one sentence of advice on what to do about a refusal with this reason.
pub fn refusal_remedy(reason: Reason) -> &'static str {
    match reason {
        Reason::Unspecified => "see the peer's log",
        Reason::Malformed => "send the canonical encoding, within the network's limits",
        Reason::Unauthentic => {
            "sign with the key of a certificate that the actor's authority issued and that is valid now"
        }
        Reason::Forbidden => "use an identity whose role may do it",
        Reason::SequenceGap => "send the batch that follows the last one on the ledger",
        Reason::Conflict => {
            "another batch of this number is known: open a new incarnation, and find out who else signs with \
             this key"
        }
        Reason::Busy => "send the same bytes again a little later",
        Reason::Unavailable => "repeat the same call, here or at another peer",
        Reason::Duplicate => "nothing to do: the first one counts",
        Reason::WrongNetwork => "use the configuration of this network",
        Reason::OtherCode => {
            "use the approved collector component and an approved executable: see `e2l chaincode list`, \
             `e2l status collectors`"
        }
    }
}

/// Explains why a TCP connection failed, with advice.
pub(crate) fn tcp_reason(error: &io::Error) -> String {
    let remedy = match error.kind() {
        io::ErrorKind::ConnectionRefused => "nothing listens there: start the peer, or correct the address",
        io::ErrorKind::TimedOut => "check host and port, and the firewalls between",
        io::ErrorKind::HostUnreachable | io::ErrorKind::NetworkUnreachable => "check the network between",
        _ if error.raw_os_error().is_none() => "check the host's name and the resolver",
        _ => "check the network between",
    };
    format!("{error}: {remedy}")
}
