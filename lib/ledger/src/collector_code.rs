//! Checks the collector component and the executable that a batch names against the configuration.

use crate::admission::Refused;
use crate::batch::BatchHeader;
use crate::code::ValidationCode;
use crate::config::NetworkConfig;
use crate::hash::Digest;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Contract name of the collector component, which decides what collectors record.
pub const COLLECTOR: &str = "collector";
/// Name of the collector component's query. It takes one event from the container engine, and answers how to
/// record it.
pub const RECORD: &str = "record";
/// Maximum number of replaced components in their grace period. The oldest are dropped first.
const MAX_REPLACED: usize = 16;

/// A collector component that was replaced, and whose batches are still accepted for a grace period.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplacedCollector {
    /// The component's digest, or `None` for the collectors' built-in rules.
    pub component: Option<Digest>,
    /// End of the grace period (inclusive), as block time in nanoseconds since the Unix epoch.
    pub until_nano: i64,
}

impl NetworkConfig {
    /// Returns the digest of the active collector component, or `None` while collectors use their built-in
    /// rules.
    pub fn collector_component(&self) -> Option<Digest> {
        self.chaincode(COLLECTOR).map(|chaincode| chaincode.digest)
    }

    /// Whether a block at `time_nano` (nanoseconds since the Unix epoch) accepts batches recorded by this
    /// collector component.
    pub fn takes_component(&self, component: Option<Digest>, time_nano: i64) -> bool {
        component == self.collector_component()
            || self
                .replaced_collectors
                .iter()
                .any(|replaced| replaced.component == component && time_nano <= replaced.until_nano)
    }

    /// Whether batches from a collector executable with this hash are accepted.
    pub fn takes_executable(&self, executable: &Digest) -> bool {
        self.executables.is_empty() || self.executables.contains(executable)
    }

    /// Starts a grace period for the collector component of `before`, if this configuration replaces it.
    /// `time_nano` is the time of the block that makes the change.
    pub fn note_replaced_collector(&mut self, before: &Self, time_nano: i64) {
        let component = before.collector_component();
        if component == self.collector_component() {
            return;
        }
        let grace_ms = i64::try_from(self.limits.collector_grace_ms).unwrap_or(i64::MAX);
        let until_nano = time_nano.saturating_add(grace_ms.saturating_mul(1_000_000));
        self.replaced_collectors
            .retain(|replaced| replaced.until_nano >= time_nano);
        self.replaced_collectors.push(ReplacedCollector {
            component,
            until_nano,
        });
        let surplus = self.replaced_collectors.len().saturating_sub(MAX_REPLACED);
        self.replaced_collectors.drain(..surplus);
    }
}

/// Checks that a block at `time_nano` accepts the collector component and the executable that a batch names.
///
/// # Errors
/// `OTHER_COMPONENT`, `OTHER_EXECUTABLE`.
pub fn check_code(header: &BatchHeader, config: &NetworkConfig, time_nano: i64) -> Result<(), Refused> {
    if !config.takes_component(header.component, time_nano) {
        return Err(Refused {
            code: ValidationCode::OtherComponent,
            reason: format!(
                "its collector recorded by {}, in force is {}",
                named(header.component),
                named(config.collector_component())
            ),
        });
    }
    if !config.takes_executable(&header.executable) {
        return Err(Refused {
            code: ValidationCode::OtherExecutable,
            reason: format!(
                "its collector's executable {} is not among those that the actors allow",
                header.executable
            ),
        });
    }
    Ok(())
}

fn named(component: Option<Digest>) -> String {
    component.map_or_else(
        || "the rules that collectors have built in".to_owned(),
        |digest| format!("component {digest}"),
    )
}
