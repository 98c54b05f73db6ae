//! The container engine's address, and connections to it over a Unix socket, TCP or TLS.

use super::tls;
use crate::source::interface::SourceError;
use bollard::errors::Error;
use bollard::{API_DEFAULT_VERSION, BollardRequest, Docker};
use socket2::Socket;
use std::fmt;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpStream, UnixStream};
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::{ClientConfig, StreamOwned};

/// Timeout for a response's head, and for each piece of its body.
pub const TIMEOUT: Duration = Duration::from_secs(30);
/// Docker's socket, unless `DOCKER_HOST` is set.
const DEFAULT_SOCKET: &str = "unix:///var/run/docker.sock";
/// Podman's socket, relative to `XDG_RUNTIME_DIR` or `/run`.
const PODMAN_SOCKET: &str = "podman/podman.sock";
/// Default port with TLS.
const TLS_PORT: u16 = 2376;
/// Default port without TLS.
const PLAIN_PORT: u16 = 80;

/// A container engine's configured address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    /// `unix://`, `tcp://`, `http://` or `https://`.
    pub url: String,
    /// Directory of `ca.pem`, `cert.pem` and `key.pem`; `None`: no TLS.
    pub tls: Option<PathBuf>,
}

impl Address {
    /// Returns the address of a Unix socket.
    pub fn socket(path: &Path) -> Self {
        Self {
            url: format!("unix://{}", path.display()),
            tls: None,
        }
    }

    /// Resolves the address as Docker's client does, from `DOCKER_HOST`, `DOCKER_TLS_VERIFY` and
    /// `DOCKER_CERT_PATH` (default `~/.docker`). Falls back to the default socket.
    pub fn from_environment(variable: impl Fn(&str) -> Option<String>) -> Self {
        let set = |name: &str| variable(name).filter(|value| !value.is_empty());
        let url = set("DOCKER_HOST").unwrap_or_else(|| DEFAULT_SOCKET.to_owned());
        let directory = || {
            let home = || set("HOME").map(|home| Path::new(&home).join(".docker"));
            set("DOCKER_CERT_PATH").map(PathBuf::from).or_else(home)
        };
        let is_remote = url.starts_with("tcp://") && set("DOCKER_TLS_VERIFY").is_some();
        let tls = is_remote || url.starts_with("https://");
        Self {
            url,
            tls: tls.then(|| directory().unwrap_or_default()),
        }
    }
}

impl Address {
    /// Resolves the address as Podman's client does: `CONTAINER_HOST`, else the user's socket if it exists,
    /// else the system's socket.
    pub fn of_podman(variable: impl Fn(&str) -> Option<String>, exists: impl Fn(&Path) -> bool) -> Self {
        let set = |name: &str| variable(name).filter(|value| !value.is_empty());
        if let Some(url) = set("CONTAINER_HOST") {
            return Self { url, tls: None };
        }
        let users = set("XDG_RUNTIME_DIR").map(|directory| Path::new(&directory).join(PODMAN_SOCKET));
        match users.filter(|path| exists(path)) {
            Some(path) => Self::socket(&path),
            None => Self::socket(&Path::new("/run").join(PODMAN_SOCKET)),
        }
    }
}

/// A validated address with its loaded TLS configuration.
#[derive(Clone)]
pub struct Endpoint {
    url: Arc<str>,
    tls: Option<Arc<ClientConfig>>,
}

impl Endpoint {
    /// Validates the address and loads its TLS files.
    ///
    /// # Errors
    /// The URL scheme is unsupported, or a TLS file cannot be used.
    pub fn open(address: &Address) -> Result<Self, SourceError> {
        let fail = |why: String| SourceError::Engine {
            address: address.url.clone(),
            why,
        };
        let known = ["unix://", "tcp://", "http://", "https://"];
        if !known.iter().any(|scheme| address.url.starts_with(scheme)) {
            return Err(fail(
                "only unix://, tcp://, http:// and https:// are known".to_owned(),
            ));
        }
        let tls = address.tls.as_deref().map(tls::load).transpose();
        Ok(Self {
            url: address.url.as_str().into(),
            tls: tls.map_err(fail)?,
        })
    }

    /// Returns whether the container engine is reached over a Unix socket, and so runs on this host.
    pub fn is_local(&self) -> bool {
        self.url.starts_with("unix://")
    }

    /// Creates a bollard client, which connects for each request. Fails if the socket does not exist yet.
    pub fn client(&self) -> Result<Docker, Error> {
        Ok(self.versioned_client()?.with_request_modifier(unversioned))
    }

    fn versioned_client(&self) -> Result<Docker, Error> {
        let (url, version, seconds) = (&*self.url, API_DEFAULT_VERSION, TIMEOUT.as_secs());
        if self.is_local() {
            return Docker::connect_with_unix(url, seconds, version);
        }
        let Some(tls) = self.tls.clone() else {
            return Docker::connect_with_http(url, seconds, version);
        };
        let (_, authority) = url.split_once("://").unwrap_or_default();
        let authority: Arc<str> = with_port(authority.trim_end_matches('/'), TLS_PORT).into();
        let place = format!("http://{authority}");
        let transport = move |request: BollardRequest| tls::request(tls.clone(), authority.clone(), request);
        Docker::connect_with_custom_transport(transport, Some(place), seconds, version)
    }
}

/// Removes the API version from a request's path. Container engines refuse versions that are newer than their own.
fn unversioned(mut request: BollardRequest) -> BollardRequest {
    let uri = request
        .uri()
        .to_string()
        .replacen(&format!("/v{API_DEFAULT_VERSION}/"), "/", 1);
    if let Ok(uri) = uri.parse() {
        *request.uri_mut() = uri;
    }
    request
}

/// A blocking byte stream.
pub trait Blocking: Read + Write + Send {}

impl<T: Read + Write + Send> Blocking for T {}

/// A connection for blocking I/O.
pub struct BlockingConnection {
    /// The byte stream, with TLS if configured.
    pub stream: Box<dyn Blocking>,
    /// The underlying socket, for timeouts and shutdown.
    pub socket: Socket,
    /// The value of the `Host` header.
    pub host: String,
}

impl BlockingConnection {
    fn plain(socket: Socket, host: String) -> io::Result<Self> {
        socket.set_nonblocking(false)?;
        Ok(Self {
            stream: Box::new(socket.try_clone()?),
            socket,
            host,
        })
    }

    /// Returns a connection and its other end, on which a test plays the container engine.
    #[cfg(test)]
    pub fn pair() -> (Self, std::os::unix::net::UnixStream) {
        let (own, engine) = std::os::unix::net::UnixStream::pair().unwrap();
        (Self::plain(own.into(), "engine".to_owned()).unwrap(), engine)
    }
}

/// An established async connection.
enum Dialed {
    Unix(UnixStream),
    Tcp(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

/// An async byte stream.
pub trait Connection: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Connection for T {}

impl Endpoint {
    /// Opens a connection for requests that bypass bollard. Also returns the value of the `Host` header.
    ///
    /// # Errors
    /// The container engine is unreachable, or the TLS handshake fails.
    pub async fn connect(&self) -> io::Result<(Box<dyn Connection>, String)> {
        let (dialed, host) = self.dial().await?;
        let connection: Box<dyn Connection> = match dialed {
            Dialed::Unix(stream) => Box::new(stream),
            Dialed::Tcp(stream) => Box::new(stream),
            Dialed::Tls(stream) => Box::new(stream),
        };
        Ok((connection, host))
    }

    /// Like [`Self::connect`], but returns a connection for blocking I/O.
    ///
    /// # Errors
    /// The container engine is unreachable, or the TLS handshake fails.
    pub async fn wire(&self) -> io::Result<BlockingConnection> {
        let (dialed, host) = self.dial().await?;
        match dialed {
            Dialed::Unix(stream) => BlockingConnection::plain(stream.into_std()?.into(), host),
            Dialed::Tcp(stream) => BlockingConnection::plain(stream.into_std()?.into(), host),
            Dialed::Tls(stream) => {
                let (stream, session) = stream.into_inner();
                let wire = BlockingConnection::plain(stream.into_std()?.into(), host)?;
                Ok(BlockingConnection {
                    stream: Box::new(StreamOwned::new(session, wire.stream)),
                    ..wire
                })
            }
        }
    }

    /// Connects, and returns the connection with the value of the `Host` header.
    async fn dial(&self) -> io::Result<(Dialed, String)> {
        let (scheme, place) = self.url.split_once("://").unwrap_or_default();
        if scheme == "unix" {
            let stream = UnixStream::connect(place).await?;
            return Ok((Dialed::Unix(stream), "engine".to_owned()));
        }
        let place = place.trim_end_matches('/');
        match self.tls.clone() {
            Some(tls) => {
                let authority = with_port(place, TLS_PORT);
                let stream = tls::connect(tls, &authority).await?;
                Ok((Dialed::Tls(Box::new(stream)), authority))
            }
            None => {
                let authority = with_port(place, PLAIN_PORT);
                Ok((Dialed::Tcp(TcpStream::connect(&authority).await?), authority))
            }
        }
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.url)
    }
}

fn with_port(authority: &str, otherwise: u16) -> String {
    let port = authority.rsplit_once(':').map(|(_, port)| port);
    match port.is_some_and(|port| port.parse::<u16>().is_ok()) {
        true => authority.to_owned(),
        false => format!("{authority}:{otherwise}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from(variables: &[(&str, &str)]) -> (String, Option<String>) {
        let address = Address::from_environment(|name| {
            let found = variables.iter().find(|(known, _)| *known == name);
            found.map(|(_, value)| (*value).to_owned())
        });
        let tls = address.tls.map(|directory| directory.display().to_string());
        (address.url, tls)
    }

    #[test]
    fn the_environment_means_what_dockers_own_client_makes_of_it() {
        assert_eq!(from(&[("HOME", "/home/me")]), (DEFAULT_SOCKET.to_owned(), None));
        let plain = [("DOCKER_HOST", "tcp://10.0.0.1:2375"), ("DOCKER_TLS_VERIFY", "")];
        assert_eq!(from(&plain), ("tcp://10.0.0.1:2375".to_owned(), None));
        let tls = [
            ("DOCKER_HOST", "tcp://10.0.0.1:2376"),
            ("DOCKER_TLS_VERIFY", "1"),
            ("HOME", "/home/me"),
        ];
        assert_eq!(from(&tls).1.unwrap(), "/home/me/.docker");
        let tls = [tls.as_slice(), &[("DOCKER_CERT_PATH", "/certs")]].concat();
        assert_eq!(from(&tls).1.unwrap(), "/certs");
        let socket = [("DOCKER_HOST", "unix:///run/x.sock"), ("DOCKER_TLS_VERIFY", "1")];
        assert_eq!(from(&socket).1, None, "a socket has no TLS");
    }

    #[test]
    fn podman_is_the_users_where_the_user_has_one() {
        let of = |variables: &[(&str, &str)], there: &[&str]| {
            let variable = |name: &str| {
                let found = variables.iter().find(|(known, _)| *known == name);
                found.map(|(_, value)| (*value).to_owned())
            };
            Address::of_podman(variable, |path| {
                there.iter().any(|there| Path::new(there) == path)
            })
            .url
        };
        let (users, machines) = ("/run/user/1/podman/podman.sock", "unix:///run/podman/podman.sock");
        let runtime = ("XDG_RUNTIME_DIR", "/run/user/1");
        assert_eq!(of(&[], &[]), machines);
        assert_eq!(of(&[runtime], &[]), machines);
        assert_eq!(of(&[runtime], &[users]), format!("unix://{users}"));
        let named = ("CONTAINER_HOST", "tcp://10.0.0.1:8080");
        assert_eq!(of(&[runtime, named], &[users]), named.1);
    }

    #[test]
    fn an_address_that_makes_no_sense_is_refused() {
        let address = Address {
            url: "ssh://host".to_owned(),
            tls: None,
        };
        let error = Endpoint::open(&address).map(|_| ()).unwrap_err();
        assert!(error.to_string().contains("only unix://"), "{error}");
        assert_eq!(with_port("engine.example", TLS_PORT), "engine.example:2376");
        assert_eq!(with_port("10.0.0.1:1", TLS_PORT), "10.0.0.1:1");
    }
}
