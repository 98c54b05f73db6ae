//! Checks, before an approval, that peers can run the proposed contract or execution engine. A peer stops if
//! it lacks the execution engine or cannot compile a component.

use super::read::arrived_component;
use super::trial;
use crate::contracts::component::Component;
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::reading::component_bytes::component_bytes;
use crate::session::Session;
use e2l_ledger::governance::{Change, Engines};
use e2l_ledger::{ChaincodeDefinition, EngineProfile, Member, StateKey};

/// Checks that this actor can run the contract or execution engine that a change introduces.
///
/// # Errors
/// A needed peer lacks the execution engine, or the component is missing or fails its checks.
pub(super) async fn check(session: &Session, change: &Change) -> CliResult<()> {
    match change {
        Change::Engine(proposed) => check_engine(session, proposed).await,
        Change::Chaincode(definition) => check_component(session, definition).await,
        _ => Ok(()),
    }
}

/// Fetches and compiles a proposed component. A missing component is an error: a malicious leader could show
/// a proposal without its component, collect the approvals, and only then put both on the ledger.
async fn check_component(session: &Session, definition: &ChaincodeDefinition) -> CliResult<()> {
    let digest = &definition.digest;
    let bytes = match component_bytes(session, digest).await? {
        Some(bytes) => Some(bytes),
        // The ledger does not store the components of the genesis. They need no check, because every peer has
        // compiled them.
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
    let component = Component::admit(bytes, "the proposed component")?;
    // The ledger does not check that the proposed version is the component's own. A wrong version is harmful,
    // because a preparation deletes the state keys under the proposed version.
    if component.version != definition.version {
        return Err(CliError::refused(
            format!(
                "the proposal names version {}, but its component has version {}; nothing was approved",
                quoted(&definition.version),
                quoted(&component.version)
            ),
            "reject it, and have the contract proposed with `e2l chaincode propose`",
        ));
    }
    trial::check(session, &component, &definition.name).await
}

fn is_of_genesis(session: &Session, definition: &ChaincodeDefinition) -> bool {
    let genesis = session.anchor().config_at(0);
    genesis.chaincodes.contains(definition)
}

/// Checks that this actor's peer and a quorum of voters have the proposed execution engine.
///
/// # Errors
/// A needed peer has not declared the engine on the ledger.
pub(super) async fn check_engine(session: &Session, proposed: &EngineProfile) -> CliResult<()> {
    let config = session.current_config().await?;
    let mut lacking = Vec::new();
    for (actor, peer) in config.voters() {
        let key = StateKey::engine(&Member::peer(&actor.name, &peer.name));
        let (engines, _) = session.client().newest_state_value(&key).await?;
        if !Engines::stored(engines.as_deref()).is_ok_and(|engines| engines.profiles().contains(proposed)) {
            lacking.push(actor.name.as_str());
        }
    }
    let own = session.actor();
    let voters = config.voters().count();
    let why = if lacking.contains(&own) {
        format!("the peer of `{own}` could not execute with {proposed}")
    } else if !config.finality.is_met(voters - lacking.len(), voters) {
        format!(
            "the ledger would stop: finality needs {}, and the peers of these actors lack the engine: {}",
            config.finality,
            lacking.join(", ")
        )
    } else {
        return Ok(());
    };
    Err(CliError::refused(
        format!("{why}; nothing was sent"),
        "install the release with this engine there, name its `e2l-peer` under `releases` in peer.toml, and restart that peer. If no \
         release has it, reject the proposal",
    ))
}
