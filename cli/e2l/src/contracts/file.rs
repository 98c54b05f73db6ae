//! Where a contract's component comes from.

use crate::contracts::component::Component;
use crate::error::{CliError, CliResult};
use std::borrow::Cow;
use std::path::{Path, PathBuf};

/// The contract that records events, as this release has it. `make chaincode` writes the file, and a test compares it with its source.
const EVENTS_CONTRACT: &[u8] = include_bytes!("../../../../chaincode/eventdb.wasm");

/// The contract that keeps tariffs and statements, likewise.
const BILLING_CONTRACT: &[u8] = include_bytes!("../../../../chaincode/billing.wasm");

/// Whether this program brings this component.
pub fn is_built_in(component: &[u8]) -> bool {
    [EVENTS_CONTRACT, BILLING_CONTRACT].contains(&component)
}

/// A component that a command needs.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ContractFile {
    /// A file.
    Named(PathBuf),
    /// The events contract that this program brings.
    BuiltIn,
    /// The billing contract that this program brings.
    Billing,
}

impl ContractFile {
    /// The contracts that this program brings.
    pub const OF_RELEASE: [Self; 2] = [Self::BuiltIn, Self::Billing];

    /// The contracts of a genesis: the named ones, else the events contract as [`find`](Self::find) has it, and the billing contract.
    ///
    /// # Errors
    /// A path is not a file.
    pub fn of_genesis(named: &[PathBuf]) -> CliResult<Vec<Self>> {
        match named {
            [] => Ok(vec![Self::find(None)?, Self::Billing]),
            _ => named.iter().map(|path| Self::find(Some(path))).collect(),
        }
    }

    /// The component as it is named, else that of `$E2L_CHAINCODE`, else the one that this program brings.
    ///
    /// # Errors
    /// What is named is no file.
    pub fn find(named: Option<&Path>) -> CliResult<Self> {
        let variable = std::env::var_os("E2L_CHAINCODE")
            .filter(|value| !value.is_empty())
            .map(PathBuf::from);
        let named = named.map(|path| (path.to_owned(), "--chaincode"));
        match named.or_else(|| Some((variable?, "E2L_CHAINCODE"))) {
            None => Ok(Self::BuiltIn),
            Some((path, _)) if path.is_file() => Ok(Self::Named(path)),
            Some((path, source)) => Err(CliError::usage(
                format!("{source} names {}, which is not a file", path.display()),
                "correct it, or leave it out",
            )),
        }
    }

    /// The bytes.
    ///
    /// # Errors
    /// The file cannot be read.
    pub fn bytes(&self) -> CliResult<Cow<'static, [u8]>> {
        match self {
            Self::BuiltIn => Ok(EVENTS_CONTRACT.into()),
            Self::Billing => Ok(BILLING_CONTRACT.into()),
            Self::Named(path) => std::fs::read(path)
                .map(Cow::from)
                .map_err(|error| CliError::file("read the chaincode component", path, &error)),
        }
    }

    /// Reads and admits it.
    ///
    /// # Errors
    /// It cannot be read, or peers would refuse it.
    pub fn load(&self) -> CliResult<Component> {
        let place = match self {
            Self::BuiltIn => "the events contract of this release".to_owned(),
            Self::Billing => "the billing contract of this release".to_owned(),
            Self::Named(path) => path.display().to_string(),
        };
        Component::admit(self.bytes()?.into_owned(), &place)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_program_brings_a_contract_that_peers_run() {
        let component = ContractFile::BuiltIn.load().unwrap();
        assert_eq!(component.name, "eventdb");
        let billing = ContractFile::Billing.load().unwrap();
        assert_eq!(billing.name, e2l_billing::CHAINCODE);
        assert!(
            component
                .functions
                .iter()
                .any(|function| function.name == "createEvent")
        );
    }
}
