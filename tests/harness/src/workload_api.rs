//! A fake SPIFFE agent. It serves the Workload API on a Unix socket, and hands out the identities that the
//! test provides.

use anyhow::{Context, Result};
use futures::StreamExt;
use jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PKCS_ECDSA_P256_SHA256, SanType,
};
use std::path::{Path, PathBuf};
use tokio::net::UnixListener;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_stream::wrappers::{UnixListenerStream, WatchStream};
use tonic::{Request, Response, Status};

#[allow(missing_docs, clippy::all)]
mod wire {
    include!("generated/_.rs");
}

use wire::spiffe_workload_api_server::{SpiffeWorkloadApi, SpiffeWorkloadApiServer};
use wire::{X509svid, X509svidRequest, X509svidResponse};

/// A certificate authority that issues SPIFFE identities for a [`WorkloadAgent`].
pub struct AgentAuthority {
    issuer: Issuer<'static, KeyPair>,
    der: Vec<u8>,
    pem: String,
}

impl AgentAuthority {
    /// Creates an authority with a P-256 key, as SPIRE does.
    ///
    /// # Errors
    /// There is no randomness.
    pub fn p256(name: &str) -> Result<Self> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::CommonName, name);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        let certificate = params.self_signed(&key)?;
        Ok(Self {
            der: certificate.der().to_vec(),
            pem: certificate.pem(),
            issuer: Issuer::new(params, key),
        })
    }

    /// Loads an actor's own authority from the `ca.pem` and `ca.key` that `e2l network init` has written to
    /// `directory`.
    ///
    /// # Errors
    /// The files are missing or invalid.
    pub fn of_actor(actor: &str, directory: &Path) -> Result<Self> {
        let key = KeyPair::from_pem(&std::fs::read_to_string(directory.join("ca.key"))?)?;
        let mut params = CertificateParams::default();
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, actor);
        params
            .distinguished_name
            .push(DnType::CommonName, format!("{actor} authority"));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign];
        Ok(Self {
            der: e2l_identity::read_certificate(&directory.join("ca.pem"))?,
            pem: std::fs::read_to_string(directory.join("ca.pem"))?,
            issuer: Issuer::new(params, key),
        })
    }

    /// Returns the authority's certificate as PEM.
    pub fn pem(&self) -> &str {
        &self.pem
    }

    /// Issues an identity with a P-256 key, valid for an hour. The last path segment of `spiffe_id` becomes
    /// the CommonName.
    ///
    /// # Errors
    /// `spiffe_id` cannot be encoded in a certificate.
    pub fn issue(&self, spiffe_id: &str) -> Result<Svid> {
        let key = KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)?;
        let mut params = CertificateParams::default();
        let name = spiffe_id.rsplit('/').next().context("a name")?;
        params.distinguished_name = DistinguishedName::new();
        params.distinguished_name.push(DnType::OrganizationName, "SPIRE");
        params.distinguished_name.push(DnType::CommonName, name);
        let validity = e2l_identity::Validity {
            not_before: Timestamp::now() - SignedDuration::from_secs(10),
            not_after: Timestamp::now() + SignedDuration::from_hours(1),
        };
        validity.apply_to(&mut params);
        params.is_ca = IsCa::ExplicitNoCa;
        params.key_usages = vec![
            KeyUsagePurpose::DigitalSignature,
            KeyUsagePurpose::KeyEncipherment,
            KeyUsagePurpose::KeyAgreement,
        ];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        params.subject_alt_names = vec![
            SanType::URI(spiffe_id.try_into()?),
            SanType::DnsName(name.try_into()?),
        ];
        let certificate = params.signed_by(&key, &self.issuer)?;
        Ok(Svid {
            id: spiffe_id.to_owned(),
            certificate: certificate.der().to_vec(),
            key: key.serialize_der(),
            bundle: self.der.clone(),
        })
    }
}

/// An X.509 SVID: a SPIFFE id with its certificate, its key and its authority's certificate.
#[derive(Debug, Clone)]
pub struct Svid {
    id: String,
    certificate: Vec<u8>,
    key: Vec<u8>,
    bundle: Vec<u8>,
}

impl Svid {
    /// Returns the certificate as DER.
    pub fn certificate(&self) -> &[u8] {
        &self.certificate
    }
}

/// A fake SPIFFE agent. Dropping it closes its socket.
pub struct WorkloadAgent {
    socket: PathBuf,
    svids: watch::Sender<Vec<Svid>>,
    serving: JoinHandle<()>,
}

struct Service(watch::Receiver<Vec<Svid>>);

#[tonic::async_trait]
impl SpiffeWorkloadApi for Service {
    type FetchX509SVIDStream = futures::stream::BoxStream<'static, Result<X509svidResponse, Status>>;

    async fn fetch_x509svid(
        &self,
        request: Request<X509svidRequest>,
    ) -> Result<Response<Self::FetchX509SVIDStream>, Status> {
        // The SPIFFE standard requires this header, as a defence against server-side request forgery.
        if request.metadata().get("workload.spiffe.io").is_none() {
            return Err(Status::invalid_argument(
                "the header workload.spiffe.io is missing",
            ));
        }
        let answers = WatchStream::new(self.0.clone()).map(|svids| {
            if svids.is_empty() {
                return Err(Status::permission_denied("no identity issued"));
            }
            let svids = svids.into_iter().map(|svid| X509svid {
                spiffe_id: svid.id,
                x509_svid: svid.certificate,
                x509_svid_key: svid.key,
                bundle: svid.bundle,
                hint: String::new(),
            });
            Ok(X509svidResponse {
                svids: svids.collect(),
                ..X509svidResponse::default()
            })
        });
        Ok(Response::new(answers.boxed()))
    }
}

impl WorkloadAgent {
    /// Starts an agent on `socket`. It has no identities until [`give`](Self::give) is called.
    ///
    /// # Errors
    /// The socket cannot be made.
    pub fn start(socket: &Path) -> Result<Self> {
        let listener = UnixListener::bind(socket)?;
        let (svids, given) = watch::channel(Vec::new());
        let serving = tokio::spawn(async move {
            let served = tonic::transport::Server::builder()
                .add_service(SpiffeWorkloadApiServer::new(Service(given)))
                .serve_with_incoming(UnixListenerStream::new(listener));
            served.await.expect("the agent serves");
        });
        Ok(Self {
            socket: socket.to_owned(),
            svids,
            serving,
        })
    }

    /// Returns the agent's `unix://` address, as a settings file needs it.
    pub fn endpoint(&self) -> String {
        format!("unix://{}", self.socket.display())
    }

    /// Replaces the identities that the agent serves. Connected clients receive the new ones too.
    pub fn give(&self, svids: Vec<Svid>) {
        self.svids.send_replace(svids);
    }
}

impl Drop for WorkloadAgent {
    fn drop(&mut self) {
        self.serving.abort();
        // Ignore errors: the socket is removed with its directory anyway.
        let _ = std::fs::remove_file(&self.socket);
    }
}
