//! The limit of open files. Connections must leave some for the databases: a peer that cannot open a file stops.

use crate::accept::incoming::IncomingLimits;
use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// File descriptors that are reserved for everything except incoming connections.
const RESERVED: usize = 2048;
/// The limit is not raised beyond this.
const ENOUGH: u64 = 1 << 20;

/// Raises this process's limit of open files as far as it may, and returns the limit. `None` if the system does not tell it.
pub fn raise_open_file_limit() -> Option<usize> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    let wanted = hard.min(ENOUGH).max(soft);
    let limit = setrlimit(Resource::RLIMIT_NOFILE, wanted, hard).map_or(soft, |()| wanted);
    usize::try_from(limit).ok()
}

impl IncomingLimits {
    /// Lowers these limits if a process that may open only `files` descriptors could run out of them. Logs a
    /// warning if it does.
    pub fn within_open_files(mut self, files: usize) -> Self {
        let needed = self
            .handshakes
            .saturating_add(self.connections)
            .saturating_add(RESERVED);
        if files >= needed {
            return self;
        }
        self.handshakes = self.handshakes.min(files / 4);
        self.handshakes_per_source = self.handshakes_per_source.min(files / 16);
        self.connections = self.connections.min(files / 4);
        tracing::warn!(
            connections = self.connections,
            "this process may open only {files} files, so it accepts fewer connections: raise `LimitNOFILE` (`ulimit -n`) to {needed}"
        );
        self
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn connections_leave_half_of_a_low_limit_to_the_databases() {
        let usual = IncomingLimits::default();
        assert_eq!(usual.clone().within_open_files(4096), usual);
        let low = usual.within_open_files(1024);
        assert_eq!(
            (low.handshakes, low.handshakes_per_source, low.connections),
            (256, 64, 256)
        );
    }
}
