//! A tariff with its numbers and selectors read.

use crate::money::{Exact, parse, whole};
use crate::quantity::Measure;
use billing_terms::{Basis, Calendar, Rate, Tariff, Unit};
use e2l_usage::{DAY, Filter, Interval, Key};

/// Nanoseconds of a second.
const SECOND: i64 = 1_000_000_000;

/// A unit's name for people, such as `CPU-hour` or `requested CPU-hour`.
pub fn unit_name(unit: Unit, basis: Basis) -> String {
    let name = match unit {
        Unit::Second => "second",
        Unit::Hour => "hour",
        Unit::CpuSecond => "CPU-second",
        Unit::CpuHour => "CPU-hour",
        Unit::GbSecond => "GB-second",
        Unit::GbHour => "GB-hour",
        Unit::GibSecond => "GiB-second",
        Unit::GibHour => "GiB-hour",
        Unit::Start => "start",
        Unit::Container => "container",
        Unit::Month => "month",
    };
    match basis {
        Basis::Limits => name.to_owned(),
        Basis::Requests => format!("requested {name}"),
    }
}

/// A version of a tariff, ready to compute with.
#[derive(Debug, Clone)]
pub struct Terms {
    /// As it is on the ledger.
    pub tariff: Tariff,
    /// The first moment for which it holds, nanoseconds since the Unix epoch.
    pub from: i64,
    /// When the whole tariff ends; `i64::MAX` if it has no end.
    pub until: i64,
    /// Its days and months.
    pub calendar: Calendar,
    /// Which containers are the customer's.
    pub containers: Vec<Filter>,
    /// One for each line of the tariff.
    pub(crate) lines: Vec<Priced>,
}

/// A line of a tariff.
#[derive(Debug, Clone)]
pub(crate) struct Priced {
    pub rate: Rate,
    pub of: Option<Filter>,
    pub price: Exact,
    /// Pairs of a month's quantity and the price above it, ascending from 0. A line without `free` and `tiers` has one.
    pub tiers: Vec<(Exact, Exact)>,
    pub measure: Measure,
}

impl Terms {
    /// Reads a tariff.
    ///
    /// # Errors
    /// Says what is wrong with it.
    pub fn of(tariff: Tariff) -> Result<Self, String> {
        tariff.check()?;
        let (calendar, from) = tariff.beginning()?;
        let containers = tariff.containers.iter().map(|text| {
            let filter = Filter::parse(text).map_err(|error| format!("`{}`: {error}", text.escape_debug()))?;
            match filter.key {
                // Only lists prove that no container is missing.
                Key::Image | Key::Host | Key::Node => Err(format!(
                    "`{text}`: which containers are the customer's must be said by project, service, namespace, workload, pod, container \
                     or label: the ledger has lists of these"
                )),
                Key::Workload | Key::Pod if !filter.value.contains('/') => Err(format!(
                    "`{text}` would bill every namespace that has one of this name: write {}=NAMESPACE/{}",
                    filter.key, filter.value
                )),
                _ => Ok(filter),
            }
        });
        let lines = tariff
            .lines
            .iter()
            .map(|rate| priced(rate).map_err(|error| format!("line `{}`: {error}", rate.name)));
        Ok(Self {
            from,
            until: i64::MAX,
            calendar,
            containers: containers.collect::<Result<_, String>>()?,
            lines: lines.collect::<Result<_, String>>()?,
            tariff,
        })
    }

    /// `late_days` in nanoseconds.
    pub(crate) fn late(&self) -> i64 {
        i64::from(self.tariff.late_days).saturating_mul(DAY)
    }

    /// The months that overlap a time, each with its part of that time.
    pub(crate) fn months(&self, time: Interval) -> impl Iterator<Item = (Interval, Interval)> {
        let month = |nano: i64| {
            let month = self.calendar.month(nano);
            Interval::new(month.start, month.end)
        };
        let months = std::iter::successors(Some(month(time.from)), move |last| {
            (last.to < time.to).then(|| month(last.to))
        });
        months.filter_map(move |month| Some((month, month.common(time)?)))
    }

    /// The first moment whose usage can change what a time from `from` on costs. Tiers count from the month's start, and a minimum
    /// prolongs an earlier run.
    pub(crate) fn reaches_back_to(&self, from: i64) -> i64 {
        let each = self.lines.iter().map(|line| {
            let from = if line.tiers.len() > 1 {
                self.calendar.month(from).start
            } else {
                from
            };
            from.saturating_sub(line.measure.minimum)
        });
        each.min().unwrap_or(from)
    }
}

fn priced(rate: &Rate) -> Result<Priced, String> {
    let number = |text: &str| parse(text).ok_or_else(|| format!("`{text}` is not a decimal number"));
    let price = number(&rate.price)?;
    let mut tiers = match &rate.free {
        Some(free) => vec![(whole(0), whole(0)), (number(free)?, price.clone())],
        None => vec![(whole(0), price.clone())],
    };
    for tier in &rate.tiers {
        tiers.push((number(&tier.above)?, number(&tier.price)?));
    }
    if !tiers.is_sorted_by(|one, next| one.0 < next.0) {
        return Err("`free` and the tiers' `above` must be above 0, and ascend".to_owned());
    }
    Ok(Priced {
        of: rate.of.as_deref().map(Filter::parse).transpose()?,
        price,
        tiers,
        measure: Measure {
            unit: rate.per,
            basis: rate.basis,
            paused: number(&rate.paused)?,
            minimum: i64::from(rate.minimum_seconds) * SECOND,
        },
        rate: rate.clone(),
    })
}
