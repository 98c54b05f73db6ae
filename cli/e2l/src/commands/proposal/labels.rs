//! Guards against removing a container label from the recorded labels by mistake. A governance proposal
//! replaces the whole list of labels, and a tariff can never select by a label that was not recorded.

use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::values::overrides::Override;
use e2l_ledger::event::labels::is_agreed;
use e2l_ledger::governance::Change;

/// Checks that a change keeps all labels, unless `--allow dropped-labels` is given.
///
/// # Errors
/// The change drops a label, or no peer answers.
pub(super) async fn check(session: &Session, change: &Change) -> CliResult<()> {
    if !matches!(change, Change::Labels(_)) || session.allows(Override::DroppedLabels) {
        return Ok(());
    }
    session.current_config().await?;
    let lost = Vec::from_iter(lost_labels(session, change).iter().map(quoted));
    if lost.is_empty() {
        return Ok(());
    }
    Err(CliError::refused(
        format!(
            "this drops {}. Tariffs that select by a dropped label bill nothing after today; nothing was approved",
            lost.join(", ")
        ),
        "the proposal must list every label that stays. To drop them, add --allow dropped-labels",
    ))
}

/// Lists the recorded labels that a change drops. A label is not dropped if a prefix in the new list covers
/// it.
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
