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

/// Logs by their contract and name, as `CONTRACT:LOG`.
pub type SeenLogs = BTreeMap<String, SeenLog>;

fn name_of(page: &LogPageProof) -> String {
    format!("{}:{}", page.chaincode, page.log.escape_ascii())
}

impl Answers {
    /// Returns the heads of the logs.
    pub fn seen(&self) -> SeenLogs {
        let each = self.proofs().map(|page| {
            let seen = SeenLog {
                height: page.finality.header.height,
                length: page.head.length,
                root: page.head.root(),
            };
            (name_of(&page), seen)
        });
        each.collect()
    }

    /// Returns the name of a log that has changed or lost entries since it was `seen`. A log whose pages do not reach back to
    /// its former end shows only the loss. The answers must be verified.
    pub fn changed_log(&self, seen: &SeenLogs) -> Option<String> {
        let has_changed = |page: &LogPageProof| {
            seen.get(&name_of(page))
                .is_some_and(|seen| match page.head.length < seen.length {
                    true => page.finality.header.height >= seen.height,
                    false => page
                        .head_at(seen.length)
                        .is_some_and(|head| head.root() != seen.root),
                })
        };
        self.proofs().find(has_changed).as_ref().map(name_of)
    }
}
