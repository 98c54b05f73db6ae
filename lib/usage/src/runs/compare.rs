//! What several collectors have recorded of one container, compared. Recordings are never added up.

use super::interval::{Interval, held_at, merged};
use super::life::{End, Life, Run, Unknown, Why};
use super::life_events::TOLD_WITHIN;
use super::limits::Held;
use super::measure::Share;
use super::watch::Watch;
use e2l_reader::actor_of;

/// How many gaps of one collector can excuse parts of one contradiction. More gaps excuse nothing: the range is then as wide as if that
/// collector had recorded no gap. Otherwise every container would be cut into as many pieces as there are gaps.
const EXCUSING_GAPS: usize = 256;

/// How much later one collector may have seen a container run than another one, without a doubt: five minutes, in nanoseconds.
const LAG: u64 = 300_000_000_000;

/// What another collector says that a container might use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OtherLimits {
    /// When.
    pub time: Interval,
    /// The limits. Where the container has none, the numbers are 0.
    pub limits: Share,
    /// The collector.
    pub recorder: String,
}

impl Life {
    /// Goes on with what another collector of the same actor tells after this one's last word: it may have taken its place.
    pub fn go_on(&mut self, watch: &Watch, other: &Self) {
        self.learn_limits(watch, other);
        self.confirm_open_run(other);
        let Some(last) = self.breaks_off(watch) else {
            return;
        };
        // Only an open run can go on. Runs that are added below are closed, except the last one.
        let mut open: Vec<usize> = (0..)
            .zip(&self.runs)
            .filter(|(_, run)| run.end == End::Open)
            .map(|(at, _)| at)
            .collect();
        for run in other.runs.iter().filter(|run| run.time.to > last) {
            let is_same = |own: &Run| is_same_run(own, run);
            let same = open.iter().position(|at| self.runs.get(*at).is_some_and(is_same));
            match same.and_then(|same| self.runs.get_mut(open.remove(same))) {
                Some(own) => {
                    own.time.to = run.time.to;
                    own.end = run.end;
                    own.is_exact = run.is_exact;
                    let later = run.pauses.iter().filter(|pause| pause.to > last);
                    own.pauses = merged(own.pauses.iter().chain(later).copied().collect());
                }
                None if run.time.from >= last => self.runs.push(run.clone()),
                // They contradict each other.
                None => {}
            }
        }
        self.unknown.extend(after(last, other.unknown.iter().cloned()));
        self.is_removed = other.is_removed;
    }

    /// Ends the doubt about an unconfirmed run, as far as another collector of the same actor is sure of that run. Pauses stay in doubt.
    fn confirm_open_run(&mut self, other: &Self) {
        let open = self.runs.last().filter(|run| run.end == End::Open);
        let Some(run) = open.and_then(|open| other.runs.iter().find(|run| is_same_run(open, run))) else {
            return;
        };
        let certain = run.time.without(&other.unknown_times());
        let doubts = Vec::from_iter(
            self.unknown
                .extract_if(.., |unknown| unknown.why == Why::Unconfirmed),
        );
        let unconfirmed = |time| Unknown {
            time,
            why: Why::Unconfirmed,
        };
        for Unknown { time, .. } in doubts {
            self.unknown
                .extend(time.without(&certain).into_iter().map(unconfirmed));
            self.unknown_pauses
                .extend(time.common_with(&certain).map(unconfirmed));
        }
    }

    /// Takes the limits that another collector of the same actor has read after this one's last word, or all if this one has read none.
    fn learn_limits(&mut self, watch: &Watch, other: &Self) {
        let last = match self.resources.last() {
            Some((since, _)) => self.breaks_off(watch).map(|last| last.max(*since)),
            None => Some(i64::MIN),
        };
        let Some(last) = last else {
            return;
        };
        let both = self.resources.last().zip(other.resources.first());
        let handover = both
            .filter(|(own, others)| own.1 != others.1)
            .map(|(_, (since, _))| Unknown {
                time: Interval::new(last, *since),
                why: Why::ReadLate,
            });
        let doubts = handover.into_iter().chain(other.unknown_limits.iter().cloned());
        self.unknown_limits.extend(after(last, doubts));
        self.resources
            .extend(other.resources.iter().filter(|(since, _)| *since > last));
    }

    /// Like [`go_on`](Self::go_on), but the later runs count only for the highest. The cost does not depend on the size of this life.
    pub(crate) fn may_go_on(&mut self, watch: &Watch, other: &Self, recorder: &str) {
        if let Some(last) = self.breaks_off(watch) {
            let doubts = other.contradicted_runs(recorder);
            self.unknown.extend(after(
                last,
                doubts.into_iter().chain(other.unknown.iter().cloned()),
            ));
        }
    }

    /// The moment after which another collector can go on; `None` if the container is gone, or if nothing was told.
    fn breaks_off(&self, watch: &Watch) -> Option<i64> {
        let last = watch.last_word().max(self.runs.last().map(|run| run.time.to));
        last.filter(|_| !self.is_removed)
    }

    /// Compares this recording with another collector's. Where they contradict each other the container may have run, or may have been
    /// paused, or not; and both limits may have held. Each watch is what the life's collector says of itself.
    ///
    /// What only one of both can know is no contradiction. Neither are times shorter than an engine's own times differ by.
    pub fn compare(&mut self, watch: &Watch, other: &Self, others_watch: &Watch, recorder: &str) {
        let known = self.both_know(watch, other, others_watch, recorder);
        let seen = |time: Interval| outside_gaps(time, [watch, others_watch]);
        let doubts = |own: &[Interval], others: &[Interval]| {
            let times = differing(own, others).into_iter();
            let times = times.flat_map(|time| time.common_with(&known)).flat_map(seen);
            let times = times.filter(|time| time.length() > TOLD_WITHIN.unsigned_abs());
            let why = Why::Contradicted(recorder.to_owned());
            times.map(move |time| Unknown {
                time,
                why: why.clone(),
            })
        };
        let (own, others) = (run_times(&self.runs), run_times(&other.runs));
        let runs: Vec<Unknown> = doubts(&own, &others).collect();
        let pauses: Vec<Unknown> = doubts(&pause_times(&self.runs), &pause_times(&other.runs)).collect();
        let unknown = self.unknown_limits.iter().chain(&other.unknown_limits);
        let unknown = merged(unknown.map(|unknown| unknown.time).collect());
        let both_ran = own.iter().flat_map(|run| run.common_with(&others));
        let both_ran = both_ran.flat_map(|time| time.common_with(&known).collect::<Vec<_>>());
        for time in both_ran.flat_map(|time| time.without(&unknown)) {
            let differing = other_limits(time, &self.resources, &other.resources);
            for (time, limits) in differing {
                self.other_limits
                    .extend(seen(time).into_iter().map(|time| OtherLimits {
                        time,
                        limits,
                        recorder: recorder.to_owned(),
                    }));
            }
        }
        self.unknown.extend(runs);
        self.unknown_pauses.extend(pauses);
    }

    /// When a witness contradicts this recording: in whether the container ran, in its pauses, or in its limits. The result ascends.
    /// Only the witness's own gaps excuse a difference. `witnessed` is `None` if the witness has watched the host, and has no such container.
    pub fn contradicted(&self, witnessed: Option<&Self>, witness: &Watch) -> Vec<Interval> {
        let Some(witnessed) = witnessed else {
            let watched = Vec::from_iter(
                witness
                    .first_word()
                    .zip(witness.last_word())
                    .map(|(from, to)| Interval::new(from, to)),
            );
            let ran = run_times(&self.runs)
                .into_iter()
                .flat_map(|run| run.common_with(&watched));
            let seen = ran.flat_map(|time| time.without(witness.gaps_within(time)));
            return seen
                .filter(|time| time.length() > TOLD_WITHIN.unsigned_abs())
                .collect();
        };
        let mut compared = self.clone();
        compared.compare(&Watch::default(), witnessed, witness, "");
        let doubts = compared.unknown.iter().skip(self.unknown.len());
        let doubts = doubts.chain(compared.unknown_pauses.iter().skip(self.unknown_pauses.len()));
        let limits = compared.other_limits.iter().map(|other| other.time);
        merged(doubts.map(|doubt| doubt.time).chain(limits).collect())
    }

    /// Counts for the highest what another actor's collector says has run, and this recording lacks. Call it after [`compare`](Self::compare).
    ///
    /// A leader decides which recording comes first. If that one knew nothing, nothing would contradict it, and the container would be hidden.
    pub(crate) fn may_have_run(&mut self, other: &Self, recorder: &str) {
        let counted = merged([run_times(&self.runs), self.unknown_times()].concat());
        // Two collectors that watch a running container have not spoken at the same moment.
        for (is_open, least) in [(false, TOLD_WITHIN.unsigned_abs()), (true, LAG)] {
            let runs = other.runs.iter().filter(|run| (run.end == End::Open) == is_open);
            let lacking = parts_outside(runs.map(|run| run.time), &counted);
            self.unknown
                .extend(lacking.filter(|time| time.length() > least).map(|time| Unknown {
                    time,
                    why: Why::Contradicted(recorder.to_owned()),
                }));
        }
    }

    /// Doubts that it ran at all, because this other collector contradicts what it belongs to.
    pub fn doubt_all(&mut self, recorder: &str) {
        self.unknown.extend(self.contradicted_runs(recorder));
    }

    /// The times of all its runs, as doubts that name a collector.
    fn contradicted_runs(&self, recorder: &str) -> Vec<Unknown> {
        let doubt = |time| Unknown {
            time,
            why: Why::Contradicted(recorder.to_owned()),
        };
        run_times(&self.runs).into_iter().map(doubt).collect()
    }

    /// When both collectors could tell whether the container ran, ascending. The gaps of the whole collectors are still included.
    ///
    /// A time that only other actors than `recorder`'s have contradicted is included too. Otherwise they could hide what `recorder` says.
    fn both_know(&self, watch: &Watch, other: &Self, others_watch: &Watch, recorder: &str) -> Vec<Interval> {
        let from = watch.first_word().max(others_watch.first_word());
        let to = self
            .told_until(watch, &other.runs)
            .min(other.told_until(others_watch, &self.runs));
        let unseen = self
            .unknown
            .iter()
            .chain(&other.unknown)
            .filter(|unknown| !is_from_another_actor(&unknown.why, recorder))
            .map(|unknown| unknown.time);
        Interval::new(from.unwrap_or(i64::MIN), to).without(&merged(unseen.collect()))
    }

    /// Up to when its collector tells whether the container ran. Who says that a run has ended contradicts all who say that the same run went on.
    fn told_until(&self, watch: &Watch, others: &[Run]) -> i64 {
        if self.is_removed {
            return i64::MAX;
        }
        let last = self.runs.last();
        let ended = last.filter(|run| matches!(run.end, End::Ended { .. }));
        let went_on = ended.and_then(|run| others.iter().find(|other| other.time.contains(run.time.to)));
        let said = [
            watch.last_word(),
            last.map(|run| run.time.to),
            went_on.map(|run| run.time.to),
        ];
        said.into_iter().flatten().max().unwrap_or(i64::MIN)
    }
}

/// Whether two collectors' runs of a container have the same start.
fn is_same_run(one: &Run, other: &Run) -> bool {
    one.time.from.abs_diff(other.time.from) <= TOLD_WITHIN.unsigned_abs()
}

/// The parts of the doubts that lie after a moment.
fn after(moment: i64, doubts: impl Iterator<Item = Unknown>) -> impl Iterator<Item = Unknown> {
    doubts.filter_map(move |Unknown { time, why }| {
        let time = time.common(Interval::new(moment, i64::MAX))?;
        Some(Unknown { time, why })
    })
}

/// The parts of each run that lie outside `counted`. The runs ascend by their starts, and may overlap.
///
/// Parts that lie within a part of an earlier run are mostly left out. Otherwise each of many long runs would repeat all holes in `counted`.
fn parts_outside(
    runs: impl Iterator<Item = Interval>,
    counted: &[Interval],
) -> impl Iterator<Item = Interval> {
    let mut reached = i64::MIN;
    runs.flat_map(move |run| {
        if run.to <= reached {
            return Vec::new();
        }
        let passed = counted.partition_point(|time| time.to <= reached);
        let last_passed = passed.checked_sub(1).and_then(|last| counted.get(last));
        reached = run.to;
        let from = last_passed.map_or(run.from, |time| time.to.max(run.from));
        Interval::new(from, run.to).without(counted)
    })
}

/// Whether a doubt is a contradiction by another actor than that of `recorder`. Collectors are named as `ACTOR/NAME`.
fn is_from_another_actor(why: &Why, recorder: &str) -> bool {
    matches!(why, Why::Contradicted(by) if actor_of(by) != actor_of(recorder))
}

/// The parts of a time in which both collectors read their engines, ascending.
fn outside_gaps(time: Interval, watches: [&Watch; 2]) -> Vec<Interval> {
    let gaps = watches.map(|watch| watch.index().gaps.overlapping(time));
    let excusing = gaps.into_iter().filter(|gaps| gaps.len() <= EXCUSING_GAPS);
    time.without(&merged(excusing.flatten().copied().collect()))
}

fn run_times(runs: &[Run]) -> Vec<Interval> {
    merged(runs.iter().map(|run| run.time).collect())
}

fn pause_times(runs: &[Run]) -> Vec<Interval> {
    merged(runs.iter().flat_map(|run| run.pauses.iter().copied()).collect())
}

/// What is in one list and not in the other. Both ascend, and so does the result.
fn differing(one: &[Interval], other: &[Interval]) -> Vec<Interval> {
    let only = |these: &[Interval], those: &[Interval]| -> Vec<Interval> {
        these.iter().flat_map(|time| time.without(those)).collect()
    };
    merged([only(one, other), only(other, one)].concat())
}

/// When others' limits differ from one's own within a time, and what they are.
fn other_limits<'a>(
    time: Interval,
    own: &'a [Held],
    others: &'a [Held],
) -> impl Iterator<Item = (Interval, Share)> + 'a {
    let within = |held: &'a [Held]| {
        let later = held
            .iter()
            .skip(held.partition_point(|(since, _)| *since <= time.from));
        later
            .map(|(since, _)| *since)
            .take_while(|since| *since < time.to)
    };
    let mut cuts: Vec<i64> = within(own).chain(within(others)).collect();
    cuts.extend([time.from, time.to]);
    cuts.sort_unstable();
    cuts.dedup();
    let pieces: Vec<Interval> = cuts
        .iter()
        .zip(cuts.iter().skip(1))
        .map(|(from, to)| Interval::new(*from, *to))
        .collect();
    pieces.into_iter().filter_map(move |piece| {
        let limits = |held: &'a [Held]| held_at(held, piece.from).copied().flatten();
        let other = limits(others)?;
        (limits(own).unwrap_or_else(Share::unlimited) != other).then_some((piece, other))
    })
}
