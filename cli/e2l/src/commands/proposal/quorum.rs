//! Keeps an admin from making the ledger depend on voters that are down. Without a quorum, no block could
//! undo that change.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::values::overrides::Override;
use e2l_client::LedgerClient;
use e2l_ledger::governance::Change;
use futures::future::join_all;
use std::time::Duration;
use tokio::time::timeout;

/// Longest wait for a peer's status.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Checks that enough voters answer to meet the finality policy after these changes.
///
/// # Errors
/// No peer answers. Or too few voters answer, and the changes would enlarge the quorum or take the vote from
/// a running peer.
pub(super) async fn check<'a>(
    session: &Session,
    changes: impl IntoIterator<Item = &'a Change>,
) -> CliResult<()> {
    let (mut leaving, mut policy) = (Vec::new(), None);
    for change in changes {
        match change {
            Change::RemoveActor(actor) | Change::Vote { actor, votes: false } => leaving.push(actor),
            Change::Policies { finality, .. } => policy = Some(*finality),
            _ => {}
        }
    }
    if session.allows(Override::AbsentPeers) || (leaving.is_empty() && policy.is_none()) {
        return Ok(());
    }
    let client = session.current_client().await?;
    let config = session.config();
    let voters = Vec::from_iter(config.voters().map(|(actor, _)| &actor.name));
    let answered = join_all(voters.iter().map(|actor| answers(&client, actor))).await;
    let (lost, remaining): (Vec<_>, Vec<_>) = voters
        .into_iter()
        .zip(answered)
        .partition(|(actor, _)| leaving.contains(actor));
    let absent = remaining.iter().filter(|(_, answers)| !answers);
    let absent = Vec::from_iter(absent.map(|(actor, _)| actor.as_str()));
    let quorum = policy.unwrap_or(config.finality).required(remaining.len());
    let is_harder = quorum > config.quorum() || lost.iter().any(|(_, answers)| *answers);
    if !is_harder || absent.is_empty() || remaining.len() - absent.len() >= quorum {
        return Ok(());
    }
    Err(CliError::refused(
        format!(
            "the ledger would then depend on peers that do not answer: {}; nothing was approved",
            absent.join(", ")
        ),
        "start those peers, or remove their actors first. If they run and only this machine cannot reach them, add --allow absent-peers",
    ))
}

/// Returns whether an actor's peer answers within five seconds.
pub(crate) async fn answers(client: &LedgerClient, actor: &str) -> bool {
    match client.only(actor) {
        Some(peer) => matches!(timeout(TIMEOUT, peer.status()).await, Ok(Ok(_))),
        None => false,
    }
}
