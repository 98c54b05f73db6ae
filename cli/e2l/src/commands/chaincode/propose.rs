//! `e2l chaincode propose`: creates a governance proposal that deploys a contract.

use super::ProposeArgs;
use super::contract::load_contract;
use crate::commands::proposal;
use crate::error::CliResult;
use crate::session::Session;
use e2l_ledger::governance::Change;
use e2l_ledger::{ChaincodeDefinition, Domain};

pub(super) async fn propose(session: &Session, args: &ProposeArgs) -> CliResult<()> {
    let (component, _) = load_contract(&args.component)?;
    let name = args.name.as_ref().unwrap_or(&component.name).clone();
    proposal::try_contract(session, &component, &name).await?;
    let definition = ChaincodeDefinition {
        name,
        version: component.version,
        digest: Domain::Chaincode.hash(&component.bytes),
    };
    session.note(&format!(
        "contract {} version {}, digest {}",
        definition.name, definition.version, definition.digest
    ));
    let change = Change::Chaincode(definition);
    proposal::propose(session, change, vec![component.bytes], &args.life).await
}
