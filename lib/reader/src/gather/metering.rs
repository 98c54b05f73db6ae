//! The rules that turn recordings into quantities have changed over time. Old statements and exports are checked by their own rules.

use super::dating::Dating;
use super::refused;
use crate::usage::LedgerPlace;
use e2l_ledger::LogEntry;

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
    /// Whether an open run is in doubt while its collector cannot confirm it.
    pub doubts_unconfirmed_runs: bool,
    /// Whether a refused event counts at the place of its first attempt, before the events that have overtaken it.
    pub orders_refused_events: bool,
    /// Whether the events are left out that both sides of a tariff have excluded. Only bills use this rule.
    pub applies_exclusions: bool,
}

impl Metering {
    /// The version of the rules of this release. Statements and exports name the version that they were computed by.
    pub const RULES: u32 = 10;
    /// The rules of this release.
    pub const CURRENT: Self = Self::of(Self::RULES);

    /// The rules of a version. docs/spec/billing.md describes each version.
    pub const fn of(rules: u32) -> Self {
        Self {
            dating: match rules {
                ..=2 => Dating::ByBlock,
                _ => Dating::ByCollector,
            },
            splits_reused_ids: rules >= 4,
            doubts_missing_facts: rules >= 5,
            ignores_duplicates: rules >= 6,
            caps_limits: rules >= 7,
            corrects_fast_clocks: rules >= 7,
            prefers_ids: rules >= 7,
            doubts_unconfirmed_runs: rules >= 8,
            orders_refused_events: rules >= 9,
            applies_exclusions: rules >= 10,
        }
    }

    /// The place at which an entry counts among the events of its collector.
    pub(super) fn place_of(self, entry: &LogEntry) -> LedgerPlace {
        match self.orders_refused_events {
            true => refused::first_place(entry),
            false => refused::place(entry),
        }
    }
}
