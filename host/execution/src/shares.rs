//! Counts what each actor has used of its share of one block.

use std::collections::HashMap;

/// Per-actor byte budgets for one block. All have the same size, and one actor's calls do not use up
/// another's.
pub(crate) struct Shares {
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
