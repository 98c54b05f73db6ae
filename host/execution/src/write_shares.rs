//! Limits what the contracts' calls of one block write together.
//!
//! A block's writes stay in memory, in several copies, until it is stored. The bound on one call's writes alone does not bound that: a
//! thousand short calls could write 1 MiB each. Every actor has its own share, so one actor's writes do not use up another's.

use crate::shares::Shares;

/// Bytes that every call may write, besides as many as its argument has. The events contract needs less.
const FREE: usize = 32 << 10;
/// Bytes that one actor's calls may write beyond that, in one block. Any one call fits.
const SHARE: usize = 16 << 20;

/// How much of its share each actor has used in this block, bytes.
pub(crate) struct WriteShares(Shares);

impl WriteShares {
    pub(crate) fn new() -> Self {
        Self(Shares::new(SHARE))
    }

    /// Charges the bytes that a call has written to its actor's share.
    ///
    /// # Errors
    /// The bytes do not fit, and nothing is charged. The text is for the call's result.
    pub(crate) fn take(&mut self, actor: &str, bytes: usize, argument_bytes: usize) -> Result<(), String> {
        let beyond = bytes.saturating_sub(FREE + argument_bytes);
        self.0.take(actor, beyond).map_err(|_| {
            format!(
                "{bytes} bytes written, and this actor's share of this block is used up: call again later"
            )
        })
    }
}
