//! Adds up a day's containers. Only totals are kept of most of them, so that a month needs little more memory than some days.
//!
//! A container is added up where its day tells its whole life: then nothing that is appended later can change it. All others are left
//! as they were told, and are put together from several days.

use super::compared::{self, Told as Compared};
use super::container::Container;
use super::day::{DayRecord, Told};
use super::key::{Filter, Key};
use crate::usage::{Host, Interval, Usage, Watch};
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::sync::Arc;

/// What containers are added up by.
#[derive(Debug, Clone, Copy)]
pub struct Sum<'a> {
    /// What each line stands for.
    pub by: &'a Key,
    /// Which containers count.
    pub of: Option<&'a Filter>,
    /// Whose recordings count.
    pub recorded_by: Option<&'a str>,
}

impl fmt::Display for Sum<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}\n{}\n", self.by, self.recorded_by.unwrap_or_default())?;
        self.of.map_or(Ok(()), |filter| filter.fmt(f))
    }
}

/// What a collector says of itself, as far as the totals of a day depend on it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Basis {
    /// What its host is called now: containers may be added up by it.
    host: Option<String>,
    /// What that was on the day.
    hosts: Vec<Host>,
    first: Option<i64>,
    gaps: Vec<(Interval, String)>,
}

impl Basis {
    fn of(watch: &Watch, day: Interval) -> Self {
        let gaps = watch.gaps().iter();
        Self {
            host: watch.host().name.clone(),
            hosts: std::iter::once(watch.host_at(day.from))
                .chain(
                    watch
                        .hosts()
                        .iter()
                        .filter(|(since, _)| day.contains(*since))
                        .map(|(_, host)| host),
                )
                .cloned()
                .collect(),
            first: watch.first_word(),
            gaps: gaps
                .filter(|(time, _)| time.common(day).is_some())
                .cloned()
                .collect(),
        }
    }
}

/// See the module.
#[derive(Debug, Clone, BorshSerialize, BorshDeserialize)]
pub struct FoldedDay {
    /// What the totals depend on, for each collector in the order of `rest`.
    basis: Vec<Basis>,
    /// Totals of the containers that were added up.
    pub usage: Usage,
    /// The first 64 bits of their ids, ascending.
    pub folded: Vec<u64>,
    /// How many of those that count had several recordings.
    pub doubled: u64,
    /// All others.
    pub rest: DayRecord,
}

/// The first 64 bits of a container's id. `None` for containerd, whose ids are names.
pub fn number_of(id: &str) -> Option<u64> {
    u64::from_str_radix(id.get(..16)?, 16)
        .ok()
        .filter(|_| !id.contains('/'))
}

impl FoldedDay {
    /// Keeps all containers of the day separate.
    pub fn apart(record: DayRecord, period: Interval) -> Self {
        Self {
            basis: Vec::new(),
            usage: Usage::within(period),
            folded: Vec::new(),
            doubled: 0,
            rest: record,
        }
    }

    /// What was written; `None` for something else.
    pub fn read(bytes: &[u8]) -> Option<Self> {
        borsh::from_slice(bytes).ok()
    }

    /// As bytes.
    pub fn write(&self) -> Vec<u8> {
        // Writing to memory cannot fail.
        borsh::to_vec(self).unwrap_or_default()
    }

    /// Adds up what can be, within a period. `watches` has what each collector of the record says of itself; containers of `apart` are left
    /// as they were told.
    pub fn of(
        mut record: DayRecord,
        (day, period): (Interval, Interval),
        watches: &[Arc<Watch>],
        sum: Sum<'_>,
        apart: &BTreeSet<u64>,
    ) -> Self {
        let told = std::mem::take(&mut record.told);
        let mut folded = Self {
            basis: watches.iter().map(|watch| Basis::of(watch, day)).collect(),
            usage: Usage::within(period),
            folded: Vec::new(),
            doubled: 0,
            rest: record,
        };
        let counts = |told: &Told| {
            let recorder = folded.rest.recorder(told.recorder);
            recorder.is_some_and(|recorder| sum.recorded_by.is_none_or(|wanted| recorder.is(wanted)))
        };
        let told: Vec<Told> = told.into_iter().filter(counts).collect();
        let mut recordings: HashMap<String, Vec<Told>> = HashMap::with_capacity(told.len());
        for told in told {
            recordings.entry(told.id.clone()).or_default().push(told);
        }
        let mut gone = BTreeSet::new();
        for (id, recordings) in recordings {
            let number = number_of(&id).filter(|number| !apart.contains(number));
            match number {
                Some(number) if folded.fold(&recordings, day, watches, sum) => {
                    gone.extend(recordings.iter().map(|told| (told.recorder, id.clone())));
                    folded.folded.push(number);
                }
                _ => folded.rest.told.extend(recordings),
            }
        }
        folded.folded.sort_unstable();
        // An inventory may have come while they ran. What others say of the same id is another matter.
        folded.rest.present.retain(|named| !gone.contains(named));
        // In the order of the ledger, whatever the order of the map is.
        folded.rest.told.sort_by_key(|told| told.begun);
        folded
    }

    /// Adds one container, if all its recordings are whole.
    fn fold(&mut self, recordings: &[Told], day: Interval, watches: &[Arc<Watch>], sum: Sum<'_>) -> bool {
        let whole = recordings.iter().map(|told| {
            let recorder = self.rest.recorder(told.recorder)?.clone();
            let mut container = told.container(recorder).filter(Container::is_over)?;
            let watch = watches.get(told.recorder as usize)?;
            let life = container.take_life(watch);
            let is_within = life
                .runs
                .iter()
                .all(|run| day.from <= run.time.from && run.time.to < day.to);
            let is_known = [&life.unknown, &life.unknown_pauses, &life.unknown_limits]
                .iter()
                .all(|unknown| unknown.is_empty());
            (is_within && is_known && life.runs_with_gaps.is_empty()).then_some((container, life, watch))
        });
        let Some(mut whole) = whole.collect::<Option<Vec<_>>>() else {
            return false;
        };
        whole.retain(|(container, _, watch)| sum.of.is_none_or(|filter| filter.holds(container, watch)));
        whole.sort_by_key(|(container, ..)| container.begun());
        self.doubled += u64::from(whole.len() > 1);
        let whole = whole.iter_mut();
        let recordings: Vec<Compared<'_>> = whole
            .map(|(container, life, watch)| (&*container, std::mem::take(life), &***watch))
            .collect();
        compared::add(&mut self.usage, sum.by, recordings);
        true
    }

    /// Whether a container with one of these numbers was added up.
    pub fn has_any_of(&self, numbers: &BTreeSet<u64>) -> bool {
        numbers
            .iter()
            .any(|number| self.folded.binary_search(number).is_ok())
    }

    /// Whether it would be the same with what collectors say of themselves now.
    pub fn rests_on(&self, watches: &[Arc<Watch>], day: Interval) -> bool {
        let now = watches.iter().map(|watch| Basis::of(watch, day));
        self.basis.len() == watches.len() && self.basis.iter().cloned().eq(now)
    }
}
