//! Catches up with the peers that the setting `moved` names, before this peer takes part.
//!
//! A peer with an empty ledger knows only the founders, and they may all be gone. The operator then names a later actor's peer in `moved`.
//! That peer is trusted once it has proven the changes that admit it.

use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::join::fetch_new;
use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::options::MovedPeer;
use crate::standing::ask_all;
use e2l_client::{Target, introduce};
use e2l_consensus::LogStanding;
use e2l_identity::IntroductionConfig;
use std::sync::Arc;
use std::time::Duration;

/// Pause before a peer is asked again.
const PAUSE: Duration = Duration::from_secs(2);

/// Waits until this peer has the final blocks of each peer in `moved`, or has reached that entry's height. Before that it must not vote,
/// because a liar could show it a part of the history, and begin a second chain with it.
///
/// It waits only if it has no Raft log, or if `moved` names a later actor. Otherwise it knows what it has signed, and the others may need it.
///
/// # Errors
/// This peer's store or engine fails.
pub async fn catch_up_with_moved(
    node: &Arc<Node>,
    links: &Arc<Links>,
    chain: &ChainThread,
    tls: &IntroductionConfig,
    log: &LogStanding,
) -> Result<(), ChainError> {
    let unknown = links.unknown_peers();
    if unknown.is_empty() && log.reach.is_some() {
        return Ok(());
    }
    for peer in unknown {
        node.run(learn_from(node.clone(), links.clone(), tls.clone(), peer.clone()));
    }
    let mut awaited = links.named_actors();
    while !awaited.is_empty() {
        tracing::warn!(
            ?awaited,
            "this peer waits for the blocks of the peers that `moved` names: start them, or correct peer.toml"
        );
        tokio::time::sleep(PAUSE).await;
        links.follow_configuration();
        let answers = ask_all(node, links).await;
        fetch_new(node, links, chain).await?;
        let height = node.newest().header.height;
        awaited = links.named_actors();
        awaited.retain(|actor| {
            !answers
                .iter()
                .any(|answer| answer.actor == *actor && answer.final_height <= height)
        });
    }
    links.follow_configuration();
    Ok(())
}

/// Asks a peer for changes of the configuration until its actor is a known voter, or its setting has lapsed.
async fn learn_from(node: Arc<Node>, links: Arc<Links>, tls: IntroductionConfig, peer: MovedPeer) {
    loop {
        let learning =
            async { introduce(&Target::new(&peer.address, tls.current())?, &tls, &node.anchor).await };
        let learned = off_workers(learning).await;
        node.configs.on_proven();
        if !links.unknown_peers().contains(&&peer) {
            return;
        }
        let why = learned.map_or_else(|error| error.to_string(), |_| "no such actor votes".to_owned());
        tracing::warn!(
            actor = peer.actor,
            address = peer.address,
            why,
            "a peer that `moved` names cannot be used: check peer.toml"
        );
        tokio::time::sleep(PAUSE).await;
    }
}
