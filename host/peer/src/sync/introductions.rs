//! Learns configuration changes before their blocks are executed here, and rotates this peer's certificate.
//!
//! A peer that was offline, or has an empty ledger, may not know the other peers' current authorities,
//! addresses or epoch. So it asks them for the configuration changes, which carry their own proofs. This
//! exchange is called an *introduction*.

use super::Peers;
use super::links::Link;
use crate::base::{MovedPeer, off_workers};
use crate::chain::Chain;
use e2l_client::introduce;
use e2l_identity::{IdentitySource, IntroductionConfig};
use e2l_reader::learn_changes_from;
use e2l_transport::Target;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Pause between two rounds of asking untrusted peers for configuration changes.
const INTRODUCTION_PAUSE: Duration = Duration::from_secs(1);

/// Switches to each valid new identity from `source`, until the process ends. New signatures and outgoing
/// connections use it; incoming connections stay open.
pub async fn rotate(peers: Arc<Peers>, source: IdentitySource) {
    let take = |candidate| {
        if peers.chain.take_identity(candidate)? {
            peers.links.renew();
        }
        Ok(())
    };
    source.follow(take).await;
}

/// Asks a peer for configuration changes whenever one side refuses the other's certificate, until the process
/// ends. Otherwise a peer that has missed a change of authorities would stay cut off.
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
                Err(error) => {
                    tracing::debug!(peer = %link.actor, %error, "cannot get configuration changes from this peer")
                }
            }
        }
        tokio::time::sleep(INTRODUCTION_PAUSE).await;
    }
}

/// Pause before a peer is asked again.
const PAUSE: Duration = Duration::from_secs(2);

/// Asks a peer that the setting `moved` names for configuration changes. Repeats until that peer's actor is
/// known as a voter, or this peer has reached the entry's `until_height`.
///
/// A peer with an empty ledger needs this: it knows only the founders, who may all have left.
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

/// Fetches the resume if the other peer announces a later epoch. The quorum certificates of that epoch cannot
/// be verified without it.
///
/// If the resume has dropped blocks that this peer has executed, this peer stops and restores its ledger.
pub async fn follow_resume(peers: &Peers, link: &Link) {
    let chain = &peers.chain;
    let outlook = peers.contacts.outlook(&link.actor, Instant::now());
    if outlook.is_some_and(|said| said.epoch > chain.anchor.newest().epoch) {
        learn_changes(chain, link).await;
    }
    let tip = chain.newest().header;
    let next = chain.anchor.config_at(tip.height + 1);
    if next.epoch > chain.agreement.executed_config().epoch && next.root() != tip.next_config_root {
        chain.must_restore("the actors have resumed the ledger from an earlier block");
    }
}

/// Fetches and verifies the configuration changes that another peer has.
pub async fn learn_changes(chain: &Chain, link: &Link) {
    let ask = |after, epoch| async move { anyhow::Ok(link.config_changes(after, epoch).await?) };
    if let Err(error) = off_workers(learn_changes_from(&chain.anchor, ask)).await {
        tracing::debug!(peer = %link.actor, %error, "no changes of the configuration from this peer");
    }
    chain.configs.on_proven();
}
