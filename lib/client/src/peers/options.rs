//! Timeouts of a client.

use std::time::Duration;

/// Timeouts of a [`crate::LedgerClient`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClientOptions {
    /// Longest wait for the answer of one peer to a read, and for a stream to open. A block or a page of a
    /// log gets up to twelve times that while bytes arrive.
    pub read_timeout: Duration,
    /// Longest wait for one peer to make an envelope final. After this timeout the envelope's outcome is
    /// unknown.
    pub submit_timeout: Duration,
    /// How long to retry the list of peers while none can serve. Zero means one round. A round that has begun
    /// is finished.
    pub failover_timeout: Duration,
    /// First pause between two rounds. It doubles after each round.
    pub pause: Duration,
    /// Longest pause between two rounds.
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
