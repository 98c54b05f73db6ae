//! The rules that turn recordings into quantities have changed over time. Old statements and exports are checked by their own rules.

use super::dating::Dating;

/// The rules that change quantities.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Metering {
    /// How probes and collectors' statements are dated. It applies only to questions that lists answer.
    pub dating: Dating,
    /// Whether containers that had one id count separately. Otherwise they all count as the first one.
    pub splits_reused_ids: bool,
    /// Whether facts that a collector has missed give a range. Otherwise limits that were never read count as the whole host,
    /// and a run or a pause whose end was lost goes on for ever.
    pub doubts_missing_facts: bool,
    /// Whether an event that was recorded twice counts once.
    pub ignores_duplicates: bool,
}

impl Metering {
    /// The rules of this release.
    pub const CURRENT: Self = Self {
        dating: Dating::ByCollector,
        splits_reused_ids: true,
        doubts_missing_facts: true,
        ignores_duplicates: true,
    };
}
