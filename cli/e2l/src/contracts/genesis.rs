//! The contracts and policies of a genesis.

use crate::contracts::component::engine;
use crate::contracts::file::ContractFile;
use crate::error::{CliError, CliResult};
use e2l_identity::{ChaincodePlan, Terms};
use e2l_ledger::{ChaincodeDefinition, Domain, Limits, Policy};
use std::collections::BTreeSet;

/// The name, policies, limits, labels and contracts of a genesis, before the contracts are loaded.
#[derive(Debug, Clone)]
pub struct TermsOptions {
    /// The network's name.
    pub name: String,
    /// How many voters must sign a header to make it final.
    pub finality: Policy,
    /// How many voters must approve a governance proposal.
    pub lifecycle: Policy,
    /// Bounds that every peer enforces.
    pub limits: Limits,
    /// The keys of the labels by which containers are indexed.
    pub labels: BTreeSet<String>,
    /// Contracts that are active from the first block on.
    pub chaincodes: Vec<ContractFile>,
}

impl TermsOptions {
    /// Returns the default terms for a network with this name and these contracts.
    pub fn new(name: &str, chaincodes: Vec<ContractFile>) -> Self {
        Self {
            name: name.to_owned(),
            finality: Policy::TwoThirds,
            lifecycle: Policy::All,
            limits: Limits::default(),
            labels: BTreeSet::new(),
            chaincodes,
        }
    }

    /// Loads the contracts, and adds this release's engine profile.
    ///
    /// # Errors
    /// A contract cannot be read, or peers would refuse it.
    pub fn load(&self) -> CliResult<Terms> {
        let load = |file: &ContractFile| {
            let component = file.load()?;
            Ok(ChaincodePlan {
                name: component.name,
                version: component.version,
                component: component.bytes,
            })
        };
        Ok(Terms {
            network: self.name.clone(),
            limits: self.limits.clone(),
            labels: self.labels.clone(),
            finality: self.finality,
            lifecycle: self.lifecycle,
            chaincodes: self.chaincodes.iter().map(load).collect::<CliResult<_>>()?,
            engine: engine(),
        })
    }
}

/// Finds the component of each contract in a genesis by its digest, among `files` and the built-in contracts.
///
/// # Errors
/// A file cannot be read, or none has one of the digests.
pub fn find_components(
    definitions: &[ChaincodeDefinition],
    files: &[ContractFile],
) -> CliResult<Vec<Vec<u8>>> {
    let files = files.iter().chain(&ContractFile::OF_RELEASE);
    let known = files.map(ContractFile::bytes).collect::<CliResult<Vec<_>>>()?;
    let find = |ChaincodeDefinition { name, digest, .. }: &ChaincodeDefinition| {
        let found = known
            .iter()
            .find(|bytes| Domain::Chaincode.hash(bytes) == *digest);
        found.map(|bytes| bytes.to_vec()).ok_or_else(|| {
            CliError::usage(
                format!("the genesis has chaincode `{name}` with digest {digest}, and no file that is named has it"),
                "get the component from another actor (it lies in the directory `chaincode` of its peer), and name it with \
                 --chaincode FILE",
            )
        })
    };
    definitions.iter().map(find).collect()
}
