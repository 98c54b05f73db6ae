//! Computes the corrections of earlier statements.
//!
//! A statement's period *closes* when the tariff's `late_days` have passed since its end. After that, only a
//! change of the exclusions can lead to a correction.

use super::reading::LedgerView;
use super::{Biller, billed, decimals};
use crate::error::BillingError;
use crate::money::{Exact, fixed, whole};
use crate::pricing::book::scopes;
use crate::pricing::late;
use crate::pricing::lines::{RunPart, amount, parts, parts_of, priced};
use crate::statement::{Correction, LateRun};
use crate::tariff::record::Record;
use e2l_reader::Source;
use e2l_usage::{Gathered, Interval};
use std::collections::BTreeMap;

/// The adjustments that a statement makes to earlier statements.
#[derive(Default)]
pub(super) struct Corrections {
    /// Each correction, with the runs whose quantity has changed.
    pub lines: Vec<(Correction, Vec<RunPart>)>,
    /// The part of the corrections' amounts that is for unproven usage.
    pub uncertain: Exact,
    /// Run time that is not billed, because it was reported after its period had closed to corrections.
    pub late: Vec<LateRun>,
}

impl<S: Source> Biller<'_, S> {
    /// Computes the corrections that statement `number` carries, as of `height`.
    pub(super) async fn corrections(
        &self,
        record: &Record,
        number: u32,
        height: u64,
    ) -> Result<Corrections, BillingError<S::Error>> {
        let mut corrections = Corrections::default();
        let Some((previous, said)) = record
            .before(number)
            .and_then(|before| record.issued(before.number))
        else {
            return Ok(corrections);
        };
        let has_other_exclusions = record.exclusions_at(previous.height) != record.exclusions_at(height);
        let open_after = if has_other_exclusions {
            i64::MIN
        } else {
            said.time_nano
        };
        for earlier in record.valid_before(number) {
            self.correct(
                record,
                earlier,
                ([previous.height, height], open_after),
                &mut corrections,
            )
            .await?;
        }
        Ok(corrections)
    }

    /// Adds a correction for each line of statement `number` whose amount differs between the two `heights`.
    /// Does nothing if the statement's period had closed to corrections by the time `open_after`.
    async fn correct(
        &self,
        record: &Record,
        number: u32,
        (heights, open_after): ([u64; 2], i64),
        found: &mut Corrections,
    ) -> Result<(), BillingError<S::Error>> {
        let versions = self.versions(record, number)?;
        let time = billed(record, self.issued(record, number)?, &versions)
            .map_or(Interval::new(0, 0), |billed| billed.time);
        let scopes = scopes(&versions, time);
        // The period closes `late_days` after its end, but not before the statement was issued.
        let issued_nano = record.issued(number).map_or(0, |(_, said)| said.time_nano);
        let closed = scopes
            .iter()
            .map(|scope| time.to.saturating_add(scope.terms.late()).max(issued_nano))
            .max();
        let Some(closed_nano) = closed.filter(|closed| *closed > open_after) else {
            return Ok(());
        };
        let view = |height| LedgerView {
            closed_nano,
            ..LedgerView::new(record, height, time.from)
        };
        let read = [
            self.read(&versions, &view(heights[0])).await?,
            self.read(&versions, &view(heights[1])).await?,
        ];
        let books = [0, 1].map(|at| self.book(&versions, &read[at], heights[at]));
        for ((scope, priced), line) in priced(&scopes).zip(1..) {
            let [(before, was_uncertain), (now, uncertain)] =
                books.each_ref().map(|book| amount(scope, priced, book));
            if before != now {
                let correction = Correction {
                    statement: number,
                    line,
                    name: priced.rate.name.clone(),
                    before: fixed(&before, scope.terms.tariff.decimals()),
                    now: fixed(&now, scope.terms.tariff.decimals()),
                    amount: fixed(&(now - before), decimals(&versions)),
                };
                found.lines.push((
                    correction,
                    changed(books.each_ref().map(|book| parts_of(scope, priced, book))),
                ));
                found.uncertain += uncertain - was_uncertain;
            }
        }
        // If every collector had reported up to the period's end before the period closed, no run can be
        // late.
        if read[1]
            .iter()
            .flat_map(Gathered::watches)
            .any(|(_, watch)| watch.last_report().is_some_and(|last| last < time.to))
        {
            let all = self
                .read(&versions, &LedgerView::new(record, heights[1], time.from))
                .await?;
            let all = self.book(&versions, &all, heights[1]);
            found.late.extend(late::after_closing(
                [&books[1], &all].map(|book| parts(&scopes, book)),
            ));
        }
        Ok(())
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
