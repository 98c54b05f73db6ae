//! Compares two views of a ledger: in the same ledger, logs only grow.

use super::answers::Answers;
use e2l_ledger::Digest;
use e2l_ledger::proof::LogPageProof;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// A log as a reader has seen it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SeenLog {
    height: u64,
    length: u64,
    root: Digest,
}

/// The heads of logs, the oldest first, by their contract and name, as `CONTRACT:LOG`.
pub type SeenLogs = BTreeMap<String, Vec<SeenLog>>;

/// How many heads of a log are kept.
const MAX_HEADS: usize = 12;

fn name_of(page: &LogPageProof) -> String {
    format!("{}:{}", page.chaincode, page.log.escape_ascii())
}

impl Answers {
    /// Adds the heads of the logs to those `seen` before. An old head stays until a page reaches back to it.
    pub fn seen(&self, mut seen: SeenLogs) -> SeenLogs {
        for page in self.proofs().filter(|page| page.head.length > 0) {
            let (heads, length) = (seen.entry(name_of(&page)).or_default(), page.head.length);
            heads.retain(|old| old.length != length && page.head_at(old.length).is_none());
            heads.push(SeenLog {
                height: page.finality.header.height,
                length,
                root: page.head.root(),
            });
            heads.drain(..heads.len().saturating_sub(MAX_HEADS));
        }
        seen
    }

    /// Returns the name of a log that has changed or lost entries since it was `seen`. A log whose pages do not reach back to
    /// its former end shows only the loss. The answers must be verified.
    pub fn changed_log(&self, seen: &SeenLogs) -> Option<String> {
        let has_changed = |page: &LogPageProof| {
            seen.get(&name_of(page))
                .into_iter()
                .flatten()
                .any(|seen| match page.head.length < seen.length {
                    true => page.finality.header.height >= seen.height,
                    false => page
                        .head_at(seen.length)
                        .is_some_and(|head| head.root() != seen.root),
                })
        };
        self.proofs().find(has_changed).as_ref().map(name_of)
    }
}
