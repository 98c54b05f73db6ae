//! Timeouts of a client.

use std::time::Duration;

/// Timeouts of a [`crate::LedgerClient`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientOptions {
    /// Longest wait for one peer to answer a read, or to open a stream. For large answers, such as blocks and
    /// log pages, the wait is extended up to twelvefold while bytes keep arriving.
    pub read_timeout: Duration,
    /// Longest wait for one peer to make an envelope final. After this timeout the envelope's outcome is
    /// unknown.
    pub submit_timeout: Duration,
    /// How long to keep retrying while no peer can serve a call. Retries go in rounds, each of which tries
    /// every peer, and a started round is always finished. Zero means one round.
    pub failover_timeout: Duration,
    /// Pause after the first round of attempts at all peers. It doubles after each round.
    pub pause: Duration,
    /// Longest pause between two rounds of attempts.
    pub max_pause: Duration,
}

impl Default for ClientOptions {
    fn default() -> Self {
        Self {
            read_timeout: Duration::from_secs(10),
            submit_timeout: Duration::from_secs(30),
            failover_timeout: Duration::from_secs(10),
            pause: Duration::from_millis(50),
            max_pause: Duration::from_secs(2),
        }
    }
}
