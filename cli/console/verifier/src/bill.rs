//! Checks a bill for `verify.html`, as `e2l verify` does.

use e2l_billing::{StatementFile, UnreadableFile};
use e2l_ledger::GenesisFile;
use e2l_ledger::proof::Anchor;
use e2l_query::{InvalidBill, verify_bill};
use serde_json::{Value, json};
use std::sync::Arc;

/// Verifies a bill against a genesis file.
///
/// If its page and data follow from its proofs, returns the bill's main facts with its
/// [`Verdict`](e2l_query::Verdict) as `verdict`. Otherwise returns a `failure`, which is `invalid` or
/// `unreadable`, and its reason, `why`.
pub fn check(html: &str, genesis: &str) -> Value {
    facts(html, genesis).unwrap_or_else(|(failure, why)| json!({ "failure": failure, "why": why }))
}

fn facts(html: &str, genesis: &str) -> Result<Value, (&'static str, String)> {
    let no_genesis = |why: String| ("unreadable", format!("the genesis cannot be used: {why}"));
    let too_new = |why: String| ("unreadable", format!("{why}: upgrade to a newer verify.html"));
    let genesis: GenesisFile =
        serde_json::from_str(genesis).map_err(|error| no_genesis(error.to_string()))?;
    let anchor = Anchor::new(&genesis).map_err(|error| no_genesis(error.to_string()))?;
    let file = StatementFile::parse(html).map_err(|error| match error {
        UnreadableFile::Version(_) => too_new(error.to_string()),
        UnreadableFile::Malformed(why) => ("invalid", format!("it is not a complete bill: {why}")),
    })?;
    let file = file.ok_or(("unreadable", "this is not a bill".to_owned()))?;
    let verified = futures::executor::block_on(verify_bill(&file, html, Arc::new(anchor), None));
    let verified = verified.map_err(|error| match error {
        InvalidBill::Unsupported(why) => too_new(why),
        error => ("invalid", error.to_string()),
    })?;
    let statement = &file.statement;
    Ok(json!({
        "verdict": verified.verdict, "name": statement.name(), "total": format!("{} {}", statement.total, statement.currency),
        "issuer": statement.issuer, "customer": statement.customer, "is_account": statement.account.is_some(),
        "period": statement.period_in_words(),
        "signed_by": verified.block.endorsed_by, "network": statement.network,
    }))
}
