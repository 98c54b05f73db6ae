//! Tells the user if a statement counts events that its actor has asked to exclude.

use crate::commands::billing::caller;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::values::overrides::Override;
use e2l_billing::{Record, Statement};

/// Names the caller's exclusions that the statement does not apply. Returns whether there are any.
pub(super) fn warn_of_unexcluded(session: &Session, record: &Record, statement: &Statement) -> bool {
    let unapplied = record.unapplied_exclusions(&caller(session), statement);
    for exclusion in &unapplied {
        session.note(&format!(
            "NOT EXCLUDED: this statement counts the events of {exclusion}"
        ));
    }
    !unapplied.is_empty()
}

/// Refuses a statement that ignores the caller's exclusions, unless `--allow unexcluded` is given.
///
/// # Errors
/// The statement counts events that the caller's actor has asked to exclude.
pub(super) fn check_excluded(session: &Session, record: &Record, statement: &Statement) -> CliResult<()> {
    if session.allows(Override::Unexcluded) || !warn_of_unexcluded(session, record, statement) {
        return Ok(());
    }
    Err(CliError::refused(
        "you have asked to exclude these events; nothing was sent",
        "`e2l tariff show` says who has agreed, and when. Issue the statement while both sides agree, or add --allow unexcluded",
    ))
}
