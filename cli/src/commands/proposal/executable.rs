//! Before an actor approves a proposal: could its own peer execute the result? A peer stops if it lacks the engine or cannot compile a
//! component.

use crate::component::{Component, component_bytes};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::governance::{Change, Engines};
use e2l_ledger::{Canonical, EngineProfile, Member, StateKey};

/// Checks that this actor can execute what a change puts in force.
///
/// # Errors
/// It cannot.
pub(super) async fn check(session: &Session, change: &Change) -> CliResult<()> {
    match change {
        Change::Engine(proposed) => check_engine(session, proposed).await?,
        Change::Chaincode(definition) => {
            if let Some(bytes) = component_bytes(session, &definition.digest).await? {
                Component::admit(bytes, "the proposed component")?;
            }
        }
        _ => {}
    }
    Ok(())
}

/// Whether this actor's own peer could go on: it has said on the ledger which engines are installed beside it.
async fn check_engine(session: &Session, proposed: &EngineProfile) -> CliResult<()> {
    let (actor, config) = (&session.signer().certificate().member().actor, session.config());
    let Some(peer) = config.actor(actor).and_then(|actor| actor.peer.as_ref()) else {
        return Ok(());
    };
    let key = StateKey::engine(&Member::peer(actor, &peer.name));
    let (engines, _) = session.client().newest_state_value(&key).await?;
    let engines = engines.and_then(|bytes| Engines::decode(&bytes).ok());
    if engines.is_some_and(|engines| engines.has(proposed)) {
        return Ok(());
    }
    Err(CliError::refused(
        format!("the peer of `{actor}` could not execute with {proposed}; nothing was approved"),
        "install the release that has this engine beside the peer's, and name its `e2l-peer` under `releases` in peer.toml; if there is none, \
         reject the proposal",
    ))
}
