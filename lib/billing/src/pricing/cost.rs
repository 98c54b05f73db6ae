//! Computes the cost of usage, whether or not it is billed yet. All amounts exclude taxes, corrections, and
//! the credits and fees that the issuer adds by hand.

use super::allocation::{allocate, largest};
use super::book::{priced, scopes};
use super::evidence::Recordings;
use super::lines::amounts::amounts;
use super::lines::run_parts::{RunPart, parts_of};
use crate::money::{Exact, fixed, round};
use crate::statement::{CostGroup, ServiceAmount};
use billing_terms::{Rate, Rounding};
use e2l_usage::Interval;
use std::collections::BTreeMap;

/// The number of decimals in the cost of one chart interval, such as a day. That cost may be far below one
/// cent.
const STEP_DECIMALS: u8 = 9;

/// The cost of a period under one tariff, in its currency.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cost {
    /// The sum of the lines that a statement for the period would have, as a decimal number.
    pub total: String,
    /// The total divided among services, as in a statement.
    pub services: Vec<ServiceAmount>,
    /// The cost of each chart interval, such as a day, by service.
    pub steps: Vec<BTreeMap<CostGroup, Exact>>,
}

/// The cost of one container under one line of a tariff.
#[derive(Debug, Clone)]
pub struct ContainerCost {
    /// The tariff line.
    pub rate: Rate,
    /// The container's runs that the line bills; not empty.
    pub runs: Vec<RunPart>,
    /// The quantity of the container's runs, in the line's unit.
    pub quantity: Exact,
    /// Quantity times the line's price, ignoring free units and tiers, and rounded like a statement's line.
    pub amount: Exact,
}

impl Recordings {
    /// Computes the cost of a period, and of a chart's consecutive intervals, such as days. `bounds` has the
    /// start of each interval and the end of the last one, ascending, in nanoseconds since the Unix epoch.
    pub fn cost(&self, period: Interval, bounds: &[i64]) -> Cost {
        let (book, decimals) = (self.book(), self.decimals());
        let steps = bounds.iter().zip(bounds.iter().skip(1)).map(|(from, to)| {
            let scopes = scopes(&self.versions, Interval::new(*from, *to));
            let lines = amounts(&scopes, &book).into_iter();
            let lines = lines.map(|line| round(&line.exact, STEP_DECIMALS, Rounding::HalfUp));
            allocate(&scopes, &book, lines, STEP_DECIMALS)
        });
        let scopes = scopes(&self.versions, period);
        let lines = Vec::from_iter(amounts(&scopes, &book).into_iter().map(|line| line.amount));
        Cost {
            total: fixed(&lines.iter().sum(), decimals),
            services: largest(allocate(&scopes, &book, lines.into_iter(), decimals), decimals),
            steps: steps.collect(),
        }
    }

    /// Computes the cost so far of the container with this full id, for each line of each tariff version that
    /// bills the container.
    pub fn cost_of_container(&self, id: &str) -> Vec<ContainerCost> {
        let book = self.book();
        let scopes = scopes(&self.versions, Interval::new(0, i64::MAX));
        let lines = priced(&scopes).filter_map(|(scope, line)| {
            let mut runs = parts_of(scope, line, &book);
            // The filter also matches containers whose name equals this id.
            runs.retain(|run| run.container == id);
            let quantity: Exact = runs.iter().map(|run| &run.exact).sum();
            (!runs.is_empty()).then(|| ContainerCost {
                rate: line.rate.clone(),
                amount: scope.rounded(&(&quantity * &line.price)),
                quantity,
                runs,
            })
        });
        lines.collect()
    }
}
