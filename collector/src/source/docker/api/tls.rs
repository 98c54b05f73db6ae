//! Mutual TLS to a remote container engine. Only the authority in `ca.pem` is trusted, and the collector
//! presents `cert.pem`. The file names are those of Docker's client.

use bollard::BollardRequest;
use bollard::errors::Error;
use e2l_identity::crypto_provider;
use hyper::Response;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue};
use hyper::http::uri::PathAndQuery;
use hyper_util::rt::TokioIo;
use rustls_pki_types::pem::PemObject;
use rustls_pki_types::{CertificateDer, PrivateKeyDer, ServerName};
use std::io;
use std::path::Path;
use std::sync::Arc;
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};

/// Loads `ca.pem`, `cert.pem` and `key.pem` from a directory.
///
/// # Errors
/// A file is missing or invalid. The message names the file.
pub fn load(directory: &Path) -> Result<Arc<ClientConfig>, String> {
    let path = |name: &str| directory.join(name);
    let fail = |name: &str, why: &dyn std::fmt::Display| format!("{}: {why}", path(name).display());
    let certificates = |name: &str| -> Result<Vec<CertificateDer<'static>>, String> {
        let read = CertificateDer::pem_file_iter(path(name)).map_err(|error| fail(name, &error))?;
        let read: Result<Vec<_>, _> = read.collect();
        let read = read.map_err(|error| fail(name, &error))?;
        match read.is_empty() {
            true => Err(fail(name, &"it holds no certificate")),
            false => Ok(read),
        }
    };
    let mut roots = RootCertStore::empty();
    for authority in certificates("ca.pem")? {
        roots.add(authority).map_err(|error| fail("ca.pem", &error))?;
    }
    let key = PrivateKeyDer::from_pem_file(path("key.pem")).map_err(|error| fail("key.pem", &error))?;
    let own = certificates("cert.pem")?;
    let config = ClientConfig::builder_with_provider(crypto_provider())
        .with_safe_default_protocol_versions()
        .map_err(|error| error.to_string())?
        .with_root_certificates(roots)
        .with_client_auth_cert(own, key)
        .map_err(|error| fail("cert.pem", &error))?;
    Ok(Arc::new(config))
}

/// Opens a TLS connection to `authority` (`HOST:PORT`).
///
/// # Errors
/// The container engine is unreachable, or its certificate is not trusted.
pub async fn connect(config: Arc<ClientConfig>, authority: &str) -> io::Result<TlsStream<TcpStream>> {
    let host = authority.rsplit_once(':').map_or(authority, |(host, _)| host);
    let name = ServerName::try_from(host.trim_matches(['[', ']']).to_owned()).map_err(io::Error::other)?;
    let stream = TcpStream::connect(authority).await?;
    TlsConnector::from(config).connect(name, stream).await
}

/// Sends one of bollard's requests on a new TLS connection.
///
/// # Errors
/// The connection, the handshake or the request fails.
pub async fn request(
    config: Arc<ClientConfig>,
    authority: Arc<str>,
    mut request: BollardRequest,
) -> Result<Response<Incoming>, Error> {
    let stream = connect(config, &authority).await?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    // This task ends with the response's body. Connection errors show up when the body is read.
    tokio::spawn(connection);
    let path = request.uri().path_and_query().cloned();
    *request.uri_mut() = path.unwrap_or_else(|| PathAndQuery::from_static("/")).into();
    let host = HeaderValue::from_str(&authority).map_err(io::Error::other)?;
    request.headers_mut().insert(HOST, host);
    Ok(sender.send_request(request).await?)
}
