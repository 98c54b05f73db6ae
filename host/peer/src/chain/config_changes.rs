//! Builds the proofs of configuration changes that callers ask for.

use super::Chain;
use super::finality_proofs::{NoProof, final_header};
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange, FinalHeaderProof};
use e2l_store::{StoreError, View};

/// Once a reply has this many bytes, no further change is added. Other actors decide how large a change is,
/// and callers may have slow links.
const ANSWER_BYTES: usize = 64 << 10;

/// Returns the final configuration changes that take effect above the height `after`, or in an epoch above
/// `epoch`, oldest first. If they do not fit into one reply, callers ask again for the rest.
///
/// # Errors
/// See [`NoProof`].
pub fn config_changes(chain: &Chain, after: u64, epoch: u64) -> Result<Vec<ConfigChange>, NoProof> {
    let (final_height, view) = (chain.agreement.final_height(), chain.newest().view);
    let versions = chain.anchor.versions().into_iter().skip(1);
    let wanted = versions
        .filter(|next| (after < next.from || epoch < next.config.epoch) && next.from <= final_height + 1);
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for next in wanted {
        let change = change_of(&chain.anchor, &view, final_header(chain, next.from - 1)?)?;
        bytes += change.encode().len();
        changes.push(change);
        if bytes >= ANSWER_BYTES {
            break;
        }
    }
    Ok(changes)
}

/// Builds the proof of the configuration change that the final block in `finality` makes.
///
/// # Errors
/// The change is final through a resume, and the resume's block cannot be read.
pub fn change_of(
    anchor: &Anchor,
    view: &View,
    finality: FinalHeaderProof,
) -> Result<ConfigChange, StoreError> {
    let (height, certified) = (finality.header.height, finality.certified_header().height);
    let resume = match anchor.resumes_at(certified) {
        true => Some(
            view.block(certified)?
                .ok_or_else(|| StoreError::missing_block(certified))?
                .proposal,
        ),
        false => None,
    };
    let change = ConfigChange::new(&anchor.config_at(height), &anchor.config_at(height + 1), finality);
    Ok(ConfigChange { resume, ..change })
}
