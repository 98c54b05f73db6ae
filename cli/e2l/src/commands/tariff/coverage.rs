//! `e2l tariff coverage`: the recorded usage that no statement bills, or that several do.

use crate::commands::billing::{agreed_tariffs, caller, live_reader};
use crate::commands::usage::{PeriodArgs, clock, gather};
use crate::error::CliResult;
use crate::output::{Cell, Column, Listing, Style, Table, sanitise, stamp};
use crate::reading::history::Reader;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::{BilledRuns, BillingError, Coverage, Fate, TariffName, Unbilled};
use e2l_usage::{Container, EVENTS_CONTRACT, Gathered, Interval, Question, Recorder};
use serde_json::json;
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// A collector's open runs are mentioned if its last report is this long before the period's end: an hour, in
/// nanoseconds.
const SILENT_FOR: i64 = 3_600_000_000_000;

/// One row of the report: the usage of one service or one container name that has the same fate.
#[derive(Default)]
struct Group {
    ids: BTreeSet<String>,
    run_nano: u128,
}

/// The caller's recorded usage, by its fate.
#[derive(Default)]
struct Report {
    /// The usage that is billed twice or not at all, by fate and selector.
    groups: BTreeMap<(Fate, String), Group>,
    /// The run time that issued statements bill, that the next ones will, and that is lost to inexact ends of
    /// runs, in nanoseconds.
    billed: u128,
    due: u128,
    inexact: u128,
    /// For each silent collector, the number of its open runs, and the time up to which they count.
    silent: BTreeMap<Recorder, (usize, i64)>,
}

/// Lists the caller's recorded usage that none of its statements bills, or that several do.
pub async fn run(session: &Session, period: &PeriodArgs) -> CliResult<()> {
    let (period, issuer) = (period.read(unix_now_nano())?, caller(session));
    let question = Question {
        period,
        of: None,
        recorded_by: Some(&issuer),
        sum_by: None,
    };
    // Read the usage first: the tariffs are then as of its height or a later one.
    let gathered = gather(&Reader::new(session, EVENTS_CONTRACT, true), question).await?;
    let (records, live) = (
        agreed_tariffs(session, &issuer, None).await?,
        live_reader(session)?,
    );
    let mut billed = BilledRuns::default();
    for record in &records {
        match live
            .of(&record.name)
            .add_billed_runs(record, period, &mut billed)
            .await
        {
            Err(BillingError::Source(error)) => return Err(error.into()),
            Err(error) => session.warn(&format!(
                "{} is not counted: {}",
                record.name,
                sanitise(&error.to_string())
            )),
            Ok(()) => {}
        }
    }
    let report = Report::of(
        &gathered,
        &billed,
        &Coverage::of(&records, session.anchor()),
        period,
    );
    report.print_groups(session)?;
    report.print_notes(session, &issuer);
    session.note(&format!(
        "{} to {} UTC; as of height {}; verified",
        stamp(period.from),
        stamp(period.to),
        gathered.height
    ));
    for recorder in &gathered.without_inventory {
        session.note(&format!(
            "{recorder} has no inventory near this period: quiet containers MAY BE MISSING"
        ));
    }
    Ok(())
}

impl Report {
    fn of(gathered: &Gathered, billed: &BilledRuns, coverage: &Coverage, period: Interval) -> Self {
        let (mut report, end) = (Self::default(), period.to.min(gathered.time_nano));
        for container in &gathered.containers {
            let life = gathered.life(container);
            for (fate, nano) in billed.fates(coverage, (container, gathered.watch(container)), &life, period)
            {
                let sum = match fate {
                    Fate::Billed => &mut report.billed,
                    Fate::Due => &mut report.due,
                    Fate::Unbilled(Unbilled::Inexact, _) => &mut report.inexact,
                    fate => {
                        let group = report.groups.entry((fate, selector(container))).or_default();
                        group.ids.insert(container.id.clone());
                        &mut group.run_nano
                    }
                };
                *sum += u128::from(nano);
            }
            if let Some(run) = life
                .open_run()
                .filter(|run| run.time.to < end.saturating_sub(SILENT_FOR))
            {
                let (count, until) = report.silent.entry(container.recorder.clone()).or_default();
                (*count, *until) = (*count + 1, run.time.to.max(*until));
            }
        }
        report
    }

    fn print_groups(&self, session: &Session) -> CliResult<()> {
        let mut groups = Vec::from_iter(&self.groups);
        groups.sort_by_key(|((fate, _), group)| {
            Reverse((matches!(fate, Fate::BilledTwice(_)), group.run_nano))
        });
        let mut table = Table::new([
            Column::new("USAGE OF").names(),
            Column::new("CONTAINERS").right(),
            Column::new("RUN TIME").right(),
            Column::new("BILLED BY").names(),
            Column::new("SELECTED BY").names().optional(1),
        ]);
        let names =
            |tariffs: &BTreeSet<TariffName>| Vec::from_iter(tariffs.iter().map(TariffName::to_string));
        let mut items = Vec::new();
        for ((fate, selector), group) in groups {
            let (reason, billing, selecting) = match fate {
                Fate::Unbilled(why, tariffs) => (Some(*why), Vec::new(), names(tariffs)),
                Fate::BilledTwice(tariffs) => (None, names(tariffs), names(tariffs)),
                Fate::Billed | Fate::Due => continue,
            };
            table.push(vec![
                Cell::new(selector, Style::Bold),
                group.ids.len().to_string().into(),
                clock(group.run_nano).into(),
                match reason {
                    Some(why) => Cell::new(in_words(why), Style::Warn),
                    None => Cell::new(billing.join(", "), Style::Bad),
                },
                selecting.join(", ").into(),
            ]);
            items.push(json!({
                "selector": selector, "containers": group.ids, "run_seconds": e2l_usage::decimal(group.run_nano, 9),
                "tariffs": billing, "reason": reason, "selected_by": selecting,
            }));
        }
        let listing = Listing {
            columns: &[
                "selector",
                "containers",
                "run_seconds",
                "tariffs",
                "reason",
                "selected_by",
            ],
            items: &items,
            table,
        };
        listing.print(session.format())
    }

    fn print_notes(&self, session: &Session, issuer: &str) {
        let due = (self.due > 0).then(|| format!("; {} of it is in no statement yet", clock(self.due)));
        session.note(&format!(
            "{} run time that {issuer} has recorded ({}) is billed by exactly one of its agreed tariffs{}",
            if self.groups.is_empty() {
                "all"
            } else {
                "all other"
            },
            clock(self.billed + self.due),
            due.unwrap_or_default()
        ));
        if self.inexact > 0 {
            session.note(&format!(
                "not billed: {} at the ends of runs whose exact times were not read, at most a second for each",
                clock(self.inexact)
            ));
        }
        for (recorder, (count, until)) in &self.silent {
            session.note(&format!(
                "not billed: the time after {:.19} UTC of {count} open run{} of {recorder}, which has confirmed nothing since",
                stamp(*until),
                if *count == 1 { "" } else { "s" }
            ));
        }
    }
}

/// Returns the selector of a container's service, or else of its name.
fn selector(container: &Container) -> String {
    let placement = container.placement();
    let key = if placement.pod.is_some() {
        "workload"
    } else {
        "service"
    };
    placement.qualified_service().map_or_else(
        || format!("container={}", container.name()),
        |service| format!("{key}={service}"),
    )
}

fn in_words(why: Unbilled) -> &'static str {
    match why {
        Unbilled::NoTariff => "no tariff",
        Unbilled::ImageLabel => "none: image's label",
        Unbilled::Late => "none: recorded late",
        Unbilled::Excluded => "none: excluded",
        Unbilled::Unconfirmed => "none: unconfirmed",
        Unbilled::Uncertain | Unbilled::Inexact => "none: uncertain",
        Unbilled::UnknownLimits => "none: limits unknown",
    }
}
