//! Guards against dropping a label by mistake. A proposal replaces the whole list, and what is not recorded can never be billed.

use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use e2l_ledger::event::labels::is_agreed;
use e2l_ledger::governance::Change;

/// The caller's consent to the loss of labels.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct DroppedLabels {
    /// A label that may be dropped. Tariffs that select by it then bill nothing
    #[arg(long, value_name = "KEY")]
    drop_label: Vec<String>,
}

impl DroppedLabels {
    /// Checks that a change keeps all other labels.
    ///
    /// # Errors
    /// It drops one, or no peer answers.
    pub(super) async fn check(&self, session: &Session, change: &Change) -> CliResult<()> {
        if matches!(change, Change::Labels(_)) {
            session.current_config().await?;
        }
        match lost_labels(session, change)
            .iter()
            .find(|key| !self.drop_label.contains(key))
        {
            None => Ok(()),
            Some(key) => Err(CliError::refused(
                format!(
                    "this drops the label {}. Tariffs that select by it would bill nothing after today; nothing was approved",
                    quoted(key)
                ),
                "the proposal must list every label that stays. To drop this one, add --drop-label",
            )),
        }
    }
}

/// The entries of the list of labels that a change drops, and that no prefix covers from then on.
pub(super) fn lost_labels(session: &Session, change: &Change) -> Vec<String> {
    let Change::Labels(kept) = change else {
        return Vec::new();
    };
    let config = session.config();
    config
        .labels
        .difference(kept)
        .filter(|entry| !is_agreed(kept, entry))
        .cloned()
        .collect()
}
