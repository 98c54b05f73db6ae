//! The suite's loads: saturation, fixed rates and growth.

use super::{NOT_INSTALLED, Suite};
use crate::alternatives::postgres::{self, PostgresReport};
use crate::format::bars;
use crate::format::figures::{figure, grouped};
use crate::format::markdown::Row;
use crate::load::report::Report;
use crate::stage::load_args::LoadArgs;
use crate::stage::network::unless_stopped;
use e2l_cli::error::CliResult;
use e2l_cli::say;

impl Suite<'_> {
    /// Saturation with short-lived and with lasting containers, then fixed rates.
    pub(super) async fn loads(&mut self) -> CliResult<()> {
        let closed = self.load();
        let saturated = self
            .median("saturated", &closed, |report| report.events_per_second)
            .await?;
        if let Some(report) = &saturated {
            self.saturated_rows(report);
        }
        let lasting = LoadArgs {
            containers: Some(1000),
            ..closed
        };
        if let Some(report) = self
            .median("lasting", &lasting, |report| report.events_per_second)
            .await?
        {
            self.show("1,000 containers that live for ever", speed(&report));
            self.postgres("lasting", &lasting).await?;
        }
        for rate in [20, 200] {
            let args = LoadArgs {
                rate: Some(f64::from(rate)),
                // A container's first event also creates its index entries. That must not dominate a short
                // run.
                containers: Some((u64::from(rate) * self.sizes.seconds / 100).clamp(1, 1000) as u32),
                ..self.load()
            };
            let name = format!("rate-{rate}");
            if let Some(report) = self.median(&name, &args, |report| report.latency_ms.p99).await? {
                self.rate_rows(rate, &report, saturated.as_ref());
                self.postgres(&name, &args).await?;
            }
        }
        Ok(())
    }

    /// Saturation with four events for each container: with a tenth of the containers that `--events` says, with as many
    /// that all run at once, and with all.
    pub(super) async fn growth(&mut self) -> CliResult<()> {
        let (all, mut reports) = (self.sizes.events, Vec::new());
        for (containers, at_once) in [(all / 10, false), (all / 10, true), (all, false)] {
            let args = LoadArgs {
                events: Some(4 * containers),
                containers: u32::try_from(containers).ok().filter(|_| at_once),
                ..LoadArgs::default()
            };
            let (name, which) = match at_once {
                true => (format!("at-once-{containers}"), "containers that all run at once"),
                false => (format!("containers-{containers}"), "short-lived containers"),
            };
            let Some(report) = self
                .median(&name, &args, |report| report.events_per_second)
                .await?
            else {
                continue;
            };
            self.show(format!("{} {which}", grouped(containers)), speed(&report));
            if containers < all
                && let Some(other) = self.postgres(&name, &args).await?
            {
                let ratio = report.events_per_second / other.events_per_second;
                self.rows.push(Row::judged(
                    "our throughput, over that",
                    ratio,
                    "",
                    bars::POSTGRES,
                ));
            }
            reports.extend((!at_once).then_some(report));
        }
        if let [few, many] = &reports[..] {
            let growth = many.cpu_us_per_event.network / few.cpu_us_per_event.network;
            let memory = many.processes.iter().map(|one| one.peak_rss_bytes).max();
            self.rows.extend([
                Row::judged(
                    "CPU per event with ten times the containers",
                    growth,
                    " times",
                    bars::GROWTH,
                ),
                Row::judged(
                    "a peer's most memory then",
                    memory.unwrap_or(0) as f64 / 1e6,
                    " MB",
                    bars::PEER_MEMORY,
                ),
            ]);
        }
        Ok(())
    }

    /// Runs a load on PostgreSQL, and adds its row. Returns `None` if it is not installed, or has failed.
    async fn postgres(&mut self, name: &str, args: &LoadArgs) -> CliResult<Option<PostgresReport>> {
        let Some(programs) = postgres::installed() else {
            self.show("PostgreSQL", NOT_INSTALLED);
            return Ok(None);
        };
        let name = format!("{name}-postgres");
        say!("\n== {name}");
        let measured = unless_stopped(self.stop, postgres::run_load(&programs, args)).await;
        let report = self.note(&name, measured)?;
        if let Some(report) = report {
            self.show(
                "that load in PostgreSQL",
                rate_and_cpu(report.events_per_second, report.cpu_us_per_event),
            );
        }
        Ok(report)
    }

    fn load(&self) -> LoadArgs {
        LoadArgs {
            duration: Some(self.sizes.seconds),
            ..LoadArgs::default()
        }
    }

    fn saturated_rows(&mut self, report: &Report) {
        let rows = [
            Row::judged(
                "saturated throughput, final on all three",
                report.events_per_second,
                "/s",
                bars::THROUGHPUT,
            ),
            Row::judged(
                "CPU per event, whole network",
                report.cpu_us_per_event.network,
                " µs",
                bars::CPU,
            ),
            Row::shown(
                "of which peers, collectors; making events besides",
                format!(
                    "{}, {}; {} µs",
                    figure(report.cpu_us_per_event.peers),
                    figure(report.cpu_us_per_event.collectors),
                    figure(report.cpu_us_per_event.generator)
                ),
            ),
            Row::judged(
                "compacted disk per event",
                report.compacted_bytes_per_event,
                " B",
                bars::DISK,
            ),
            Row::shown(
                "written per event and peer",
                format!("{} B", figure(report.written_bytes_per_event_and_peer)),
            ),
            Row::judged(
                "memory, all processes, at saturation",
                report.peak_rss_bytes as f64 / 1e6,
                " MB",
                bars::MEMORY,
            ),
            Row::shown(
                "fsyncs per block; events per block",
                format!(
                    "{}; {}",
                    report
                        .fsyncs_per_block
                        .map_or_else(|| "not counted".to_owned(), figure),
                    figure(report.events_per_block)
                ),
            ),
        ];
        self.rows.extend(rows);
    }

    fn rate_rows(&mut self, rate: u32, report: &Report, saturated: Option<&Report>) {
        let what = |what: &str| format!("{what} at {}/s", grouped(u64::from(rate)));
        let (cpu, disk) = (report.cpu_us_per_event.network, report.compacted_bytes_per_event);
        self.rows.extend([
            Row::judged(what("p99 of latency"), report.latency_ms.p99, " ms", bars::P99),
            Row::judged(
                what("CPU per event"),
                cpu,
                " µs",
                if rate == 20 { bars::CPU_20 } else { bars::CPU_200 },
            ),
            Row::shown(what("compacted disk per event"), format!("{} B", figure(disk))),
        ]);
        if let (20, Some(saturated)) = (rate, saturated) {
            let ratio = disk / saturated.compacted_bytes_per_event;
            self.rows.push(Row::judged(
                "the same, against saturation",
                ratio,
                " times",
                bars::DISK_20,
            ));
        }
    }
}

fn speed(report: &Report) -> String {
    rate_and_cpu(report.events_per_second, report.cpu_us_per_event.network)
}

fn rate_and_cpu(rate: f64, cpu: f64) -> String {
    format!("{}/s, {} µs of CPU each", figure(rate), figure(cpu))
}
