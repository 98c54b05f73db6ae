//! Lists the run time that a statement leaves out, because it was recorded too late.

use super::book::{UsageBook, scopes};
use super::lines::run_parts::RunPart;
use crate::statement::LateRun;
use crate::tariff::terms::Terms;
use e2l_reader::rfc3339;
use e2l_usage::{Interval, merged};
use std::collections::BTreeMap;

/// Returns the parts of runs that were recorded too late to be billed, within the period `time`. Parts in
/// earlier periods are included if their run was first recorded above `previous`, the previous statement's
/// height.
pub fn runs(versions: &[Terms], book: &UsageBook<'_>, time: Interval, previous: Option<u64>) -> Vec<LateRun> {
    let mut late = Vec::new();
    for scope in scopes(versions, Interval::new(0, time.to)) {
        for usage in book.recorded_for(scope) {
            let runs = usage.life.runs.iter().enumerate().filter_map(|(number, run)| {
                let event = usage.first_record(number)?;
                let is_listed = previous.is_some_and(|previous| event.height <= previous);
                let from = if is_listed { time.from } else { 0 };
                let part = run.time.common(Interval::new(
                    from,
                    event.block_time_nano.saturating_sub(scope.terms.late()),
                ))?;
                Some(part)
            });
            let runs = Vec::from_iter(runs);
            if runs.is_empty() {
                continue;
            }
            let billed = book.billed_by_any_line(usage, scope);
            for part in runs {
                late.extend(part.common_with(&billed).map(|part| LateRun {
                    container: usage.container.id.clone(),
                    name: usage.container.name().to_owned(),
                    since: rfc3339(part.from),
                    until: rfc3339(part.to),
                }));
            }
        }
    }
    late
}

/// Returns the run time that was reported after a period had closed to corrections. `parts` has each line's
/// runs twice: first as known when the period closed, then as known from all blocks.
pub fn after_closing(parts: [Vec<Vec<RunPart>>; 2]) -> Vec<LateRun> {
    let [closed, all] = parts.map(|lines| {
        let mut times = BTreeMap::<_, (String, Vec<Interval>)>::new();
        for part in lines.into_iter().flatten() {
            times
                .entry(part.container)
                .or_insert((part.name, Vec::new()))
                .1
                .extend(part.time);
        }
        times
    });
    let mut late = Vec::new();
    for (container, (name, times)) in all {
        let known = merged(
            closed
                .get(&container)
                .map(|(_, times)| times.clone())
                .unwrap_or_default(),
        );
        late.extend(
            merged(times)
                .into_iter()
                .flat_map(|time| time.without(&known))
                .map(|time| LateRun {
                    container: container.clone(),
                    name: name.clone(),
                    since: rfc3339(time.from),
                    until: rfc3339(time.to),
                }),
        );
    }
    late
}
