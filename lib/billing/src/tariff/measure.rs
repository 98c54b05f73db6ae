//! Measures a container's runs in the unit of a tariff line.

use super::units::{Counted, UnitDefinition};
use crate::money::{Exact, whole};
use e2l_usage::{End, Integrator, Interval, Life, Range, Run, Share, Used, Watch, merged};
use std::ops::AddAssign;

/// The rule by which a tariff line measures a container's runs.
#[derive(Debug, Clone, PartialEq)]
pub struct Measure {
    /// The unit that the line is priced in.
    pub unit: UnitDefinition,
    /// The factor by which paused time is multiplied.
    pub paused: Exact,
    /// The minimum billed duration of a run, in nanoseconds.
    pub minimum: i64,
}

/// A quantity split into running and paused time, in the unit's integer subunits (see
/// [`UnitDefinition::divisor`]).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Subunits {
    running: u128,
    paused: u128,
}

impl AddAssign for Subunits {
    fn add_assign(&mut self, other: Self) {
        self.running = self.running.saturating_add(other.running);
        self.paused = self.paused.saturating_add(other.paused);
    }
}

/// The lowest and the highest possible quantity. They are equal unless the usage is uncertain.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Quantity {
    least: Subunits,
    most: Subunits,
}

impl AddAssign for Quantity {
    fn add_assign(&mut self, other: Self) {
        self.least += other.least;
        self.most += other.most;
    }
}

impl Quantity {
    /// Returns whether both the lowest and the highest quantity are zero.
    pub fn is_nothing(&self) -> bool {
        *self == Self::default()
    }

    /// Converts the lowest and the highest quantity to the measure's unit. Paused time is multiplied by
    /// [`Measure::paused`].
    pub fn in_units(&self, measure: &Measure) -> (Exact, Exact) {
        let of = |parts: Subunits| {
            (whole(parts.running) + whole(parts.paused) * &measure.paused) / whole(measure.unit.divisor())
        };
        (of(self.least), of(self.most))
    }

    fn one() -> Self {
        let one = Subunits {
            running: 1,
            paused: 0,
        };
        Self {
            least: one,
            most: one,
        }
    }
}

impl Measure {
    /// Measures each run within `period`. A final item without a run covers the time outside all runs in
    /// which the container may also have run. Runs that ended before `since`, the start of the tariff, count
    /// as zero.
    ///
    /// The callback `earliest` returns the earliest billable time of an interval. Its arguments are the run's
    /// index (`None` for time outside any run) and the interval's start.
    pub fn of_runs<'a>(
        &'a self,
        life: &'a Life,
        watch: &'a Watch,
        (since, period): (i64, Interval),
        earliest: impl Fn(Option<usize>, i64) -> i64 + 'a,
    ) -> impl Iterator<Item = (Option<&'a Run>, Quantity)> {
        let unknown = merged(life.unknown.iter().map(|unknown| unknown.time).collect());
        let integrator = Integrator::of(life, watch);
        let times = merged(life.runs.iter().map(|run| self.time(run)).collect());
        let besides = unknown.iter().flat_map(|time| time.without(&times));
        let mut hidden = Quantity::default();
        if !self.counts_runs() {
            let in_time = |time: Interval| {
                time.common(period)?
                    .common(Interval::new(earliest(None, time.from), i64::MAX))
            };
            for time in besides.filter_map(in_time) {
                hidden.most.running += self.amount(&integrator.read(time).all).most;
            }
        }
        let mut before = i64::MIN;
        let runs = life.runs.iter().enumerate().map(move |(number, run)| {
            // A container engine may report a start some milliseconds before the previous run's end.
            let from = run.time.from.max(before);
            before = before.max(run.time.to);
            let period = Interval::new(
                earliest(Some(number), from).clamp(period.from, period.to),
                period.to,
            );
            let quantity = match self.unit.counts {
                Counted::Starts if period.contains(run.time.from) => Quantity::one(),
                Counted::Containers if number == 0 && period.contains(run.time.from) => Quantity::one(),
                Counted::Starts | Counted::Containers => Quantity::default(),
                _ if run.time.to <= since && run.end != End::Open => Quantity::default(),
                _ => {
                    let time = self.time(run);
                    Interval::new(from, time.to)
                        .common(period)
                        .map(|time| self.of_time(&integrator, (run, time), &unknown))
                        .unwrap_or_default()
                }
            };
            (Some(run), quantity)
        });
        runs.chain(std::iter::once((None, hidden)))
    }

    /// Returns whether the unit counts runs or containers, rather than time.
    pub fn counts_runs(&self) -> bool {
        matches!(self.unit.counts, Counted::Starts | Counted::Containers)
    }

    /// Returns the limit or request that the unit counts. `Some(0)` means that the container has no such
    /// limit or request. `None` means that the unit counts no meter.
    pub fn limit(&self, share: &Share) -> Option<u64> {
        match self.unit.counts {
            Counted::Metered(meter) => Some(share.amount(meter).unwrap_or(0)),
            _ => None,
        }
    }

    /// Returns the interval for which a run is billed, extended to the minimum duration.
    fn time(&self, run: &Run) -> Interval {
        let least = self.least_end(run).unwrap_or(run.time.to);
        Interval::new(run.time.from, run.time.to.max(least))
    }

    /// Returns when a run's minimum billed duration ends; `None` if the run has not ended.
    fn least_end(&self, run: &Run) -> Option<i64> {
        (run.end != End::Open).then(|| run.time.from.saturating_add(self.minimum))
    }

    /// Measures the part `time` of a run. `unknown` are the ascending intervals in which it is uncertain
    /// whether the container ran.
    fn of_time(
        &self,
        integrator: &Integrator<'_>,
        (run, time): (&Run, Interval),
        unknown: &[Interval],
    ) -> Quantity {
        // The minimum duration is billed in any case, so uncertainty only matters after it.
        let after_minimum = Interval::new(self.least_end(run).unwrap_or(time.from).max(time.from), time.to);
        let unknown: Vec<Interval> = after_minimum.common_with(unknown).collect();
        let mut quantity = Quantity::default();
        for (piece, state) in time
            .without(&unknown)
            .into_iter()
            .flat_map(|known| cut(known, &run.pauses))
        {
            let mut reading = integrator.read(piece);
            reading.all -= &reading.maybe_paused;
            quantity += self.weigh(self.amount(&reading.all), state);
            quantity += self.weigh(self.amount(&reading.maybe_paused), State::MaybePaused);
        }
        for piece in unknown {
            quantity += self.weigh(
                self.amount(&integrator.read(piece).all.uncertain()),
                State::MaybePaused,
            );
        }
        quantity
    }

    fn amount(&self, used: &Used) -> Range {
        match self.unit.counts {
            Counted::RunTime => used.run,
            Counted::Metered(meter) => used.metered[meter],
            Counted::Starts | Counted::Containers | Counted::Months => Range::default(),
        }
    }

    fn weigh(&self, used: Range, state: State) -> Quantity {
        let running = |amount: u128| Subunits {
            running: amount,
            paused: 0,
        };
        let paused = |amount: u128| Subunits {
            running: 0,
            paused: amount,
        };
        let is_cheaper = self.paused < whole(1);
        let (least, most) = match state {
            State::Running => (running(used.least), running(used.most)),
            State::Paused => (paused(used.least), paused(used.most)),
            State::MaybePaused if is_cheaper => (paused(used.least), running(used.most)),
            State::MaybePaused => (running(used.least), paused(used.most)),
        };
        Quantity { least, most }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum State {
    Running,
    Paused,
    /// Either running or paused: it is not known which.
    MaybePaused,
}

/// Splits an interval into its paused and its running pieces.
fn cut(time: Interval, pauses: &[Interval]) -> impl Iterator<Item = (Interval, State)> {
    let paused = time.common_with(pauses).map(|piece| (piece, State::Paused));
    paused.chain(
        time.without(pauses)
            .into_iter()
            .map(|piece| (piece, State::Running)),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use billing_terms::{Basis, Unit};
    use e2l_usage::{Uncertainty, Unknown};

    /// Code that looks at every uncertain interval for every run needs hours.
    #[test]
    fn many_runs_within_one_minimum_and_many_doubts() {
        const MANY: i64 = 200_000;
        let moments = || (0..MANY).map(|number| Interval::new(2 * number, 2 * number + 1));
        let run = |time| Run {
            time,
            end: End::Unknown,
            is_exact: false,
            pauses: Vec::new(),
            restarts: 0,
        };
        let uncertain = |time| Unknown {
            time,
            why: Uncertainty::NotRecorded,
        };
        let life = Life {
            runs: moments().map(run).collect(),
            unknown: moments().map(uncertain).collect(),
            unknown_pauses: moments().map(uncertain).collect(),
            ..Life::default()
        };
        let measure = Measure {
            unit: UnitDefinition::of(Unit::Second, Basis::Limits),
            paused: whole(0),
            minimum: 2 * MANY,
        };
        let (mut all, watch) = (Quantity::default(), Watch::default());
        for (_, quantity) in measure.of_runs(&life, &watch, (0, Interval::new(0, i64::MAX)), |_, _| 0) {
            all += quantity;
        }
        let many = u128::from(MANY.unsigned_abs());
        assert_eq!(
            (all.most.running, all.least.paused),
            (2 * many * many, many * (many + 1) / 2)
        );
    }
}
