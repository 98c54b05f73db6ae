//! The versions of a plan, and the notice that a new one must give (docs/spec/accounts.md).

use crate::exchange::{MAX_OF_TARIFF, Refused};
use crate::message::MessageOrigin;
use crate::tariff::{Tariff, say};
use serde::{Deserialize, Serialize};

const DAY: i64 = 86_400_000_000_000;
const NOTICE_DAYS: u16 = 30;

/// A version of a plan that no later one has replaced before its first day.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanVersion {
    /// The version's number.
    pub number: u32,
    /// The start of its first day, in nanoseconds since the Unix epoch.
    pub from_nano: i64,
    /// How many days before its first day another version must be published, while this one applies.
    pub notice_days: u16,
}

/// What the contract keeps of a plan.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PlanState {
    /// The currency of all versions.
    pub currency: String,
    /// The decimals of all versions.
    pub decimals: u8,
    /// The versions, by ascending first day.
    pub versions: Vec<PlanVersion>,
    /// The height of the last publication.
    pub height: u64,
    /// Whether an account has chosen the plan, so that a new version must give notice.
    pub has_accounts: bool,
}

impl PlanState {
    /// Adds a version. It replaces those that do not begin before it.
    ///
    /// # Errors
    /// The version is malformed, does not follow the last one, or gives too little notice. The state is then unchanged.
    pub fn publish(&mut self, plan: &Tariff, name: &str, place: MessageOrigin) -> Result<(), Refused> {
        plan.check_plan()?;
        say(plan.name == name, "the plan has another name than its message")?;
        let next = self.versions.last().map_or(1, |last| last.number + 1);
        if plan.version != next {
            return Err(format!("the next version is {next}: versions are never changed"));
        }
        say(
            next as usize <= MAX_OF_TARIFF,
            "there are 1,000 versions: give the plan another name",
        )?;
        say(
            next == 1 || (&self.currency, self.decimals) == (&plan.currency, plan.decimals()),
            "currency and decimals stay the same: give the plan another name",
        )?;
        let (calendar, from_nano) = plan.beginning()?;
        let in_force = self.version_at(place.time_nano).or(self.versions.first());
        if let Some(days) = in_force.filter(|_| self.has_accounts).map(|one| one.notice_days) {
            let earliest = place.time_nano.saturating_add(i64::from(days) * DAY);
            if from_nano < earliest {
                return Err(format!(
                    "the plan's customers have {days} days' notice, so `from` must be after {:.10}",
                    calendar.show(earliest)
                ));
            }
        }
        self.versions.retain(|version| version.from_nano < from_nano);
        self.versions.push(PlanVersion {
            number: next,
            from_nano,
            notice_days: plan.notice_days.unwrap_or(NOTICE_DAYS),
        });
        self.currency.clone_from(&plan.currency);
        (self.decimals, self.height) = (plan.decimals(), place.height);
        Ok(())
    }

    /// Returns the version that applies at a moment; `None` before the first.
    pub fn version_at(&self, nano: i64) -> Option<&PlanVersion> {
        self.versions.iter().rfind(|version| version.from_nano <= nano)
    }
}
