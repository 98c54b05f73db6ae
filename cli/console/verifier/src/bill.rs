//! Checks a bill for `verify.html`, as `e2l verify` does.

use e2l_billing::{InvalidStatement, StatementFile, Verified};
use e2l_ledger::GenesisFile;
use e2l_ledger::proof::Anchor;
use serde_json::{Value, json};
use std::sync::Arc;

/// Verifies a bill against a genesis file. Returns an object with a `verdict` and its reason, `why`.
///
/// The verdicts `valid` and `qualified` (valid, but with reservations) come with the bill's main facts. The
/// other verdicts are `invalid`, `unproven` and `unreadable`.
pub fn check(html: &str, genesis: &str) -> Value {
    facts(html, genesis).unwrap_or_else(|(verdict, why)| json!({ "verdict": verdict, "why": why }))
}

fn facts(html: &str, genesis: &str) -> Result<Value, (&'static str, String)> {
    let no_genesis = |why: String| ("unreadable", format!("the genesis cannot be used: {why}"));
    let genesis: GenesisFile =
        serde_json::from_str(genesis).map_err(|error| no_genesis(error.to_string()))?;
    let anchor = Anchor::new(&genesis).map_err(|error| no_genesis(error.to_string()))?;
    let file = StatementFile::from_html(html).ok_or(("invalid", "it carries no proofs".to_owned()))?;
    let file = file.map_err(|error| ("invalid", format!("its proofs cannot be read: {error}")))?;
    let verified = futures::executor::block_on(file.verify_html(html, Arc::new(anchor))).map_err(
        |error| match error {
            InvalidStatement::Version(_) => ("unreadable", format!("{error}: use a newer verify.html")),
            _ => ("invalid", error.to_string()),
        },
    )?;
    let statement = &file.statement;
    if verified.rests_on_issuer() {
        let why = format!(
            "only {}, who has issued it, has signed its ledger. One actor can make up such a ledger",
            statement.issuer
        );
        return Err(("unproven", why));
    }
    let (verdict, why) = match verified.reservations(statement).join("; and ") {
        none if none.is_empty() => ("valid", Verified::VALID.to_owned()),
        reservations => ("qualified", reservations),
    };
    Ok(json!({
        "verdict": verdict, "name": statement.name(), "total": format!("{} {}", statement.total, statement.currency),
        "issuer": statement.issuer, "customer": statement.customer, "period": statement.period_in_words(),
        "why": why, "signed_by": verified.signed_by, "network": statement.network,
    }))
}
