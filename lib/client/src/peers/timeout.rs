//! Timeouts that are extended while a large answer is arriving.

use e2l_transport::Target;
use std::sync::Weak;
use std::time::Duration;
use tokio::time::sleep;

/// The minimum number of bytes that must arrive in one timeout period for the timeout to be extended.
const LEAST_PROGRESS: u64 = 64 << 10;
/// The most timeout periods that [`Wait::WhileBytesArrive`] allows if no other call shares the connection.
/// With the default timeout, that is enough for 128 MiB at 10 Mbit/s.
const MOST_PERIODS: u32 = 12;
/// If N calls share a connection, each may wait N times as long. This caps N, which bounds how long a
/// malicious peer can stall a reader.
const MOST_SHARERS: usize = 8;
/// The most timeout periods that [`Wait::ForProof`] allows. The limit is low, because the client asks no
/// other peer while it waits.
const PROOF_PERIODS: u32 = 3;

/// The timeout for one peer's answer.
#[derive(Clone, Copy)]
pub(crate) enum Wait {
    /// A fixed timeout.
    Fixed(Duration),
    /// A timeout that is renewed while bytes arrive, up to [`MOST_PERIODS`] times. This is for blocks and log
    /// pages, which another actor can make large. If N such calls share the connection, each may wait N times
    /// as long.
    WhileBytesArrive(Duration),
    /// Waits for this period, and extends the wait while bytes arrive, up to [`PROOF_PERIODS`] periods.
    /// This is for answers with a proof of finality, which a leader can inflate to a few hundred KB.
    ForProof(Duration),
}

impl Wait {
    /// Sleeps until the timeout expires, and returns the time waited.
    pub(crate) async fn over(self, peer: &Target) -> Duration {
        let (period, most) = match self {
            Self::Fixed(limit) => (limit, 1),
            Self::WhileBytesArrive(period) => (period, MOST_PERIODS),
            Self::ForProof(period) => (period, PROOF_PERIODS),
        };
        let share = matches!(self, Self::WhileBytesArrive(_)).then(|| peer.share_line());
        let (mut periods, mut counted) = (0, 0.0);
        loop {
            let before = peer.received();
            sleep(period).await;
            periods += 1;
            counted += 1.0 / share.as_ref().map_or(1, Weak::weak_count).min(MOST_SHARERS) as f64;
            if counted >= f64::from(most) || peer.received() < before + LEAST_PROGRESS {
                return period.saturating_mul(periods);
            }
        }
    }
}
