//! Who is at the other end of a connection.

use crate::grpc::share::Share;
use crate::grpc::status::{refusal, refusal_status};
use crate::wire::refusal::Reason;
use e2l_ledger::{Certificate, Role};
use tonic::{Request, Status};

/// The other end of a connection.
#[derive(Debug, Clone)]
pub(crate) struct Caller {
    /// Its certificate, which TLS verified when the connection was made; `None` where the server's TLS
    /// configuration does not demand one.
    pub certificate: Option<Certificate>,
    /// What its calls may take.
    pub(crate) share: Share,
}

impl Caller {
    /// Its actor; empty without a certificate.
    pub(crate) fn actor(&self) -> &str {
        self.certificate
            .as_ref()
            .map_or("", |certificate| &certificate.member().actor)
    }

    /// Whether it is a peer of the network.
    pub(crate) fn is_peer(&self) -> bool {
        let certificate = self.certificate.as_ref();
        certificate.is_some_and(|certificate| certificate.member().role == Role::Peer)
    }
}

/// The certificate of the caller, from the request's extensions. It was checked when the connection was made: whoever must know that it is
/// not revoked *now* checks it again ([`Certificate::check`]).
///
/// # Errors
/// `UNAUTHENTICATED`, ready to be returned: no certificate.
pub fn caller<T>(request: &Request<T>) -> Result<Certificate, Status> {
    request.extensions().get::<Certificate>().cloned().ok_or_else(|| {
        refusal_status(&refusal(
            Reason::Unauthentic,
            "this connection shows no certificate: connect with one that your actor's authority issued",
        ))
    })
}
