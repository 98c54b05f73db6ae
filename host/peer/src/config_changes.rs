//! Proves the changes of the configuration to callers.

use crate::node::Node;
use crate::proofs::{NoProof, final_header};
use e2l_ledger::Canonical;
use e2l_ledger::proof::ConfigChange;

/// An answer takes no further change once it has this many bytes. Another actor chooses the size of a change, and callers may have a slow line.
const ANSWER_BYTES: usize = 64 << 10;

/// The first final changes that are in force from heights above `after`, in order. Callers ask again for the rest.
///
/// # Errors
/// See [`NoProof`].
pub fn config_changes(node: &Node, after: u64) -> Result<Vec<ConfigChange>, NoProof> {
    let (final_height, versions) = (node.agreement.final_height(), node.anchor.versions());
    let pairs = versions.iter().zip(versions.iter().skip(1));
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for (before, next) in pairs.filter(|(_, next)| after < next.from && next.from <= final_height + 1) {
        let change = ConfigChange::new(&before.config, &next.config, final_header(node, next.from - 1)?);
        bytes += change.encode().len();
        changes.push(change);
        if bytes >= ANSWER_BYTES {
            break;
        }
    }
    Ok(changes)
}
