//! Reaches actors that have joined after this peer's newest block.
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
use e2l_client::{Target, introduce};
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::ClientConfig;

/// Pause before a peer is asked again.
const PAUSE: Duration = Duration::from_secs(2);

/// If `moved` names later actors, waits until one of them is proven, and executes the blocks up to the newest known change. Until then this
/// peer must not vote: alone, or with a founder that was removed, it could begin a second chain.
///
/// # Errors
/// This peer's store or engine fails.
pub async fn catch_up_with_later_actors(
    node: &Arc<Node>,
    links: &Arc<Links>,
    chain: &ChainThread,
    tls: &Arc<ClientConfig>,
) -> Result<(), ChainError> {
    let named = links.unknown_peers();
    if named.is_empty() {
        return Ok(());
    }
    for &peer in &named {
        node.run(learn_from(node.clone(), links.clone(), tls.clone(), peer.clone()));
    }
    while links.unknown_peers() == named || node.anchor.newest_from() > node.newest().header.height + 1 {
        tracing::warn!("this peer waits for the blocks of the peers that `moved` names");
        tokio::time::sleep(PAUSE).await;
        links.follow_configuration();
        fetch_new(node, links, chain).await?;
    }
    links.follow_configuration();
    Ok(())
}

/// Asks a peer for changes of the configuration until its actor is a known voter, or its setting has lapsed.
async fn learn_from(node: Arc<Node>, links: Arc<Links>, tls: Arc<ClientConfig>, peer: MovedPeer) {
    loop {
        let learning =
            async { introduce(&Target::new(&peer.address, tls.clone())?, &tls, &node.anchor).await };
        let learned = off_workers(learning).await;
        node.on_proven_config();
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
