//! The suite's scenarios: idle peers, a month's reads and bills, a restart, and failover.

use super::{NOT_INSTALLED, Suite};
use crate::format::bars;
use crate::format::figures::{figure, grouped, megabytes};
use crate::format::markdown::Row;
use crate::scenarios::customers::{CONTAINERS_EACH, CustomersReport, customers};
use crate::scenarios::failover::{FailoverReport, failover};
use crate::scenarios::idle::{IdleReport, idle};
use crate::scenarios::month::{MonthReport, month};
use crate::scenarios::restart::{self, RestartReport, restart};
use crate::stage::load_args::LoadArgs;
use crate::stage::network::Stage;
use crate::stage::reading::Reading;
use e2l_cli::error::CliResult;
use std::time::Duration;

impl Suite<'_> {
    pub(super) async fn idle(&mut self) -> CliResult<()> {
        let (stage, time) = (
            Stage::with_collectors(1, None),
            Duration::from_secs(self.sizes.seconds),
        );
        let measured = self
            .scenario("idle", stage, async |stage| idle(stage, time).await)
            .await?;
        let Some(report): Option<IdleReport> = measured else {
            return Ok(());
        };
        self.rows.extend([
            Row::judged("idle peer: CPU", report.cpu_percent, " %", bars::IDLE_CPU),
            Row::judged(
                "idle peer: memory of its own",
                report.private_bytes as f64 / 1e6,
                " MB",
                bars::IDLE_MEMORY,
            ),
            Row::shown(
                "idle peer: memory with the shared executable",
                format!("{} MB", megabytes(report.rss_bytes)),
            ),
        ]);
        Ok(())
    }

    pub(super) async fn month(&mut self) -> CliResult<()> {
        let (containers, stage) = (self.sizes.customers * CONTAINERS_EACH, self.stage_of("month"));
        let measured = self
            .scenario("month", stage, async |stage| month(stage, containers).await)
            .await?;
        let Some(report): Option<MonthReport> = measured else {
            return Ok(());
        };
        let all = format!("{} containers", grouped(containers.into()));
        let (usage, export) = (("usage", report.usage), ("export usage", report.export));
        let statement = ("the statement of 40%", report.statement);
        for (what, reading) in [usage, ("export usage --proofs", report.proven_export), statement] {
            self.show(format!("{all}: {what}"), took(reading));
        }
        match report.duckdb {
            Some(duckdb) => {
                self.show(format!("{all}: usage in DuckDB, unverified"), took(duckdb));
                let ratio = report.usage.cpu_over(duckdb);
                self.rows
                    .push(Row::judged("CPU of usage, over that", ratio, "", bars::DUCKDB));
            }
            None => self.show("DuckDB", NOT_INSTALLED),
        }
        match report.usage_page {
            Some(page) => self.rows.extend([
                Row::judged(
                    format!("{all}: the console's usage page"),
                    page.seconds,
                    " s",
                    bars::PAGE,
                ),
                Row::judged(
                    "what it fetches",
                    page.bytes as f64 / 1e6,
                    " MB",
                    bars::PAGE_BYTES,
                ),
            ]),
            None => self.show("Chromium", NOT_INSTALLED),
        }
        for ((what, reading), (other, base), bar) in [
            (("usage again", report.usage_again), usage, bars::AGAIN),
            (("usage of 40%", report.usage_of_project), usage, bars::SHARE),
            (("events", report.events), usage, bars::TWICE),
            (export, usage, bars::TWICE),
            (("export again", report.export_again), export, bars::AGAIN),
            (("reconcile", report.reconcile), statement, bars::TWICE),
        ] {
            self.show(format!("{all}: {what}"), took(reading));
            let ratio = reading.cpu_over(base);
            self.rows.push(Row::judged(
                format!("its CPU, over that of {other}"),
                ratio,
                "",
                bar,
            ));
        }
        let size = report.proven_export_bytes as f64 / report.recording_bytes as f64;
        let what = format!("{all}: size of the export with proofs, over that of the recording");
        self.rows.push(Row::judged(what, size, "", bars::PROOFS));
        Ok(())
    }

    /// Returns a network with one collector, which `--keep` keeps under this name.
    fn stage_of(&self, name: &str) -> CliResult<Stage> {
        Stage::with_collectors(1, self.args.keep.as_ref().map(|keep| keep.join(name)).as_deref())
    }

    pub(super) async fn customers(&mut self) -> CliResult<()> {
        let (count, stage) = (self.sizes.customers, self.stage_of("customers"));
        // Long enough for every cost to be computed again.
        let seconds = if self.args.quick { 1 } else { 70 };
        let measured = self
            .scenario("customers", stage, async |stage| {
                customers(stage, count, seconds).await
            })
            .await?;
        let Some(report): Option<CustomersReport> = measured else {
            return Ok(());
        };
        let all = format!("{} customers", grouped(u64::from(count)));
        for (what, reading) in [
            ("usage", report.usage),
            ("import", report.import),
            ("review", report.review),
            ("month-end", report.month_end),
            ("writing its pages again", report.pages),
            ("writing PDFs in their place", report.pdfs),
        ] {
            self.show(format!("{all}: {what}"), took(reading));
        }
        for (what, reading) in [("import", report.import), ("month-end", report.month_end)] {
            let ratio = reading.cpu_over(report.usage);
            self.rows.push(Row::judged(
                format!("{all}: CPU of the {what}, over that of usage"),
                ratio,
                "",
                bars::MONTH_END,
            ));
        }
        let portal = report.portal;
        for (whose, page) in [
            ("an ordinary", portal.ordinary_page),
            ("the largest", portal.largest_page),
        ] {
            self.show(
                format!("{all}: {whose} customer's overview"),
                format!("{} ms, {} KB", figure(page.milliseconds), page.bytes / 1000),
            );
        }
        self.show(
            format!("{all}: all costs, after the portal's start"),
            format!("{} s", figure(portal.first_costs_seconds)),
        );
        self.rows.extend([
            Row::judged(
                format!("{all}: p99 of 500 costs a second"),
                portal.cost_p99_ms,
                " ms",
                bars::PORTAL_P99,
            ),
            Row::judged(
                format!("{all}: the portal's memory"),
                portal.peak_rss_bytes as f64 / 1e6,
                " MB",
                bars::PORTAL_MEMORY,
            ),
        ]);
        Ok(())
    }

    pub(super) async fn restart(&mut self) -> CliResult<()> {
        let args = restart::load(self.sizes.events);
        let measured = self
            .scenario("restart", Stage::build(&args), async |stage| {
                restart(stage, &args).await
            })
            .await?;
        let Some(report): Option<RestartReport> = measured else {
            return Ok(());
        };
        let what = |what: &str| format!("peer with {} containers: {what}", grouped(report.events));
        self.rows.extend([
            Row::judged(
                what("start to serving"),
                report.serving_seconds,
                " s",
                bars::RESTART,
            ),
            Row::judged(
                what("most memory"),
                report.peak_rss_bytes as f64 / 1e6,
                " MB",
                bars::PEER_MEMORY,
            ),
        ]);
        self.show(
            format!(
                "peer that missed {} events: until it has them",
                grouped(report.events)
            ),
            format!(
                "{} s ({}/s)",
                figure(report.catch_up_seconds),
                figure(report.catch_up_events_per_second)
            ),
        );
        Ok(())
    }

    pub(super) async fn failover(&mut self) -> CliResult<()> {
        let args = LoadArgs {
            rate: Some(200.0),
            endless: true,
            ..LoadArgs::default()
        };
        let kills = self.sizes.kills;
        let measured = self
            .scenario("failover", Stage::build(&args), async |stage| {
                failover(stage, &args, kills).await
            })
            .await?;
        let Some(report): Option<FailoverReport> = measured else {
            return Ok(());
        };
        let what = format!("leader killed: gap in finals, median of {kills}");
        self.rows
            .push(Row::judged(what, report.median_ms, " ms", bars::FAILOVER));
        self.show(
            "leader killed: longest gap",
            format!("{} ms", figure(report.max_ms)),
        );
        let accounts = report.accounts;
        let lost = format!("{} lost, {} twice", accounts.lost, accounts.duplicated);
        let none = accounts.lost == 0 && accounts.duplicated == 0;
        let what = format!("leader killed: of {} events", grouped(accounts.taken));
        self.rows.push(Row::demanded(what, lost, "none", none));
        Ok(())
    }
}

fn took(reading: Reading) -> String {
    format!(
        "{} s, {} s of CPU, {} MB",
        figure(reading.seconds),
        figure(reading.cpu_seconds),
        megabytes(reading.peak_rss_bytes)
    )
}
