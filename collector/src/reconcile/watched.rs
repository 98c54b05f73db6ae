//! Keeps gaps short on a quiet host.
//!
//! A gap begins at the last event, which may be weeks old. Bills would then be in doubt for those weeks. But each comparison
//! shows that nothing was missed before it, so no later gap reaches back beyond the last comparison.

use super::Known;
use e2l_ledger::event::Event;

/// Attribute of a heartbeat that has [`Known::watched_nano`]. The collector reads it from its spool after a restart.
pub const WATCHED: &str = "watched_nano";

/// Moves the start of a gap up to the last comparison, if the gap is about `collector` or about a known container.
pub fn narrow_gap(known: &Known, collector: &str, event: &mut Event) {
    if event.actor_id != collector && known.container(&event.actor_id).is_none() {
        return;
    }
    let number = |name: &str| event.attributes.get(name)?.parse::<i64>().ok();
    // If the comparison seems to lie after the gap, the clock was set back.
    if let (Some(from), Some(watched), Some(to)) = (number("from"), known.watched_nano(), number("to"))
        && (from..to).contains(&watched)
    {
        event.attributes.insert("from".to_owned(), watched.to_string());
    }
}
