//! A statement as rows of FOCUS, the FinOps Open Cost and Usage Specification, version 1.4.

use super::{Line, Statement};
use crate::money::{Exact, exact, number, shortened, whole};
use crate::tariff::units::unit_name;
use billing_terms::{Basis, Unit};
use serde_json::{Map, Value, json};

/// The number of decimals that a quantity is rounded to. The column `ListCost` is this rounded quantity times
/// the price, while `x_Amount` has the statement's own amount.
const DECIMALS: u8 = 12;

/// The names of all columns, in order. Those that begin with `x_` are custom columns. `ProviderName` and
/// `PublisherName` are for tools that read FOCUS 1.2, such as the FinOps Foundation's validator.
pub const COLUMNS: [&str; 36] = [
    "BilledCost",
    "BillingAccountId",
    "BillingAccountName",
    "BillingCurrency",
    "BillingPeriodEnd",
    "BillingPeriodStart",
    "ChargeCategory",
    "ChargeClass",
    "ChargeDescription",
    "ChargeFrequency",
    "ChargePeriodEnd",
    "ChargePeriodStart",
    "ConsumedQuantity",
    "ConsumedUnit",
    "ContractedCost",
    "EffectiveCost",
    "HostProviderName",
    "InvoiceDetailId",
    "InvoiceId",
    "InvoiceIssuerName",
    "ListCost",
    "ListUnitPrice",
    "PricingQuantity",
    "PricingUnit",
    "ProviderName",
    "PublisherName",
    "ServiceCategory",
    "ServiceName",
    "ServiceProviderName",
    "ServiceSubcategory",
    "SkuId",
    "SkuPriceId",
    "x_Amount",
    "x_Digest",
    "x_Height",
    "x_Status",
];

/// The state of an exported statement. All rows that were ever exported for a period add up to what is owed
/// for it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// Not issued yet: the rows have costs and quantities of 0, and no invoice id.
    Draft,
    /// Issued: the rows have the statement's amounts.
    Issued,
    /// Cancelled: the rows are corrections that reverse those of the issued statement.
    Cancelled,
}

/// Writes the FOCUS rows of one statement.
struct Writer<'a> {
    statement: &'a Statement,
    status: Status,
    is_issuer: bool,
}

/// Converts a statement to FOCUS rows: one for each line or tier, correction, extra and tax. `is_issuer` says
/// whether the exporting actor is the statement's issuer. If not, `BilledCost` is 0.
pub fn rows(statement: &Statement, status: Status, is_issuer: bool) -> Vec<Value> {
    let writer = Writer {
        statement,
        status,
        is_issuer,
    };
    let mut rows = Vec::from_iter(statement.lines.iter().flat_map(|line| writer.line(line)));
    let mut other = |category: &str, text: &str, amount: &str, own: (&'static str, &str)| {
        let own = [("ChargeCategory", category), ("ChargeDescription", text), own];
        rows.push(writer.row(
            (&number(amount), &number(amount)),
            own.map(|(name, text)| (name, json!(text))).into(),
        ));
    };
    for one in &statement.corrections {
        let what = format!("statement {}, line {}: {}", one.statement, one.line, one.name);
        other("Usage", &what, &one.amount, ("ChargeClass", "Correction"));
    }
    for extra in &statement.extras {
        let category = if extra.amount.starts_with('-') {
            "Credit"
        } else {
            "Adjustment"
        };
        other(
            category,
            &extra.text,
            &extra.amount,
            ("ChargeFrequency", "One-Time"),
        );
    }
    for tax in &statement.taxes {
        // One tax can have several rates in a period.
        let text = tax
            .of
            .as_ref()
            .map_or_else(|| tax.name.clone(), |_| tax.to_string());
        other("Tax", &text, &tax.amount, ("ChargeFrequency", "Usage-Based"));
    }
    rows
}

impl Writer<'_> {
    /// Returns a line's rows, one for each tier. The last row absorbs the line's rounding.
    fn line(&self, line: &Line) -> Vec<Value> {
        let mut tiers = Vec::from_iter(line.tiers.iter().map(|tier| (&tier.quantity, &tier.price)));
        tiers.extend(tiers.is_empty().then_some((&line.quantity, &line.price)));
        let (count, mut left) = (tiers.len(), number(&line.amount));
        let rows = tiers.into_iter().zip(1..).map(|((quantity, price), place)| {
            let quantity = number(&shortened(quantity, DECIMALS));
            let cost = &quantity * number(price);
            let billed = if place == count {
                left.clone()
            } else {
                cost.clone()
            };
            left -= &billed;
            let sku = sku(self.statement, line);
            let mut own = vec![
                ("ChargeDescription", json!(line.name)),
                ("ChargePeriodStart", json!(second(&line.since))),
                ("ChargePeriodEnd", json!(second(&line.until))),
                ("PricingQuantity", self.signed(&quantity)),
                ("PricingUnit", json!(unit(line.per))),
                ("ListUnitPrice", json!(decimal(price))),
                (
                    "SkuPriceId",
                    json!(format!("{sku}/{}/{price}", line.tariff_version)),
                ),
                ("SkuId", json!(sku)),
                ("InvoiceDetailId", json!(line.number.to_string())),
            ];
            own.extend(match line.per {
                Unit::Month => vec![
                    ("ChargeCategory", json!("Purchase")),
                    ("ChargeFrequency", json!("Recurring")),
                ],
                per => vec![
                    ("ChargeCategory", json!("Usage")),
                    ("ConsumedQuantity", self.signed(&quantity)),
                    ("ConsumedUnit", json!(unit(per))),
                ],
            });
            self.row((&billed, &cost), own)
        });
        rows.collect()
    }

    /// Formats a cost or quantity: 0 for a draft, and negated for a cancelled statement.
    fn signed(&self, number: &Exact) -> Value {
        let factor = match self.status {
            Status::Draft => 0,
            Status::Issued => 1,
            Status::Cancelled => -1,
        };
        json!(decimal(&exact(&(number * whole(factor)))))
    }

    fn row(&self, (billed, cost): (&Exact, &Exact), own: Vec<(&'static str, Value)>) -> Value {
        let statement = self.statement;
        let invoice = format!("{}/{}/{}", statement.issuer, statement.tariff, statement.number);
        let (status, invoice, class) = match self.status {
            Status::Draft => ("draft", None, None),
            Status::Issued => ("issued", Some(invoice), None),
            Status::Cancelled => ("cancelled", Some(invoice), Some("Correction")),
        };
        let period = [second(&statement.since), second(&statement.until)];
        let common = [
            ("ChargeClass", json!(class)),
            ("ChargeFrequency", json!("Usage-Based")),
            ("ProviderName", json!(statement.issuer)),
            ("PublisherName", json!(statement.issuer)),
            ("ServiceSubcategory", json!("Containers")),
            (
                "BilledCost",
                self.signed(&(billed * whole(u8::from(self.is_issuer)))),
            ),
            ("BillingAccountId", json!(statement.customer)),
            ("BillingAccountName", json!(statement.customer)),
            ("BillingCurrency", json!(statement.currency)),
            ("BillingPeriodStart", json!(period[0])),
            ("BillingPeriodEnd", json!(period[1])),
            ("ChargePeriodStart", json!(period[0])),
            ("ChargePeriodEnd", json!(period[1])),
            ("ContractedCost", self.signed(cost)),
            ("EffectiveCost", self.signed(cost)),
            ("ListCost", self.signed(cost)),
            ("HostProviderName", json!(statement.issuer)),
            ("InvoiceIssuerName", json!(statement.issuer)),
            ("ServiceProviderName", json!(statement.issuer)),
            ("ServiceCategory", json!("Compute")),
            ("ServiceName", json!("Containers")),
            ("InvoiceId", json!(invoice)),
            ("x_Amount", json!(decimal(&exact(billed)))),
            ("x_Digest", json!(statement.digest())),
            ("x_Height", json!(statement.height)),
            ("x_Status", json!(status)),
        ];
        Value::Object(Map::from_iter(
            common
                .into_iter()
                .chain(own)
                .map(|(name, value)| (name.to_owned(), value)),
        ))
    }
}

/// Appends `.0` to a whole number. Tools that guess the types of CSV columns would take `5` for an integer.
fn decimal(number: &str) -> String {
    match number.contains('.') {
        true => number.to_owned(),
        false => format!("{number}.0"),
    }
}

fn sku(statement: &Statement, line: &Line) -> String {
    format!("{}/{}/{}", statement.issuer, statement.tariff, line.name)
}

/// Drops the fraction of a second from an RFC 3339 time, because FOCUS uses whole seconds.
fn second(moment: &str) -> String {
    let whole = moment.split('.').next().unwrap_or(moment);
    format!("{}Z", whole.trim_end_matches('Z'))
}

/// Returns a unit's name as FOCUS spells it: in the plural and capitalised, such as `CPU-Hours`.
fn unit(unit: Unit) -> String {
    let name = unit_name(unit, Basis::Limits);
    let words = name.split('-').map(|word| {
        let (first, rest) = word.split_at(1);
        first.to_uppercase() + rest
    });
    words.collect::<Vec<_>>().join("-") + "s"
}
