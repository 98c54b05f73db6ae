//! Errors of requests to Docker or Podman.

use super::endpoint::TIMEOUT;
use crate::base::causes::{of_the_system, whole};
use crate::source::engine_event::LineError;
use bollard::errors::Error;
use hyper::StatusCode;
use std::time::Duration;
use std::{fmt, io};

/// The cause of a failed request.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// The connection failed or broke off, or the response is not HTTP.
    #[error(transparent)]
    Connection(#[from] io::Error),
    /// A connection or protocol error from hyper.
    #[error("{}", whole(.0))]
    Http(#[from] hyper::Error),
    /// No response arrived within this time.
    #[error("no answer within {} s", .0.as_secs_f32())]
    Silent(Duration),
    /// The container engine, or a proxy in front of it, returned an error status.
    #[error("{status}: {message}")]
    Status {
        /// The HTTP status.
        status: StatusCode,
        /// The beginning of the response's body.
        message: String,
    },
    /// The response is not the expected JSON.
    #[error("the answer cannot be read: {0}")]
    Unreadable(#[from] serde_json::Error),
    /// An inspection lacks the container's creation time or state, or has an unknown state.
    #[error("the response lacks the container's creation time or a known state")]
    Incomplete,
    /// The response is too long, even after trimming.
    #[error("the answer is too long")]
    TooLong,
    /// The response describes a different container, whose name equals the requested id. This can happen
    /// because container engines also search the names for an id.
    #[error("the answer is about another container, which has this id as its name")]
    Namesake {
        /// Whether the container with this id still exists.
        is_listed: bool,
    },
    /// An event cannot be parsed.
    #[error("an event cannot be read: {0}")]
    Event(#[from] LineError),
    /// Events arrive too fast to take a consistent snapshot of the state.
    #[error("too much happens at once to compare states")]
    TooMuch,
}

impl From<Error> for Fault {
    fn from(error: Error) -> Self {
        match error {
            Error::DockerResponseServerError { status_code, message } => Self::Status {
                status: StatusCode::from_u16(status_code).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR),
                message,
            },
            Error::RequestTimeoutError => Self::Silent(TIMEOUT),
            Error::IOError { err } => Self::Connection(err),
            Error::SocketNotFoundError(path) => Self::Connection(io::Error::new(
                io::ErrorKind::NotFound,
                format!("no socket {path}"),
            )),
            other => Self::Connection(match of_the_system(&other).and_then(io::Error::raw_os_error) {
                Some(number) => io::Error::from_raw_os_error(number),
                None => io::Error::other(whole(&other)),
            }),
        }
    }
}

impl Fault {
    /// Attaches the path of the failed request, without its query string.
    pub fn of(self, path: &str) -> EngineError {
        let asked = path.split_once('?').map_or(path, |(asked, _)| asked);
        EngineError {
            asked: asked.to_owned(),
            fault: self,
        }
    }
}

/// A failed request to a container engine, with its path and cause.
#[derive(Debug)]
pub struct EngineError {
    asked: String,
    fault: Fault,
}

impl EngineError {
    /// Returns whether the collector is not permitted to make this request. Retrying does not help then.
    pub fn is_refusal(&self) -> bool {
        let Fault::Status { status, .. } = &self.fault else {
            return false;
        };
        matches!(
            *status,
            StatusCode::UNAUTHORIZED
                | StatusCode::FORBIDDEN
                | StatusCode::METHOD_NOT_ALLOWED
                | StatusCode::NOT_IMPLEMENTED
        )
    }

    /// Returns advice for the operator, if the error needs manual action.
    fn advice(&self) -> Option<&'static str> {
        if self.is_refusal() {
            return Some("allow this request: the collector needs it");
        }
        let Fault::Connection(error) = &self.fault else {
            return None;
        };
        match error.kind() {
            io::ErrorKind::PermissionDenied => Some(
                "let the collector's user open the engine's socket: add it to the group that owns it, mostly `docker`, and start the \
                 collector again",
            ),
            io::ErrorKind::NotFound => {
                Some("there is no such socket: see whether the engine is installed and runs")
            }
            io::ErrorKind::ConnectionRefused => Some("nobody listens there: start the engine"),
            _ => None,
        }
    }

    /// Returns whether an immediate retry would fail too: the request is not permitted, or the container
    /// engine hangs.
    pub fn is_lasting(&self) -> bool {
        self.is_refusal() || self.is_timeout()
    }

    /// Returns whether the request timed out.
    pub fn is_timeout(&self) -> bool {
        matches!(self.fault, Fault::Silent(_))
    }

    /// Returns whether a response arrived but could not be interpreted.
    pub fn is_unreadable(&self) -> bool {
        matches!(self.fault, Fault::Unreadable(_) | Fault::Incomplete)
    }

    /// Returns whether the container engine failed to give a usable response: status 500, or JSON that is
    /// unreadable or too long.
    pub fn is_internal(&self) -> bool {
        matches!(
            self.fault,
            Fault::Unreadable(_)
                | Fault::TooLong
                | Fault::Status {
                    status: StatusCode::INTERNAL_SERVER_ERROR,
                    ..
                }
        )
    }

    /// Whether one container can cause this error. Requests about other containers may then still succeed.
    pub fn may_be_of_one_container(&self) -> bool {
        !self.is_refusal() && !matches!(self.fault, Fault::Connection(_) | Fault::Http(_))
    }

    /// Returns whether the container engine itself reports that the container does not exist. A "not found"
    /// from a proxy does not count: the container would wrongly be recorded as gone.
    pub fn is_no_such_container(&self) -> bool {
        matches!(self.fault, Fault::Namesake { is_listed: false }) || self.is_no_such("container")
    }

    /// Returns whether the container engine itself reports that there is no such `object` (`image` or
    /// `container`).
    pub fn is_no_such(&self, object: &str) -> bool {
        matches!(&self.fault, Fault::Status { status: StatusCode::NOT_FOUND, message }
            if message.to_ascii_lowercase().contains(&format!("no such {object}")))
    }
}

impl fmt::Display for EngineError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GET {}: {}", self.asked, self.fault)?;
        match self.advice() {
            Some(advice) => write!(f, "; {advice}"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for EngineError {}

#[cfg(test)]
mod tests {
    use super::*;

    fn answered(status: StatusCode, message: &str) -> EngineError {
        let message = message.to_owned();
        Fault::Status { status, message }.of("/containers/c1/json?size=false")
    }

    #[test]
    fn an_error_names_the_request_and_what_to_do() {
        let refused = answered(StatusCode::FORBIDDEN, "blocked by proxy");
        assert!(refused.is_refusal());
        assert_eq!(
            refused.to_string(),
            "GET /containers/c1/json: 403 Forbidden: blocked by proxy; allow this request: the collector needs it"
        );
        let silent = Fault::Silent(Duration::from_secs(30)).of("/info");
        assert_eq!(silent.to_string(), "GET /info: no answer within 30 s");
        assert!(!silent.is_refusal());
    }

    #[tokio::test]
    async fn whoever_may_not_open_the_socket_is_told_so() {
        // A socket that nobody listens at: root may open every one, and the system's word is as deep.
        let directory = tempfile::tempdir().unwrap();
        let socket = directory.path().join("docker.sock");
        drop(std::os::unix::net::UnixListener::bind(&socket).unwrap());
        let version = bollard::API_DEFAULT_VERSION;
        let client = bollard::Docker::connect_with_unix(socket.to_str().unwrap(), 5, version).unwrap();
        let fault = Fault::from(client.version().await.unwrap_err());
        let said = fault.of("/version").to_string();
        assert!(said.contains("nobody listens there"), "{said}");
        let denied = Fault::Connection(io::ErrorKind::PermissionDenied.into()).of("/version");
        assert!(denied.to_string().contains("the group that owns it"), "{denied}");
    }

    #[test]
    fn only_the_engine_says_that_a_container_is_gone() {
        let gone = r#"{"message":"No such container: c1"}"#;
        assert!(answered(StatusCode::NOT_FOUND, gone).is_no_such_container());
        assert!(!answered(StatusCode::NOT_FOUND, "404 page not found").is_no_such_container());
        assert!(!answered(StatusCode::INTERNAL_SERVER_ERROR, gone).is_no_such_container());
    }
}
