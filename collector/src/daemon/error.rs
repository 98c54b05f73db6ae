//! The errors that end a collector.

use crate::source::SourceError;
use crate::spool::SpoolError;
use crate::submit::SubmitError;
use std::path::PathBuf;

/// Why a collector cannot start or go on.
#[derive(Debug, thiserror::Error)]
pub enum CollectorError {
    /// The collector cannot enrol.
    #[error(transparent)]
    Enrolment(#[from] super::enrolment::EnrolmentError),
    /// The spool's directory is not writable.
    #[error(transparent)]
    Unwritable(#[from] e2l_daemon::Unwritable),
    /// The setting `containers` is used with a source that is not a container engine. Such a source cannot
    /// report the selector on the ledger.
    #[error(
        "`containers` needs a container engine as the `source`: remove the setting, and filter the recording instead"
    )]
    SelectorWithoutEngine,
    /// The certificate has another role than `collector`.
    #[error("{origin} gives the certificate of {member}: use a collector's")]
    NotACollector {
        /// The file or agent that supplied the certificate.
        origin: String,
        /// The member that the certificate names.
        member: String,
    },
    /// Certificate or key cannot be used.
    #[error(transparent)]
    Identity(#[from] e2l_identity::IdentityError),
    /// No client for the peers can be set up.
    #[error(transparent)]
    Client(#[from] e2l_transport::ClientError),
    /// The spool cannot be used.
    #[error(transparent)]
    Spool(#[from] SpoolError),
    /// The collector component cannot be stored on this host.
    #[error(transparent)]
    Code(#[from] crate::recording::CodeError),
    /// The source has failed permanently.
    #[error(transparent)]
    Source(#[from] SourceError),
    /// The peers refuse this collector's batches.
    #[error(transparent)]
    Submit(#[from] SubmitError),
    /// The stats file cannot be written.
    #[error("cannot write the stats file {path}: {source}; correct `stats_file`")]
    Stats {
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: std::io::Error,
    },
    /// Metrics cannot be served.
    #[error(transparent)]
    Metrics(#[from] e2l_daemon::MetricsError),
    /// A task of the collector panicked.
    #[error("a task of the collector died: {0}; this is a defect, report it with the log")]
    Task(#[from] tokio::task::JoinError),
}
