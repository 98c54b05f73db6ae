//! Bases proposals on changes that are executed but not final. The ledger refuses a proposal that replaces an outdated value.

use crate::error::CliResult;
use crate::request::unproven_config;
use crate::session::Session;
use e2l_ledger::governance::{Change, GovernanceProposal, ProposedChange};
use e2l_ledger::{Canonical, InForce, NetworkConfig, StateKey};
use std::time::Duration;

/// Longest wait for the peer that is being moved.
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
    let own = session.current_client().await.ok()?.only(actor)?;
    let answer = tokio::time::timeout(TIMEOUT, own.newest_state_value(&StateKey::config())).await;
    let (bytes, height) = answer.ok()?.ok()?;
    let newest = NetworkConfig::decode(&bytes?).ok()?;
    let peer = newest.actor(actor)?.peer.clone()?;
    (height >= session.anchor().newest_from()).then_some(peer.address)
}

/// Bases removals on the peer's newest configuration, also if that is not final. An actor could otherwise change its authorities, withhold
/// its endorsement, and so supersede every proposal to remove it. A peer that lies here can only get the proposal refused.
pub(super) async fn follow_unfinal_changes(
    session: &Session,
    proposal: &mut GovernanceProposal,
) -> CliResult<()> {
    let changes = proposal.changes.iter_mut();
    for removal in changes.filter(|proposed| matches!(proposed.change, Change::RemoveActor(_))) {
        if let Some(newest) = unproven_config(session).await? {
            *removal = ProposedChange::of(&newest, removal.change.clone());
        }
    }
    Ok(())
}
