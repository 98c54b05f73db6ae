//! The crate's error type.

use e2l_client::VerifyError;
use e2l_reader::Unproven;
use e2l_reader::proof_file::FileError;
use std::io;
use std::path::{Path, PathBuf};

pub(crate) type Result<T> = std::result::Result<T, ExportError>;

/// A failure to write or to check an export.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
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
    /// Rows cannot be written.
    #[error("cannot write the output: {0}")]
    Write(#[from] io::Error),
    /// No peer answers, or an answer or a stored proof does not verify.
    #[error(transparent)]
    Read(#[from] VerifyError),
    /// A peer's answer does not make a finality proof for the manifest.
    #[error(transparent)]
    ProofFile(#[from] FileError),
    /// The directory or its manifest cannot be used for this export.
    #[error("{message}")]
    Unusable {
        /// The description of the fault.
        message: String,
        /// The step that the user should take next.
        next_step: &'static str,
    },
    /// The export fails a check, and must not be relied on.
    #[error("{message}")]
    Invalid {
        /// The check that has failed.
        message: String,
        /// The step that the user should take next.
        next_step: &'static str,
    },
    /// The peer withholds events or configuration changes that are known to exist.
    #[error("{message}")]
    Incomplete {
        /// The description of what is missing.
        message: String,
        /// The step that the user should take next.
        next_step: &'static str,
    },
    /// A part of the export could not be recomputed from its proofs.
    #[error("{subject} is NOT proven: {cause}")]
    NotProven {
        /// The part, such as a file's path.
        subject: String,
        /// The step that the user should take next.
        next_step: &'static str,
        /// The error of the recomputation.
        cause: Box<Self>,
    },
}

impl ExportError {
    pub(crate) fn file(action: &'static str, path: &Path, source: io::Error) -> Self {
        Self::File {
            action,
            path: path.to_owned(),
            source,
        }
    }

    pub(crate) fn unusable(message: impl ToString, next_step: &'static str) -> Self {
        Self::Unusable {
            message: message.to_string(),
            next_step,
        }
    }

    pub(crate) fn invalid(message: String, next_step: &'static str) -> Self {
        Self::Invalid { message, next_step }
    }

    pub(crate) fn incomplete(message: String, next_step: &'static str) -> Self {
        Self::Incomplete { message, next_step }
    }

    pub(crate) fn not_proven(subject: impl Into<String>, next_step: &'static str, cause: Self) -> Self {
        Self::NotProven {
            subject: subject.into(),
            next_step,
            cause: Box::new(cause),
        }
    }
}

impl From<Unproven> for ExportError {
    fn from(error: Unproven) -> Self {
        Self::Read(error.into())
    }
}
