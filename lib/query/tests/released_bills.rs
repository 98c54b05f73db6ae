//! Every bill that release 0.1.0 has written still follows from its proofs, to the byte of its page.

use crate::kept;
use e2l_query::ReasonKind;
use serde::Deserialize;
use serde_json::json;
use std::collections::BTreeMap;

#[derive(Deserialize)]
struct Expected {
    total: String,
    /// The codes of the verdict's reasons that are not waived.
    #[serde(default)]
    reasons: Vec<String>,
    /// A part of the text of the reason `old-rules`, if the verdict has it.
    old_rules: Option<String>,
}

#[test]
fn released_bills_verify_with_their_totals_and_verdicts() {
    let all: BTreeMap<String, Expected> = toml::from_str(&kept::read("bills/expected.toml")).unwrap();
    assert!(all.len() >= 30);
    let mut wrong = Vec::new();
    for (path, expected) in all {
        let (text, (network, _)) = (
            kept::read(&format!("bills/{path}")),
            path.split_once('/').unwrap(),
        );
        let found = kept::verify(&text, &format!("bills/{network}")).map(|bill| {
            let mut codes = Vec::from_iter(bill.verdict.objections().map(|reason| reason.code));
            codes.dedup();
            let old = bill
                .verdict
                .reasons
                .iter()
                .find(|reason| reason.code == ReasonKind::OldRules);
            let old = old.map(|old| {
                expected
                    .old_rules
                    .as_ref()
                    .filter(|part| old.text.contains(*part))
                    .unwrap_or(&old.text)
            });
            json!([kept::parse(&text).statement.total, codes, old])
        });
        if found.as_ref().ok() != Some(&json!([expected.total, expected.reasons, expected.old_rules])) {
            wrong.push(format!(
                "{path}: {}",
                found.map_or_else(|error| error.to_string(), |found| found.to_string())
            ));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
