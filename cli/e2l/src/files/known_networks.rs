//! The networks whose fingerprint the user has confirmed: one file for each network, seller and customer.

use super::replace::replace_file;
use super::user_dir::user_dir;
use crate::error::{CliError, CliResult};
use e2l_query::VerifiedBill;
use std::path::PathBuf;

fn directory() -> Option<PathBuf> {
    Some(user_dir("XDG_CONFIG_HOME", ".config")?.join("networks"))
}

/// Returns whether the user has confirmed the network of a bill's seller.
pub fn contains(bill: &VerifiedBill) -> bool {
    directory().is_some_and(|directory| directory.join(bill.sender_id().to_string()).exists())
}

/// Remembers the network of a bill's seller.
///
/// # Errors
/// The user has no directory for settings, or it cannot be written.
pub fn add(bill: &VerifiedBill) -> CliResult<()> {
    let directory = directory().ok_or_else(|| CliError::usage("there is no home directory", "set HOME"))?;
    std::fs::create_dir_all(&directory).map_err(|error| CliError::file("create", &directory, &error))?;
    let text = format!(
        "{} {} {}\n",
        bill.statement.network,
        bill.statement.customer,
        bill.seller()
    );
    replace_file(&directory.join(bill.sender_id().to_string()), text.as_bytes())
}
