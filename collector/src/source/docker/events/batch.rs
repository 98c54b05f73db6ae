//! Batches event lines before parsing. Handling events one by one costs several times more CPU, because the
//! processor's caches go cold between them.

use crate::source::docker::api::dialect::Dialect;
use crate::source::docker::api::{event_lines, inspection};
use bytes::BytesMut;
use std::time::{Duration, Instant};

/// Most lines in a batch.
const MOST_LINES: usize = 64;
/// Most bytes in a batch.
const MOST_BYTES: usize = 256 << 10;

/// Event lines that were read but not parsed yet.
#[derive(Debug)]
pub struct LineBatch {
    dialect: Dialect,
    within: Duration,
    lines: Vec<ReadLine>,
    bytes: usize,
    /// When the previous batch was taken.
    taken: Option<Instant>,
}

/// A line of the event stream, with the time at which it was read.
#[derive(Debug)]
pub struct ReadLine {
    /// The line's bytes.
    pub text: BytesMut,
    /// When the line was read, in nanoseconds since the Unix epoch.
    pub received_nano: i64,
}

impl LineBatch {
    /// Creates an empty batch. It must be processed once `within` has passed since the previous batch, or
    /// without a new line. If `within` is zero, each line is processed at once.
    pub fn within(dialect: Dialect, within: Duration) -> Self {
        Self {
            dialect,
            within,
            lines: Vec::new(),
            bytes: 0,
            taken: None,
        }
    }

    /// Adds a line, and returns whether the batch must be processed now.
    ///
    /// That is so if the batch is full or due, or if the line's container must be inspected: the container
    /// may soon be gone.
    pub fn add(&mut self, line: ReadLine, now: Instant) -> bool {
        let action = self.dialect.docker_action(event_lines::action(&line.text));
        let cannot_wait = inspection::action_needs_facts(action);
        self.bytes += line.text.len();
        self.lines.push(line);
        let is_full = self.lines.len() >= MOST_LINES || self.bytes >= MOST_BYTES;
        let is_due = |taken: Instant| now.duration_since(taken) >= self.within;
        cannot_wait || self.taken.is_none_or(is_due) || is_full
    }

    /// Returns how long to wait for another line before processing the batch, or `None` if the batch is
    /// empty.
    pub fn max_wait(&self) -> Option<Duration> {
        (!self.lines.is_empty()).then_some(self.within)
    }

    /// Removes and returns the batched lines, in order.
    pub fn take(&mut self, now: Instant) -> Vec<ReadLine> {
        if !self.lines.is_empty() {
            self.taken = Some(now);
            self.bytes = 0;
        }
        std::mem::take(&mut self.lines)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lines_wait_for_each_other_unless_one_cannot_or_is_the_first_after_a_while() {
        let start = Instant::now();
        let at = |milliseconds: u64| start + Duration::from_millis(milliseconds);
        let mut batch = LineBatch::within(Dialect::Docker, Duration::from_millis(50));
        let add = |batch: &mut LineBatch, action: &str, milliseconds: u64| {
            let text = format!(r#"{{"Type":"container","Action":"{action}"}}"#);
            let line = ReadLine {
                text: text.as_bytes().into(),
                received_nano: milliseconds as i64,
            };
            let is_due = batch.add(line, at(milliseconds));
            is_due.then(|| {
                let taken = batch.take(at(milliseconds));
                taken.iter().map(|line| line.received_nano).collect::<Vec<_>>()
            })
        };
        assert_eq!(add(&mut batch, "rename", 0), Some(vec![0]), "the first");
        assert_eq!(add(&mut batch, "rename", 10), None);
        assert_eq!(batch.max_wait(), Some(Duration::from_millis(50)));
        assert_eq!(add(&mut batch, "rename", 20), None);
        assert_eq!(
            add(&mut batch, "rename", 50),
            Some(vec![10, 20, 50]),
            "long enough"
        );
        assert_eq!(batch.max_wait(), None);
        assert_eq!(add(&mut batch, "rename", 60), None);
        assert_eq!(add(&mut batch, "die", 61), Some(vec![60, 61]), "it cannot wait");
        for number in 1..MOST_LINES {
            assert_eq!(add(&mut batch, "exec_die", 62), None, "{number}");
        }
        assert_eq!(
            add(&mut batch, "exec_die", 62).unwrap().len(),
            MOST_LINES,
            "a burst"
        );
        assert_eq!(add(&mut batch, "rename", 200), Some(vec![200]), "after a while");
        let mut podman = LineBatch::within(Dialect::Podman, Duration::from_secs(1));
        assert!(add(&mut podman, "sync", 0).is_some());
        assert_eq!(add(&mut podman, "died", 1).unwrap(), [1]);
        let mut at_once = LineBatch::within(Dialect::Docker, Duration::ZERO);
        assert!(add(&mut at_once, "rename", 0).is_some() && add(&mut at_once, "rename", 0).is_some());
    }
}
