//! The state that all request handlers share.

use crate::backend::Backend;
use e2l_daemon::Protection;
use rand::RngExt;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::net::TcpListener;

/// The server's state, which all request handlers share. Cheap to clone.
#[derive(Clone)]
pub struct Console(Arc<Shared>);

struct Shared {
    backend: Box<dyn Backend>,
    address: SocketAddr,
    protection: Protection,
    /// The access key: a secret that every request for data must carry in its `Authorization` header.
    key: String,
    has_page: bool,
    /// Only events recorded by this actor or collector count. `None` means all events.
    recorded_by: Option<String>,
}

impl Console {
    /// Creates the state for a server on `listener`, with a new random access key. If `has_page` is false,
    /// only the API is served.
    ///
    /// # Errors
    /// The listener has no address.
    pub fn new(
        backend: impl Backend,
        listener: &TcpListener,
        protection: Protection,
        has_page: bool,
        recorded_by: Option<String>,
    ) -> std::io::Result<Self> {
        let address = listener.local_addr()?;
        let key: [u8; 16] = rand::rng().random();
        Ok(Self(Arc::new(Shared {
            backend: Box::new(backend),
            address,
            protection,
            key: hex::encode(key),
            has_page,
            recorded_by,
        })))
    }

    pub(crate) fn socket_address(&self) -> SocketAddr {
        self.0.address
    }

    pub(crate) fn protection(&self) -> &Protection {
        &self.0.protection
    }

    pub(crate) fn has_page(&self) -> bool {
        self.0.has_page
    }

    pub(crate) fn recorded_by(&self) -> Option<&str> {
        self.0.recorded_by.as_deref()
    }

    /// Returns the base URL, such as `http://127.0.0.1:7700`.
    pub fn address(&self) -> String {
        let scheme = self.0.protection.scheme();
        match self.0.address.ip().is_unspecified() {
            true => format!("{scheme}://127.0.0.1:{}", self.0.address.port()),
            false => format!("{scheme}://{}", self.0.address),
        }
    }

    /// Returns the URL that gives a browser the access key, as a fragment. The URLs of the page's views do not
    /// contain the key.
    pub fn entrance(&self) -> String {
        format!("{}/#key={}", self.address(), self.0.key)
    }

    /// Returns the access key, which scripts send as a bearer token.
    pub fn key(&self) -> &str {
        &self.0.key
    }

    pub(crate) fn backend(&self) -> &dyn Backend {
        &*self.0.backend
    }
}
