//! Detects when the stream is read so late that Docker may have dropped events.

/// Size of Docker's event buffer for each subscriber. Docker drops no event before this buffer is full.
const KEPT: u32 = 1024;
/// How long Docker waits for a subscriber with a full buffer before it drops an event, in nanoseconds.
const WAITS: i64 = 100_000_000;

/// Counts consecutive events that were read late, to detect that Docker may have dropped some.
#[derive(Debug)]
pub struct LagDetector {
    late: u32,
    on_time_nano: i64,
}

impl LagDetector {
    /// Starts with everything read up to `read_nano` (Docker's clock, nanoseconds since the Unix epoch).
    pub fn since(read_nano: i64) -> Self {
        Self {
            late: 0,
            on_time_nano: read_nano,
        }
    }

    /// Notes that an event from `time_nano` was read at `at_nano`, both by Docker's clock. Returns the
    /// interval in which Docker may have dropped events, if any.
    pub fn read(&mut self, time_nano: i64, at_nano: i64) -> Option<(i64, i64)> {
        if at_nano.saturating_sub(time_nano) < WAITS {
            self.late = 0;
            self.on_time_nano = time_nano;
            return None;
        }
        self.late += 1;
        // Report again each time a buffer's worth of events was late, so that the end of a long delay is
        // covered too.
        (self.late.is_multiple_of(KEPT)).then_some((self.on_time_nano, at_nano))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_as_many_late_ones_as_the_engine_keeps_are_a_reason_to_doubt() {
        let mut lag = LagDetector::since(500_000_000);
        let late = |lag: &mut LagDetector, count: u32| {
            let doubts = (0..count).filter_map(|_| lag.read(2_000_000_000, 3_000_000_000));
            doubts.collect::<Vec<_>>()
        };
        assert_eq!(late(&mut lag, 1024), [(500_000_000, 3_000_000_000)]);
        assert_eq!(lag.read(1_000_000_000, 1_000_500_000), None);
        assert_eq!(late(&mut lag, 1023), []);
        assert_eq!(lag.read(3_000_000_000, 3_000_000_001), None);
        assert_eq!(late(&mut lag, 1023), []);
        let record_gap = (3_000_000_000, 3_000_000_000);
        assert_eq!(late(&mut lag, 1025), [record_gap, record_gap]);
    }
}
