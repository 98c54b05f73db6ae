//! The performance targets ("bars") against which measurements are judged.

/// A target, and a more ambitious stretch goal.
#[derive(Debug, Clone, Copy)]
pub struct Bar {
    /// The target, in the unit of the measurement.
    pub bar: f64,
    /// The stretch goal, in the same unit.
    pub beyond: f64,
    /// Whether higher values are better.
    pub more: bool,
}

/// The comparison of a measurement with its [`Bar`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The stretch goal is met.
    Beyond,
    /// The target is met.
    Reached,
    /// The target is missed.
    Missed,
}

impl Bar {
    /// Creates a target for a value that should be high.
    pub const fn at_least(bar: f64, beyond: f64) -> Self {
        Self {
            bar,
            beyond,
            more: true,
        }
    }

    /// Creates a target for a value that should be low.
    pub const fn at_most(bar: f64, beyond: f64) -> Self {
        Self {
            bar,
            beyond,
            more: false,
        }
    }

    /// Compares a measurement with the target and the stretch goal.
    pub fn judge(&self, value: f64) -> Verdict {
        let as_good_as = |bar: f64| if self.more { value >= bar } else { value <= bar };
        match (as_good_as(self.beyond), as_good_as(self.bar)) {
            (true, _) => Verdict::Beyond,
            (_, true) => Verdict::Reached,
            _ => Verdict::Missed,
        }
    }
}

/// The 99th percentile of the latency of a customer's cost, in milliseconds.
pub const PORTAL_P99: Bar = Bar::at_most(100.0, 50.0);
/// The portal's peak memory, in MB.
pub const PORTAL_MEMORY: Bar = Bar::at_most(300.0, 150.0);
/// Events per second that become final on all three peers.
pub const THROUGHPUT: Bar = Bar::at_least(30_000.0, 50_000.0);
/// CPU time of the whole network at saturation, in microseconds per event.
pub const CPU: Bar = Bar::at_most(50.0, 30.0);
/// The 99th percentile of latency at a fixed rate, in milliseconds.
pub const P99: Bar = Bar::at_most(2000.0, 1000.0);
/// CPU time of the whole network at 20 events per second, in microseconds per event.
pub const CPU_20: Bar = Bar::at_most(2700.0, 1000.0);
/// CPU time of the whole network at 200 events per second, in microseconds per event. The target is a quarter
/// of what PostgreSQL takes with a commit for each event.
pub const CPU_200: Bar = Bar::at_most(500.0, 250.0);
/// An event's compacted bytes at 20 events a second, as a multiple of those at saturation.
pub const DISK_20: Bar = Bar::at_most(2.0, 1.5);
/// CPU use of one idle peer, in percent of a core.
pub const IDLE_CPU: Bar = Bar::at_most(0.5, 0.1);
/// Private memory of one idle peer, in MB.
pub const IDLE_MEMORY: Bar = Bar::at_most(40.0, 20.0);
/// Peak memory of one peer at any size of the state, in MB.
pub const PEER_MEMORY: Bar = Bar::at_most(500.0, 250.0);
/// Compacted disk space per event and peer, in bytes.
pub const DISK: Bar = Bar::at_most(600.0, 300.0);
/// Memory of all processes at saturation, in MB.
pub const MEMORY: Bar = Bar::at_most(600.0, 300.0);
/// The median pause in finality when the leader is killed, in milliseconds.
pub const FAILOVER: Bar = Bar::at_most(2500.0, 1500.0);
/// Throughput of one collector, in events per second.
pub const SINGLE: Bar = Bar::at_least(10_000.0, 25_000.0);
/// CPU use of a collector beside an idle container engine, in percent of a core.
pub const COLLECTOR_IDLE_CPU: Bar = Bar::at_most(0.1, 0.02);
/// Memory of a collector beside an idle container engine, in MiB.
pub const COLLECTOR_IDLE_RSS: Bar = Bar::at_most(24.0, 16.0);
/// CPU use of a collector that records 100 events per second, in percent of a core.
pub const COLLECTOR_CPU: Bar = Bar::at_most(2.0, 1.0);
/// Memory of a collector that records 100 events per second, in MiB.
pub const COLLECTOR_RSS: Bar = Bar::at_most(32.0, 24.0);
/// The time from a peer's start until it serves, in seconds.
pub const RESTART: Bar = Bar::at_most(5.0, 1.0);
/// An event's CPU time with ten times the containers, as a multiple.
pub const GROWTH: Bar = Bar::at_most(1.5, 1.1);
/// Throughput with short-lived containers, as a multiple of PostgreSQL's.
pub const POSTGRES: Bar = Bar::at_least(0.3, 2.0);
/// The CPU time of a month's usage, as a multiple of DuckDB's.
pub const DUCKDB: Bar = Bar::at_most(1.0, 0.5);
/// The time until the console's page has verified a month's usage, in seconds.
pub const PAGE: Bar = Bar::at_most(2.0, 1.0);
/// The transfer size of the console's usage page, in MB.
pub const PAGE_BYTES: Bar = Bar::at_most(20.0, 10.0);
/// The CPU time of a read that is repeated with nothing new, as a multiple of the first's.
pub const AGAIN: Bar = Bar::at_most(0.1, 0.05);
/// The CPU time of the usage of 40% of the containers, as a multiple of that of all.
pub const SHARE: Bar = Bar::at_most(0.4, 0.2);
/// The CPU time of a read, as a multiple of that of a simpler one of the same events.
pub const TWICE: Bar = Bar::at_most(2.0, 1.0);
/// The size of an export with proofs, as a multiple of that of the recording.
pub const PROOFS: Bar = Bar::at_most(1.0, 0.5);
/// The CPU time of an import or a month-end, as a multiple of that of the month's usage.
pub const MONTH_END: Bar = Bar::at_most(5.0, 2.5);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn more_or_less_is_better() {
        assert_eq!(THROUGHPUT.judge(60_000.0), Verdict::Beyond);
        assert_eq!(THROUGHPUT.judge(30_000.0), Verdict::Reached);
        assert_eq!(THROUGHPUT.judge(29_999.0), Verdict::Missed);
        assert_eq!(CPU.judge(30.0), Verdict::Beyond);
        assert_eq!(CPU.judge(31.0), Verdict::Reached);
        assert_eq!(CPU.judge(51.0), Verdict::Missed);
    }
}
