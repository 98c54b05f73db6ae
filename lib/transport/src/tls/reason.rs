//! Explains TLS failures to the user, with advice.

use std::io;
use tokio_rustls::rustls::{AlertDescription, CertificateError, Error};

/// The kind of a TLS failure, one word out of a fixed set.
pub(crate) fn tls_kind(error: &io::Error) -> &'static str {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<Error>());
    match inner {
        Some(Error::AlertReceived(_)) => "alert",
        Some(Error::InvalidCertificate(_)) => "certificate",
        Some(Error::NoCertificatesPresented) => "no-certificate",
        Some(Error::InvalidMessage(_)) => "no-tls",
        Some(Error::PeerIncompatible(_)) => "tls-version",
        Some(_) => "tls",
        None => "connection",
    }
}

/// Why a TLS connection failed, on either side of it.
pub(crate) fn tls_reason(error: &io::Error) -> String {
    let inner = error.get_ref().and_then(|inner| inner.downcast_ref::<Error>());
    match inner {
        Some(Error::AlertReceived(alert)) => alert_reason(*alert),
        Some(Error::InvalidCertificate(why)) => certificate_reason(why),
        Some(Error::NoCertificatesPresented) => {
            "the other side shows no certificate: every caller needs one, \
             issued by its actor's authority"
                .to_owned()
        }
        Some(Error::InvalidMessage(_)) => {
            format!("the other side does not speak TLS ({error}): check that the port is a peer's")
        }
        Some(Error::PeerIncompatible(_)) => {
            format!("the other side cannot agree on TLS 1.3 ({error}): use a client that can")
        }
        Some(other) => format!("TLS failed: {other}: see the log of the other side"),
        None => io_reason(error),
    }
}

fn io_reason(error: &io::Error) -> String {
    match error.kind() {
        io::ErrorKind::UnexpectedEof => {
            "the other side closed the connection during TLS: see its log for why".to_owned()
        }
        io::ErrorKind::ConnectionReset | io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionAborted => {
            format!("the connection was cut ({error}): the peer stopped or the network failed; try again")
        }
        _ => format!("{error}: check the network between, try again"),
    }
}

/// Returns why the other side refused our certificate, or `None` if the error is not such a refusal.
pub(crate) fn certificate_refusal(error: &io::Error) -> Option<&'static str> {
    match error.get_ref()?.downcast_ref()? {
        Error::AlertReceived(alert) => refusal_reason(*alert),
        _ => None,
    }
}

/// Explains a TLS alert received from the other side.
fn alert_reason(alert: AlertDescription) -> String {
    let why = refusal_reason(alert).unwrap_or(match alert {
        AlertDescription::ProtocolVersion => "it does not speak TLS 1.3: check that the port is a peer's",
        _ => "it ended TLS: its log says why",
    });
    format!("{why} (alert {alert:?})")
}

fn refusal_reason(alert: AlertDescription) -> Option<&'static str> {
    Some(match alert {
        AlertDescription::CertificateRequired => {
            "it demands a certificate: use an identity that the actor's authority issued"
        }
        AlertDescription::CertificateExpired => {
            "our certificate is reported as expired or not valid yet: get a new one from the actor's authority; \
             if it is new, compare the clocks of both machines"
        }
        AlertDescription::CertificateRevoked => {
            "our key is reported as revoked: get a new one (docs/how-to/revoke.md)"
        }
        AlertDescription::UnknownCA => {
            "the authority of our certificate is not known there: use an identity of this network"
        }
        AlertDescription::BadCertificate
        | AlertDescription::CertificateUnknown
        | AlertDescription::UnsupportedCertificate
        | AlertDescription::DecryptError
        | AlertDescription::AccessDenied => {
            "our certificate is not accepted: use an identity of this network; the log of the other side says what is wrong"
        }
        _ => return None,
    })
}

/// Explains why this side rejects the other side's certificate.
fn certificate_reason(why: &CertificateError) -> String {
    match why {
        CertificateError::Expired | CertificateError::ExpiredContext { .. } => {
            "its certificate is expired: it needs a new one; if not, this machine's clock is wrong".to_owned()
        }
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "its certificate is not valid yet: compare the clocks of both machines".to_owned()
        }
        CertificateError::Revoked => "its key is revoked: it needs a certificate with a new key".to_owned(),
        // A bad signature means that an authority with the issuer's name exists, but has another key. That
        // happens after a network was recreated.
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "no authority of this network issued its certificate: check that both sides are of the same network"
                .to_owned()
        }
        CertificateError::Other(inner) => format!("its certificate is refused: {inner}"),
        other => format!("its certificate is refused ({other}): it needs a valid certificate for its role in this network"),
    }
}
