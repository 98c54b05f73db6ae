//! The demo's contracts come to the ledger as any other does: one actor proposes it, each other one approves. Every step is
//! a process of its own that reads one actor's directory alone.

use crate::actor_process::chaincode_as;
use crate::contract_file::ContractFile;
use crate::error::{CliError, CliResult};
use crate::network_dir::NetworkDir;
use crate::say;
use crate::session::Session;
use e2l_billing::CHAINCODE;
use std::ffi::OsStr;
use std::path::Path;

/// Deploys the contracts for events and for bills, unless they are active. An earlier start may have ended after the first.
///
/// # Errors
/// `E2L_CHAINCODE` names no file; a step fails.
pub(super) async fn deploy_together(network: &NetworkDir, session: &Session) -> CliResult<()> {
    let config = session.current_config().await?;
    if config.chaincodes.is_empty() {
        let events = ContractFile::find(None)?.path(network.path())?;
        deploy(network, events.as_os_str(), "the contract that records events").await?;
    }
    if config.chaincode(CHAINCODE).is_some() {
        return Ok(());
    }
    deploy(
        network,
        CHAINCODE.as_ref(),
        "the contract that keeps tariffs and bills",
    )
    .await
}

async fn deploy(network: &NetworkDir, component: &OsStr, what: &str) -> CliResult<()> {
    let mut proposal: Option<String> = None;
    for actor in network.actors() {
        let arguments: [&OsStr; 2] = match &proposal {
            None => {
                say!("{actor} proposes {what}...");
                ["propose".as_ref(), component]
            }
            Some(id) => {
                say!("{actor} approves it...");
                ["approve".as_ref(), id.as_ref()]
            }
        };
        proposal = Some(step(network.path(), actor, &arguments, what).await?);
    }
    Ok(())
}

async fn step(network: &Path, actor: &str, arguments: &[&OsStr], what: &str) -> CliResult<String> {
    chaincode_as(network, actor, arguments).await.map_err(|error| {
        CliError::refused(
            format!("{what} could not be deployed by {error}"),
            "see the peers' logs in the directory's logs/, and start the demo again",
        )
    })
}
