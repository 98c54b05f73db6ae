//! `e2l chaincode new`: creates the crate of a new contract.

use crate::error::{CliError, CliResult};
use crate::output::shell_quote;
use crate::say;
use e2l_chaincode_builder::{ScaffoldError, scaffold};
use std::io::Write;
use std::path::PathBuf;

/// Arguments of `e2l chaincode new`.
#[derive(Debug, Clone, clap::Args)]
pub struct NewArgs {
    /// The contract's name: lower-case letters, digits and hyphens
    name: String,
    /// The crate's directory, new or empty [default: NAME]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

/// Creates the crate, and prints the paths of its files.
///
/// # Errors
/// The name is not valid, the directory is not empty, or a file cannot be written.
pub(super) fn new(args: &NewArgs) -> CliResult<()> {
    let directory = args.dir.clone().unwrap_or_else(|| (&args.name).into());
    let files = scaffold(&args.name, &directory).map_err(|error| match error {
        ScaffoldError::Write { path, source } => CliError::file("write", &path, &source),
        ScaffoldError::NotEmpty(_) => CliError::usage(error, "name another directory with --dir"),
        _ => CliError::usage(error, "choose another name, such as `counter`"),
    })?;
    let mut out = std::io::stdout().lock();
    for file in files {
        writeln!(out, "{}", directory.join(file).display())?;
    }
    say!("next: cd {} && e2l chaincode test", shell_quote(&directory));
    Ok(())
}
