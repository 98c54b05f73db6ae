//! A tariff with its numbers and selectors read.

use crate::money::{Exact, parse};
use crate::quantity::Measure;
use billing_terms::{Rate, Tariff, Unit};
use e2l_ledger::event::Day;
use e2l_reader::{Filter, Key, time_of};

/// Nanoseconds of a second.
const SECOND: i64 = 1_000_000_000;

/// What a unit is called.
pub fn unit_name(unit: Unit) -> &'static str {
    match unit {
        Unit::Second => "second",
        Unit::Hour => "hour",
        Unit::CpuSecond => "CPU-second",
        Unit::CpuHour => "CPU-hour",
        Unit::GbSecond => "GB-second",
        Unit::GibHour => "GiB-hour",
        Unit::Start => "start",
        Unit::Container => "container",
    }
}

/// A version of a tariff, ready to compute with.
#[derive(Debug, Clone)]
pub struct Terms {
    /// As it is on the ledger.
    pub tariff: Tariff,
    /// The first moment for which it holds, nanoseconds since the Unix epoch.
    pub from: i64,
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
    pub measure: Measure,
}

impl Terms {
    /// Reads a tariff.
    ///
    /// # Errors
    /// Says what is wrong with it.
    pub fn of(tariff: Tariff) -> Result<Self, String> {
        tariff.check()?;
        let day = Day::parse(&tariff.from).ok_or("`from` is not a day")?;
        let containers = tariff.containers.iter().map(|text| {
            let filter = Filter::parse(text).map_err(|error| format!("`{}`: {error}", text.escape_debug()))?;
            match filter.key {
                // Only lists prove that no container is missing.
                Key::Image | Key::Host => Err(format!(
                    "`{text}`: which containers are the customer's must be said by service, project, container or label: the ledger has lists \
                     of these"
                )),
                _ => Ok(filter),
            }
        });
        let lines = tariff
            .lines
            .iter()
            .map(|rate| priced(rate).map_err(|error| format!("line `{}`: {error}", rate.name)));
        Ok(Self {
            from: time_of(day).from,
            containers: containers.collect::<Result<_, String>>()?,
            lines: lines.collect::<Result<_, String>>()?,
            tariff,
        })
    }
}

fn priced(rate: &Rate) -> Result<Priced, String> {
    let number = |text: &str| parse(text).ok_or_else(|| format!("`{text}` is not a decimal number"));
    Ok(Priced {
        of: rate.of.as_deref().map(Filter::parse).transpose()?,
        price: number(&rate.price)?,
        measure: Measure {
            unit: rate.per,
            paused: number(&rate.paused)?,
            minimum: i64::from(rate.minimum_seconds) * SECOND,
        },
        rate: rate.clone(),
    })
}
