//! HTTPS for the console and the portal, whose requests carry secrets.

use e2l_identity::crypto_provider;
use rustls::ServerConfig;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use serde::Deserialize;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::SystemTime;
use tokio_rustls::TlsAcceptor;

/// The PEM files with which a server speaks HTTPS. They are read again when they change.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TlsFiles {
    /// The certificate, followed by its chain.
    pub certificate: Option<PathBuf>,
    /// The private key.
    pub key: Option<PathBuf>,
}

/// Why a server must not or cannot listen as asked.
#[derive(Debug, thiserror::Error)]
pub enum HttpsError {
    /// Secrets would cross a network in the clear.
    #[error("{0} is not a loopback address, and plain HTTP would give access keys away")]
    Plain(SocketAddr),
    /// A file is missing or unusable.
    #[error("{0}")]
    Files(String),
}

/// Returns whether a host is `localhost` or a loopback address, with or without brackets. It resolves no name.
pub fn is_loopback(host: &str) -> bool {
    let address = host
        .trim_start_matches('[')
        .trim_end_matches(']')
        .parse::<IpAddr>();
    host == "localhost" || address.is_ok_and(|address| address.is_loopback())
}

/// How a server's connections are protected.
#[derive(Clone)]
pub struct Protection {
    pub(crate) tls: Option<TlsAcceptor>,
    is_behind_proxy: bool,
}

impl Protection {
    /// Plain HTTP, for loopback and for what is no secret.
    pub const NONE: Self = Self {
        tls: None,
        is_behind_proxy: false,
    };

    /// Decides how a server at `address` is protected. `is_behind_proxy` says that a proxy speaks HTTPS for it.
    ///
    /// # Errors
    /// Nothing protects an address beyond loopback, or the files cannot be used.
    pub fn of(address: SocketAddr, files: &TlsFiles, is_behind_proxy: bool) -> Result<Self, HttpsError> {
        let paths = match (&files.certificate, &files.key) {
            (Some(certificate), Some(key)) => [certificate.clone(), key.clone()],
            (None, None) if address.ip().is_loopback() || is_behind_proxy => {
                return Ok(Self {
                    tls: None,
                    is_behind_proxy,
                });
            }
            (None, None) => return Err(HttpsError::Plain(address)),
            _ => {
                return Err(HttpsError::Files(
                    "HTTPS needs both a certificate and its key".to_owned(),
                ));
            }
        };
        let loaded = Mutex::new((modified(&paths), load(&paths).map_err(HttpsError::Files)?));
        let config = ServerConfig::builder_with_provider(crypto_provider())
            .with_safe_default_protocol_versions()
            .map_err(|error| HttpsError::Files(error.to_string()))?
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(Renewed { paths, loaded }));
        Ok(Self {
            tls: Some(Arc::new(config).into()),
            is_behind_proxy,
        })
    }

    /// Returns whether browsers reach the server by HTTPS, its own or a proxy's.
    pub fn is_https(&self) -> bool {
        self.tls.is_some() || self.is_behind_proxy
    }

    /// Returns what the server itself speaks: `http` or `https`.
    pub fn scheme(&self) -> &'static str {
        if self.tls.is_some() { "https" } else { "http" }
    }
}

type Modified = [Option<SystemTime>; 2];

fn modified(paths: &[PathBuf; 2]) -> Modified {
    paths
        .each_ref()
        .map(|path| path.metadata().and_then(|file| file.modified()).ok())
}

fn load([certificate, key]: &[PathBuf; 2]) -> Result<Arc<CertifiedKey>, String> {
    let unusable =
        |path: &Path, error: &dyn std::error::Error| format!("cannot use {}: {error}", path.display());
    let chain = CertificateDer::pem_file_iter(certificate).and_then(Iterator::collect);
    let chain = chain.map_err(|error| unusable(certificate, &error))?;
    let key = PrivateKeyDer::from_pem_file(key).map_err(|error| unusable(key, &error))?;
    let pair = CertifiedKey::from_der(chain, key, &crypto_provider());
    pair.map(Arc::new).map_err(|error| unusable(certificate, &error))
}

/// Serves the newest pair of certificate and key that has been usable.
#[derive(Debug)]
struct Renewed {
    paths: [PathBuf; 2],
    loaded: Mutex<(Modified, Arc<CertifiedKey>)>,
}

impl ResolvesServerCert for Renewed {
    fn resolve(&self, _: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let (mut loaded, modified) = (
            self.loaded.lock().unwrap_or_else(PoisonError::into_inner),
            modified(&self.paths),
        );
        if std::mem::replace(&mut loaded.0, modified) != modified {
            match load(&self.paths) {
                Ok(renewed) => loaded.1 = renewed,
                Err(error) => tracing::error!(%error, "the earlier certificate stays in use"),
            }
        }
        Some(Arc::clone(&loaded.1))
    }
}
