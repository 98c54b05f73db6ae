//! Where the demo's events come from.

use crate::error::{CliError, CliResult};
use e2l_devnet::{DockerAddress, find_docker, ping_socket};
use std::path::PathBuf;
use std::str::FromStr;

/// The supported container engines other than Docker.
const OTHERS: [&str; 3] = ["podman", "containerd", "kubernetes"];

/// The value of `--source`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum DemoSource {
    /// Docker if it answers, else synthetic events.
    Auto,
    /// Docker at its default address.
    Docker,
    /// Docker at this socket.
    Socket(PathBuf),
    /// Podman, containerd or Kubernetes, with an optional socket. The demo does not check that the container
    /// engine answers; the collector reports a failure.
    Other(String, Option<PathBuf>),
    /// A file of recorded events.
    Replay(PathBuf),
    /// Generated events.
    Synthetic,
}

impl FromStr for DemoSource {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.split_once(':') {
            None if text == "auto" => Ok(Self::Auto),
            None if text == "docker" => Ok(Self::Docker),
            None if text == "synthetic" => Ok(Self::Synthetic),
            Some(("docker", path)) if !path.is_empty() => Ok(Self::Socket(path.into())),
            Some(("replay", path)) if !path.is_empty() => Ok(Self::Replay(path.into())),
            None if OTHERS.contains(&text) => Ok(Self::Other(text.to_owned(), None)),
            Some((engine, path)) if OTHERS.contains(&engine) && !path.is_empty() => {
                Ok(Self::Other(engine.to_owned(), Some(path.into())))
            }
            _ => Err("write docker, podman, containerd or kubernetes, each also with :PATH of a socket, or auto, replay:FILE or synthetic".to_owned()),
        }
    }
}

/// The source that the demo's collector will use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChosenSource {
    /// Value of the collector's `--source`.
    pub argument: String,
    /// A description for the user.
    pub about: String,
    /// Whether containers started with `docker run` will be recorded.
    pub live: bool,
}

impl ChosenSource {
    fn new(argument: impl Into<String>, about: impl Into<String>, live: bool) -> Self {
        Self {
            argument: argument.into(),
            about: about.into(),
            live,
        }
    }

    fn engine(engine: DockerAddress) -> Self {
        match engine {
            DockerAddress::Default => Self::new("docker", "this machine's containers", true),
            DockerAddress::Socket(path) => Self::new(
                format!("docker:{}", path.display()),
                format!("the containers of the Docker Engine at {}", path.display()),
                true,
            ),
        }
    }

    fn synthetic() -> Self {
        Self::new("synthetic", "synthetic events, two a second", false)
    }
}

/// Chooses the source, and checks that it is available. Returns `None` if the demo has a sample and Docker
/// does not answer.
///
/// # Errors
/// The requested container engine does not answer, or the file to replay is missing.
pub fn choose(source: Option<&DemoSource>, has_sample: bool) -> CliResult<Option<ChosenSource>> {
    match has_sample {
        true => Ok(find_docker().ok().map(ChosenSource::engine)),
        false => named(source.unwrap_or(&DemoSource::Auto)).map(Some),
    }
}

fn named(source: &DemoSource) -> CliResult<ChosenSource> {
    let or_synthetic = "start the engine, or run with --source synthetic";
    match source {
        DemoSource::Synthetic => Ok(ChosenSource::synthetic()),
        DemoSource::Docker => find_docker()
            .map(ChosenSource::engine)
            .map_err(|why| CliError::usage(format!("no Docker Engine answers: {why}"), or_synthetic)),
        DemoSource::Socket(path) => ping_socket(path)
            .map(|()| ChosenSource::engine(DockerAddress::Socket(path.clone())))
            .map_err(|why| {
                CliError::usage(
                    format!("no Docker Engine answers at {}: {why}", path.display()),
                    or_synthetic,
                )
            }),
        DemoSource::Other(engine, socket) => {
            let mut argument = engine.clone();
            if let Some(path) = socket {
                let path = path
                    .canonicalize()
                    .map_err(|error| CliError::file("open the socket", path, &error))?;
                argument += &format!(":{}", path.display());
            }
            Ok(ChosenSource::new(
                &argument,
                format!("the containers of {argument}"),
                false,
            ))
        }
        DemoSource::Replay(path) => {
            // Pass an absolute path, which does not depend on the collector's working directory.
            let path = path
                .canonicalize()
                .map_err(|error| CliError::file("read the recording", path, &error))?;
            let about = format!("the events in {}", path.display());
            Ok(ChosenSource::new(
                format!("replay:{}", path.display()),
                about,
                false,
            ))
        }
        DemoSource::Auto => Ok(match find_docker() {
            Ok(engine) => ChosenSource::engine(engine),
            Err(why) => ChosenSource {
                about: format!("synthetic events, because no Docker Engine answers ({why})"),
                ..ChosenSource::synthetic()
            },
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sources_as_people_write_them() {
        assert_eq!("auto".parse(), Ok(DemoSource::Auto));
        assert_eq!(
            "docker:/run/d.sock".parse(),
            Ok(DemoSource::Socket("/run/d.sock".into()))
        );
        assert_eq!("replay:a:b".parse(), Ok(DemoSource::Replay("a:b".into())));
        assert_eq!(
            "containerd:c.sock".parse(),
            Ok(DemoSource::Other("containerd".into(), Some("c.sock".into())))
        );
        for wrong in ["", "docker:", "replay", "replay:", "podman:", "crio"] {
            assert!(wrong.parse::<DemoSource>().is_err(), "{wrong}");
        }
    }

    #[test]
    fn a_missing_recording_is_named() {
        let error = named(&DemoSource::Replay("/nonexistent/r.jsonl".into())).unwrap_err();
        assert!(error.to_string().contains("/nonexistent/r.jsonl"), "{error}");
    }
}
