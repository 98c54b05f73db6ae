//! A project with many containers is read without their histories, and has the same usage as among all projects.

use crate::common::deep;
use crate::common::hosting::{HOUR, Host, Hosting, life, month, of_project, of_run, reader};
use crate::private_bills::with;
use bytes::Bytes;
use e2l_event::labels::OWNER;
use e2l_reader::{Source, Unproven};
use e2l_usage::{DAY, Filter, Interval, Key};
use futures::executor::block_on;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};

/// Counts the requests for containers' histories.
struct Counting<'a>(&'a Hosting, AtomicUsize);

impl Source for Counting<'_> {
    type Error = Unproven;

    async fn log_page(&self, chaincode: &str, log: &[u8], from: u64, limit: u32) -> Result<Bytes, Unproven> {
        self.1
            .fetch_add(usize::from(log.starts_with(b"container/")), Ordering::Relaxed);
        self.0.log_page(chaincode, log, from, limit).await
    }

    async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, Unproven> {
        self.0.config_changes(after, epoch).await
    }
}

/// The project `shop` has 1,000 jobs and three other containers.
fn busy_days() -> Hosting {
    let mut hosting = Hosting::with_plans([]);
    hosting.wait_until(month(0));
    hosting.report(Host::First, "inventory", &[]);
    hosting.start("web");
    hosting.run_on(&of_project("other", life("other", month(0), month(0)))[..2]);
    hosting.wait_until(month(0) + DAY);
    let (from, to) = (hosting.now - HOUR, hosting.now);
    for batch in 0..20 {
        let jobs = (0..50).flat_map(|job| life(&format!("job-{batch}-{job}"), from + job, to));
        hosting.submit(Host::First, &Vec::from_iter(jobs));
    }
    // Its events are in another owner's log.
    let owned = life("owned", from, to)
        .into_iter()
        .map(|event| with(event, &[(OWNER, "somebody")]));
    hosting.submit(Host::First, &Vec::from_iter(owned));
    // Its `die` is lost, and only its history has the health check.
    let mut unended = life("unended", from, to);
    unended[2] = of_run("unended", "health_status: healthy", (from, from + HOUR / 2));
    hosting.restates = false;
    hosting.submit(Host::First, &unended);
    hosting.restates = true;
    hosting.wait_until(month(0) + 2 * DAY);
    hosting
}

#[test]
fn a_large_project_has_the_usage_and_the_runs_that_it_has_among_all() {
    deep(|| {
        let hosting = busy_days();
        let (all, alone) = (
            hosting.verifier(&hosting),
            hosting.verifier(Counting(&hosting, 0.into())),
        );
        let (period, shop) = (
            Interval::new(month(0), hosting.now),
            Filter::parse("project=shop").unwrap(),
        );

        let lines = block_on(reader(&all).usage_lines(period, &Key::Project, None)).unwrap();
        let own = block_on(reader(&alone).usage_lines(period, &Key::Project, Some(&shop))).unwrap();
        assert_eq!((own[0].containers, &own[..]), (1003, &lines[..1]));

        let mut runs = block_on(reader(&all).run_rows(period, None)).unwrap();
        runs.retain(|run| run["project"] == "shop");
        let progress = Arc::new(Mutex::new(Vec::new()));
        let noted = Arc::clone(&progress);
        let alone = alone.reporting(Arc::new(move |unit, done, all| {
            noted.lock().unwrap().push((unit, done == all))
        }));
        assert_eq!(
            block_on(reader(&alone).run_rows(period, Some(&shop))).unwrap(),
            runs
        );
        assert!(alone.source().1.load(Ordering::Relaxed) < 10);
        let mut progress = progress.lock().unwrap();
        progress.dedup();
        assert_eq!(
            *progress,
            [
                ("event", false),
                ("event", true),
                ("container", false),
                ("container", true)
            ]
        );
    });
}
