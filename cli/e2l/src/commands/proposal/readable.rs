//! Refuses proposals that are hard to read. A proposer could hide a change among other changes or in a long
//! text.

use crate::error::{CliError, CliResult};
use e2l_ledger::governance::{Change, GovernanceProposal};

/// Longest version string of a contract that `e2l` approves, in bytes.
const MAX_VERSION: usize = 64;

/// Returns whether a governance proposal only removes actors, and perhaps revokes keys.
///
/// Such a proposal may have several changes. If two actors are gone and the lifecycle policy needs all
/// approvals, neither actor can be removed alone.
pub(crate) fn only_removes(proposal: &GovernanceProposal) -> bool {
    !proposal.removed_alone().is_empty()
}

/// Returns the single change of a governance proposal. The ledger allows several changes, but `e2l` accepts
/// several only in [removals](only_removes).
///
/// # Errors
/// The proposal has several changes, or its contract's version is not one short word of ASCII.
pub(crate) fn sole_change(proposal: &GovernanceProposal) -> CliResult<&Change> {
    let [proposed] = proposal.changes.as_slice() else {
        return Err(CliError::refused(
            format!(
                "the proposal has {} changes, and one could hide or undo another; nothing was approved",
                proposal.changes.len()
            ),
            "reject it, and ask its proposer for one proposal for each change",
        ));
    };
    match &proposed.change {
        Change::Chaincode(definition) if !is_plain(&definition.version) => Err(CliError::refused(
            format!(
                "the version of `{}` is not one word of up to {MAX_VERSION} ASCII characters; nothing was approved",
                definition.name
            ),
            "give the contract a version such as 1.2.0, and propose it again",
        )),
        change => Ok(change),
    }
}

fn is_plain(version: &str) -> bool {
    version.len() <= MAX_VERSION && version.bytes().all(|byte| byte.is_ascii_graphic())
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::governance::ProposedChange;
    use e2l_ledger::{ChaincodeDefinition, Digest};

    fn with_version(version: &str) -> GovernanceProposal {
        let change = Change::Chaincode(ChaincodeDefinition {
            name: "eventdb".to_owned(),
            version: version.to_owned(),
            digest: Digest::ZERO,
        });
        let replaces = Digest::ZERO;
        GovernanceProposal {
            changes: vec![ProposedChange { replaces, change }],
            expires_at: 1,
            note: String::new(),
        }
    }

    #[test]
    fn a_version_that_could_imitate_other_lines_is_refused() {
        assert!(sole_change(&with_version("1.2.0-rc.1+7")).is_ok());
        for version in ["2 digest 00ff", "2\u{a0}digest", &"2".repeat(MAX_VERSION + 1)] {
            assert!(sole_change(&with_version(version)).is_err(), "{version}");
        }
    }
}
