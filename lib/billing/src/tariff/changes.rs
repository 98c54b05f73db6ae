//! Lists what changes from one version of a tariff to the next.

use billing_terms::Tariff;
use serde::Serialize;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// A field whose value differs between two versions.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Change {
    /// The field as a tariff file names it, such as `witnesses` or ``line `CPU`: price``.
    pub field: String,
    /// The old value; `None` if the field is new.
    pub before: Option<String>,
    /// The new value; `None` if the field is dropped.
    pub after: Option<String>,
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let field = &self.field;
        match (&self.before, &self.after) {
            (Some(before), Some(after)) => write!(f, "{field} changes from {before} to {after}"),
            (Some(before), None) => write!(f, "{field} is DROPPED; it was {before}"),
            (None, after) => write!(f, "{field} is new: {}", after.as_deref().unwrap_or_default()),
        }?;
        // A statement has the invoice details of the newest agreed version, but the parties of its period.
        let is_of_period = field.starts_with("invoice: buyer")
            || field == "invoice: seller: name"
            || field == "invoice: seller: tax_number" && self.before.is_some() && self.after.is_some();
        match field.starts_with("invoice") && !is_of_period {
            true => f.write_str(" (AT ONCE, from the next statement on)"),
            false => Ok(()),
        }
    }
}

/// Compares every field of two versions, except `version` and `from`, which always differ. Lines are matched
/// by name.
pub fn changes(before: &Tariff, after: &Tariff) -> Vec<Change> {
    let mut found = Vec::new();
    compare("", &fields(before), &fields(after), &mut found);
    found
}

/// Returns a version's fields, with each line as a field of its own. Taking them from the JSON covers every
/// field that a tariff has.
fn fields(tariff: &Tariff) -> Value {
    let mut fields = serde_json::to_value(tariff).unwrap_or_default();
    let Some(object) = fields.as_object_mut() else {
        return fields;
    };
    object.retain(|name, _| !["version", "from", "lines"].contains(&name.as_str()));
    let mut counts = BTreeMap::new();
    for line in &tariff.lines {
        let name = match counts
            .entry(&line.name)
            .and_modify(|count| *count += 1)
            .or_insert(1)
        {
            1 => format!("line `{}`", line.name),
            count => format!("line `{}` ({count})", line.name),
        };
        object.insert(name, serde_json::to_value(line).unwrap_or_default());
    }
    fields
}

fn compare(field: &str, before: &Value, after: &Value, found: &mut Vec<Change>) {
    if let (Value::Object(old), Value::Object(new)) = (before, after) {
        for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
            let inner = if field.is_empty() {
                name.clone()
            } else {
                format!("{field}: {name}")
            };
            compare(&inner, &before[name], &after[name], found);
        }
    } else if before != after {
        let text = |value: &Value| (!value.is_null()).then(|| in_words(value));
        found.push(Change {
            field: field.to_owned(),
            before: text(before),
            after: text(after),
        });
    }
}

/// Writes a value as a tariff file would.
fn in_words(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", Vec::from_iter(items.iter().map(in_words)).join(", ")),
        Value::Object(fields) => {
            let fields = fields
                .iter()
                .map(|(name, value)| format!("{name} = {}", in_words(value)));
            format!("{{ {} }}", Vec::from_iter(fields).join(", "))
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn changes_name_dropped_new_and_changed_fields() {
        let line = |name: &str, price: &str| json!({ "name": name, "per": "hour", "price": price });
        let before: Tariff = serde_json::from_value(json!({
            "name": "shop", "version": 1, "customer": "user", "currency": "EUR", "from": "2026-12-01",
            "recorded_by": "provider", "containers": ["project=shop"], "witnesses": ["user"],
            "lines": [line("Run", "1"), line("Run", "2")],
        }))
        .unwrap();
        let mut after = Tariff {
            version: 2,
            from: "2027-01-01".to_owned(),
            ..before.clone()
        };
        assert_eq!(changes(&before, &after), []);

        after.witnesses.clear();
        let party = json!({ "name": "A", "address": [] });
        after.invoice =
            serde_json::from_value(json!({ "due_days": 1, "seller": party, "buyer": party })).unwrap();
        after.lines[0].free = Some("5".to_owned());
        after.lines[1].price = "3".to_owned();
        assert_eq!(
            Vec::from_iter(changes(&before, &after).iter().map(Change::to_string)),
            [
                r#"invoice is new: { buyer = { address = [], name = "A" }, due_days = 1, seller = { address = [], name = "A" } } (AT ONCE, from the next statement on)"#,
                r#"line `Run`: free is new: "5""#,
                r#"line `Run` (2): price changes from "2" to "3""#,
                r#"witnesses is DROPPED; it was ["user"]"#,
            ]
        );
    }
}
