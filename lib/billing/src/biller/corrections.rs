//! What has become known about earlier statements. A period closes `late_days` after its end, and only an exclusion opens it again.

use super::{Biller, View, billed, decimals};
use crate::book::scopes;
use crate::error::BillingError;
use crate::lines::{RunPart, amount, parts_of, priced};
use crate::money::{fixed, whole};
use crate::record::Record;
use crate::statement::Correction;
use e2l_reader::Source;
use std::collections::BTreeMap;

/// A correction, and the runs whose quantity has changed.
type Corrected = (Correction, Vec<RunPart>);

impl<S: Source> Biller<'_, S> {
    /// The corrections of statement `number`, as of a height.
    pub(super) async fn corrections(
        &self,
        record: &Record,
        number: u32,
        height: u64,
    ) -> Result<Vec<Corrected>, BillingError<S::Error>> {
        let Some((previous, said)) = record
            .before(number)
            .and_then(|before| record.issued(before.number))
        else {
            return Ok(Vec::new());
        };
        let has_other_exclusions = record.exclusions_at(previous.height) != record.exclusions_at(height);
        let open_after = if has_other_exclusions {
            i64::MIN
        } else {
            said.time_nano
        };
        let mut corrections = Vec::new();
        for earlier in record.valid_before(number) {
            corrections.extend(
                self.changes(record, earlier, [previous.height, height], open_after)
                    .await?,
            );
        }
        Ok(corrections)
    }

    /// The lines of a statement that differ between two heights; none if its period has closed by `open_after`.
    async fn changes(
        &self,
        record: &Record,
        number: u32,
        heights: [u64; 2],
        open_after: i64,
    ) -> Result<Vec<Corrected>, BillingError<S::Error>> {
        let versions = self.versions(record, number)?;
        let Some(billed) = billed(record, self.issued(record, number)?, &versions) else {
            return Ok(Vec::new());
        };
        let scopes = scopes(&versions, billed.time);
        let Some(late) = scopes.iter().map(|scope| scope.terms.late()).max() else {
            return Ok(Vec::new());
        };
        // A statement that was issued after its period had closed has billed all that was known then.
        let issued_nano = record.issued(number).map_or(0, |(_, said)| said.time_nano);
        let closed_nano = billed.time.to.saturating_add(late).max(issued_nano);
        if closed_nano <= open_after {
            return Ok(Vec::new());
        }
        let view = |height| View {
            closed_nano,
            ..View::new(record, height, billed.time.from)
        };
        let read = [
            self.read(&versions, &view(heights[0])).await?,
            self.read(&versions, &view(heights[1])).await?,
        ];
        let books = [0, 1].map(|at| self.book(&versions, &read[at], heights[at]));
        let changes = priced(&scopes).zip(1..).filter_map(|((scope, priced), line)| {
            let [before, now] = books.each_ref().map(|book| amount(scope, priced, book));
            (before != now).then(|| {
                let correction = Correction {
                    statement: number,
                    line,
                    name: priced.rate.name.clone(),
                    before: fixed(&before, scope.terms.tariff.decimals()),
                    now: fixed(&now, scope.terms.tariff.decimals()),
                    amount: fixed(&(now - before), decimals(&versions)),
                };
                (
                    correction,
                    changed(books.each_ref().map(|book| parts_of(scope, priced, book))),
                )
            })
        });
        Ok(changes.collect())
    }
}

/// The runs whose quantity differs, each with the difference.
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
