//! A peer's key is retired when it is revoked, has expired, or has lost its authority. Nobody guards such a key any more, so a liar may sign with it.
//!
//! Expiry is judged by the time of a block. A wrong clock then cannot hide a true signature.

use crate::catch_up::{fetch_block, learn_all_changes};
use crate::finality::Finality;
use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::standing::Standing;
use e2l_ledger::{Certificate, Signer};
use futures::future::join_all;
use std::time::Duration;

/// Longest wait for another peer's proofs.
const PROOF_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether a present actor's key was retired at the newest sealed block. All actors have endorsed that block, so the key cannot have split the chain.
pub fn is_retired(node: &Node, certificate: &Certificate) -> bool {
    let sealed = node.with_finality(Finality::sealed_height);
    let config = node.anchor.config_at(sealed.saturating_add(1));
    if config.actor(&certificate.member().actor).is_none() {
        return config.revokes(certificate);
    }
    // If the header cannot be read, no certificate counts as expired.
    let header = node.newest().view.header(sealed).ok().flatten();
    let time_nano = header.map_or(i64::MIN, |header| header.time_nano);
    let later = node
        .anchor
        .epochs()
        .into_iter()
        .filter(|epoch| epoch.from > sealed);
    let mut configs = later.map(|epoch| epoch.config).chain([config]);
    configs.all(|config| certificate.check_since(&config, time_nano).is_err())
}

/// Removes what this peer's retired keys have signed from the other peers' answers. One forged vote for a great height would end its signing for ever.
///
/// This peer's ledger may be empty. So if an answer shows an earlier key, the others are first asked to prove how far the ledger has come.
pub async fn drop_retired(node: &Node, links: &Links, answers: &mut [Standing]) {
    let in_use = node.me.signer().certificate().digest();
    let is_in_use = |certificate: &Certificate| certificate.digest() == in_use;
    if answers.iter().flat_map(Standing::certificates).all(is_in_use) {
        return;
    }
    let proofs = answers
        .iter()
        .map(|answer| tokio::time::timeout(PROOF_TIMEOUT, proven_time(node, links, answer)));
    let times = join_all(proofs).await.into_iter().flatten().flatten();
    let time_nano = times.fold(node.newest().header.time_nano, i64::max);
    node.on_proven_config();
    let config = node.anchor.newest();
    let counts = |certificate: &Certificate| {
        is_in_use(certificate) || certificate.check_since(&config, time_nano).is_ok()
    };
    for answer in answers {
        answer.own_votes.retain(|(_, certificate)| counts(certificate));
        answer
            .own_standing
            .take_if(|(_, certificate)| !counts(certificate));
    }
}

/// Learns the changes of the configuration from a peer that is ahead. Returns the time of its newest final block, in nanoseconds since the Unix epoch.
async fn proven_time(node: &Node, links: &Links, answer: &Standing) -> Option<i64> {
    if answer.final_height <= node.newest().header.height {
        return None;
    }
    let link = links.all().into_iter().rfind(|link| link.actor == answer.actor)?;
    off_workers(learn_all_changes(node, &link)).await.ok()?;
    let (_, block, _) = fetch_block(node, vec![link], answer.final_height).await.ok()?;
    Some(block.header.time_nano)
}
