//! A statement in words. The terminal, the printed page and the console all show these rows and notes.

use crate::money::{parse, shortened, whole};
use crate::statement::{Line, Statement};
use crate::terms::unit_name;
use billing_terms::Calendar;
use e2l_reader::{Why, nano_of};
use serde::Serialize;

/// Decimals of a quantity that people see.
const DECIMALS: u8 = 6;
/// Late runs, and contradictions, that are named. `-o json` has all.
const NAMED: usize = 5;

/// One row of a statement's table. A cell that does not apply is empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Row {
    /// The number by which it can be disputed; `None` for a tier or a sum.
    pub number: Option<u32>,
    /// What it is for.
    pub text: String,
    /// How many units, rounded to six decimals.
    pub quantity: String,
    /// The unit.
    pub per: &'static str,
    /// Price of one unit.
    pub price: String,
    /// The amount charged, as a decimal.
    pub amount: String,
}

/// A sentence below a statement's table.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Note {
    /// Whether the customer should look at it before paying.
    pub is_warning: bool,
    /// The sentence.
    pub text: String,
}

impl Statement {
    /// Its period in the tariff's time zone.
    pub fn period_in_words(&self) -> String {
        format!(
            "{} to {} {}",
            self.local(&self.since),
            self.local(&self.until),
            self.zone()
        )
    }

    fn zone(&self) -> &str {
        self.time_zone.as_ref().map_or("UTC", |(name, _)| name)
    }

    /// An RFC 3339 moment in the tariff's time zone.
    fn local(&self, moment: &str) -> String {
        let calendar = Calendar::of(self.time_zone.as_ref().map(|(_, rule)| rule.as_str())).ok();
        calendar
            .zip(nano_of(moment))
            .map_or_else(|| moment.to_owned(), |(calendar, nano)| calendar.show(nano))
    }

    /// Its lines, corrections, extras and taxes, without the total.
    pub fn rows(&self) -> Vec<Row> {
        let mut rows = Vec::from_iter(self.lines.iter().flat_map(|line| self.rows_of(line)));
        let mut numbers = (1..).skip(self.lines.len());
        let row = |number, text: String, amount: &str| Row {
            number,
            text,
            amount: amount.to_owned(),
            ..Row::default()
        };
        for one in &self.corrections {
            let text = format!(
                "Correction of statement {}, line {}: {}",
                one.statement, one.line, one.name
            );
            rows.push(row(numbers.next(), text, &one.amount));
        }
        for extra in &self.extras {
            rows.push(row(
                numbers.next(),
                format!("(not from the ledger) {}", extra.text),
                &extra.amount,
            ));
        }
        rows.extend((!self.taxes.is_empty()).then(|| row(None, "Net".to_owned(), &self.net)));
        for tax in &self.taxes {
            rows.push(row(
                numbers.next(),
                format!("{}, {}%", tax.name, tax.percent),
                &tax.amount,
            ));
        }
        rows
    }

    fn rows_of(&self, line: &Line) -> Vec<Row> {
        let mut text = line.name.clone();
        if self
            .lines
            .iter()
            .any(|other| other.tariff_version != line.tariff_version)
        {
            text += &format!(", from {:.10}", self.local(&line.since));
        }
        let whole_line = Row {
            number: Some(line.number),
            text,
            quantity: shortened(&line.quantity, DECIMALS),
            per: unit_name(line.per),
            price: if line.tiers.is_empty() {
                line.price.clone()
            } else {
                String::new()
            },
            amount: line.amount.clone(),
        };
        let tiers = line.tiers.iter().map(|tier| Row {
            text: match (tier.above.as_str(), tier.price.as_str()) {
                ("0", "0") => "- free".to_owned(),
                ("0", _) => "- first tier".to_owned(),
                (above, _) => format!("- above {above}"),
            },
            quantity: shortened(&tier.quantity, DECIMALS),
            price: tier.price.clone(),
            ..Row::default()
        });
        std::iter::once(whole_line).chain(tiers).collect()
    }

    /// What a reader should know besides the table, the warnings first.
    pub fn notes(&self) -> Vec<Note> {
        let note = |is_warning| move |text| Note { is_warning, text };
        let warnings = self.warnings().into_iter().map(note(true));
        warnings
            .chain(self.remarks().into_iter().map(note(false)))
            .collect()
    }

    fn warnings(&self) -> Vec<String> {
        let contradictions = self.contradictions.iter().map(|one| {
            format!(
                "CONTRADICTED: the witness {} has recorded {} s of {} otherwise",
                one.witness,
                shortened(&one.seconds, 3),
                one.name
            )
        });
        let mut warnings = first_few(contradictions, "contradictions");
        if parse(&self.uncertain).is_some_and(|amount| amount != whole(0)) {
            warnings.push(format!(
                "{} {} of the net sum are for usage that the record does not prove",
                self.uncertain, self.currency
            ));
        }
        for line in self.lines.iter().filter(|line| line.changed_limits > 0) {
            let (number, plural) = (line.number, if line.changed_limits == 1 { "" } else { "s" });
            warnings.push(format!(
                "line {number}: the limit of {} container{plural} has changed; the line's runs show how",
                line.changed_limits
            ));
        }
        warnings
    }

    fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        for line in self.lines.iter().filter(|line| line.lowest != line.highest) {
            let end = if line.amount == line.lowest {
                "lowest"
            } else {
                "highest"
            };
            remarks.push(format!(
                "line {} bills the {end} of {} to {}: {}",
                line.number,
                line.lowest,
                line.highest,
                line.reasons.join("; ")
            ));
        }
        if self
            .lines
            .iter()
            .any(|line| line.reasons.contains(&Why::Unconfirmed.code()))
        {
            remarks.push(
                "A later statement corrects runs that are confirmed in time. `e2l collectors` shows the trouble.".to_owned(),
            );
        }
        for one in &self.corrections {
            remarks.push(format!(
                "line {} of statement {} was billed at {}, and now comes to {}",
                one.line, one.statement, one.before, one.now
            ));
        }
        let late = self.late.iter().map(|run| {
            format!(
                "not billed, because it was recorded too late: {} from {} to {}",
                run.name,
                self.local(&run.since),
                self.local(&run.until)
            )
        });
        remarks.extend(first_few(late, "late runs"));
        remarks.extend(
            self.excluded
                .iter()
                .map(|one| format!("Both sides have excluded the events of {one}.")),
        );
        remarks.push(self.events_in_words());
        for reporting in &self.reporting {
            let state = reporting
                .until
                .as_ref()
                .map_or("sent no heartbeat yet".to_owned(), |until| {
                    format!("reported up to {} {}", self.local(until), self.zone())
                });
            let awaited = if reporting.is_awaited {
                ", which is before the end"
            } else {
                ""
            };
            remarks.push(format!("{} has {state}{awaited}", reporting.collector));
        }
        remarks
    }
}

/// The first sentences, and how many of `what` follow.
fn first_few(sentences: impl ExactSizeIterator<Item = String>, what: &str) -> Vec<String> {
    let more = sentences.len().saturating_sub(NAMED);
    let rest = (more > 0).then(|| format!("and {more} more {what}: the statement's JSON has all"));
    sentences.take(NAMED).chain(rest).collect()
}
