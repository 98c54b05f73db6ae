//! New certificates: this peer's own while it runs, and the others' after it was away.

use crate::alarms::Cause;
use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use e2l_client::introduce;
use e2l_identity::{EndsIn, Expiry, IdentitySource, IntroductionConfig, unix_now, watch_expiry};
use e2l_ledger::{InForce, Signer};
use std::sync::Arc;
use std::time::Duration;

/// Between two attempts to learn why a peer is not trusted.
const INTRODUCTION_PAUSE: Duration = Duration::from_secs(1);
/// How often a peer whose key is revoked looks whether it has a new one.
const KEY_PAUSE: Duration = Duration::from_millis(250);

/// Takes every new identity that fits, until the process ends: what is signed and which connections are made from then on
/// is with the new one. Connections that others have made go on.
pub async fn rotate(node: Arc<Node>, links: Arc<Links>, source: IdentitySource) {
    let take = |candidate| {
        if node.take_identity(candidate)? {
            links.renew();
        }
        Ok(())
    };
    source.follow(take).await;
}

/// Whether this peer cannot endorse a block of this time (nanoseconds since the Unix epoch), or the others refuse its certificate now.
pub fn needs_new_key(node: &Node, block_time_nano: i64) -> bool {
    let needed_until = unix_now().max(block_time_nano.div_euclid(1_000_000_000));
    node.me.signer().certificate().not_after() < needed_until || is_revoked(node)
}

/// Whether an executed block has ended the trust in this peer's certificate.
fn is_revoked(node: &Node) -> bool {
    let (signer, height) = (node.me.signer(), node.newest().header.height);
    let trusts = |config: &InForce| signer.certificate().check_trusted(config).is_ok();
    !trusts(&node.config())
        && node
            .anchor
            .trust_epochs()
            .iter()
            .any(|epoch| epoch.from <= height && trusts(&epoch.config))
}

/// Waits while this peer [needs a new key](needs_new_key). Call it before executing a block without a proof. A block
/// that such a key has endorsed would look forged at the next start.
pub async fn wait_for_new_key(node: &Node, block_time_nano: i64) {
    if !needs_new_key(node, block_time_nano) {
        return;
    }
    let alarm = "this peer's certificate is not trusted any more, or ends before the next block: blocks wait until you renew it with `e2l cert renew`";
    node.alarms.raise(Cause::UntrustedKey, alarm.to_owned());
    while needs_new_key(node, block_time_nano) {
        tokio::time::sleep(KEY_PAUSE).await;
    }
    node.alarms.clear(&Cause::UntrustedKey);
}

/// Says when this peer's certificate should be replaced, and raises an alarm when little time is left. Until the process ends.
pub async fn tell_expiry(node: Arc<Node>) {
    let identity = node.me.identity.clone();
    let tell = move |expiry: Expiry| {
        let (ends, now) = (expiry.ends, unix_now());
        if expiry.is_urgent(now) {
            let when = EndsIn { ends, now };
            let alarm = format!(
                "this peer's certificate {when}: renew it with `e2l cert renew`, or the others hang up"
            );
            node.alarms.raise(Cause::CertificateExpires, alarm);
        } else {
            node.alarms.clear(&Cause::CertificateExpires);
        }
    };
    watch_expiry(identity, tell).await;
}

/// Asks for changes of the configuration where one side refuses the other's certificate, until the process ends.
/// Otherwise a peer that has missed a change of authorities would stay cut off.
pub async fn get_introduced(node: Arc<Node>, links: Arc<Links>, tls: IntroductionConfig) {
    loop {
        let has_waiting = node.me.identity.waiting().is_some();
        let mut asked = links.all();
        asked.retain(|link| link.is_untrusted() || has_waiting && link.target().refusal().is_some());
        for link in asked {
            match off_workers(introduce(link.target(), &tls, &node.anchor)).await {
                Ok(true) => {
                    tracing::info!(peer = %link.actor, from = node.anchor.newest_from(), "the configuration has changed meanwhile");
                    node.on_proven_config();
                }
                Ok(false) => {}
                Err(error) => tracing::debug!(peer = %link.actor, %error, "it does not introduce itself"),
            }
        }
        tokio::time::sleep(INTRODUCTION_PAUSE).await;
    }
}
