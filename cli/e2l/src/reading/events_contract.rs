//! Finds the events contract among the active contracts.

use crate::error::{CliError, CliResult};
use e2l_ledger::{COLLECTOR, ChaincodeDefinition};
use e2l_usage::EVENTS_CONTRACT;

/// Returns the name of the events contract: `eventdb`, else the only active contract besides the billing and
/// collector contracts.
///
/// # Errors
/// There is no candidate, or there are several.
pub fn events_contract(active: &[ChaincodeDefinition]) -> CliResult<String> {
    let others = [COLLECTOR, e2l_billing::CHAINCODE];
    let may_be = active.iter().map(|chaincode| chaincode.name.as_str());
    let may_be: Vec<&str> = may_be.filter(|name| !others.contains(name)).collect();
    match may_be.as_slice() {
        [only] => Ok((*only).to_owned()),
        names if names.contains(&EVENTS_CONTRACT) => Ok(EVENTS_CONTRACT.to_owned()),
        [] => Err(CliError::refused(
            "no chaincode that keeps events is active",
            "deploy one together with `e2l chaincode propose`",
        )),
        names => Err(CliError::usage(
            format!("several chaincodes may keep events: {}", names.join(", ")),
            "name one with --chaincode",
        )),
    }
}
