//! Describes containerd's host from `/proc`. containerd does not report its host, but always runs on the same
//! host as the collector.

use crate::source::common::identity::EngineHost;

/// Returns the name, CPU count and memory of the collector's own host.
pub fn own_host() -> EngineHost {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    EngineHost {
        engine: None,
        name: Some(read("/proc/sys/kernel/hostname").trim().to_owned()).filter(|name| !name.is_empty()),
        swarm_node: None,
        cpus: cpus(&read("/proc/stat")),
        memory: memory(&read("/proc/meminfo")),
    }
}

/// Counts all online CPUs in `/proc/stat`, including those that this process may not use.
fn cpus(stat: &str) -> Option<i64> {
    let of_one = |line: &&str| {
        line.strip_prefix("cpu")
            .is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
    };
    let count = stat.lines().filter(of_one).count();
    i64::try_from(count).ok().filter(|count| *count > 0)
}

fn memory(meminfo: &str) -> Option<i64> {
    let total = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    let kibibytes: i64 = total.trim().strip_suffix(" kB")?.parse().ok()?;
    kibibytes.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kernel_tells_what_there_is() {
        assert_eq!(cpus("cpu  1 2\ncpu0 1\ncpu1 1\nintr 5\n"), Some(2));
        assert_eq!(cpus(""), None);
        assert_eq!(
            memory("MemTotal:       16384 kB\nMemFree: 1 kB\n"),
            Some(16 << 20)
        );
        assert_eq!(memory("MemFree: 1 kB\n"), None);
        let host = own_host();
        assert!(
            host.name.is_some() && host.cpus > Some(0) && host.memory > Some(0),
            "{host:?}"
        );
    }
}
