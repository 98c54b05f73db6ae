//! Bases proposals on changes that are executed but not final. The ledger refuses a proposal that replaces an outdated value.

use crate::error::CliResult;
use crate::request::unproven_config;
use crate::session::Session;
use e2l_client::LedgerClient;
use e2l_ledger::governance::{Change, GovernanceProposal, ProposedChange};
use e2l_ledger::{Canonical, InForce, NetworkConfig, StateKey};
use futures::future::join_all;
use std::time::Duration;

/// Longest wait for one peer's answer.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The proven configuration. For a move it includes the actor's last move even if that is not final, so that a wrong one can be corrected.
pub(super) async fn base_config(session: &Session, changes: &[Change]) -> CliResult<InForce> {
    let mut config = InForce::clone(&*session.current_config().await?);
    if let [Change::MovePeer { actor, .. }] = changes
        && let Some(address) = executed_address(session, actor).await
    {
        let actor = actor.clone();
        // A move that cannot be applied leaves the proven address.
        let _ = Change::MovePeer { actor, address }.apply(&mut config);
    }
    Ok(config)
}

/// The address that an actor's peer has for itself, unless that peer is away or lags. No other peer is asked, because a lie would block the move.
async fn executed_address(session: &Session, actor: &str) -> Option<String> {
    let newest = executed_config(session, &session.current_client().await.ok()?, actor).await?;
    Some(newest.actor(actor)?.peer.clone()?.address)
}

/// The configuration that an actor's peer says it has executed last, unless that peer is away or lags.
async fn executed_config(session: &Session, client: &LedgerClient, actor: &str) -> Option<NetworkConfig> {
    let peer = client.only(actor)?;
    let answer = tokio::time::timeout(TIMEOUT, peer.newest_state_value(&StateKey::config())).await;
    let (bytes, height) = answer.ok()?.ok()?;
    let newest = NetworkConfig::decode(&bytes?).ok()?;
    (height >= session.anchor().newest_from()).then_some(newest)
}

/// Bases a peer's replacement on its last move, which may need the new peer to become final.
/// All answering peers must agree on that move, so one liar cannot make one up. It can still hide one.
async fn follow_unfinal_move(session: &Session, replacement: &mut ProposedChange) -> CliResult<()> {
    let client = session.current_client().await?;
    let asked = client
        .peers()
        .map(async |peer| executed_config(session, &client, &peer.actor).await);
    let configs = join_all(asked).await;
    let mut replaced = configs
        .iter()
        .flatten()
        .map(|config| replacement.change.replaced_in(config));
    if let Some(first) = replaced.next()
        && replaced.all(|other| other == first)
    {
        replacement.replaces = first;
    }
    Ok(())
}

/// Bases removals on the peer's newest configuration, also if that is not final. An actor could otherwise change its authorities, withhold
/// its endorsement, and so supersede every proposal to remove it. A peer that lies here can only get the proposal refused.
/// A replacement [follows an unfinal move](follow_unfinal_move).
pub(super) async fn follow_unfinal_changes(
    session: &Session,
    proposal: &mut GovernanceProposal,
) -> CliResult<()> {
    if let [only] = proposal.changes.as_mut_slice()
        && matches!(only.change, Change::ReplacePeer { .. })
    {
        return follow_unfinal_move(session, only).await;
    }
    let changes = proposal.changes.iter_mut();
    for removal in changes.filter(|proposed| matches!(proposed.change, Change::RemoveActor(_))) {
        if let Some(newest) = unproven_config(session).await? {
            *removal = ProposedChange::of(&newest, removal.change.clone());
        }
    }
    Ok(())
}
