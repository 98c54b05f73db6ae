//! Why an engine does not say what it is asked.

use super::raw::TIMEOUT;
use crate::causes::{of_the_system, whole};
use crate::source::LineError;
use bollard::errors::Error;
use hyper::StatusCode;
use std::time::Duration;
use std::{fmt, io};

/// What is wrong with an answer, or why there is none.
#[derive(Debug, thiserror::Error)]
pub enum Fault {
    /// There is no connection, or it broke off, or what came is no HTTP.
    #[error(transparent)]
    Connection(#[from] io::Error),
    /// The same, as the client of HTTP says it.
    #[error("{}", whole(.0))]
    Http(#[from] hyper::Error),
    /// Nothing came for so long.
    #[error("no answer within {} s", .0.as_secs_f32())]
    Silent(Duration),
    /// The engine, or a proxy before it, answered with an error.
    #[error("{status}: {message}")]
    Status {
        /// Status of HTTP.
        status: StatusCode,
        /// The beginning of what was said with it.
        message: String,
    },
    /// The answer is not the JSON that such an engine answers.
    #[error("the answer cannot be read: {0}")]
    Unreadable(#[from] serde_json::Error),
    /// It lacks the state of a container, or has one that is not known, or no time of its creation.
    #[error("the answer has no state of a container that is known")]
    Incomplete,
    /// The answer is too long, even after it was trimmed.
    #[error("the answer is too long")]
    TooLong,
    /// Engines look an id up as a name too.
    #[error("the answer is about another container, which has this id as its name")]
    Namesake {
        /// Whether the container with this id still exists.
        is_listed: bool,
    },
    /// One of the events makes no sense.
    #[error("an event cannot be read: {0}")]
    Event(#[from] LineError),
    /// Events come faster than states can be compared.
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
    /// The request that has it.
    pub fn of(self, path: &str) -> EngineError {
        let asked = path.split_once('?').map_or(path, |(asked, _)| asked);
        EngineError {
            asked: asked.to_owned(),
            fault: self,
        }
    }
}

/// A request to an engine that failed.
#[derive(Debug)]
pub struct EngineError {
    asked: String,
    fault: Fault,
}

impl EngineError {
    /// Whether the collector is not allowed to ask this. Waiting does not help then.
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

    /// What to do, where somebody must.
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

    /// Whether it will be the same in a moment: the collector is not allowed to ask this, or the engine hangs.
    pub fn is_lasting(&self) -> bool {
        self.is_refusal() || self.is_timeout()
    }

    /// Whether the engine has not answered in time.
    pub fn is_timeout(&self) -> bool {
        matches!(self.fault, Fault::Silent(_))
    }

    /// Whether there is an answer that makes no sense.
    pub fn is_unreadable(&self) -> bool {
        matches!(self.fault, Fault::Unreadable(_) | Fault::Incomplete)
    }

    /// Whether the engine has failed to give a usable answer: an internal error, or JSON that cannot be read.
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

    /// Whether the engine says that there is no such container. A proxy that hides something says "not found", too, and must
    /// not make a container disappear.
    pub fn is_no_such_container(&self) -> bool {
        matches!(self.fault, Fault::Namesake { is_listed: false }) || self.is_no_such("container")
    }

    /// Whether the engine itself says that there is no such `image` or `container`.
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
