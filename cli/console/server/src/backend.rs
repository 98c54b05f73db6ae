//! The interface through which the server reaches the ledger and the command line's queries.

use e2l_client::{LedgerClient, VerifyError};
use e2l_ledger::{Digest, GenesisFile};
use e2l_reader::Checkpoint;
use e2l_reader::proof_file::ProofFile;
use e2l_transport::wire::{EventsReply, EventsRequest};
use e2l_usage::{Filter, Interval, Key};
use futures::future::BoxFuture;
use futures::stream::BoxStream;
use serde_json::Value;

/// The class of a [`Failure`], which decides on the HTTP status.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailureKind {
    /// The request cannot be parsed: 400.
    Malformed,
    /// The ledger does not have the item, or the peer's answer is rejected: 404.
    NotFound,
    /// No peer answers, or the caller's settings are wrong: 502.
    Unreachable,
    /// The peer's answer lacks a proof: 503.
    NotProven,
}

/// A request's failure, worded for the user.
#[derive(Debug)]
pub struct Failure {
    /// The class of the failure.
    pub kind: FailureKind,
    /// The description of the fault.
    pub message: String,
    /// The step that the user should take next.
    pub next_step: String,
}

impl Failure {
    /// Creates a failure.
    pub fn new(kind: FailureKind, message: impl ToString, next_step: &str) -> Self {
        Self {
            kind,
            message: message.to_string(),
            next_step: next_step.to_owned(),
        }
    }

    /// Creates the failure of a request that cannot be parsed.
    pub fn malformed(message: String) -> Self {
        Self::new(FailureKind::Malformed, message, "see openapi.json")
    }
}

/// The result of a [`Backend`]'s query, as a future.
pub type Reply<'a, T> = BoxFuture<'a, Result<T, Failure>>;

/// The member for whom the console reads.
pub struct Viewer<'a> {
    /// The network's genesis.
    pub genesis: &'a GenesisFile,
    /// The name of the member's actor.
    pub actor: &'a str,
    /// The command-line options that the page appends to the `e2l` commands that it shows. Each option is
    /// preceded by a space.
    pub flags: &'a str,
    /// The most memory for one answer, in bytes.
    pub read_limit: u64,
}

/// A query for usage or for runs.
pub struct UsageQuery<'a> {
    /// The period, which is not empty.
    pub period: Interval,
    /// Only events recorded by this actor or collector count. `None` means all events.
    pub recorded_by: Option<&'a str>,
    /// The key by which containers are grouped.
    pub by: Key,
    /// The filter on containers, if any.
    pub of: Option<Filter>,
    /// Whether single runs are wanted instead of sums.
    pub runs: bool,
}

/// The server's access to the ledger. `e2l` implements it with its commands, so that the API and the command line give the
/// same JSON and the same error messages.
pub trait Backend: Send + Sync + 'static {
    /// Returns the client that fetches proofs. The server passes them to the browser without verifying them.
    fn client(&self) -> &LedgerClient;

    /// Converts an error of [`client`](Self::client) into a message for the user.
    fn explain(&self, error: VerifyError) -> Failure;

    /// Returns the member for whom the console reads.
    fn viewer(&self) -> Viewer<'_>;

    /// Returns the user's checkpoint, if there is one.
    ///
    /// # Errors
    /// The checkpoint file is missing or invalid.
    fn checkpoint(&self) -> Result<Option<Checkpoint>, Failure>;

    /// Parses a time as `e2l usage --since` does, into nanoseconds since the Unix epoch. Ages count back from `now_nano`.
    ///
    /// # Errors
    /// A message that lists the accepted forms.
    fn parse_time(&self, text: &str, now_nano: i64) -> Result<i64, String>;

    /// Returns the system time in nanoseconds since the Unix epoch.
    fn now_nano(&self) -> i64;

    /// Returns each peer's unverified status, as `e2l status peers` does.
    fn peers(&self) -> BoxFuture<'_, Vec<Value>>;

    /// Returns the unverified list of collectors, as `e2l status collectors` does.
    fn collectors(&self) -> Reply<'_, Vec<Value>>;

    /// Returns up to `limit` incidents of the preferred peer, as `e2l status incidents` does.
    fn incidents(&self, limit: u32) -> Reply<'_, Vec<Value>>;

    /// Returns verified usage or runs, as `e2l usage` does.
    fn usage<'a>(&'a self, query: UsageQuery<'a>) -> Reply<'a, Vec<Value>>;

    /// Returns the HTML bill of the statement `ISSUER/TARIFF/NUMBER`.
    fn bill<'a>(&'a self, statement: &'a str) -> Reply<'a, String>;

    /// Opens a stream of verified events.
    fn events(&self, request: EventsRequest) -> Reply<'_, BoxStream<'static, Result<EventsReply, Failure>>>;

    /// Expands a prefix to a full transaction id. Returns `None` if the prefix is malformed or the peer finds
    /// no match.
    fn transaction_id<'a>(&'a self, prefix: &'a str) -> Reply<'a, Option<Digest>>;

    /// Returns the verified proof that the block at `height` is final.
    fn finality_proof(&self, height: u64) -> Reply<'_, ProofFile>;
}
