//! Timeouts that are extended while a large answer is arriving.

use e2l_transport::Target;
use std::sync::Weak;
use std::time::Duration;
use tokio::time::sleep;

/// So many bytes must arrive within each period of [`Wait::WhileBytesArrive`], or the peer counts as silent.
const LEAST_PROGRESS: u64 = 64 << 10;
/// Most periods of [`Wait::WhileBytesArrive`] for a call that is alone. With the usual timeout that is enough
/// for 128 MiB at 10 Mbit/s.
const MOST_PERIODS: u32 = 12;
/// Most calls that count as sharing a connection. This bounds how long a malicious peer can stall a reader.
const MOST_SHARERS: usize = 8;
/// Most periods of [`Wait::ForProof`]. The limit is low, because the client asks no other peer while it
/// waits.
const PROOF_PERIODS: u32 = 3;

/// The timeout for one peer's answer.
#[derive(Clone, Copy)]
pub(crate) enum Wait {
    /// A fixed timeout.
    Fixed(Duration),
    /// A timeout that is renewed while bytes arrive, up to [`MOST_PERIODS`] times. This is for blocks and log
    /// pages, whose size another actor chooses. If N such calls share the connection, a period counts as 1/N
    /// for each.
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
