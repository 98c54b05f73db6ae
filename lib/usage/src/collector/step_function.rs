//! A step function of time, and its integral over any interval, optionally with its values capped.

use std::ops::Range;
use std::sync::OnceLock;

/// How many blocks of steps at one [`Level`] form one block at the next level.
const BRANCHES: usize = 16;

/// An amount that changes in steps over time. Times are nanoseconds on a clock that begins at 0. No integral
/// can overflow, because it is at most the product of two `u64`.
#[derive(Debug, Clone)]
pub struct StepFunction {
    /// The steps, sorted by time. The first step begins at 0.
    steps: Vec<Step>,
    /// The steps grouped into ever larger blocks, to speed up [`Self::capped_sum`]. Built on its first call.
    levels: OnceLock<Vec<Level>>,
}

#[derive(Debug, Clone, Copy, Default)]
struct Step {
    since: u64,
    amount: u64,
    /// The integral over all earlier steps.
    before: u128,
}

/// All steps, cut into blocks of `size` consecutive steps. Each block is sorted by amount.
#[derive(Debug, Clone)]
struct Level {
    size: usize,
    entries: Vec<Entry>,
}

/// A step within a block. `length` and `sum` are running totals over the block's entries up to this one.
#[derive(Debug, Clone, Copy, Default)]
struct Entry {
    amount: u64,
    length: u64,
    sum: u128,
}

/// Multiplies an amount by a length in nanoseconds, without overflow.
pub fn times(amount: u64, length: u64) -> u128 {
    u128::from(amount) * u128::from(length)
}

impl StepFunction {
    /// Builds the function from pairs of time and amount, with ascending times. The first amount also applies
    /// before its time.
    pub fn of(changes: impl Iterator<Item = (u64, u64)>) -> Self {
        let mut steps: Vec<Step> = Vec::new();
        for (since, amount) in changes {
            let last = steps.last();
            steps.push(Step {
                since: last.map_or(0, |_| since),
                amount,
                before: last.map_or(0, |last| last.before + times(last.amount, since - last.since)),
            });
        }
        Self {
            steps,
            levels: OnceLock::new(),
        }
    }

    /// Integrates the amount over `time`. The result is in the amount's unit times nanoseconds.
    pub fn sum(&self, time: &Range<u64>) -> u128 {
        let until = |moment: u64| {
            let (_, step) = self.step_at(moment);
            step.before + times(step.amount, moment - step.since)
        };
        until(time.end) - until(time.start)
    }

    /// Integrates the amount over `time`. An amount above `cap` counts as `cap`.
    pub fn capped_sum(&self, time: &Range<u64>, cap: u64) -> u128 {
        if self.steps.len() < 2 {
            return times(self.step_at(0).1.amount.min(cap), time.end - time.start);
        }
        let until = |moment: u64| {
            let (place, step) = self.step_at(moment);
            self.capped_before(place, cap) + times(step.amount.min(cap), moment - step.since)
        };
        until(time.end) - until(time.start)
    }

    /// Returns for how many nanoseconds of `time` the amount is 0.
    pub fn time_at_zero(&self, time: &Range<u64>) -> u128 {
        u128::from(time.end - time.start) - self.capped_sum(time, 1)
    }

    fn step_at(&self, moment: u64) -> (usize, Step) {
        let next = self.steps.partition_point(|step| step.since <= moment);
        let place = next.saturating_sub(1);
        (place, self.steps.get(place).copied().unwrap_or_default())
    }

    /// Integrates over the first `place` steps, counting an amount above `cap` as `cap`. It visits fewer than
    /// [`BRANCHES`] blocks per level.
    fn capped_before(&self, place: usize, cap: u64) -> u128 {
        if place == 0 {
            return 0;
        }
        let (mut done, mut sum) = (0, 0);
        for level in self.levels.get_or_init(|| self.levels()).iter().rev() {
            // A level has only whole blocks, so it may end before `place`.
            let end = place.min(level.entries.len());
            let left = level.entries.get(done..end).unwrap_or_default();
            for block in left.chunks_exact(level.size) {
                sum += capped(block, cap);
                done += level.size;
            }
        }
        sum
    }

    fn levels(&self) -> Vec<Level> {
        let pairs = self.steps.iter().zip(self.steps.iter().skip(1));
        let ended: Vec<(u64, u64)> = pairs
            .map(|(step, next)| (step.amount, next.since - step.since))
            .collect();
        let sizes = std::iter::successors(Some(1_usize), |size| size.checked_mul(BRANCHES));
        let level = |size: usize| Level {
            size,
            entries: ended.chunks_exact(size).flat_map(block).collect(),
        };
        sizes.take_while(|size| *size <= ended.len()).map(level).collect()
    }
}

/// Builds a block from steps, each given as its amount and its length.
fn block(steps: &[(u64, u64)]) -> impl Iterator<Item = Entry> {
    let mut steps = steps.to_vec();
    steps.sort_unstable();
    steps
        .into_iter()
        .scan(Entry::default(), |entry, (amount, length)| {
            *entry = Entry {
                amount,
                length: entry.length + length,
                sum: entry.sum + times(amount, length),
            };
            Some(*entry)
        })
}

fn capped(block: &[Entry], cap: u64) -> u128 {
    let (below, _) = block.split_at(block.partition_point(|entry| entry.amount <= cap));
    let [below, all] = [below, block].map(|entries| entries.last().copied().unwrap_or_default());
    below.sum + times(cap, all.length - below.length)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sums_are_those_of_all_single_moments() {
        let amount = |step: u64| step * 7919 % 101;
        let steps = StepFunction::of((0..700).map(|step| (step * 3 + 2, amount(step))));
        let at = |moment: u64| amount((moment.saturating_sub(2) / 3).min(699));
        for time in (0..2200).step_by(13).map(|end| end / 3..end) {
            let sum = |cap: u64| {
                time.clone()
                    .map(|moment| u128::from(at(moment).min(cap)))
                    .sum::<u128>()
            };
            assert_eq!(steps.sum(&time), sum(u64::MAX));
            for cap in [0, 40, 200] {
                assert_eq!(steps.capped_sum(&time, cap), sum(cap));
            }
        }
    }
}
