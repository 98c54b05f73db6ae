//! A statement's file, as the command line writes and checks it.

use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::proof_file::difference;
use crate::replace_file::replace_file;
use e2l_billing::{NotValid, StatementFile, Verified};
use e2l_ledger::proof::Anchor;
use std::path::Path;

/// Writes it; returns its size, bytes.
///
/// # Errors
/// The file cannot be written.
pub fn write_file(file: &StatementFile, path: &Path) -> CliResult<usize> {
    let json = serde_json::to_vec_pretty(file).map_err(|error| {
        CliError::usage(
            format!("cannot be written as JSON: {error}"),
            "report this as a defect",
        )
    })?;
    replace_file(path, &json)?;
    Ok(json.len())
}

/// Computes a statement anew from the proofs in its file, with no peer.
///
/// # Errors
/// The ledger gives another statement, or the file does not prove what it gives.
pub fn verify_file(file: &StatementFile, anchor: Anchor) -> CliResult<Verified> {
    let verified = futures::executor::block_on(file.verify(anchor));
    verified.map_err(|error| {
        let why = match &error {
            NotValid::Version(_) => {
                return CliError::usage(
                    error.to_string(),
                    "use the release of e2l that has written it, or a later one",
                );
            }
            NotValid::Other(computed) => {
                let [claimed, proven] =
                    [&file.statement, &**computed].map(|statement| serde_json::json!(statement));
                match difference(&claimed, &proven) {
                    Some((field, claimed, proven)) => format!(
                        "it says that `{field}` is {}, and the ledger gives {}",
                        quoted(claimed),
                        quoted(proven)
                    ),
                    None => error.to_string(),
                }
            }
            NotValid::Unproven(why) => quoted(why).to_string(),
        };
        CliError::refused(
            format!("the statement is NOT valid: {why}"),
            "do not pay it; keep the file, and ask whoever sent it",
        )
    })
}
