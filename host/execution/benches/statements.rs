//! What a month's statement and usage cost in month 2 and in month 24, with 100 containers a day.
//!
//! Both ledgers are built first, and then measured in turn. It fails if month 24 takes more than twice the time or the bytes.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]
// It measures time; nothing that it measures reads a clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

#[path = "../tests/common/mod.rs"]
mod common;

use common::hosting::{HOUR, Hosting, month, price_list, reader, tariff_name};
use e2l_billing::{Draft, StatementFile, Until};
use e2l_reader::RecordingSource;
use e2l_usage::{EVENTS_CONTRACT, Filter, Gatherer, Interval, Key, Question};
use futures::executor::block_on;
use std::time::Instant;

const ROUNDS: usize = 3;

/// A ledger whose months are all billed, except the last.
fn after(months: usize) -> Hosting {
    let mut hosting = Hosting::with(price_list());
    hosting.start("web");
    for number in 0..months {
        hosting.busy_month(number, 100);
        if number + 1 < months {
            hosting.issue(month(number + 1));
        }
    }
    hosting.wait_until(month(months) + HOUR);
    hosting
}

/// Seconds for the last month's statement, bytes of its file, and seconds for that month's usage of the project.
fn measure(hosting: &Hosting, months: usize) -> [f64; 3] {
    let (began, verifier) = (Instant::now(), hosting.verifier(RecordingSource::new(hosting)));
    let record = block_on(reader(&verifier).fetcher(&tariff_name()).record()).unwrap();
    let draft = Draft::new(&record, Until::Moment(month(months)), Vec::new());
    let statement = block_on(reader(&verifier).draft(record, &draft))
        .unwrap()
        .statement;
    let file = StatementFile::new(statement, &verifier.source().answers(verifier.anchor()), &[]).unwrap();
    let (bytes, seconds) = (
        serde_json::to_vec(&file).unwrap().len(),
        began.elapsed().as_secs_f64(),
    );

    let (began, verifier, shop) = (
        Instant::now(),
        hosting.verifier(hosting),
        Filter::parse("project=shop").unwrap(),
    );
    let question = Question {
        period: Interval::new(month(months - 1), month(months)),
        of: Some(&shop),
        recorded_by: None,
        sum_by: Some(&Key::Project),
    };
    let gathered =
        block_on(Gatherer::new(&verifier, EVENTS_CONTRACT, None, &|_, _, _| {}).gather(question)).unwrap();
    assert_eq!(gathered.usage(&Key::Project).lines().len(), 1);
    [seconds, bytes as f64, began.elapsed().as_secs_f64()]
}

fn main() {
    common::deep(|| {
        let ledgers = [2, 24].map(|months| (after(months), months));
        let rounds = Vec::from_iter((0..ROUNDS).map(|_| {
            ledgers
                .each_ref()
                .map(|(hosting, months)| measure(hosting, *months))
        }));
        for (at, what) in ["statement, s", "its file, bytes", "usage, s"]
            .into_iter()
            .enumerate()
        {
            let [young, old] = [0, 1].map(|ledger| {
                rounds
                    .iter()
                    .map(|round| round[ledger][at])
                    .fold(f64::MAX, f64::min)
            });
            println!(
                "{what:<16} month 2: {young:>12.2}   month 24: {old:>12.2}   ratio {:.2}",
                old / young
            );
            assert!(old <= 2.0 * young);
        }
    });
}
