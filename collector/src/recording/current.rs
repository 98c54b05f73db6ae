//! The digests of the code that this collector currently records with.

use e2l_ledger::{Digest, NetworkConfig};
use parking_lot::Mutex;

/// The digests of the collector component in use and of the executable. The pipeline and the submitter share
/// them.
#[derive(Debug)]
pub struct CurrentCode {
    component: Mutex<Option<Digest>>,
    executable: Digest,
}

impl CurrentCode {
    /// Takes the component's digest (`None` for the built-in rules) and the executable's BLAKE3 digest.
    pub fn new(component: Option<Digest>, executable: Digest) -> Self {
        Self {
            component: Mutex::new(component),
            executable,
        }
    }

    /// Sets the digest of the component in use; `None` for the built-in rules.
    pub fn set(&self, component: Option<Digest>) {
        *self.component.lock() = component;
    }

    /// BLAKE3 of the executable.
    pub fn executable(&self) -> Digest {
        self.executable
    }

    /// Returns whether the actors' approval of this component and executable still holds for a block at
    /// `time_nano` (nanoseconds since the Unix epoch).
    pub fn is_taken(&self, config: &NetworkConfig, time_nano: i64) -> bool {
        let component = *self.component.lock();
        config.takes_component(component, time_nano) && config.takes_executable(&self.executable)
    }
}
