//! Why a collector ends.

use crate::source::SourceError;
use crate::spool::SpoolError;
use crate::submit::SubmitError;
use std::path::PathBuf;

/// See the variants; each says what to do next.
#[derive(Debug, thiserror::Error)]
pub enum CollectorError {
    /// It cannot enrol.
    #[error(transparent)]
    Enrolment(#[from] crate::enrolment::EnrolmentError),
    /// Its directory is not writable.
    #[error(transparent)]
    Unwritable(#[from] e2l_daemon::Unwritable),
    /// Only a collector that reads a container engine states its selector on the ledger.
    #[error(
        "`containers` needs a container engine as the `source`: remove the setting, and filter the recording instead"
    )]
    SelectorWithoutEngine,
    /// The identity does not fit.
    #[error("{origin} gives the certificate of {member}: use a collector's")]
    NotACollector {
        /// Where it comes from.
        origin: String,
        /// Whose it is.
        member: String,
    },
    /// Certificate or key cannot be used.
    #[error(transparent)]
    Identity(#[from] e2l_identity::IdentityError),
    /// Peers cannot be used.
    #[error(transparent)]
    Client(#[from] e2l_transport::ClientError),
    /// The spool cannot be used.
    #[error(transparent)]
    Spool(#[from] SpoolError),
    /// What is in force cannot be kept on this host.
    #[error(transparent)]
    Code(#[from] crate::recording::CodeError),
    /// The source gave up.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// The ledger refuses.
    #[error(transparent)]
    Submit(#[from] SubmitError),
    /// The measurements cannot be written.
    #[error("cannot write the measurements to {path}: {source}; correct `stats_file`")]
    Stats {
        /// The file.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// Metrics cannot be served.
    #[error(transparent)]
    Metrics(#[from] e2l_daemon::MetricsError),
    /// A task of the collector died.
    #[error("a task of the collector died: {0}; this is a defect, report it with the log")]
    Task(#[from] tokio::task::JoinError),
}
