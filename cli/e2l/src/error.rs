//! The error type of all commands, and the exit codes.

use e2l_client::VerifyError;
use e2l_devnet::DevnetError;
use e2l_export::ExportError;
use e2l_reader::Unproven;
use e2l_reader::proof_file::FileError;
use e2l_text::quoted;
use e2l_transport::ClientError;
use std::io;
use std::path::Path;

/// The exit codes. They are a stable interface, and `e2l --help` lists them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum Exit {
    /// Success.
    Ok = 0,
    /// Refused, not found, or the answer is no.
    Refused = 1,
    /// Wrong usage, wrong configuration, or nobody could be reached.
    Usage = 2,
    /// The answer is well-formed, but lacks the proofs that a verdict needs.
    NotProven = 3,
}

/// A command's failure: a message, the step that the user should take next, and an exit code.
#[derive(Debug, thiserror::Error)]
#[error("{what}")]
pub struct CliError {
    what: String,
    next: String,
    exit: Exit,
    /// Whether standard output was closed (as by `| head`), so that no message is printed.
    quiet: bool,
    cause: Cause,
}

/// Where the cause of a failure lies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// In what was asked.
    Request,
    /// No peer has answered as asked, so another question would fail too.
    Network,
    /// In a file of this machine.
    Machine,
}

/// Result of a command.
pub type CliResult<T> = Result<T, CliError>;

impl CliError {
    fn new(exit: Exit, what: impl ToString, next: impl Into<String>) -> Self {
        Self {
            what: what.to_string(),
            next: next.into(),
            exit,
            quiet: false,
            cause: Cause::Request,
        }
    }

    /// Creates an error with exit code 2: wrong usage or configuration, or something missing on this machine.
    pub fn usage(what: impl ToString, next: impl Into<String>) -> Self {
        Self::new(Exit::Usage, what, next)
    }

    /// Creates an error with exit code 1: refused, not found, or false.
    pub fn refused(what: impl ToString, next: impl Into<String>) -> Self {
        Self::new(Exit::Refused, what, next)
    }

    /// Creates an error with exit code 3: the answer does not allow a verdict.
    pub fn not_proven(what: impl ToString, next: impl Into<String>) -> Self {
        Self::new(Exit::NotProven, what, next)
    }

    /// Creates the error "cannot `doing` `path`" with exit code 2. The next step depends on the kind of I/O
    /// error.
    pub fn file(doing: &str, path: &Path, error: &io::Error) -> Self {
        let next = match error.kind() {
            io::ErrorKind::NotFound => "check the path",
            io::ErrorKind::PermissionDenied => "check owner and mode, or run as the user that owns it",
            io::ErrorKind::AlreadyExists => "name another path, or remove what is there",
            io::ErrorKind::StorageFull => "free space on that disk",
            io::ErrorKind::FileTooLarge => "check the path; docs/reference/files.md has the limits",
            io::ErrorKind::InvalidData => "choose that encoding under \"Save as\" in your editor",
            _ => "check the path and the disk",
        };
        Self {
            cause: Cause::Machine,
            ..Self::usage(format!("cannot {doing} {}: {error}", path.display()), next)
        }
    }

    /// Adds a sentence to the next step.
    pub fn and_next(mut self, more: &str) -> Self {
        self.next = format!("{}. {more}", self.next);
        self
    }

    /// Prefixes the message with its context, such as a file or variable.
    pub fn within(mut self, place: &str) -> Self {
        self.what = format!("{place}: {}", self.what);
        self
    }

    /// Returns the process's exit code.
    pub fn exit(&self) -> Exit {
        self.exit
    }

    /// Returns the step that the user should take next.
    pub fn next_step(&self) -> &str {
        &self.next
    }

    /// Returns where the cause lies.
    pub fn cause(&self) -> Cause {
        self.cause
    }

    /// Whether no message should be printed, because standard output was closed.
    pub fn is_quiet(&self) -> bool {
        self.quiet
    }
}

/// A bare I/O error is taken as a failure to write the command's output.
impl From<io::Error> for CliError {
    fn from(error: io::Error) -> Self {
        let mut made = Self::usage(
            format!("cannot write the output: {error}"),
            "check where the output goes",
        );
        if error.kind() == io::ErrorKind::BrokenPipe {
            made.quiet = true;
            made.exit = Exit::Ok;
        }
        made
    }
}

impl From<DevnetError> for CliError {
    fn from(error: DevnetError) -> Self {
        match error {
            DevnetError::File { action, path, source } => Self::file(action, &path, &source),
            DevnetError::Unusable { message, next_step } => Self::usage(message, next_step),
        }
    }
}

impl From<e2l_customers::FileError> for CliError {
    fn from(error: e2l_customers::FileError) -> Self {
        let next =
            "run as the user who owns it, restore it from a backup, or name another with E2L_CUSTOMERS";
        Self {
            cause: Cause::Machine,
            ..Self::usage(error, next)
        }
    }
}

impl From<ExportError> for CliError {
    fn from(error: ExportError) -> Self {
        match error {
            ExportError::File { action, path, source } => Self::file(action, &path, &source),
            ExportError::Write(error) => error.into(),
            ExportError::Read(error) => error.into(),
            ExportError::ProofFile(error) => error.into(),
            ExportError::Unusable { message, next_step } => Self::usage(message, next_step),
            ExportError::Invalid { message, next_step } => Self::refused(message, next_step),
            ExportError::Incomplete { message, next_step } => Self::not_proven(message, next_step),
            ExportError::NotProven {
                subject,
                next_step,
                cause,
            } => match Self::from(*cause) {
                // A failure of this machine or a wrong option says nothing about the export, so it keeps its
                // own error.
                cause if cause.exit == Exit::Usage => cause,
                cause => Self::refused(format!("{subject} is NOT proven: {}", quoted(cause)), next_step),
            },
        }
    }
}

/// The error for a peer's answer from which no proof file can be made.
impl From<FileError> for CliError {
    fn from(error: FileError) -> Self {
        let next = match error {
            FileError::Nothing(_) => "correct the names that you gave; --chaincode names the events contract",
            _ => "do not rely on that peer: ask another actor's with --actor NAME",
        };
        Self::refused(error, next)
    }
}

impl From<VerifyError> for CliError {
    fn from(error: VerifyError) -> Self {
        match error {
            VerifyError::Client(error) => error.into(),
            VerifyError::Unproven(error) => error.into(),
        }
    }
}

impl From<Unproven> for CliError {
    fn from(error: Unproven) -> Self {
        const NEXT: &str = "do not rely on that peer: ask another actor's with --actor NAME, and compare";
        match error {
            Unproven::Proof(error) if error.is_undecided() => Self::not_proven(
                format!("the answer is not proven: {error}"),
                "ask again a little later, or another actor's peer with --actor NAME",
            ),
            error @ Unproven::Behind { .. } => Self::not_proven(
                format!("the answer is out of date: {error}"),
                "ask again a little later, or another actor's peer with --actor NAME. `e2l peer audit` says if a resume has abandoned the checkpoint",
            ),
            error @ (Unproven::Older { .. } | Unproven::Outdated { .. }) => Self::not_proven(
                format!("the answer is not proven: {error}"),
                "ask again a little later, or another actor's peer with --actor NAME",
            ),
            error @ Unproven::TooLarge(_) => Self::not_proven(
                error.to_string(),
                "ask for less, such as a shorter period or one actor's recordings (--recorded-by, --collector), or raise --read-limit",
            ),
            error @ Unproven::NoEvent(_) => Self::usage(error, "name the events contract with --chaincode"),
            error @ Unproven::Unlinked(_) => Self::refused(
                error,
                "keep what you were shown, and compare the actors' ledgers: `e2l peer audit` names the height",
            ),
            error @ Unproven::Fork { .. } => Self::refused(
                error,
                "keep the checkpoint, and compare it with the other actors': `e2l peer audit` names the height",
            ),
            error => Self::refused(error, NEXT),
        }
    }
}

impl From<ClientError> for CliError {
    fn from(error: ClientError) -> Self {
        let (exit, next) = match &error {
            ClientError::Address { .. } => (Exit::Usage, "correct the address in the genesis or profile"),
            ClientError::Unreachable { .. } | ClientError::NoPeer { .. } => (
                Exit::Usage,
                "start the peers, as with `systemctl start e2l-peer` or `e2l demo`; `e2l status peers` shows which ones answer",
            ),
            ClientError::CertificateRefused { .. } => (
                Exit::Usage,
                "run `e2l network cert renew FILE`, with --authority DIR if your actor has changed its authority, or name another identity with --profile",
            ),
            ClientError::Timeout { .. } | ClientError::Disconnected { .. } => (
                Exit::Usage,
                "run it again; `e2l status peers` shows whether the peers agree on a leader",
            ),
            ClientError::Refused { .. } if error.is_transient() => {
                (Exit::Usage, "run it again a little later")
            }
            ClientError::Refused { .. } | ClientError::Invalid { .. } => {
                (Exit::Refused, "correct the request; nothing of it was stored")
            }
            ClientError::Denied { .. } => (
                Exit::Refused,
                "use an identity whose role may do it: `e2l network cert issue` makes one, --profile names it",
            ),
            ClientError::Damaged { .. } => (
                Exit::Refused,
                "ask another actor's peer with --actor NAME, or this one in a moment; `e2l status incidents` lists what was found",
            ),
            ClientError::NotFound { message, .. } if message.starts_with("no chaincode `billing`") => (
                Exit::Refused,
                "the actors must deploy it first: run `e2l chaincode propose billing`",
            ),
            ClientError::NotFound { .. } => (Exit::Refused, "check the name or height that you asked for"),
            ClientError::Protocol { .. } => (
                Exit::Usage,
                "run the same release on both sides, and see the peer's log",
            ),
        };
        Self {
            cause: Cause::Network,
            ..Self::new(exit, error, next)
        }
    }
}
