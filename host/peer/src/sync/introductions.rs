//! Who is trusted, where the executed chain does not say yet. A peer that was away, or has an empty ledger, may not know the
//! others' authorities, addresses or epoch. It asks them for the changes of the configuration, which prove themselves.

use super::Peers;
use super::link::Link;
use crate::base::{MovedPeer, off_workers};
use crate::chain::Chain;
use e2l_client::introduce;
use e2l_identity::{IdentitySource, IntroductionConfig};
use e2l_reader::learn_changes_from;
use e2l_transport::Target;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Between two attempts to learn why a peer is not trusted.
const INTRODUCTION_PAUSE: Duration = Duration::from_secs(1);

/// Takes every new identity that fits, until the process ends: what is signed and which connections are made from then on
/// is with the new one. Connections that others have made go on.
pub async fn rotate(peers: Arc<Peers>, source: IdentitySource) {
    let take = |candidate| {
        if peers.chain.take_identity(candidate)? {
            peers.links.renew();
        }
        Ok(())
    };
    source.follow(take).await;
}

/// Asks for changes of the configuration where one side refuses the other's certificate, until the process ends.
/// Otherwise a peer that has missed a change of authorities would stay cut off.
pub async fn get_introduced(peers: Arc<Peers>, tls: IntroductionConfig) {
    let chain = &peers.chain;
    loop {
        let has_waiting = chain.me.identity.waiting().is_some();
        let mut asked = peers.links.all();
        asked.retain(|link| link.is_untrusted() || has_waiting && link.target().refusal().is_some());
        for link in asked {
            match off_workers(introduce(link.target(), &tls, &chain.anchor)).await {
                Ok(true) => {
                    tracing::info!(peer = %link.actor, from = chain.anchor.newest_from(), "the configuration has changed meanwhile");
                    chain.configs.on_proven();
                }
                Ok(false) => {}
                Err(error) => tracing::debug!(peer = %link.actor, %error, "it does not introduce itself"),
            }
        }
        tokio::time::sleep(INTRODUCTION_PAUSE).await;
    }
}

/// Pause before a peer is asked again.
const PAUSE: Duration = Duration::from_secs(2);

/// Asks a peer that the setting `moved` names for changes of the configuration, until its actor is a known voter or the setting has
/// lapsed. A peer with an empty ledger knows only the founders, and they may all be gone.
pub async fn learn_from(peers: Arc<Peers>, tls: IntroductionConfig, peer: MovedPeer) {
    loop {
        let learning = async {
            introduce(
                &Target::new(&peer.address, tls.current())?,
                &tls,
                &peers.chain.anchor,
            )
            .await
        };
        let learned = off_workers(learning).await;
        peers.chain.configs.on_proven();
        if !peers.links.unknown_peers().contains(&&peer) {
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

/// Learns of a resume if a peer names a later epoch. Only a verifier that knows a resume can check its quorum certificate. If the resume has
/// abandoned blocks of this peer, the peer stops and restores its ledger.
pub async fn follow_resume(peers: &Peers, link: &Link) {
    let chain = &peers.chain;
    let outlook = peers.heard.outlook(&link.actor, Instant::now());
    if outlook.is_some_and(|said| said.epoch > chain.anchor.newest().epoch) {
        learn_changes(chain, link).await;
    }
    let tip = chain.newest().header;
    let next = chain.anchor.config_at(tip.height + 1);
    if next.epoch > chain.agreement.executed_config().epoch && next.root() != tip.next_config_root {
        chain.must_restore("the actors have resumed the ledger from an earlier block");
    }
}

/// Learns the changes of the configuration that a peer proves.
pub async fn learn_changes(chain: &Chain, link: &Link) {
    let ask = |after, epoch| async move { anyhow::Ok(link.config_changes(after, epoch).await?) };
    if let Err(error) = off_workers(learn_changes_from(&chain.anchor, ask)).await {
        tracing::debug!(peer = %link.actor, %error, "no changes of the configuration from this peer");
    }
    chain.configs.on_proven();
}
