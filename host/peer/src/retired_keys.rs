//! A peer's key is retired when it is revoked, has expired, or has lost its authority. Nobody guards such a key any more, so a liar may sign with it.
//!
//! Expiry is judged by the time of a block. A wrong clock then cannot hide a true signature.

use crate::fetched::{fetch_proof, learn_all_changes};
use crate::finality::Finality;
use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::pinned_blocks::pinned_height;
use crate::standing::Standing;
use crate::votes_in::AHEAD;
use e2l_ledger::{Certificate, Digest, Header, Signer};
use futures::future::join_all;
use std::collections::BTreeSet;
use std::time::Duration;

/// Longest wait for another peer's proofs, unless a further change of the configuration is learned in that time.
const PROOF_TIMEOUT: Duration = Duration::from_secs(10);

/// Whether a present actor's key was retired at the newest block that is sealed or pinned. The key cannot have split the chain below that block:
/// all actors have endorsed it, or the operator has chosen it.
pub fn is_retired(node: &Node, certificate: &Certificate) -> bool {
    let settled = settled_height(node);
    // If the header cannot be read, no certificate counts as expired.
    let header = node.newest().view.header(settled).ok().flatten();
    is_unusable_after(
        node,
        certificate,
        settled,
        header.map_or(i64::MIN, |header| header.time_nano),
    )
}

/// Height of the newest block that is sealed or pinned.
pub fn settled_height(node: &Node) -> u64 {
    let pinned = pinned_height(node).min(node.newest().header.height);
    node.with_finality(Finality::sealed_height).max(pinned)
}

fn is_unusable_after(node: &Node, certificate: &Certificate, settled: u64, time_nano: i64) -> bool {
    let config = node.anchor.config_at(settled.saturating_add(1));
    if config.actor(&certificate.member().actor).is_none() {
        return config.revokes(certificate);
    }
    let later = node
        .anchor
        .trust_epochs()
        .into_iter()
        .filter(|epoch| epoch.from > settled);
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
    let proofs = answers.iter().map(|answer| async move {
        tokio::select! {
            header = proven_header(node, links, answer) => header,
            () = until_nothing_is_learned(node) => None,
        }
    });
    let headers = join_all(proofs).await.into_iter().flatten();
    // An expired key can help to prove a backdated block, so the highest block need not have the latest time.
    let own = node.newest().header;
    let (height, time_nano) = headers.fold((own.height, own.time_nano), |(height, time_nano), header| {
        (height.max(header.height), time_nano.max(header.time_nano))
    });
    node.on_proven_config();
    let config = node.anchor.newest();
    let is_trusted = |certificate: &Certificate| certificate.check_since(&config, time_nano).is_ok();
    let last_used = shown_twice(answers);
    for answer in answers {
        // The bound limits the harm of an earlier key that is not known to be retired.
        answer.own_votes.retain(|(vote, certificate)| {
            is_in_use(certificate)
                || (is_trusted(certificate) && vote.height() <= height.saturating_add(AHEAD))
        });
        // A key may have expired while this peer was down. Its signature must still reveal a lost Raft log.
        answer.own_standing.take_if(|(_, certificate)| {
            !(is_in_use(certificate) || is_trusted(certificate) || last_used.contains(&certificate.digest()))
        });
    }
}

/// Ends when no change was learned for [`PROOF_TIMEOUT`]. Another actor chooses how many changes there are.
async fn until_nothing_is_learned(node: &Node) {
    let mut known = 0;
    while node.anchor.count() > known {
        known = node.anchor.count();
        tokio::time::sleep(PROOF_TIMEOUT).await;
    }
}

/// Digests of this peer's certificates that two actors show. One liar cannot have made up their use.
fn shown_twice(answers: &[Standing]) -> BTreeSet<Digest> {
    let shown = answers.iter().flat_map(|answer| {
        answer
            .certificates()
            .map(|certificate| (certificate.digest(), &answer.actor))
    });
    let mut seen = BTreeSet::new();
    BTreeSet::from_iter(shown)
        .into_iter()
        .map(|(digest, _)| digest)
        .filter(|digest| !seen.insert(*digest))
        .collect()
}

/// Learns the changes of the configuration from a peer that is ahead. Returns the header of its newest final block.
async fn proven_header(node: &Node, links: &Links, answer: &Standing) -> Option<Header> {
    if answer.final_height <= node.newest().header.height {
        return None;
    }
    let link = links.of_actor(&answer.actor)?;
    off_workers(learn_all_changes(node, &link)).await.ok()?;
    let proof = fetch_proof(node, &link, answer.final_height).await.ok()?;
    Some(proof.header)
}
