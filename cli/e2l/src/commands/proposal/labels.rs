//! Protects the labels by which tariffs can select containers.
//!
//! A label's lists are complete only if the label has been in force since the genesis. So dropping such a label cannot be undone.

use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use e2l_ledger::governance::Change;

/// The caller's consent to the loss of labels.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct DroppedLabels {
    /// A label of the genesis that may be dropped. Tariffs can never select by it again
    #[arg(long, value_name = "KEY")]
    drop_label: Vec<String>,
}

impl DroppedLabels {
    /// Checks that a change keeps all other labels by which tariffs can select.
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
                    "this drops the label {}. Tariffs that select by it could bill no later usage, even if it comes back; nothing was approved",
                    quoted(key)
                ),
                "the proposal must list every label that stays. To drop this one, issue the last statements of its tariffs, replace \
                 them by tariffs of other names, and add --drop-label",
            )),
        }
    }
}

/// The labels that a change drops, and by which tariffs could select until now.
pub(super) fn lost_labels(session: &Session, change: &Change) -> Vec<String> {
    let Change::Labels(kept) = change else {
        return Vec::new();
    };
    let (config, versions) = (session.config(), session.anchor().versions());
    let dropped = config.labels.difference(kept);
    dropped
        .filter(|key| {
            versions
                .iter()
                .all(|version| version.config.labels.contains(*key))
        })
        .cloned()
        .collect()
}
