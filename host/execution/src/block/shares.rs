//! Limits what one block's contract calls return and write together.
//!
//! Results are part of the block, which must fit into a message. Writes stay in memory, in several copies,
//! until the block is stored. The limits on one call are not enough: a thousand short calls could each return
//! 64 KiB and write 1 MiB.
//!
//! Every actor has an equal share, so one actor's calls do not use up another's. A leader can still put so
//! many calls of one actor into a block that they exceed its share.

use std::collections::HashMap;

/// Per-actor byte budgets for one block. All have the same size, and one actor's calls do not use up
/// another's.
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

/// Bytes that every call may return, whatever is left of its actor's share.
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

    /// Charges the error text of a rejected or failed call to its actor's share, and returns it. A text that
    /// does not fit is cut to [`FREE_OUTPUT`] bytes.
    pub(crate) fn reason(&mut self, actor: &str, mut text: String) -> Vec<u8> {
        if self.take(actor, text.len()).is_err() {
            text.truncate(text.floor_char_boundary(FREE_OUTPUT));
            text.shrink_to_fit();
        }
        text.into_bytes()
    }
}

/// Bytes that every call may write, besides as many as its argument has. The events contract needs less.
const FREE_WRITES: usize = 32 << 10;
/// Bytes that one actor's calls may write beyond that, in one block. Any one call fits.
const WRITE_SHARE: usize = 16 << 20;

/// How much of its share each actor has used in this block, bytes.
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
