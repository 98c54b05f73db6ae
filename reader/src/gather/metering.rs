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
    /// Whether a limit above the host's size counts as that size.
    pub caps_limits: bool,
    /// Whether a collector's gaps and its first report are moved back if its clock was ahead.
    pub corrects_fast_clocks: bool,
    /// Whether a tariff's selector that is a container's id leaves out containers with that name. Only bills use this rule.
    pub prefers_ids: bool,
}

impl Metering {
    /// The rules of this release.
    pub const CURRENT: Self = Self {
        dating: Dating::ByCollector,
        splits_reused_ids: true,
        doubts_missing_facts: true,
        ignores_duplicates: true,
        caps_limits: true,
        corrects_fast_clocks: true,
        prefers_ids: true,
    };
}
