//! Limits what the contracts' calls of one block return together.
//!
//! Results are part of the block, and a block must fit into a message. The bound on one call's output alone does not ensure that: a thousand short
//! calls could return 64 KiB each. Every actor has an equal share, so one actor's outputs do not use up another's.
//! A leader can still put so many calls of one actor into a block that they exceed its share.

use crate::shares::Shares;

/// Bytes that every call may return, whatever is left of its actor's share.
const FREE: usize = 128;
/// Bytes that the calls of all actors may return beyond [`FREE`], in one block.
const SHARED: usize = 8 << 20;

/// The output bytes that each actor's calls have used in this block.
pub(crate) struct OutputShares(Shares);

impl OutputShares {
    /// Creates unused shares for a network with this many actors.
    pub(crate) fn new(actors: usize) -> Self {
        Self(Shares::new(SHARED / actors.max(1)))
    }

    /// Charges a call's output to its actor's share.
    ///
    /// # Errors
    /// The output does not fit, and nothing is charged. The text is for the call's result, and has at most
    /// [`FREE`] bytes.
    pub(crate) fn take(&mut self, actor: &str, bytes: usize) -> Result<(), String> {
        self.0.take(actor, bytes.saturating_sub(FREE)).map_err(|left| {
            let left = FREE + left;
            format!("{bytes} bytes returned, and this actor has {left} left in this block: call again later")
        })
    }

    /// Charges the error text of a rejected or failed call to its actor's share, and returns it. A text that
    /// does not fit is cut to [`FREE`] bytes.
    pub(crate) fn reason(&mut self, actor: &str, mut text: String) -> Vec<u8> {
        if self.take(actor, text.len()).is_err() {
            text.truncate(text.floor_char_boundary(FREE));
            text.shrink_to_fit();
        }
        text.into_bytes()
    }
}
