//! `e2l bench`: executes the separate program `e2l-bench`.

use crate::error::{CliError, CliResult};
use crate::output::Format;
use clap::ValueEnum;
use e2l_devnet::sibling;
use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::Command;

const PROGRAM: &str = "e2l-bench";

/// The arguments that are passed on to `e2l-bench`.
#[derive(Debug, Clone, clap::Args)]
#[command(disable_help_flag = true)]
pub struct BenchArgs {
    /// The benchmark's options; `e2l bench --help` lists them
    #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "OPTIONS")]
    pub arguments: Vec<OsString>,
}

/// Replaces this process by `e2l-bench`, so that signals and exit codes are the benchmark's. Returns only on
/// failure.
///
/// # Errors
/// `e2l-bench` is not in the directory of `e2l`, or cannot be started.
pub fn become_benchmark(args: &BenchArgs, output: Option<Format>) -> CliResult<()> {
    let program = sibling(PROGRAM)
        .map_err(|_| CliError::usage("the benchmark is not built", "build and run it with `make bench`"))?;
    let mut command = Command::new(&program);
    if let Some(format) = output.as_ref().and_then(ValueEnum::to_possible_value) {
        command.arg("--output").arg(format.get_name());
    }
    Err(CliError::file(
        "start",
        &program,
        &command.args(&args.arguments).exec(),
    ))
}
