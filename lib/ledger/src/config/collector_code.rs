//! Which collector components and executables the configuration accepts batches from.

use super::contracts::COLLECTOR;
use super::network::{NetworkConfig, ReplacedCollector};
use crate::encoding::Digest;

/// Maximum number of replaced collector components whose batches are still accepted. The oldest are dropped
/// first.
const MAX_REPLACED: usize = 16;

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

    /// If this configuration replaces the collector component of `before`, starts a grace period in which the
    /// old component's batches are still accepted. `time_nano` is the time of the block that makes the
    /// change.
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
