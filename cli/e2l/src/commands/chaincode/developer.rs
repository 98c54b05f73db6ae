//! The `e2l chaincode` subcommands that need no network.

use super::build::{BuildArgs, build};
use super::diff::{DiffArgs, diff};
use super::new::{NewArgs, new};
use super::package::{PackageArgs, package};
use super::test::{TestArgs, test};
use crate::error::CliResult;
use crate::output::Format;

/// Commands that need no network.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum DeveloperCommand {
    /// Create the crate of a new contract, with a first test
    ///
    /// The template is built in: you need no checkout of event2ledger.
    New(NewArgs),
    /// Run a contract's test cases on the peers' execution engine, with the default limits
    ///
    /// Exit code 1 if a step does not end as its case expects.
    #[command(after_help = super::test::AFTER_HELP)]
    Test(TestArgs),
    /// Build a contract's source into a component, reproducibly
    ///
    /// The same source gives the same bytes: it is built in a copy at a fixed path, with a pinned compiler.
    /// The component is checked as a peer would check it. Its digest identifies it on the ledger.
    Build(BuildArgs),
    /// Pack a component and its source into one file, or check such a file
    ///
    /// The file is an ordinary tar archive. The same source gives the same file, byte for byte.
    Package(PackageArgs),
    /// Compare two contracts, or a proposed contract with the active one
    ///
    /// It compares digest, version, size, functions, imports and memory, and also the source files if both
    /// are packages. Use --proposal before you approve a contract.
    Diff(DiffArgs),
}

impl DeveloperCommand {
    /// Runs the subcommand.
    ///
    /// # Errors
    /// A file cannot be used, or the contract does not build or fails its tests.
    pub fn run(&self, format: Format) -> CliResult<()> {
        match self {
            Self::New(args) => new(args),
            Self::Test(args) => test(args, format),
            Self::Build(args) => build(args, format),
            Self::Package(args) => package(args, format),
            Self::Diff(args) => diff(args, format),
        }
    }
}
