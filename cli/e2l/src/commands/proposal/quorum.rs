//! Keeps an admin from taking away a vote that ordering needs. Without a majority of the voters, no block could undo that change.

use crate::commands::peer::answers;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_ledger::Policy;
use e2l_ledger::governance::Change;
use futures::future::join_all;

/// The caller's consent to relying on voters that do not answer.
#[derive(Debug, Clone, Copy, Default, clap::Args)]
pub struct AbsentVoters {
    /// Take a vote away although too few remaining voters answer. If they are gone for good, the ledger stops for ever
    #[arg(long)]
    allow_absent: bool,
}

impl AbsentVoters {
    /// Checks that a majority of the voters that remain after these changes answers.
    ///
    /// # Errors
    /// A running peer would lose its vote, and too few others answer. Or no peer answers.
    pub(super) async fn check<'a>(
        self,
        session: &Session,
        changes: impl IntoIterator<Item = &'a Change>,
    ) -> CliResult<()> {
        let leaving = Vec::from_iter(changes.into_iter().filter_map(|change| match change {
            Change::RemoveActor(actor) | Change::Vote { actor, votes: false } => Some(actor.as_str()),
            _ => None,
        }));
        if self.allow_absent || leaving.is_empty() {
            return Ok(());
        }
        let client = session.current_client().await?;
        let voters = Vec::from_iter(client.peers().map(|peer| peer.actor));
        let answered = join_all(voters.iter().map(|actor| answers(&client, actor))).await;
        let (lost, remaining): (Vec<_>, Vec<_>) = voters
            .iter()
            .map(String::as_str)
            .zip(answered)
            .partition(|(actor, _)| leaving.contains(actor));
        let absent = Vec::from_iter(
            remaining
                .iter()
                .filter(|(_, answers)| !answers)
                .map(|(actor, _)| *actor),
        );
        let loses_running_peer = lost.iter().any(|(_, answers)| *answers);
        if !loses_running_peer
            || absent.is_empty()
            || Policy::Majority.is_met(remaining.len() - absent.len(), remaining.len())
        {
            return Ok(());
        }
        Err(CliError::refused(
            format!(
                "the ledger would then depend on peers that do not answer: {}; nothing was approved",
                absent.join(", ")
            ),
            "start those peers, or remove their actors first. If they run and only this machine cannot reach them, add --allow-absent",
        ))
    }
}
