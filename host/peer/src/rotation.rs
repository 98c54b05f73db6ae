//! New certificates: this peer's own while it runs, and the others' after it was away.

use crate::alarms::Cause;
use crate::links::Links;
use crate::node::Node;
use crate::off_workers::off_workers;
use e2l_client::introduce;
use e2l_identity::{EndsIn, Expiry, IdentitySource, IntroductionConfig, unix_now, watch_expiry};
use std::sync::Arc;
use std::time::Duration;

/// Between two attempts to learn why a peer is not trusted.
const INTRODUCTION_PAUSE: Duration = Duration::from_secs(1);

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
                    node.configs.on_proven();
                }
                Ok(false) => {}
                Err(error) => tracing::debug!(peer = %link.actor, %error, "it does not introduce itself"),
            }
        }
        tokio::time::sleep(INTRODUCTION_PAUSE).await;
    }
}
