//! Tells a peer that is away from a peer that has missed a question.
//!
//! A dispute may end without the other peer's answer only if that peer is away. Time alone cannot show that, because a liar can make
//! the wait between two questions long.

use std::time::{Duration, Instant};

/// How often in a row a question must fail.
const FAILURES: u32 = 4;

/// The failures of one repeated question since its last answer.
pub struct Absence {
    delay: Duration,
    /// When the first of them ended. Until then, its answer may have been arriving.
    since: Option<Instant>,
    failures: u32,
}

impl Absence {
    /// The peer is away once the question has failed several times in a row, over at least `delay`.
    pub fn new(delay: Duration) -> Self {
        Self {
            delay,
            since: None,
            failures: 0,
        }
    }

    /// Notes how a question has just ended. Returns whether the caller may decide now: the peer has answered, or it is away.
    pub fn may_judge(&mut self, now: Instant, answered: bool) -> bool {
        if answered {
            *self = Self::new(self.delay);
            return true;
        }
        let since = *self.since.get_or_insert(now);
        self.failures = self.failures.saturating_add(1);
        self.failures >= FAILURES && now.duration_since(since) >= self.delay
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The verdict after each question. A question is the second of its end, and whether it was answered.
    fn verdicts<const N: usize>(questions: [(u64, bool); N]) -> [bool; N] {
        let (mut absence, start) = (Absence::new(Duration::from_secs(20)), Instant::now());
        questions.map(|(second, answered)| absence.may_judge(start + Duration::from_secs(second), answered))
    }

    #[test]
    fn long_waits_between_questions_do_not_make_one_failure_an_absence() {
        let questions = [(0, true), (35, false), (70, false), (105, false), (140, false)];
        assert_eq!(verdicts(questions), [true, false, false, false, true]);
    }

    #[test]
    fn quick_failures_count_after_the_delay_and_an_answer_starts_it_anew() {
        let questions = [0, 1, 2, 19, 20, 21, 22].map(|second| (second, second == 21));
        assert_eq!(
            verdicts(questions),
            [false, false, false, false, true, true, false]
        );
    }
}
