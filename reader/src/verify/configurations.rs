//! Follows the network's configuration: each change is proven under the one before it.

use super::source::Source;
use super::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::proof::{Anchor, ConfigChange, ProofError};
use e2l_ledger::{Canonical, Header};
use std::collections::BTreeSet;

/// Names of all actors that there are or were, as far as the configurations are known.
pub fn actors_of(anchor: &Anchor) -> BTreeSet<String> {
    let epochs = anchor.epochs();
    let actors = epochs.iter().flat_map(|epoch| &epoch.config.actors);
    actors.map(|actor| actor.name.clone()).collect()
}

/// Learns the changes of the configuration that a source can prove and `anchor` does not know. Says whether there were any.
///
/// # Errors
/// There is no answer, or what it says does not hold.
pub async fn learn_changes<S: Source>(source: &S, anchor: &Anchor) -> Result<bool, S::Error> {
    learn_changes_from(anchor, |after| source.config_changes(after)).await
}

/// The same from whoever answers nothing else: `ask` brings the proofs of all changes after a height.
///
/// # Errors
/// `ask` fails, or what it brings does not hold.
pub async fn learn_changes_from<F, E>(anchor: &Anchor, ask: impl Fn(u64) -> F) -> Result<bool, E>
where
    F: Future<Output = Result<Vec<Bytes>, E>>,
    E: From<Unproven>,
{
    let before = anchor.count();
    let latest = anchor
        .latest_final()
        .filter(|header| anchor.config_of(header).is_ok());
    let final_height = latest.as_ref().map_or(0, |header| header.height);
    let mut skipped_below = 0;
    loop {
        // The source may have sent the newest change alone. So the question is for all after the first that is missing.
        let known = anchor.known_from().max(skipped_below);
        let (mut past, mut later) = (Vec::new(), Vec::new());
        for bytes in ask(known).await? {
            let change = ConfigChange::decode(&bytes).map_err(Unproven::from)?;
            match change.finality.header.height {
                // Every change there is known. Somebody who once was a quorum alone could sign another one.
                height if height < known => {}
                height if height < final_height => past.push(change),
                _ => later.push(change),
            }
        }
        // They may be true changes that were undone, and whose endorsers have expired since. That must not hide later changes.
        if latest
            .as_ref()
            .is_some_and(|latest| learn_past(anchor, &past, latest).is_err())
        {
            skipped_below = final_height;
        }
        learn_new(anchor, &later).map_err(Unproven::from)?;
        if anchor.known_from().max(skipped_below) == known {
            return Ok(anchor.count() != before);
        }
    }
}

/// Skips known changes. Verifying one takes a millisecond, and a liar could send it thousands of times.
fn learn_new(anchor: &Anchor, changes: &[ConfigChange]) -> Result<(), ProofError> {
    changes
        .iter()
        .filter(|change| !anchor.begins(change.finality.header.height.saturating_add(1)))
        .try_for_each(|change| anchor.learn(change))
}

/// Learns changes below a final header, but only if together they lead to that header's configuration.
fn learn_past(anchor: &Anchor, changes: &[ConfigChange], latest: &Header) -> Result<(), ProofError> {
    if changes.is_empty() {
        return Ok(());
    }
    let trial = anchor.afresh();
    trial.learn_all(anchor);
    trial.know_final(latest);
    learn_new(&trial, changes)?;
    trial.config_of(latest)?;
    anchor.learn_all(&trial);
    Ok(())
}
