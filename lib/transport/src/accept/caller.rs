//! The identity of a connection's client.

use crate::grpc::quota::CallerQuotas;
use crate::grpc::status::{refusal, refusal_status};
use crate::wire::refusal::Reason;
use e2l_ledger::{Certificate, Role};
use tonic::{Request, Status};

/// The client of an accepted connection.
#[derive(Debug, Clone)]
pub(crate) struct Caller {
    /// The certificate that TLS verified in the handshake, or `None` if the server does not require one.
    pub certificate: Option<Certificate>,
    /// The quotas for this client's calls.
    pub(crate) share: CallerQuotas,
}

impl Caller {
    /// Returns the client's actor, or an empty string without a certificate.
    pub(crate) fn actor(&self) -> &str {
        self.certificate
            .as_ref()
            .map_or("", |certificate| &certificate.member().actor)
    }

    /// Returns whether the client has a peer's certificate.
    pub(crate) fn is_peer(&self) -> bool {
        let certificate = self.certificate.as_ref();
        certificate.is_some_and(|certificate| certificate.member().role == Role::Peer)
    }
}

/// Returns the certificate of a request's caller.
///
/// It was verified only in the TLS handshake. Use [`Certificate::check`] to make sure that it has not been
/// revoked since.
///
/// # Errors
/// The status `UNAUTHENTICATED` if the connection has no certificate.
pub fn caller<T>(request: &Request<T>) -> Result<Certificate, Status> {
    request.extensions().get::<Certificate>().cloned().ok_or_else(|| {
        refusal_status(&refusal(
            Reason::Unauthentic,
            "this connection shows no certificate: connect with one that your actor's authority issued",
        ))
    })
}
