//! Answers questions about the tariffs of the *viewer*, the actor who runs this console: what they cost, and
//! which decisions await the viewer.

use crate::page_source::Failure;
use crate::session::{Session, milliseconds};
use crate::tariffs::{biller, failed, names_of, open_version, state};
use e2l_billing::contract::{Calendar, Exchange, TariffAction};
use e2l_billing::{
    CHAINCODE, CostGroup, Record, State, TariffName, Terms, exact, fixed, shortened, unit_name,
};
use e2l_ledger::event::Day;
use e2l_usage::{DAY, Interval};
use serde::Deserialize;
use serde_json::{Value, json};

/// Maximum number of bars in the cost chart. In longer periods each bar covers several days.
const MAX_BARS: usize = 100;

/// The tariffs that the viewer issues or pays.
#[derive(Default)]
struct OwnTariffs {
    /// The agreed tariffs, each with its newest agreed version.
    agreed: Vec<(Record, Terms)>,
    /// The tariffs without an agreed version. Any actor can propose a very large tariff, so we read only the
    /// billing contract's short summary of each.
    proposed: Vec<(TariffName, Exchange)>,
}

async fn own_tariffs(session: &Session) -> Result<OwnTariffs, Failure> {
    let mut own = OwnTariffs::default();
    if session.verifier.anchor().newest().chaincode(CHAINCODE).is_none() {
        return Ok(own);
    }
    for name in names_of(session, &session.viewer).await? {
        let biller = biller(session, &name);
        if let Some(summary) = biller
            .summary()
            .await?
            .filter(|summary| summary.agreed_version().is_none())
        {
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

/// A range of whole days, counted in a tariff's time zone.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Days {
    /// The current month, up to the end of today.
    ThisMonth,
    /// The previous month.
    LastMonth,
    /// This number of days, ending with today.
    Last(u16),
    /// The first and the last day, each written like `2026-12-01`.
    Between(String, String),
}

impl Days {
    /// Returns the interval that these dates span in UTC, where all days are equally long. `None` if a date
    /// is malformed.
    fn in_utc(&self, today: &str) -> Option<Interval> {
        let utc = Calendar::default();
        let tomorrow = utc.day(today)? + DAY;
        let month = utc.month(tomorrow - DAY).start;
        Some(match self {
            Self::ThisMonth => Interval::new(month, tomorrow),
            Self::LastMonth => Interval::new(utc.month(month - 1).start, month),
            Self::Last(days) => Interval::new(tomorrow - i64::from(*days) * DAY, tomorrow),
            Self::Between(first, last) => Interval::new(utc.day(first)?, utc.day(last)?.checked_add(DAY)?),
        })
    }
}

/// Returns the cost of `period`, and of each bar of `chart`, under each of the viewer's tariffs. Time after
/// `now_nano` is not counted.
pub async fn of_period(
    session: &Session,
    [period, chart]: [&Days; 2],
    now_nano: i64,
) -> Result<Value, Failure> {
    let mut shown = Vec::new();
    for (record, terms) in own_tariffs(session).await?.agreed {
        let today = format!("{:.10}", terms.calendar.show(now_nano));
        let (period, chart) = period
            .in_utc(&today)
            .zip(chart.in_utc(&today))
            .ok_or(Failure::NoAnswer("the period has an invalid date".to_owned()))?;
        let days = Vec::from_iter(Day::of(chart.from).through(Day::of(chart.to - 1)));
        let bars = Vec::from_iter(days.iter().step_by(days.len().div_ceil(MAX_BARS).max(1)).copied());
        let start = |day: Day| {
            terms
                .calendar
                .day(&day.to_string())
                .map_or(now_nano, |start| start.min(now_nano))
        };
        let period = Interval::new(start(Day::of(period.from)), start(Day::of(period.to)));
        let bounds = Vec::from_iter(bars.iter().copied().chain([Day::of(chart.to)]).map(start));
        if terms.until
            <= bounds
                .first()
                .map_or(period.from, |first| period.from.min(*first))
        {
            continue;
        }
        let cost = biller(session, &record.name)
            .cost(&record, period, &bounds)
            .await
            .map_err(failed)?;
        let steps = cost
            .steps
            .iter()
            .map(|step| Vec::from_iter(step.iter().map(|(of, amount)| (group(of), exact(amount)))));
        let last = record.valid_before(u32::MAX).next_back().and_then(|number| {
            Some(json!({ "number": number, "total": record.issued(number)?.0.total, "state": state(&record, number) }))
        });
        shown.push(json!({
            "of": heading(&record, &terms), "total": cost.total, "steps": Vec::from_iter(steps), "last": last,
            "bars": Vec::from_iter(bars.iter().map(Day::to_string)), "last_day": days.last().map(Day::to_string),
            "services": Vec::from_iter(cost.services.iter().map(|one| (group(&one.group), &one.amount))),
        }));
    }
    Ok(json!({ "viewer": session.viewer, "tariffs": shown }))
}

/// Returns the cost of one container under each of the viewer's tariffs that bills it.
pub async fn of_container(session: &Session, id: &str) -> Result<Value, Failure> {
    let mut shown = Vec::new();
    for (record, terms) in own_tariffs(session).await?.agreed {
        let lines = biller(session, &record.name)
            .cost_of_container(&record, id)
            .await
            .map_err(failed)?;
        if lines.is_empty() {
            continue;
        }
        let money = |amount: &e2l_billing::Exact| shortened(&exact(amount), 6);
        let rows = lines.iter().map(|line| {
            json!({
                "text": line.rate.name, "quantity": money(&line.quantity), "per": unit_name(line.rate.per, line.rate.basis), "price": line.rate.price,
                "amount": fixed(&line.amount, terms.tariff.decimals()),
            })
        });
        let basis = lines
            .iter()
            .map(|line| line.rate.basis)
            .find(|basis| !basis.is_limits())
            .unwrap_or_default();
        let runs = lines
            .iter()
            .flat_map(|line| &line.runs)
            .filter(|run| run.basis == basis);
        let mut limits = Vec::from_iter(runs.flat_map(|run| run.limits_in_words()));
        limits.sort();
        limits.dedup_by(|later, earlier| later.1 == earlier.1);
        shown.push(json!({
            "of": heading(&record, &terms), "rows": Vec::from_iter(rows),
            "total": fixed(&lines.iter().map(|line| &line.amount).sum(), terms.tariff.decimals()),
            "limits": Vec::from_iter(limits.into_iter().map(|(since, words)| (milliseconds(since), words))),
            "basis": basis,
            "has_tiers": lines.iter().any(|line| line.rate.free.is_some() || !line.rate.tiers.is_empty()),
        }));
    }
    Ok(json!({ "viewer": session.viewer, "tariffs": shown }))
}

/// Lists the tariffs and statements that await the viewer's decision. Each entry has a `title`, a `detail`,
/// and the `name` of the tariff or statement.
pub async fn tasks(session: &Session) -> Result<Value, Failure> {
    let (own, viewer) = (own_tariffs(session).await?, session.viewer.as_str());
    let mut tasks = Vec::new();
    let mut add = |name: String, title: String, detail: String| {
        tasks.push(json!({ "name": name, "title": title, "detail": detail }))
    };
    for (record, _) in &own.agreed {
        let (issuer, customer) = (&record.name.issuer, &record.exchange.customer);
        for number in record.valid_before(u32::MAX) {
            let name = format!("{}/{number}", record.name);
            let total = record.issued(number).map_or("", |(issued, _)| &issued.total);
            let last_words = || {
                let words = record
                    .messages_about(number)
                    .rev()
                    .find_map(|said| match &said.deed {
                        TariffAction::Dispute { reason: text, .. } | TariffAction::Answer { text, .. } => {
                            Some(format!("“{text}”"))
                        }
                        _ => None,
                    });
                words.unwrap_or_default()
            };
            match record.state_of(number) {
                Some(State::Issued) if viewer == customer => {
                    add(
                        name,
                        "Accept or dispute a bill".to_owned(),
                        format!("{issuer} asks for {total} {}.", record.exchange.currency),
                    );
                }
                Some(State::Answered(_)) if viewer == customer => {
                    add(name, format!("{issuer} has answered your dispute"), last_words())
                }
                Some(State::Disputed(_)) if viewer == issuer => {
                    add(name, format!("{customer} disputes a bill"), last_words())
                }
                _ => {}
            }
        }
        for (exclusion, _) in record
            .requested_exclusions()
            .filter(|(_, awaited)| *awaited == viewer)
        {
            add(
                record.name.to_string(),
                "Decide on an exclusion".to_owned(),
                format!("It concerns the events of {exclusion}."),
            );
        }
    }
    let agreed = own
        .agreed
        .iter()
        .map(|(record, _)| (&record.name, &record.exchange));
    for (name, exchange) in agreed.chain(own.proposed.iter().map(|(name, exchange)| (name, exchange))) {
        if let Some(version) = open_version(exchange).filter(|_| exchange.customer == viewer) {
            add(
                name.to_string(),
                "Agree to a tariff, or decline it".to_owned(),
                format!("{} proposes version {version}.", name.issuer),
            );
        }
    }
    Ok(tasks.into())
}
