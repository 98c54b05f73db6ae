//! Fetches proven configuration changes from a peer that is not trusted yet, as after an actor has replaced
//! its certificate authority.

use crate::failover::Wait;
use crate::link::LedgerStub;
use crate::source::VerifyError;
use e2l_identity::IntroductionConfig;
use e2l_ledger::proof::Anchor;
use e2l_reader::learn_changes_from;
use e2l_transport::ClientError;
use e2l_transport::MAX_MESSAGE_BYTES;
use e2l_transport::Target;
use e2l_transport::connect;
use e2l_transport::wire::ConfigChangesRequest;
use std::time::Duration;

/// How long an untrusted peer has for its answer. [`Wait::ForProof`] extends this time while bytes arrive.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Fetches and verifies configuration changes from a peer whose certificate need not be trusted, and adds
/// them to `anchor`. Returns whether there were any.
///
/// After a failure it retries with the caller's renewed certificate, if one is waiting to become trusted. The
/// changes may have replaced the authority of the caller's own actor.
///
/// # Errors
/// The peer does not answer, or its proofs are invalid.
pub async fn introduce(
    peer: &Target,
    tls: &IntroductionConfig,
    anchor: &Anchor,
) -> Result<bool, VerifyError> {
    let learned = learn_from(&peer.over(tls.current()), anchor).await;
    match (learned, tls.waiting()) {
        (Err(_), Some(waiting)) => learn_from(&peer.over(waiting), anchor).await,
        (learned, _) => learned,
    }
}

async fn learn_from(target: &Target, anchor: &Anchor) -> Result<bool, VerifyError> {
    let stub = LedgerStub::new(connect(target).await?).max_decoding_message_size(MAX_MESSAGE_BYTES);
    learn_changes_from(anchor, |after, epoch| {
        let mut stub = stub.clone();
        async move {
            let asked = tokio::select! {
                answer = stub.config_changes(ConfigChangesRequest { after, epoch }) => Ok(answer),
                waited = Wait::ForProof(TIMEOUT).over(target) => Err(waited),
            };
            let asked = asked.map_err(|waited| ClientError::Timeout {
                address: target.address().to_owned(),
                call: "configuration",
                after: waited,
            })?;
            let refused = |status| target.error(&status);
            Ok(asked.map_err(refused)?.into_inner().changes)
        }
    })
    .await
}
