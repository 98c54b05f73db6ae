//! Follows the network's configuration: each change is proven under the one before it.

use super::source::Source;
use super::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange};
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
        // The source may have sent the newest change alone. So the question is for all after the first that is missing.
        let known = anchor.known_from();
        match learn_answer(anchor, known, ask(known).await?) {
            Ok(()) if anchor.known_from() == known => return Ok(anchor.count() != before),
            Ok(()) => {}
            Err(refused) => learn_above_gap(anchor, &ask, known, refused).await?,
        }
    }
}

/// A change that does not hold.
struct Refused {
    error: Unproven,
    /// First height of the configuration that it was judged by, or 0 if it cannot be decoded.
    judged_from: u64,
}

/// Learns the changes in the answer to a question for those after the height `after`.
fn learn_answer(anchor: &Anchor, after: u64, answer: Vec<Bytes>) -> Result<(), Refused> {
    for bytes in answer {
        let change = ConfigChange::decode(&bytes).map_err(|error| Refused {
            error: error.into(),
            judged_from: 0,
        })?;
        // Somebody who once was a quorum alone could sign another change below `after`.
        // Known changes are skipped too. Verifying one takes a millisecond, and a liar could send it thousands of times.
        let height = change.finality.header.height;
        if height >= after && !anchor.begins(height.saturating_add(1)) {
            anchor
                .learn(&change.without_known_keys(anchor))
                .map_err(|error| Refused {
                    error: error.into(),
                    judged_from: anchor.epoch_at(height).from,
                })?;
        }
    }
    Ok(())
}

/// Asks again for a refused change, if `anchor` has judged it by a configuration that begins above the height `after`.
///
/// An honest source does not know that the caller has that configuration. It makes the proof for an earlier one, and so may leave out
/// an endorsement that the caller demands.
///
/// # Errors
/// `ask` fails, or the new question brings no change either.
async fn learn_above_gap<F, E>(
    anchor: &Anchor,
    ask: impl Fn(u64) -> F,
    mut after: u64,
    mut refused: Refused,
) -> Result<(), E>
where
    F: Future<Output = Result<Vec<Bytes>, E>>,
    E: From<Unproven>,
{
    let before = anchor.count();
    while refused.judged_from > after {
        after = refused.judged_from;
        if let Err(again) = learn_answer(anchor, after, ask(after).await?) {
            refused = again;
        }
        if anchor.count() != before {
            return Ok(());
        }
    }
    Err(refused.error.into())
}
