//! `e2l tariff coverage`, and the warnings about what a tariff bills twice or not at all.

use crate::commands::billing::{caller, coverage, live_reader};
use crate::commands::usage::{PeriodArgs, clock, gather};
use crate::error::CliResult;
use crate::output::{Cell, Column, Listing, Style, Table, sanitise, stamp};
use crate::reading::history::Reader;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::{Findings, Pricing, TariffName, Terms};
use e2l_usage::{EVENTS_CONTRACT, Question};
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

/// A warning lists at most this many containers.
const NAMED: usize = 3;

/// One row of the report: the usage of one service or one container name that is billed by the same set of
/// tariffs.
#[derive(Default)]
struct Group {
    ids: BTreeSet<String>,
    run_nano: u128,
}

/// Lists the caller's recorded usage that none of its tariffs bills, or that several do.
pub async fn run(session: &Session, period: &PeriodArgs) -> CliResult<()> {
    let (period, issuer) = (period.read(unix_now_nano())?, caller(session));
    let coverage = coverage(session, &issuer, None).await?;
    let question = Question {
        period,
        of: None,
        recorded_by: Some(&issuer),
        sum_by: None,
    };
    let gathered = gather(&Reader::new(session, EVENTS_CONTRACT, true), question).await?;
    let (mut groups, mut billed_once) = (BTreeMap::<_, Group>::new(), 0);
    for container in &gathered.containers {
        let placement = container.placement();
        let key = if placement.pod.is_some() {
            "workload"
        } else {
            "service"
        };
        let selector = placement.qualified_service().map_or_else(
            || format!("container={}", container.name()),
            |service| format!("{key}={service}"),
        );
        for (tariffs, nano) in coverage.run_time(
            (container, gathered.watch(container)),
            &gathered.life(container),
            period,
        ) {
            if tariffs.len() == 1 {
                billed_once += u128::from(nano);
                continue;
            }
            let group = groups.entry((tariffs, selector.clone())).or_default();
            group.ids.insert(container.id.clone());
            group.run_nano += u128::from(nano);
        }
    }
    let mut groups = Vec::from_iter(groups);
    groups.sort_by_key(|((tariffs, _), group)| std::cmp::Reverse((!tariffs.is_empty(), group.run_nano)));
    let mut table = Table::new([
        Column::new("USAGE OF").names(),
        Column::new("CONTAINERS").right(),
        Column::new("RUN TIME").right(),
        Column::new("BILLED BY").names(),
    ]);
    let mut items = Vec::new();
    for ((tariffs, selector), group) in groups {
        let tariffs = Vec::from_iter(tariffs.iter().map(TariffName::to_string));
        table.push(vec![
            Cell::new(&selector, Style::Bold),
            group.ids.len().to_string().into(),
            clock(group.run_nano).into(),
            match tariffs.is_empty() {
                true => Cell::new("no tariff", Style::Warn),
                false => Cell::new(tariffs.join(", "), Style::Bad),
            },
        ]);
        let run_seconds = e2l_usage::decimal(group.run_nano, 9);
        items.push(json!({ "selector": selector, "containers": group.ids, "run_seconds": run_seconds, "tariffs": tariffs }));
    }
    let listing = Listing {
        columns: &["selector", "containers", "run_seconds", "tariffs"],
        items: &items,
        table,
    };
    listing.print(session.format())?;
    session.note(&format!(
        "{} run time that {issuer} has recorded ({}) is billed by exactly one of its agreed tariffs",
        if items.is_empty() { "all" } else { "all other" },
        clock(billed_once)
    ));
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

/// Warns if a proposed tariff version has lines that match nothing, or overlaps the issuer's other tariffs.
pub async fn check_version(session: &Session, name: &TariffName, terms: &Terms) -> CliResult<()> {
    let others = coverage(session, &name.issuer, Some(name)).await?;
    let height = session.client().final_height().await?;
    let live = live_reader(session)?;
    let recordings = live
        .of(name)
        .containers_of_version(terms, height, unix_now_nano())
        .await?;
    let findings = recordings.findings(&others);
    for (other, selector) in others.with_same_selector(terms) {
        if !findings.overlaps.contains_key(other) {
            session.warn(&format!(
                "{other} selects `{}` as well: its containers will be paid for twice",
                sanitise(&selector)
            ));
        }
    }
    warn(
        session,
        &findings,
        if terms.from < unix_now_nano() {
            "so far"
        } else {
            "of the last days"
        },
    );
    Ok(())
}

/// Warns if a new statement has lines that match nothing, or overlaps the issuer's other tariffs.
pub async fn check_statement(session: &Session, name: &TariffName, pricing: &Pricing<'_>) -> CliResult<()> {
    let others = coverage(session, &name.issuer, Some(name)).await?;
    warn(session, &pricing.findings(&others), "in this period");
    Ok(())
}

fn warn(session: &Session, findings: &Findings, when: &str) {
    for line in &findings.unmatched_lines {
        session.warn(&format!(
            "the line `{}` matches no container {when}; `e2l tariff coverage` lists what is not billed",
            sanitise(line)
        ));
    }
    for (other, containers) in &findings.overlaps {
        session.warn(&format!(
            "{other} bills these containers as well, so they are paid for twice: {}",
            some_of(containers.values())
        ));
    }
    if !findings.unread_images.is_empty() {
        session.warn(&format!("the collector could not read the images of these containers, so an image's label may have selected them: {}", some_of(findings.unread_images.iter())));
    }
    for (service, projects) in &findings.shared_services {
        let (service, projects) = (
            sanitise(service),
            Vec::from_iter(projects.iter().map(|name| sanitise(name))),
        );
        session.warn(&format!(
            "`service={service}` matches in the projects {}; `service=PROJECT/{service}` selects one",
            projects.join(", ")
        ));
    }
}

/// Joins the first [`NAMED`] names, followed by the number of the rest.
fn some_of<'a>(names: impl ExactSizeIterator<Item = &'a String>) -> String {
    let more = names.len().saturating_sub(NAMED);
    let mut shown = Vec::from_iter(names.take(NAMED).map(|name| sanitise(name).into_owned()));
    shown.extend((more > 0).then(|| format!("and {more} more")));
    shown.join(", ")
}
