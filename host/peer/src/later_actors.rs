//! Reaches actors that have joined after this peer's newest block.
//!
//! A peer with an empty ledger knows only the founders, and they may all be gone. The operator then names a later actor's peer in `moved`.
//! That peer is trusted once it has proven the changes that admit it.

use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::options::MovedPeer;
use e2l_client::{Target, introduce};
use futures::future::join_all;
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::ClientConfig;

/// How long the start of this peer waits for such peers. A mistyped setting must not keep it from starting.
const PATIENCE: Duration = Duration::from_secs(10);
/// Pause before one is asked again.
const PAUSE: Duration = Duration::from_secs(5);

/// Links to the later actors that `moved` names. Those that do not answer soon are asked in the background.
pub async fn link_later_actors(node: &Arc<Node>, links: &Arc<Links>, tls: &Arc<ClientConfig>) {
    let ask = |peer: &MovedPeer| node.run(learn_from(node.clone(), links.clone(), tls.clone(), peer.clone()));
    let asked = join_all(links.unknown_peers().into_iter().map(ask));
    let _ = tokio::time::timeout(PATIENCE, asked).await;
    links.follow_configuration();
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
