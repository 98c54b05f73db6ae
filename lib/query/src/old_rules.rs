//! Finds where a fault of the billing rules of version 1 touches a statement (docs/spec/billing.md, "Rules 1").

use crate::verdict::{ReasonKind, Verdict};
use e2l_billing::{Exact, Line, Pricing, Statement, parse_exact};
use std::collections::BTreeMap;

/// Adds a reason that lists the differences between `statement`, which `pricing` yields, and the one that the newest
/// rules give. It is waived unless those rules give a lower total.
pub(crate) fn add_faults(verdict: &mut Verdict, pricing: &Pricing<'_>, statement: &Statement) {
    let Some(newest) = pricing.by_newest_rules() else {
        return;
    };
    let (right, currency) = (newest.statement(), &statement.currency);
    let mut faults = faults(statement, &right);
    faults.extend(newest.unconfirmed(&right, None).map(|runs| {
        format!(
            "it leaves out up to {} {currency} for runs that were not confirmed up to its end",
            runs.amount
        )
    }));
    let (total, right_total) = (parse_exact(&statement.total), parse_exact(&right.total));
    let other_total = format!(
        "today's rules give {} {currency}, not {}",
        right.total, statement.total
    );
    faults.splice(..0, (total != right_total).then_some(other_total));
    let text = format!("it has the OLD RULES of release 0.1.0: {}", faults.join("; "));
    verdict.add(ReasonKind::OldRules, (!faults.is_empty()).then_some(text));
    verdict.waive(|kind| kind == ReasonKind::OldRules && right_total >= total);
}

/// Describes how a statement differs from the `right` one.
fn faults(statement: &Statement, right: &Statement) -> Vec<String> {
    let mut lines = BTreeMap::<_, Vec<_>>::new();
    for (line, right) in statement.lines.iter().zip(&right.lines) {
        if let Some(fault) = fault(line, right) {
            lines.entry(fault).or_default().push(line.number.to_string());
        }
    }
    let mut faults = Vec::from_iter(lines.into_iter().map(|(fault, numbers)| {
        let noun = if numbers.len() == 1 { "line" } else { "lines" };
        format!("{fault} ({noun} {})", numbers.join(", "))
    }));
    let rates = |of: &Statement| Vec::from_iter(of.taxes.iter().map(ToString::to_string));
    if rates(statement) != rates(right) {
        faults.push("the last version's taxes are taken of all amounts".to_owned());
    }
    if let Some((invoice, right)) = statement.invoice.as_ref().zip(right.invoice.as_ref()) {
        for (role, named, right) in [
            ("buyer", &invoice.buyer, &right.buyer),
            ("seller", &invoice.seller, &right.seller),
        ] {
            if named.name != right.name {
                faults.push(format!("the {role} in its period was {}", right.name));
            }
        }
    }
    let rows = statement.rows();
    if Some(
        rows.iter()
            .filter_map(|row| parse_exact(&row.amount))
            .sum::<Exact>(),
    ) != parse_exact(&statement.net)
    {
        faults.push("its rows do not add up to its total".to_owned());
    }
    faults
}

/// Describes how a line differs from the `right` one.
fn fault(line: &Line, right: &Line) -> Option<&'static str> {
    let faults = [
        (
            right.above_hosts.is_some(),
            "containers count as more than their host",
        ),
        (
            line.quantity != right.quantity,
            "a name selects time under another name",
        ),
        (
            line.exact != right.exact,
            "free units or tiers count other usage than was billed",
        ),
        (line.amount != right.amount, "one price is rounded twice"),
        (right.unknown_limit.is_some(), "unknown limits count as nothing"),
    ];
    faults
        .into_iter()
        .find_map(|(applies, text)| applies.then_some(text))
}
