//! Learns of the peers that the setting `moved` names.
//!
//! A peer with an empty ledger knows only the founders, and they may all be gone. The operator then names a later actor's peer in `moved`.
//! That peer is trusted once it has proven the changes that admit it.

use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use crate::options::MovedPeer;
use e2l_client::{Target, introduce};
use e2l_identity::IntroductionConfig;
use std::sync::Arc;
use std::time::Duration;

/// Pause before a peer is asked again.
const PAUSE: Duration = Duration::from_secs(2);

/// Asks a peer for changes of the configuration until its actor is a known voter, or its setting has lapsed.
pub async fn learn_from(node: Arc<Node>, links: Arc<Links>, tls: IntroductionConfig, peer: MovedPeer) {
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
