//! A server's limits on connections. They must leave file descriptors for the databases, because a peer that
//! cannot open a file stops.

use nix::sys::resource::{Resource, getrlimit, setrlimit};
use std::time::Duration;

/// File descriptors that are reserved for everything except incoming connections.
const RESERVED: usize = 2048;
/// The process's limit of open files is not raised beyond this value.
const ENOUGH: u64 = 1 << 20;

/// A server's limits on handshakes and connections.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncomingLimits {
    /// Most concurrent TLS handshakes. Beyond that, the address with the most handshakes loses its oldest
    /// one.
    pub handshakes: usize,
    /// Most concurrent handshakes from one IPv4 address or IPv6 /64. Beyond that, its oldest handshake is
    /// dropped.
    pub handshakes_per_source: usize,
    /// Longest time for a handshake and the first byte after it.
    pub handshake_timeout: Duration,
    /// Most established connections.
    pub connections: usize,
    /// Most established connections of one member.
    pub connections_per_member: usize,
}

impl Default for IncomingLimits {
    fn default() -> Self {
        Self {
            handshakes: 1024,
            // Clients behind a proxy share one address.
            handshakes_per_source: 256,
            handshake_timeout: Duration::from_secs(10),
            connections: 1024,
            connections_per_member: 128,
        }
    }
}

/// Raises this process's limit of open files as far as permitted, and returns the new limit. Returns `None`
/// if the limit cannot be read.
pub fn raise_open_file_limit() -> Option<usize> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).ok()?;
    let wanted = hard.min(ENOUGH).max(soft);
    let limit = setrlimit(Resource::RLIMIT_NOFILE, wanted, hard).map_or(soft, |()| wanted);
    usize::try_from(limit).ok()
}

impl IncomingLimits {
    /// Lowers these limits if they would need more than the process's `files` file descriptors, and logs a
    /// warning in that case.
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
