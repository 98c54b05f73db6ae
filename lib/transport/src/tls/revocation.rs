//! Detects when the other side of an open connection has a certificate that is no longer trusted.

use e2l_identity::Trust;
use e2l_ledger::{Certificate, InForce};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// Interval at which a client checks for a new network configuration. It must poll, because [`Trust`] sends
/// no notifications.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Returns whether a certificate is revoked, or no longer issued by one of its actor's authorities. Expiry is
/// checked at each call instead.
fn is_distrusted(certificate: &Certificate, config: &InForce) -> bool {
    config.revokes(certificate) || certificate.check_issued(config).is_err()
}

/// Waits until a caller's certificate is not trusted any more.
pub(crate) async fn caller_distrusted(certificate: Certificate, mut config: watch::Receiver<Arc<InForce>>) {
    loop {
        let now = config.borrow_and_update().clone();
        if is_distrusted(&certificate, &now) {
            tracing::warn!(caller = %certificate.member(), "a connection is closed: its certificate is not trusted any more");
            return;
        }
        if config.changed().await.is_err() {
            // The server is stopping, and will close the connection itself.
            std::future::pending::<()>().await;
        }
    }
}

/// Waits until a server's certificate is no longer trusted.
pub(crate) async fn callee_distrusted(certificate: Certificate, trust: Arc<dyn Trust>) {
    let mut known = None;
    loop {
        let now = trust.config();
        // Check again only if the configuration has changed.
        if !known.as_ref().is_some_and(|known| Arc::ptr_eq(known, &now)) {
            if is_distrusted(&certificate, &now) {
                tracing::warn!(peer = %certificate.member(), "a connection is closed: the peer's certificate is not trusted any more");
                return;
            }
            known = Some(now);
        }
        sleep(POLL_INTERVAL).await;
    }
}
