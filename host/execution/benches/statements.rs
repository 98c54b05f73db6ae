//! What a month's bill costs: as the ledger gets older and gains customers, and for many containers.
//!
//! Everything runs in one process, so times include the peer's part. It fails if a file exceeds its bound. An argument
//! sets the number of containers in the large bill.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]
// It measures time; nothing that it measures reads a clock.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

#[path = "../tests/common/mod.rs"]
mod common;

use common::hosting::{HOUR, Host, Hosting, life, month, of_project, price_list};
use e2l_usage::{DAY, EVENTS_CONTRACT, Gatherer, Interval, Key, Question};
use futures::executor::block_on;
use std::time::Instant;

/// The bytes of the next bill's data.
fn bytes(hosting: &Hosting, until: i64) -> usize {
    serde_json::to_vec(&hosting.file(until)).unwrap().len()
}

/// The bill of the last of so many months, for a container that never stops, among so many other customers.
fn small_bill(months: usize, others: usize) -> usize {
    let mut hosting = Hosting::with(price_list());
    hosting.start("web");
    for other in (0..others).map(|number| format!("other-{number}")) {
        hosting.run_on(&of_project(&other, life(&other, hosting.now, 0))[..2]);
    }
    (1..months).for_each(|number| drop(hosting.issue(month(number))));
    hosting.wait_until(month(months) + HOUR);
    bytes(&hosting, month(months))
}

/// A month in which the customer has so many short containers, and others have half as many again.
fn busy(containers: usize) -> Hosting {
    let (mut hosting, mut random) = (Hosting::with(price_list()), fastrand::Rng::with_seed(1));
    let batches = containers / 10;
    for batch in 0..batches {
        hosting.wait_until(month(0) + HOUR + 27 * DAY / batches as i64 * batch as i64);
        let mut job = |number: usize| {
            let mut times = [(); 4].map(|()| hosting.now - random.i64(0..HOUR));
            times.sort_unstable();
            let mut events = life(&format!("job-{batch}-{number}"), times[1], times[2]);
            for (event, time) in events.iter_mut().zip(times) {
                event.time_nano = time + random.i64(0..1_000_000);
                (event.time, event.received_nano) =
                    (time / 1_000_000_000, event.time_nano + random.i64(0..1_000_000));
            }
            of_project(if number < 10 { "shop" } else { "other" }, events)
        };
        let events = Vec::from_iter((0..25).flat_map(&mut job));
        hosting.submit(Host::First, &events);
    }
    hosting.wait_until(month(1) + HOUR);
    hosting
}

/// The seconds of the fastest of three runs, and the result.
fn timed<T>(work: impl Fn() -> T) -> (f64, T) {
    let runs = (0..3).map(|_| {
        let began = Instant::now();
        let result = work();
        (began.elapsed().as_secs_f64(), result)
    });
    runs.min_by(|one, other| one.0.total_cmp(&other.0)).unwrap()
}

fn main() {
    let containers = std::env::args()
        .find_map(|argument| argument.parse().ok())
        .unwrap_or(20_000);
    common::deep(|| {
        let [base, old, crowded] =
            [(2, 10), (24, 10), (2, 1000)].map(|(months, others)| small_bill(months, others));
        println!(
            "one container: {base} bytes in month 2, {old} in month 24, {crowded} among 1,000 customers"
        );
        let hosting = busy(containers);
        let (bill, size) = timed(|| bytes(&hosting, month(1)));
        let (usage, _) = timed(|| {
            let question = Question {
                period: Interval::new(month(0), month(1)),
                of: None,
                recorded_by: None,
                sum_by: Some(&Key::Project),
            };
            let verifier = hosting.verifier(&hosting);
            let gatherer = Gatherer::new(&verifier, EVENTS_CONTRACT, None);
            block_on(gatherer.gather(question)).unwrap().usage(&Key::Project)
        });
        println!(
            "{containers} containers: {size} bytes in {bill:.2} s; usage of all {}: {usage:.2} s",
            containers * 5 / 2
        );
        assert!(old <= base + 6000 && crowded <= base + 5000 && size <= containers * 500);
    });
}
