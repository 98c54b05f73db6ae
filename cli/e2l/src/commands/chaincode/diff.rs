//! `e2l chaincode diff`: compares two contracts.

use super::contract::load_contract;
use crate::commands::proposal;
use crate::contracts::component::Component;
use crate::contracts::diff::{Change, ComponentDiff};
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table, sanitise};
use crate::reading::component_bytes::component_bytes;
use crate::say;
use crate::session::Session;
use e2l_chaincode_builder::Package;
use e2l_ledger::governance::{Change as Proposed, GovernanceProposal};
use e2l_ledger::{ChaincodeDefinition, Limits};
use std::path::PathBuf;

/// Arguments of `e2l chaincode diff`.
#[derive(Debug, Clone, clap::Args)]
pub struct DiffArgs {
    /// The old component or package
    #[arg(required_unless_present = "proposal")]
    old: Option<PathBuf>,
    /// The new component or package
    #[arg(required_unless_present = "proposal")]
    new: Option<PathBuf>,
    /// Compare the contract of this proposal with the active one instead; both are verified against the
    /// genesis
    #[arg(long, value_name = "PROPOSAL", conflicts_with_all = ["old", "new"])]
    pub(crate) proposal: Option<String>,
}

/// Prints how a governance proposal's contracts and limits differ from the active ones.
///
/// # Errors
/// The proposal does not exist or deploys no contract, or its component is not on the ledger.
pub async fn diff_proposal(session: &Session, proposal: &str) -> CliResult<()> {
    let id = proposal::resolve(session, proposal).await?;
    let (record, _) = proposal::record(session, &id).await?;
    session.note(&format!("proposal {id}"));
    let config = session.current_config().await?;
    // The changed limits are printed only once, together with the first contract's differences.
    let mut limits = limit_changes(&config.limits, &record.proposal);
    let mut deploys = false;
    for definition in record.proposal.definitions() {
        deploys = true;
        session.note(&format!("contract `{}`", definition.name));
        let mut diff = compare(session, config.chaincode(&definition.name), definition).await?;
        diff.changes.append(&mut limits);
        show(diff, session.format())?;
    }
    if deploys {
        return Ok(());
    }
    Err(CliError::usage(
        format!("proposal {id} deploys no contract"),
        "see `e2l proposal show` for what it changes",
    ))
}

/// Compares a proposed contract with the active contract of the same name, if there is one.
async fn compare(
    session: &Session,
    active: Option<&ChaincodeDefinition>,
    proposed: &ChaincodeDefinition,
) -> CliResult<ComponentDiff> {
    let new = component_bytes(session, &proposed.digest).await?.ok_or_else(|| {
        CliError::refused(
            format!("the proposed component {} is not on the ledger", proposed.digest),
            "get it from the proposer, and compare files: e2l chaincode diff OLD NEW",
        )
    })?;
    let new = Component::admit(new, "the proposed component")?;
    let Some(active) = active else {
        session.note(&format!("contract {} is new: everything is added", proposed.name));
        return ComponentDiff::first(&new);
    };
    match component_bytes(session, &active.digest).await? {
        Some(old) => ComponentDiff::between(&Component::active(old)?, &new),
        None => ComponentDiff::with_unknown(active, &new),
    }
}

/// Lists the limits that a governance proposal changes.
fn limit_changes(now: &Limits, proposal: &GovernanceProposal) -> Vec<Change> {
    let mut changes = proposal.changes.iter().rev();
    let limits = changes.find_map(|proposed| match &proposed.change {
        Proposed::Limits(limits) => Some(limits),
        _ => None,
    });
    let changed = limits.map(|then| proposal::changed_limits(now, then));
    let changed = changed.into_iter().flatten();
    changed
        .map(|(name, now, then)| {
            Change::of("limit", Some(name), Some(now.to_string()), Some(then.to_string()))
        })
        .collect()
}

/// Prints the differences between two component or package files.
///
/// # Errors
/// A file cannot be read, or peers would refuse its component.
pub(super) fn diff(args: &DiffArgs, format: Format) -> CliResult<()> {
    let (Some(old), Some(new)) = (&args.old, &args.new) else {
        return Err(CliError::usage(
            "two contracts are needed for a comparison",
            "name two files, or --proposal",
        ));
    };
    let ((old, old_package), (new, new_package)) = (load_contract(old)?, load_contract(new)?);
    let mut diff = ComponentDiff::between(&old, &new)?;
    if let (Some(old), Some(new)) = (old_package, new_package) {
        diff.changes.extend(source_changes(&old, &new));
    }
    show(diff, format)
}

fn show(diff: ComponentDiff, format: Format) -> CliResult<()> {
    if format == Format::Table && diff.changes.is_empty() {
        say!("the same: digest {}", diff.new.digest);
        return Ok(());
    }
    if let Some(what) = &diff.not_compared {
        say!("not compared: {}", sanitise(what));
    }
    let table = table(&diff);
    let columns = ["what", "name", "change", "old", "new"];
    if format == Format::Json {
        let listing = Listing {
            columns: &columns,
            items: &[diff],
            table,
        };
        return listing.print_one(format);
    }
    let listing = Listing {
        columns: &columns,
        items: &diff.changes,
        table,
    };
    listing.print(format)
}

/// Returns a table with one row for each change.
fn table(diff: &ComponentDiff) -> Table {
    let mut table = Table::new([
        Column::new("WHAT"),
        Column::new("CHANGE"),
        Column::new("OLD").shrink(12),
        Column::new("NEW").shrink(12),
    ]);
    for change in &diff.changes {
        let style = match change.change {
            "added" => Style::Good,
            "removed" => Style::Bad,
            _ => Style::Warn,
        };
        let what = match &change.name {
            Some(name) => format!("{} {name}", change.what),
            None => change.what.to_owned(),
        };
        table.push(vec![
            Cell::new(what, Style::Bold),
            Cell::new(change.change, style),
            change.old.as_deref().unwrap_or_default().into(),
            change.new.as_deref().unwrap_or_default().into(),
        ]);
    }
    table
}

/// Lists the source files that differ between two packages, with their sizes.
fn source_changes(old: &Package, new: &Package) -> Vec<Change> {
    let (old, new) = (old.source.files(), new.source.files());
    let paths: std::collections::BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let size = |content: &Vec<u8>| format!("{} bytes", content.len());
    let changed = paths.into_iter().filter(|path| old.get(*path) != new.get(*path));
    changed
        .map(|path| {
            Change::of(
                "source",
                Some(path.clone()),
                old.get(path).map(size),
                new.get(path).map(size),
            )
        })
        .collect()
}
