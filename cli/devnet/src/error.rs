//! The crate's error type.

use e2l_identity::IdentityError;
use std::io;
use std::path::{Path, PathBuf};

pub(crate) type Result<T> = std::result::Result<T, DevnetError>;

/// A failure to create, open or run a network. All are faults of the arguments or of this machine.
#[derive(Debug, thiserror::Error)]
pub enum DevnetError {
    /// A file operation has failed.
    #[error("cannot {action} {}: {source}", path.display())]
    File {
        /// The operation, as a verb such as `read`.
        action: &'static str,
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// A name, a file's content, a port or a daemon cannot be used.
    #[error("{message}")]
    Unusable {
        /// The description of the fault.
        message: String,
        /// The step that the user should take next.
        next_step: String,
    },
}

impl DevnetError {
    pub(crate) fn file(action: &'static str, path: &Path, source: io::Error) -> Self {
        Self::File {
            action,
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn unusable(message: impl ToString, next_step: impl Into<String>) -> Self {
        Self::Unusable {
            message: message.to_string(),
            next_step: next_step.into(),
        }
    }
}

impl From<IdentityError> for DevnetError {
    fn from(error: IdentityError) -> Self {
        match error {
            IdentityError::Write { path, source } => Self::file("write", &path, source),
            IdentityError::NotEmpty(path) => Self::unusable(
                format!("{} is not empty", path.display()),
                "give a new directory, or remove that one first",
            ),
            other => Self::unusable(other, "correct the names and addresses; nothing was written"),
        }
    }
}
