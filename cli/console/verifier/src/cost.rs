//! The viewer's own tariffs: what they cost, and what waits for an answer.

use crate::money::{biller, failed, names_of, state};
use crate::page_source::Failure;
use crate::question::milliseconds;
use crate::reading::Desk;
use e2l_billing::contract::{Deed, Exchange};
use e2l_billing::{CHAINCODE, CostGroup, Record, State, TariffName, Terms, exact, fixed, shortened, unit_name};
use e2l_reader::Interval;
use serde_json::{Value, json};

/// The tariffs that the viewer issues or pays.
#[derive(Default)]
struct OwnTariffs {
    /// Each with its newest agreed version.
    agreed: Vec<(Record, Terms)>,
    /// Anybody can propose large tariffs, so only the contract's summary of these is read.
    proposed: Vec<(TariffName, Exchange)>,
}

async fn own_tariffs(desk: &Desk) -> Result<OwnTariffs, Failure> {
    let mut own = OwnTariffs::default();
    if desk.verifier.anchor().newest().chaincode(CHAINCODE).is_none() {
        return Ok(own);
    }
    for name in names_of(desk, &desk.viewer).await? {
        let biller = biller(desk, &name);
        if let Some(summary) = biller.summary().await?.filter(|summary| summary.agreed_version().is_none()) {
            own.proposed.push((name, summary));
            continue;
        }
        let record = biller.record().await.map_err(failed)?;
        let newest = record.agreed(u32::MAX).map_err(Failure::NoAnswer)?.pop();
        own.agreed.extend(newest.map(|terms| (record, terms)));
    }
    Ok(own)
}

fn heading(record: &Record, terms: &Terms) -> Value {
    json!({
        "tariff": record.name.to_string(), "issuer": record.name.issuer, "customer": record.exchange.customer,
        "currency": record.exchange.currency, "decimals": terms.tariff.decimals(), "is_taxed": !terms.tariff.taxes.is_empty(),
        "zone": terms.tariff.time_zone.as_deref().unwrap_or("UTC"),
    })
}

fn group(group: &CostGroup) -> Value {
    json!({ "name": group.to_string(), "is_service": matches!(group, CostGroup::Service(_)) })
}

/// The cost of a period under each own tariff, and that between consecutive `days`. All are days such as `2026-12-01` in the tariff's
/// time zone. Nothing counts after `now_nano`.
pub async fn of_period(desk: &Desk, [since, until]: [&str; 2], days: &[String], now_nano: i64) -> Result<Value, Failure> {
    let mut shown = Vec::new();
    for (record, terms) in own_tariffs(desk).await?.agreed {
        let start = |day: &str| {
            let start = terms.calendar.day(day).map(|start| start.min(now_nano));
            start.ok_or_else(|| Failure::NoAnswer(format!("`{day}` is not a day")))
        };
        let period = Interval::new(start(since)?, start(until)?);
        let bounds = days.iter().map(|day| start(day)).collect::<Result<Vec<_>, _>>()?;
        if terms.until <= bounds.first().map_or(period.from, |first| period.from.min(*first)) {
            continue;
        }
        let cost = biller(desk, &record.name).cost(&record, period, &bounds).await.map_err(failed)?;
        let steps = cost.steps.iter().map(|step| Vec::from_iter(step.iter().map(|(of, amount)| (group(of), exact(amount)))));
        let last = record.valid_before(u32::MAX).next_back().and_then(|number| {
            Some(json!({ "number": number, "total": record.issued(number)?.0.total, "state": state(&record, number) }))
        });
        shown.push(json!({
            "of": heading(&record, &terms), "total": cost.total, "steps": Vec::from_iter(steps), "last": last,
            "services": Vec::from_iter(cost.services.iter().map(|one| (group(&one.group), &one.amount))),
        }));
    }
    Ok(json!({ "viewer": desk.viewer, "tariffs": shown }))
}

/// What one container has cost under each own tariff that bills it.
pub async fn of_container(desk: &Desk, id: &str) -> Result<Value, Failure> {
    let mut shown = Vec::new();
    for (record, terms) in own_tariffs(desk).await?.agreed {
        let lines = biller(desk, &record.name).cost_of_container(&record, id).await.map_err(failed)?;
        if lines.is_empty() {
            continue;
        }
        let money = |amount: &e2l_billing::Exact| shortened(&exact(amount), 6);
        let rows = lines.iter().map(|line| {
            json!({
                "text": line.rate.name, "quantity": money(&line.quantity), "per": unit_name(line.rate.per), "price": line.rate.price,
                "amount": fixed(&line.amount, terms.tariff.decimals()),
            })
        });
        let mut limits = Vec::from_iter(lines.iter().flat_map(|line| &line.runs).flat_map(|run| run.limits_in_words()));
        limits.sort();
        limits.dedup_by(|later, earlier| later.1 == earlier.1);
        shown.push(json!({
            "of": heading(&record, &terms), "rows": Vec::from_iter(rows),
            "total": fixed(&lines.iter().map(|line| &line.amount).sum(), terms.tariff.decimals()),
            "limits": Vec::from_iter(limits.into_iter().map(|(since, words)| (milliseconds(since), words))),
            "has_tiers": lines.iter().any(|line| line.rate.free.is_some() || !line.rate.tiers.is_empty()),
        }));
    }
    Ok(json!({ "viewer": desk.viewer, "tariffs": shown }))
}

/// The tariffs and statements that wait for the viewer. Each has a `title`, a `detail`, and the `name` of what it is about.
pub async fn tasks(desk: &Desk) -> Result<Value, Failure> {
    let (own, viewer) = (own_tariffs(desk).await?, desk.viewer.as_str());
    let mut tasks = Vec::new();
    let mut add = |name: String, title: String, detail: String| tasks.push(json!({ "name": name, "title": title, "detail": detail }));
    for (record, _) in &own.agreed {
        let (issuer, customer) = (&record.name.issuer, &record.exchange.customer);
        for number in record.valid_before(u32::MAX) {
            let name = format!("{}/{number}", record.name);
            let total = record.issued(number).map_or("", |(issued, _)| &issued.total);
            let last_words = || {
                let words = record.said_about(number).rev().find_map(|said| match &said.deed {
                    Deed::Dispute { reason: text, .. } | Deed::Answer { text, .. } => Some(format!("“{text}”")),
                    _ => None,
                });
                words.unwrap_or_default()
            };
            match record.state_of(number) {
                Some(State::Issued) if viewer == customer => {
                    add(name, "Accept or dispute a bill".to_owned(), format!("{issuer} asks for {total} {}.", record.exchange.currency));
                }
                Some(State::Answered(_)) if viewer == customer => add(name, format!("{issuer} has answered your dispute"), last_words()),
                Some(State::Disputed(_)) if viewer == issuer => add(name, format!("{customer} disputes a bill"), last_words()),
                _ => {}
            }
        }
        for (exclusion, _) in record.requested_exclusions().filter(|(_, awaited)| *awaited == viewer) {
            add(record.name.to_string(), "Decide on an exclusion".to_owned(), format!("It concerns the events of {exclusion}."));
        }
    }
    let agreed = own.agreed.iter().map(|(record, _)| (&record.name, &record.exchange));
    for (name, exchange) in agreed.chain(own.proposed.iter().map(|(name, exchange)| (name, exchange))) {
        if let Some(version) = crate::money::open_version(exchange).filter(|_| exchange.customer == viewer) {
            add(name.to_string(), "Agree to a tariff, or decline it".to_owned(), format!("{} proposes version {version}.", name.issuer));
        }
    }
    Ok(tasks.into())
}
