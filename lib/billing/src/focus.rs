//! A statement as rows of FOCUS, the FinOps Open Cost and Usage Specification, version 1.4.

use crate::money::{Exact, exact, parse, shortened, whole};
use crate::statement::{Line, Statement};
use crate::terms::unit_name;
use billing_terms::Unit;
use serde_json::{Map, Value, json};

/// Decimals of a quantity. What is listed is this quantity times the price; `x_ExactCost` has all of it.
const DECIMALS: u8 = 12;

/// All columns, in their order. Those with `x_` are ours. `ProviderName` and `PublisherName` are for tools that read FOCUS 1.2, such as the
/// FinOps Foundation's validator.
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
    "x_Digest",
    "x_ExactCost",
    "x_ExactQuantity",
    "x_Height",
];

/// One row for each line, correction and extra. `BilledCost` is 0 unless whoever exports the rows issues the bill.
pub fn rows(statement: &Statement, is_issuer: bool) -> Vec<Value> {
    let lines = statement.lines.iter().map(|line| {
        let quantity = decimal(&shortened(&line.quantity, DECIMALS));
        let price = parse(&line.price).unwrap_or_else(nothing);
        let cost = exact(&(parse(&quantity).unwrap_or_else(nothing) * price));
        let own = [
            ("ChargeCategory", json!("Usage")),
            ("ChargeDescription", json!(line.name)),
            ("ChargePeriodStart", json!(second(&line.since))),
            ("ChargePeriodEnd", json!(second(&line.until))),
            ("ConsumedQuantity", json!(quantity)),
            ("ConsumedUnit", json!(unit(line.per))),
            ("PricingQuantity", json!(quantity)),
            ("PricingUnit", json!(unit(line.per))),
            ("ListUnitPrice", json!(decimal(&line.price))),
            ("SkuId", json!(sku(statement, line))),
            (
                "SkuPriceId",
                json!(format!("{}/{}", sku(statement, line), line.tariff_version)),
            ),
            ("InvoiceDetailId", json!(line.number.to_string())),
            ("x_ExactQuantity", json!(line.quantity)),
            ("x_ExactCost", json!(line.exact)),
        ];
        row(statement, is_issuer, (&line.amount, &cost), own.into())
    });
    let corrections = statement.corrections.iter().map(|one| {
        let what = format!("statement {}, line {}: {}", one.statement, one.line, one.name);
        let own = [
            ("ChargeCategory", json!("Usage")),
            ("ChargeClass", json!("Correction")),
            ("ChargeDescription", json!(what)),
        ];
        row(statement, is_issuer, (&one.amount, &one.amount), own.into())
    });
    let extras = statement.extras.iter().map(|extra| {
        let category = if extra.amount.starts_with('-') {
            "Credit"
        } else {
            "Adjustment"
        };
        let own = [
            ("ChargeCategory", json!(category)),
            ("ChargeFrequency", json!("One-Time")),
            ("ChargeDescription", json!(extra.text)),
        ];
        row(statement, is_issuer, (&extra.amount, &extra.amount), own.into())
    });
    lines.chain(corrections).chain(extras).collect()
}

fn row(
    statement: &Statement,
    is_issuer: bool,
    (billed, cost): (&str, &str),
    own: Vec<(&'static str, Value)>,
) -> Value {
    let period = [second(&statement.since), second(&statement.until)];
    let cost = decimal(cost);
    let common = [
        ("ChargeFrequency", json!("Usage-Based")),
        ("ProviderName", json!(statement.issuer)),
        ("PublisherName", json!(statement.issuer)),
        ("ServiceSubcategory", json!("Containers")),
        ("BilledCost", json!(decimal(if is_issuer { billed } else { "0" }))),
        ("BillingAccountId", json!(statement.customer)),
        ("BillingAccountName", json!(statement.customer)),
        ("BillingCurrency", json!(statement.currency)),
        ("BillingPeriodStart", json!(period[0])),
        ("BillingPeriodEnd", json!(period[1])),
        ("ChargePeriodStart", json!(period[0])),
        ("ChargePeriodEnd", json!(period[1])),
        ("ContractedCost", json!(cost)),
        ("EffectiveCost", json!(cost)),
        ("ListCost", json!(cost)),
        ("HostProviderName", json!(statement.issuer)),
        ("InvoiceIssuerName", json!(statement.issuer)),
        ("ServiceProviderName", json!(statement.issuer)),
        ("ServiceCategory", json!("Compute")),
        ("ServiceName", json!("Containers")),
        (
            "InvoiceId",
            json!(format!(
                "{}/{}/{}",
                statement.issuer, statement.tariff, statement.number
            )),
        ),
        ("x_Digest", json!(statement.digest())),
        ("x_Height", json!(statement.height)),
    ];
    let fields = common.into_iter().chain(own);
    Value::Object(Map::from_iter(
        fields.map(|(name, value)| (name.to_owned(), value)),
    ))
}

/// A number with a decimal point. Tools that guess the types of a CSV's columns would take `5` for an integer.
fn decimal(number: &str) -> String {
    match number.contains('.') {
        true => number.to_owned(),
        false => format!("{number}.0"),
    }
}

fn nothing() -> Exact {
    whole(0)
}

fn sku(statement: &Statement, line: &Line) -> String {
    format!("{}/{}/{}", statement.issuer, statement.tariff, line.name)
}

/// A moment without its fraction: FOCUS counts in whole seconds.
fn second(moment: &str) -> String {
    let whole = moment.split('.').next().unwrap_or(moment);
    format!("{}Z", whole.trim_end_matches('Z'))
}

/// FOCUS has the plural, each word with a capital letter.
fn unit(unit: Unit) -> String {
    let words = unit_name(unit).split('-').map(|word| {
        let (first, rest) = word.split_at(1);
        first.to_uppercase() + rest
    });
    words.collect::<Vec<_>>().join("-") + "s"
}
