//! A statement's notes about missing and unknown limits, and about the hosts' sizes.

use super::text::{DECIMALS, grouped, numbers_of};
use super::{Line, NamedContainers};
use crate::money::shortened;
use crate::tariff::units::{UnitDefinition, unit_name};
use billing_terms::WHOLE_HOST;
use std::fmt;

/// The containers' names, such as `db, web and 3 more`.
impl fmt::Display for NamedContainers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.names.join(", "))?;
        match self.count.saturating_sub(self.names.len() as u64) {
            0 => Ok(()),
            more => write!(f, " and {more} more"),
        }
    }
}

/// Names the containers that lack a limit, and those whose limit is unknown.
pub fn warnings(lines: &[Line]) -> Vec<String> {
    let without = lines.iter().filter(|line| line.without_limit.is_some());
    let without = grouped(without, |line| (&line.without_limit, counts_as(line)));
    let without = without.iter().filter_map(|lines| {
        let (numbers, first) = (numbers_of(lines), lines.first()?);
        let (amount, names) = (counts_as(first), first.without_limit.as_ref()?);
        Some(format!(
            "{numbers}: a container without a limit counts as {amount}: {names}."
        ))
    });
    let unknown = lines.iter().filter(|line| line.unknown_limit.is_some());
    let unknown = grouped(unknown, |line| &line.unknown_limit);
    let unknown = unknown.iter().filter_map(|lines| {
        let (numbers, names) = (numbers_of(lines), lines.first()?.unknown_limit.as_ref()?);
        Some(format!(
            "{numbers}: nothing is billed for the time in which the limits are unknown: {names}."
        ))
    });
    without.chain(unknown).collect()
}

/// Says how much of each line exceeds what the hosts have.
pub fn remarks(lines: &[Line]) -> Vec<String> {
    let each = lines.iter().filter_map(|line| {
        Some(format!(
            "Line {}: containers together count as their host at most, so {} {}s are not billed.",
            line.number,
            shortened(line.above_hosts.as_ref()?, DECIMALS),
            unit_name(line.per, line.basis)
        ))
    });
    each.collect()
}

fn counts_as(line: &Line) -> String {
    match line.default_limit.as_deref() {
        None | Some(WHOLE_HOST) => "its whole host".to_owned(),
        Some(limit) => format!(
            "{limit} {}",
            UnitDefinition::of(line.per, line.basis).amount_name()
        ),
    }
}
