//! Computes the corrections of earlier statements.
//!
//! A statement's period *closes* when the tariff's `late_days` have passed since its end. After that, only a
//! change of the exclusions can lead to a correction.

use super::book::{UsageBook, VersionScope, priced, scopes};
use super::evidence::Recordings;
use super::late;
use super::lines::amounts::amounts;
use super::lines::days::by_day;
use super::lines::run_parts::{RunPart, parts, parts_of};
use super::witnesses::BilledTime;
use crate::money::{Exact, fixed, whole};
use crate::statement::{Correction, LateRun, Rules};
use billing_terms::{Party, Tax};
use e2l_usage::Interval;
use std::collections::{BTreeMap, BTreeSet};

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

/// An earlier period in which a correction bills more of some containers. A verdict checks those containers
/// like the ones of the statement's own period.
pub struct RaisedPeriod {
    pub time: Interval,
    recordings: Recordings,
    /// The ids of those containers.
    containers: BTreeSet<String>,
}

impl RaisedPeriod {
    /// Returns the period's tariff versions, and the book of only those containers.
    pub fn book(&self) -> (Vec<VersionScope<'_>>, UsageBook<'_>) {
        let book = self.recordings.book().only(&self.containers);
        (scopes(&self.recordings.versions, self.time), book)
    }

    /// Returns whether a tariff version with witnesses applies in the period.
    pub fn has_witnesses(&self) -> bool {
        let scopes = scopes(&self.recordings.versions, self.time);
        scopes
            .iter()
            .any(|scope| !scope.terms.tariff.witnesses.is_empty())
    }
}

/// The correction of one line of an earlier statement.
pub struct CorrectedLine {
    pub correction: Correction,
    /// The runs whose quantity has changed.
    pub runs: Vec<RunPart>,
    /// The taxes and the decimals of the line's tariff version.
    pub taxes: Vec<Tax>,
    pub decimals: u8,
    /// The buyer that this version names.
    pub buyer: Option<Party>,
}

/// The adjustments that a statement makes to earlier statements.
#[derive(Default)]
pub struct Corrections {
    pub lines: Vec<CorrectedLine>,
    /// The part of the corrections' amounts that is for unproven usage.
    pub uncertain: Exact,
    /// Run time that is not billed, because it was reported after its period had closed to corrections.
    pub late: Vec<LateRun>,
    /// The run time that the corrections add under tariff versions with witnesses.
    pub added: BilledTime,
    /// The periods in which the corrections bill more of some containers, ascending.
    pub raised: Vec<RaisedPeriod>,
    /// The days of the periods with a positive correction, each with its amount before and now.
    pub days: Vec<(Interval, [Exact; 2])>,
}

impl Corrections {
    /// Adds a correction for each line whose amount has changed. Periods are added one at a time, so that a
    /// statement that corrects years of them need not hold all their events. `rules` are those of the
    /// correcting statement.
    pub fn add(&mut self, period: OpenPeriod, rules: Rules) {
        let [_, newer] = &period.recordings;
        let scopes = scopes(&newer.versions, period.time);
        let books = period.recordings.each_ref().map(Recordings::book);
        let (mut raised, mut costs_more) = (BTreeSet::new(), false);
        let [old, new] = books.each_ref().map(|book| amounts(&scopes, book));
        // An earlier statement's rules may overcharge. The correction adds no more than its own rules would.
        let most = (newer.rules != rules).then(|| {
            let [old, new] = period
                .recordings
                .each_ref()
                .map(|read| amounts(&scopes, &read.book_by(rules)));
            Vec::from_iter(
                old.iter()
                    .zip(&new)
                    .map(|(before, now)| &now.amount - &before.amount),
            )
        });
        for (((scope, priced), (before, now)), line) in priced(&scopes).zip(old.iter().zip(&new)).zip(1_u32..)
        {
            let most = most
                .as_ref()
                .and_then(|most| most.get(line as usize - 1))
                .cloned();
            let amount = most.into_iter().fold(&now.amount - &before.amount, Exact::min);
            if amount == whole(0) {
                continue;
            }
            costs_more |= amount > whole(0);
            let decimals = scope.terms.tariff.decimals();
            let correction = Correction {
                statement: period.number,
                line,
                name: priced.rate.name.clone(),
                before: fixed(&before.amount, decimals),
                now: fixed(&(&before.amount + &amount), decimals),
                amount: fixed(
                    &amount,
                    if rules == Rules::V1 {
                        newer.decimals()
                    } else {
                        decimals
                    },
                ),
            };
            let runs = changed(books.each_ref().map(|book| parts_of(scope, priced, book)));
            let grown = runs.iter().filter(|run| run.exact > whole(0));
            raised.extend(grown.map(|run| run.container.clone()));
            self.lines.push(CorrectedLine {
                correction,
                runs,
                taxes: scope.terms.tariff.taxes.clone(),
                decimals,
                buyer: scope
                    .terms
                    .tariff
                    .invoice
                    .as_ref()
                    .map(|invoice| invoice.buyer.clone()),
            });
            self.uncertain += now.uncertain() - before.uncertain();
        }
        if costs_more {
            let [old, new] = books.each_ref().map(|book| by_day(&scopes, book, i64::MIN));
            let days = old.into_iter().zip(new);
            self.days
                .extend(days.map(|((day, before), (_, now))| (day, [before, now])));
        }
        if let Some(all) = &period.with_late_blocks {
            let runs = [&books[1], &all.book()].map(|book| parts(&scopes, book));
            self.late.extend(late::after_closing(runs));
        }
        if !raised.is_empty() {
            let [before, now] = books.map(|book| BilledTime::of(&scopes, &book));
            self.added.extend(now, &before);
            let [_, recordings] = period.recordings;
            self.raised.push(RaisedPeriod {
                time: period.time,
                recordings,
                containers: raised,
            });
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
