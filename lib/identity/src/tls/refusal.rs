//! Why the other side's certificate is refused.

use e2l_ledger::{Certificate, CertificateError};
use jiff::Timestamp;
use rustls::{CertificateError as TlsCertificateError, OtherError};
use std::fmt;
use std::sync::Arc;

/// Maximum length, in characters, of error text that may quote an untrusted certificate.
const MAX_QUOTED: usize = 300;

/// The reason for a refusal, which determines the TLS alert and the suggested remedy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Malformed,
    Expired,
    NotYetValid,
    Revoked,
    Foreign,
    Unexpected,
}

/// A certificate that was refused in a TLS handshake. Displays its member, the reason and a remedy.
#[derive(Debug, Clone)]
pub struct CertificateRefused {
    kind: Kind,
    who: String,
    why: String,
}

impl fmt::Display for CertificateRefused {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}; {}", self.who, self.why, self.remedy())
    }
}

impl std::error::Error for CertificateRefused {}

impl CertificateRefused {
    /// Refuses bytes that are not a member's certificate. An attacker controls them, so the text is truncated
    /// and control characters are replaced.
    pub(crate) fn malformed(error: &CertificateError) -> Self {
        let why = error.to_string();
        let why = why.chars().take(MAX_QUOTED);
        Self {
            kind: Kind::Malformed,
            who: "a malformed member certificate".to_owned(),
            why: why
                .map(|char| if char.is_control() { '?' } else { char })
                .collect(),
        }
    }

    /// Refuses a certificate that the configuration does not trust at `now` (seconds since the Unix epoch).
    pub(crate) fn untrusted(certificate: &Certificate, error: &CertificateError, now: i64) -> Self {
        let (kind, why) = match error {
            CertificateError::Revoked { .. } => (Kind::Revoked, "its key is revoked".to_owned()),
            CertificateError::NotTrusted { .. } if certificate.not_after() < now => {
                let why = format!("its certificate expired at {}", moment(certificate.not_after()));
                (Kind::Expired, why)
            }
            CertificateError::NotTrusted { .. } if certificate.not_before() > now => {
                let since = moment(certificate.not_before());
                (
                    Kind::NotYetValid,
                    format!("its certificate is not valid before {since}"),
                )
            }
            other => (Kind::Foreign, other.to_string()),
        };
        Self {
            kind,
            who: certificate.member().to_string(),
            why,
        }
    }

    /// Refuses a valid certificate that does not belong to the expected member.
    pub(crate) fn unexpected(certificate: &Certificate, expected: &str) -> Self {
        Self {
            kind: Kind::Unexpected,
            who: certificate.member().to_string(),
            why: format!("it answers where {expected} was expected"),
        }
    }

    /// Returns the reason as one word from a fixed set, for logs and their rate limit.
    pub(crate) fn reason(&self) -> &'static str {
        match self.kind {
            Kind::Malformed => "malformed",
            Kind::Expired => "expired",
            Kind::NotYetValid => "not-yet-valid",
            Kind::Revoked => "revoked",
            Kind::Foreign => "foreign",
            Kind::Unexpected => "unexpected",
        }
    }

    fn remedy(&self) -> &'static str {
        match self.kind {
            Kind::Malformed => "use one that the actor's authority issued, as `e2l network cert issue` does",
            Kind::Expired => "it needs a new one; if it has one, compare the clocks of both machines",
            Kind::NotYetValid => "compare the clocks of both machines",
            Kind::Revoked => "it needs a certificate with a new key from its actor's authority",
            Kind::Foreign => "check that both sides are of the same network, with the same genesis",
            Kind::Unexpected => "correct the address, or find out who took it",
        }
    }

    /// Returns the TLS alert that tells the other side the kind of problem.
    pub(crate) fn alert(&self) -> TlsCertificateError {
        match self.kind {
            Kind::Malformed => TlsCertificateError::BadEncoding,
            Kind::Expired => TlsCertificateError::Expired,
            Kind::NotYetValid => TlsCertificateError::NotValidYet,
            Kind::Revoked => TlsCertificateError::Revoked,
            Kind::Foreign => TlsCertificateError::UnknownIssuer,
            Kind::Unexpected => TlsCertificateError::NotValidForName,
        }
    }

    /// Returns a TLS error that carries the full text to the local caller. The other side learns only that
    /// its certificate is refused.
    pub(crate) fn in_full(self) -> TlsCertificateError {
        TlsCertificateError::Other(OtherError(Arc::new(self)))
    }
}

fn moment(seconds: i64) -> String {
    Timestamp::from_second(seconds)
        .map_or_else(|_| format!("{seconds} s after 1970"), |moment| moment.to_string())
}
