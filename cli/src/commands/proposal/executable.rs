//! Before an actor approves a proposal: could its own peer execute the result? A peer stops if it lacks the engine or cannot compile a
//! component.

use super::LocalTrial;
use super::read::arrived_component;
use crate::component::{Component, component_bytes};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::governance::{Change, Engines};
use e2l_ledger::{ChaincodeDefinition, EngineProfile, Member, StateKey};

/// Checks that this actor can execute what a change puts in force.
///
/// # Errors
/// It cannot.
pub(super) async fn check(session: &Session, change: &Change, trial: LocalTrial) -> CliResult<()> {
    match change {
        Change::Engine(proposed) => check_engine(session, proposed).await,
        Change::Chaincode(definition) => check_component(session, definition, trial).await,
        _ => Ok(()),
    }
}

/// Compiles a proposed component. A leader could show a proposal without its component, and order both after the approvals.
async fn check_component(
    session: &Session,
    definition: &ChaincodeDefinition,
    trial: LocalTrial,
) -> CliResult<()> {
    let digest = &definition.digest;
    let bytes = match component_bytes(session, digest).await? {
        Some(bytes) => Some(bytes),
        // A component of the genesis is on no ledger, and every peer has compiled it.
        None if is_of_genesis(session, definition) => return Ok(()),
        None => arrived_component(session, digest).await,
    };
    let bytes = bytes.ok_or_else(|| {
        CliError::refused(
            format!(
                "no peer has the proposed component {digest}, so it cannot be checked; nothing was approved"
            ),
            "approve only a proposal that `e2l proposal show` shows",
        )
    })?;
    trial.check(
        session,
        &Component::admit(bytes, "the proposed component")?,
        &definition.name,
    )
}

fn is_of_genesis(session: &Session, definition: &ChaincodeDefinition) -> bool {
    let genesis = session.anchor().config_at(0);
    genesis
        .chaincodes
        .iter()
        .any(|known| known.digest == definition.digest && known.name == definition.name)
}

/// Whether this actor's own peer could go on: it has said on the ledger which engines are installed beside it.
async fn check_engine(session: &Session, proposed: &EngineProfile) -> CliResult<()> {
    let (actor, config) = (&session.signer().certificate().member().actor, session.config());
    let Some(peer) = config.actor(actor).and_then(|actor| actor.peer.as_ref()) else {
        return Ok(());
    };
    let key = StateKey::engine(&Member::peer(actor, &peer.name));
    let (engines, _) = session.client().newest_state_value(&key).await?;
    if Engines::stored(engines.as_deref()).is_ok_and(|engines| engines.profiles().contains(proposed)) {
        return Ok(());
    }
    Err(CliError::refused(
        format!("the peer of `{actor}` could not execute with {proposed}; nothing was approved"),
        "install the release that has this engine beside the peer's, and name its `e2l-peer` under `releases` in peer.toml; if there is none, \
         reject the proposal",
    ))
}
