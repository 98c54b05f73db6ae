//! Computes the corrections of earlier statements.
//!
//! A statement's period *closes* when the tariff's `late_days` have passed since its end. After that, only a
//! change of the exclusions can lead to a correction.

use super::book::scopes;
use super::evidence::Recordings;
use super::late;
use super::lines::{RunPart, amount, parts, parts_of, priced};
use super::witnesses::BilledTime;
use crate::money::{Exact, fixed, whole};
use crate::statement::{Correction, LateRun};
use e2l_usage::Interval;
use std::collections::BTreeMap;

/// The period of an earlier statement that is still open to corrections.
pub struct OpenPeriod {
    /// The earlier statement's number.
    pub number: u32,
    pub time: Interval,
    /// The containers as of the previous statement's height, and as of the new one's. Both are without the
    /// blocks after the period's closing.
    pub recordings: [Recordings; 2],
    /// The containers as of the new statement's height, with those blocks. `None` if every collector had
    /// reported up to the period's end before it closed, so that no run can be late.
    pub with_late_blocks: Option<Recordings>,
}

/// The adjustments that a statement makes to earlier statements.
#[derive(Default)]
pub struct Corrections {
    /// Each correction, with the runs whose quantity has changed.
    pub lines: Vec<(Correction, Vec<RunPart>)>,
    /// The part of the corrections' amounts that is for unproven usage.
    pub uncertain: Exact,
    /// Run time that is not billed, because it was reported after its period had closed to corrections.
    pub late: Vec<LateRun>,
    /// The run time that the corrections add under tariff versions with witnesses.
    pub added: BilledTime,
}

impl Corrections {
    /// Adds a correction for each line whose amount has changed. Periods are added one at a time, so that a
    /// statement that corrects years of them need not hold all their events.
    pub fn add(&mut self, period: &OpenPeriod) {
        let [_, newer] = &period.recordings;
        let scopes = scopes(&newer.versions, period.time);
        let books = period.recordings.each_ref().map(Recordings::book);
        let mut is_raised = false;
        for ((scope, priced), line) in priced(&scopes).zip(1..) {
            let [(before, was_uncertain), (now, uncertain)] =
                books.each_ref().map(|book| amount(scope, priced, book));
            if before != now {
                is_raised |= now > before;
                let correction = Correction {
                    statement: period.number,
                    line,
                    name: priced.rate.name.clone(),
                    before: fixed(&before, scope.terms.tariff.decimals()),
                    now: fixed(&now, scope.terms.tariff.decimals()),
                    amount: fixed(&(now - before), newer.decimals()),
                };
                let runs = changed(books.each_ref().map(|book| parts_of(scope, priced, book)));
                self.lines.push((correction, runs));
                self.uncertain += uncertain - was_uncertain;
            }
        }
        if is_raised {
            let [before, now] = books.each_ref().map(|book| BilledTime::of(&scopes, book));
            self.added.extend(now, &before);
        }
        if let Some(all) = &period.with_late_blocks {
            let runs = [&books[1], &all.book()].map(|book| parts(&scopes, book));
            self.late.extend(late::after_closing(runs));
        }
    }
}

/// Returns the runs whose quantity differs between two computations, each with the difference as its
/// quantity.
fn changed([before, now]: [Vec<RunPart>; 2]) -> Vec<RunPart> {
    let before = before.into_iter().map(|part| RunPart {
        exact: -part.exact.clone(),
        ..part
    });
    let mut runs = BTreeMap::new();
    for mut part in before.chain(now) {
        let key = (part.container.clone(), part.run.as_ref().map(|run| run.time.from));
        if let Some(RunPart { exact, .. }) = runs.remove(&key) {
            part.exact += exact;
        }
        runs.insert(key, part);
    }
    runs.into_values().filter(|part| part.exact != whole(0)).collect()
}
