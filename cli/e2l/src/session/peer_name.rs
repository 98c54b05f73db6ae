//! Checks the name of a new peer.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::Member;

/// Refuses a peer name that the actor has used before. A new peer of that name would get the earlier peer's
/// Raft id, and then stop or never vote. Call [`Session::current_config`] first.
///
/// # Errors
/// The actor has or had a peer of this name.
pub(crate) fn check_peer_name(session: &Session, new: &Member) -> CliResult<()> {
    if session
        .anchor()
        .versions()
        .iter()
        .any(|version| version.config.peer_of(new).is_some())
    {
        return Err(CliError::usage(
            format!("{} already has or had a peer named `{}`", new.actor, new.name),
            "a new peer needs a new name: e2l network cert issue --role peer --name NAME",
        ));
    }
    Ok(())
}
