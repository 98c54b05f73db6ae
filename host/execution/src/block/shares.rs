//! Limits what one block's contract calls return and write together.
//!
//! Results are part of the block, which must fit into a message. Writes stay in memory, in several copies,
//! until the block is stored. The limits on one call are not enough: a thousand short calls could each return
//! 64 KiB and write 1 MiB.
//!
//! So every actor gets an equal byte budget per block, its *share*, which other actors' calls cannot use up.
//! A leader can still make an actor exceed its share, by putting many of the actor's calls into one block.

use std::collections::HashMap;

/// Per-actor byte budgets for one block, all of the same size.
struct Shares {
    size: usize,
    used: HashMap<String, usize>,
}

impl Shares {
    /// Unused shares of `size` bytes each.
    pub(crate) fn new(size: usize) -> Self {
        Self {
            size,
            used: HashMap::new(),
        }
    }

    /// Takes bytes from an actor's share, if they fit.
    ///
    /// # Errors
    /// They do not fit, and nothing is taken. The error is the number of bytes that are left.
    pub(crate) fn take(&mut self, actor: &str, bytes: usize) -> Result<(), usize> {
        if bytes == 0 {
            return Ok(());
        }
        let used = self.used.entry(actor.to_owned()).or_default();
        let left = self.size - *used;
        if bytes > left {
            return Err(left);
        }
        *used += bytes;
        Ok(())
    }
}

/// Bytes that every call may return without being charged to its actor's per-block budget.
const FREE_OUTPUT: usize = 128;
/// Bytes that the calls of all actors may return beyond [`FREE_OUTPUT`], in one block.
const SHARED_OUTPUT: usize = 8 << 20;

/// The output bytes that each actor's calls have used in this block.
pub(crate) struct OutputShares(Shares);

impl OutputShares {
    /// Creates unused shares for a network with this many actors.
    pub(crate) fn new(actors: usize) -> Self {
        Self(Shares::new(SHARED_OUTPUT / actors.max(1)))
    }

    /// Charges a call's output to its actor's share.
    ///
    /// # Errors
    /// The output does not fit, and nothing is charged. The text is for the call's result, and has at most
    /// [`FREE_OUTPUT`] bytes.
    pub(crate) fn take(&mut self, actor: &str, bytes: usize) -> Result<(), String> {
        self.0
            .take(actor, bytes.saturating_sub(FREE_OUTPUT))
            .map_err(|left| {
                let left = FREE_OUTPUT + left;
                format!(
                    "{bytes} bytes returned, and this actor has {left} left in this block: call again later"
                )
            })
    }

    /// Charges the error text of a rejected or failed call to its actor's share, and returns the text. A text
    /// that does not fit is cut to [`FREE_OUTPUT`] bytes.
    pub(crate) fn reason(&mut self, actor: &str, mut text: String) -> Vec<u8> {
        if self.take(actor, text.len()).is_err() {
            text.truncate(text.floor_char_boundary(FREE_OUTPUT));
            text.shrink_to_fit();
        }
        text.into_bytes()
    }
}

/// Every call may write this many bytes, plus the size of its argument, without being charged to its actor's
/// per-block budget. The events contract needs less.
const FREE_WRITES: usize = 32 << 10;
/// Each actor's per-block budget for writes beyond [`FREE_WRITES`], in bytes. It is enough for any single
/// call.
const WRITE_SHARE: usize = 16 << 20;

/// The written bytes that are charged to each actor in this block.
pub(crate) struct WriteShares(Shares);

impl WriteShares {
    pub(crate) fn new() -> Self {
        Self(Shares::new(WRITE_SHARE))
    }

    /// Charges the bytes that a call has written to its actor's share.
    ///
    /// # Errors
    /// The bytes do not fit, and nothing is charged. The text is for the call's result.
    pub(crate) fn take(&mut self, actor: &str, bytes: usize, argument_bytes: usize) -> Result<(), String> {
        let beyond = bytes.saturating_sub(FREE_WRITES + argument_bytes);
        self.0.take(actor, beyond).map_err(|_| {
            format!(
                "{bytes} bytes written, and this actor's share of this block is used up: call again later"
            )
        })
    }
}
