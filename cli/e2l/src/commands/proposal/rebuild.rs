//! Lets an actor approve source code that it has read, in place of a digest.

use super::{record, sole_change};
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::Digest;
use e2l_ledger::governance::Change;
use std::path::Path;

/// Builds `source`, and checks that it gives the component that the governance proposal deploys.
pub(super) async fn check(session: &Session, id: &Digest, source: &Path) -> CliResult<()> {
    let (record, _) = record(session, id).await?;
    let Change::Chaincode(definition) = sole_change(&record.proposal)? else {
        return Err(CliError::usage(
            "the proposal deploys no contract",
            "approve it without --rebuild, after `e2l proposal show`",
        ));
    };
    session.note(&format!(
        "building {}, which is to become the contract `{}`",
        source.display(),
        definition.name
    ));
    let built = e2l_chaincode_builder::build(source)
        .map_err(|error| CliError::usage(error, "name the directory of the contract's crate"))?;
    let found = built.digest;
    if found == definition.digest {
        session.note(&format!(
            "the source gives the proposed component, digest {found}"
        ));
        return Ok(());
    }
    Err(CliError::refused(
        format!(
            "{} gives a component with digest {found}, proposed is {}: nothing was approved",
            source.display(),
            definition.digest
        ),
        "get the source that was proposed from its author, or reject the proposal",
    ))
}
