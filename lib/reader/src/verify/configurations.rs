//! Follows the network's configuration: each change is proven under the one before it.

use super::source::Source;
use super::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange};
use std::collections::BTreeSet;

/// Names of all actors that there are or were, as far as the configurations are known.
pub fn actors_of(anchor: &Anchor) -> BTreeSet<String> {
    let versions = anchor.versions();
    let actors = versions.iter().flat_map(|version| &version.config.actors);
    actors.map(|actor| actor.name.clone()).collect()
}

/// Learns the changes of the configuration that a source can prove and `anchor` does not know. Says whether there were any.
///
/// # Errors
/// There is no answer, or what it says does not hold.
pub async fn learn_changes<S: Source>(source: &S, anchor: &Anchor) -> Result<bool, S::Error> {
    learn_changes_from(anchor, |after| source.config_changes(after)).await
}

/// Like [`learn_changes`], but without a [`Source`]. `ask` brings the proofs of the next changes after a height.
///
/// # Errors
/// `ask` fails, or what it brings does not hold.
pub async fn learn_changes_from<F, E>(anchor: &Anchor, ask: impl Fn(u64) -> F) -> Result<bool, E>
where
    F: Future<Output = Result<Vec<Bytes>, E>>,
    E: From<Unproven>,
{
    let before = anchor.count();
    loop {
        let after = anchor.newest_from();
        learn_answer(anchor, ask(after).await?)?;
        if anchor.newest_from() == after {
            return Ok(anchor.count() != before);
        }
    }
}

fn learn_answer(anchor: &Anchor, answer: Vec<Bytes>) -> Result<(), Unproven> {
    for bytes in answer {
        let change = ConfigChange::decode(&bytes)?;
        // Known changes are not verified again: a liar could send one thousands of times.
        if change.finality.header.height >= anchor.newest_from() {
            anchor.learn(&change)?;
        }
    }
    Ok(())
}
