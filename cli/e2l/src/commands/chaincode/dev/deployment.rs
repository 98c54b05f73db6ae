//! Deploys a contract by an ordinary governance proposal: one actor proposes, the others approve. Each actor
//! acts in a child process that reads only its own key.

use super::network::DevNetwork;
use super::report::Report;
use crate::commands::chaincode::contract::write_file;
use crate::commands::demo::run_as;
use crate::commands::proposal::record;
use crate::contracts::component::Component;
use crate::error::{CliError, CliResult};
use e2l_ledger::Digest;
use e2l_ledger::governance::{ProposalRecord, ProposalStatus};
use std::ffi::OsStr;
use std::time::Duration;

/// Lifetime of the governance proposal, in blocks. It is short, so that an abandoned proposal soon expires.
const LIFETIME: &str = "1000";

/// The interval at which a contract's preparation is polled.
const RECHECK: Duration = Duration::from_millis(100);

/// A successful deployment.
pub(super) struct Deployed {
    pub proposal: Digest,
    /// The first height at which peers execute the contract.
    pub from_height: u64,
}

/// Proposes `component` under `name`, has the other actors approve it, and waits until it is active.
///
/// # Errors
/// The ledger refuses the proposal, the preparation or migration fails, or no peer answers. If an approval
/// fails, the proposal is withdrawn.
pub(super) async fn deploy(
    network: &DevNetwork,
    component: &Component,
    name: &str,
    report: &Report,
) -> CliResult<Deployed> {
    let config = network.session.current_config().await?;
    let actors = network.actors(&config);
    let Some((proposer, others)) = actors.split_first() else {
        return Err(CliError::usage("no actor votes", "name another network"));
    };
    let id = propose(network, component, name, proposer).await?;
    report.line("proposed", &format!("by {proposer}: {id}"));
    match approve(network, &id, others).await {
        Ok(approved) => {
            if !approved.is_empty() {
                report.line("approved", &format!("by {}", approved.join(", ")));
            }
            // Each actor has approved at its own peer. The session's peer may not have that block yet.
            let is_decided = async || !is_open(network, &id).await.unwrap_or(true);
            network.session.wait_until(is_decided).await;
            in_force(&id, &prepared(network, &id, report).await?)
        }
        Err(error) => {
            withdraw(network, &id, others).await;
            Err(error)
        }
    }
}

async fn propose(network: &DevNetwork, component: &Component, name: &str, actor: &str) -> CliResult<Digest> {
    let directory = tempfile::tempdir().map_err(|error| {
        let temporary = std::env::temp_dir();
        CliError::file("write to", &temporary, &error)
    })?;
    let file = directory.path().join("component.wasm");
    write_file(&file, &component.bytes)?;
    let arguments: [&OsStr; 9] = [
        "chaincode".as_ref(),
        "propose".as_ref(),
        file.as_ref(),
        "--name".as_ref(),
        name.as_ref(),
        "--note".as_ref(),
        "e2l chaincode dev".as_ref(),
        "--expires-in".as_ref(),
        LIFETIME.as_ref(),
    ];
    let said = run_as(network.directory(), actor, &arguments).await?;
    said.parse().map_err(|_| {
        CliError::usage(
            format!("`e2l chaincode propose` answers with `{said}`, which is no proposal's id"),
            "report this as a defect",
        )
    })
}

/// Has actors approve until the proposal is no longer open. Returns the actors that approved.
async fn approve<'a>(network: &DevNetwork, id: &Digest, others: &'a [String]) -> CliResult<Vec<&'a str>> {
    let mut approved = Vec::new();
    for actor in others {
        if !is_open(network, id).await? {
            break;
        }
        decide(network, id, actor, "approve").await?;
        approved.push(actor.as_str());
    }
    Ok(approved)
}

async fn decide(network: &DevNetwork, id: &Digest, actor: &str, word: &str) -> CliResult<()> {
    let id = id.to_string();
    let arguments: [&OsStr; 3] = ["proposal".as_ref(), word.as_ref(), id.as_ref()];
    run_as(network.directory(), actor, &arguments).await.map(drop)
}

async fn is_open(network: &DevNetwork, id: &Digest) -> CliResult<bool> {
    let (record, block) = record(&network.session, id).await?;
    Ok(record.is_open(block.header.height))
}

/// Tries to close a governance proposal by having the other actors reject it. An actor may have only eight
/// open proposals, so a failed one must not stay open.
async fn withdraw(network: &DevNetwork, id: &Digest, others: &[String]) {
    for actor in others {
        if !is_open(network, id).await.unwrap_or(false) {
            return;
        }
        // If this rejection fails, the next actor's may still close the proposal.
        let _ = decide(network, id, actor, "reject").await;
    }
}

/// Waits until the contract's preparation has ended, and returns the governance proposal's record.
async fn prepared(network: &DevNetwork, id: &Digest, report: &Report) -> CliResult<ProposalRecord> {
    let mut reported = false;
    loop {
        let (record, block) = record(&network.session, id).await?;
        if !matches!(record.outcome, ProposalStatus::Preparing { .. }) {
            return Ok(record);
        }
        if !std::mem::replace(&mut reported, true) {
            report.line("prepares", &record.status_at(block.header.height));
        }
        tokio::time::sleep(RECHECK).await;
    }
}

fn in_force(id: &Digest, record: &ProposalRecord) -> CliResult<Deployed> {
    match &record.outcome {
        ProposalStatus::Active { from_height } => Ok(Deployed {
            proposal: *id,
            from_height: *from_height,
        }),
        ProposalStatus::Failed { code, why, .. } => Err(CliError::refused(
            format!("the proposal was approved and could not be put in force, {code}: {why}"),
            code.remedy(),
        )),
        _ => Err(CliError::refused(
            format!(
                "the proposal {id} is {}",
                record.status_at(record.proposal.expires_at)
            ),
            format!("see `e2l proposal show {id}`"),
        )),
    }
}
