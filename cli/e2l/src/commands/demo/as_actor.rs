//! Runs an `e2l` command for one actor in a child process. A caller that acts for several actors thus reads
//! no private key itself.

use crate::error::{CliError, CliResult};
use std::ffi::OsStr;
use std::path::Path;
use tokio::process::Command;

/// Runs `e2l` for an actor of a network directory, and returns its standard output.
///
/// # Errors
/// The command cannot be started, or fails. The error then has the command's message and next step.
pub(crate) async fn run_as(network: &Path, actor: &str, arguments: &[&OsStr]) -> CliResult<String> {
    let program = std::env::current_exe().map_err(|error| {
        CliError::usage(
            format!("this program has no path: {error}"),
            "start it by its path",
        )
    })?;
    let done = Command::new(&program)
        .args(["--actor", actor, "--network"])
        .arg(network)
        .args(arguments)
        // If the caller has set a checkpoint file, that file belongs to another network.
        .env_remove("E2L_CHECKPOINT")
        // Use a separate process group, so that Ctrl-C does not reach the child. An interrupted command could
        // leave an unwanted governance proposal behind.
        .process_group(0)
        .kill_on_drop(true)
        .output()
        .await
        .map_err(|error| CliError::file("run", &program, &error))?;
    if done.status.success() {
        return Ok(String::from_utf8_lossy(&done.stdout).trim().to_owned());
    }
    let stderr = String::from_utf8_lossy(&done.stderr);
    let (what, next) = parse_error(&stderr);
    Err(CliError::refused(format!("{actor}: {what}"), next))
}

/// Extracts the error message and the next step from a failed command's standard error.
fn parse_error(stderr: &str) -> (String, String) {
    let Some((_, error)) = stderr.split_once("error: ") else {
        let nothing = if stderr.is_empty() {
            "it said nothing"
        } else {
            stderr
        };
        return (nothing.trim().to_owned(), "run it again".to_owned());
    };
    let (what, next) = error.split_once("\n next: ").unwrap_or((error, "run it again"));
    (what.trim().to_owned(), next.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_complaint_is_taken_apart() {
        let text = "transaction ab: sent\nerror: the ledger refuses:\nno\n next: propose it anew\n";
        let expected = ("the ledger refuses:\nno", "propose it anew");
        let (what, next) = parse_error(text);
        assert_eq!((what.as_str(), next.as_str()), expected);
        assert_eq!(parse_error("").0, "it said nothing");
        assert_eq!(parse_error("killed\n").0, "killed");
    }
}
