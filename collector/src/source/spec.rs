//! The value of `--source`.

use e2l_ledger::event::Day;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::path::{Path, PathBuf};
use std::str::FromStr;

/// A parsed value of `--source`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum SourceSpec {
    /// The container engine that `DOCKER_HOST` names, or else the one at `/var/run/docker.sock`.
    #[default]
    Docker,
    /// Docker at this socket.
    Socket(PathBuf),
    /// Podman at this socket. The default is `CONTAINER_HOST`, or else the user's or the system's socket.
    Podman(Option<PathBuf>),
    /// containerd at this socket. The default is `CONTAINERD_ADDRESS`, or else the system's socket.
    Containerd(Option<PathBuf>),
    /// This Kubernetes node, read from the API server and from containerd. The socket is as for `Containerd`.
    Kubernetes(Option<PathBuf>),
    /// A file with the JSON output of `docker events` or `podman events`.
    Replay(PathBuf),
    /// Generated events, for tests and benchmarks.
    Synthetic,
    /// The demo's fictional events, starting on this day.
    Sample(Sample, Day),
}

/// Whose events the demo invents.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Sample {
    /// One shop's.
    Shop,
    /// Those of a dozen hosted customers.
    Hosting,
}

/// The error for an invalid value of `--source`.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{0}` is not a valid source: write docker, podman, containerd or kubernetes, each also with :PATH of a socket, replay:FILE or synthetic"
)]
pub struct SourceSpecError(String);

impl SourceSpec {
    /// Resolves a relative path against `base`.
    pub fn within(self, base: &Path) -> Self {
        match self {
            Self::Socket(path) => Self::Socket(base.join(path)),
            Self::Podman(path) => Self::Podman(path.map(|path| base.join(path))),
            Self::Containerd(path) => Self::Containerd(path.map(|path| base.join(path))),
            Self::Kubernetes(path) => Self::Kubernetes(path.map(|path| base.join(path))),
            Self::Replay(path) => Self::Replay(base.join(path)),
            other => other,
        }
    }
}

impl FromStr for SourceSpec {
    type Err = SourceSpecError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text.split_once(':') {
            None if text == "docker" => Ok(Self::Docker),
            None if text == "podman" => Ok(Self::Podman(None)),
            None if text == "containerd" => Ok(Self::Containerd(None)),
            None if text == "kubernetes" => Ok(Self::Kubernetes(None)),
            None if text == "synthetic" => Ok(Self::Synthetic),
            Some(("docker", path)) if !path.is_empty() => Ok(Self::Socket(path.into())),
            Some(("podman", path)) if !path.is_empty() => Ok(Self::Podman(Some(path.into()))),
            Some(("containerd", path)) if !path.is_empty() => Ok(Self::Containerd(Some(path.into()))),
            Some(("kubernetes", path)) if !path.is_empty() => Ok(Self::Kubernetes(Some(path.into()))),
            Some(("replay", path)) if !path.is_empty() => Ok(Self::Replay(path.into())),
            Some(("sample", day)) if let Some(day) = Day::parse(day) => Ok(Self::Sample(Sample::Shop, day)),
            Some(("sample-hosting", day)) if let Some(day) = Day::parse(day) => {
                Ok(Self::Sample(Sample::Hosting, day))
            }
            _ => Err(SourceSpecError(text.to_owned())),
        }
    }
}

impl TryFrom<String> for SourceSpec {
    type Error = SourceSpecError;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        text.parse()
    }
}

impl From<SourceSpec> for String {
    fn from(spec: SourceSpec) -> Self {
        spec.to_string()
    }
}

impl fmt::Display for SourceSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Docker => f.write_str("docker"),
            Self::Socket(path) => write!(f, "docker:{}", path.display()),
            Self::Podman(None) => f.write_str("podman"),
            Self::Podman(Some(path)) => write!(f, "podman:{}", path.display()),
            Self::Containerd(None) => f.write_str("containerd"),
            Self::Containerd(Some(path)) => write!(f, "containerd:{}", path.display()),
            Self::Kubernetes(None) => f.write_str("kubernetes"),
            Self::Kubernetes(Some(path)) => write!(f, "kubernetes:{}", path.display()),
            Self::Replay(path) => write!(f, "replay:{}", path.display()),
            Self::Synthetic => f.write_str("synthetic"),
            Self::Sample(Sample::Shop, day) => write!(f, "sample:{day}"),
            Self::Sample(Sample::Hosting, day) => write!(f, "sample-hosting:{day}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_is_read_again() {
        for text in [
            "docker",
            "docker:/run/a.sock",
            "podman",
            "podman:/run/b.sock",
            "containerd",
            "containerd:/run/c.sock",
            "kubernetes",
            "kubernetes:/run/c.sock",
            "replay:a.jsonl",
            "synthetic",
            "sample:2026-12-01",
        ] {
            let spec: SourceSpec = text.parse().unwrap();
            assert_eq!(spec.to_string(), text);
        }
        let relative: SourceSpec = "podman:b.sock".parse().unwrap();
        assert_eq!(
            relative.within(Path::new("/etc")).to_string(),
            "podman:/etc/b.sock"
        );
        for text in ["podman:", "crio", "containerd:", "docker:", "synthetic:x", ""] {
            assert!(text.parse::<SourceSpec>().is_err(), "{text}");
        }
    }
}
