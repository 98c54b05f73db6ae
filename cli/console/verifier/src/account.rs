//! Checks what the portal shows to an account's customer.

use e2l_ledger::GenesisFile;
use e2l_ledger::proof::Anchor;
use e2l_query::AccountQuestion;
use serde_json::{Value, json};
use std::error::Error;
use std::sync::Arc;

/// Returns the `answer` that follows from the proofs, with their `height`, `network`, the `logs` that the page has now
/// `seen`, and the name of one that has `changed`. Otherwise returns why that has `failed`.
pub fn check(question: &str, proofs: &str, genesis: &str, seen: &str) -> Value {
    answer(question, proofs, genesis, seen).unwrap_or_else(|why| json!({ "failed": why.to_string() }))
}

fn answer(question: &str, proofs: &str, genesis: &str, seen: &str) -> Result<Value, Box<dyn Error>> {
    let anchor = Anchor::new(&serde_json::from_str::<GenesisFile>(genesis)?)?;
    let (network, question) = (
        *anchor.network(),
        serde_json::from_str::<AccountQuestion>(question)?,
    );
    let (answer, height, answers) = futures::executor::block_on(question.verify(proofs, Arc::new(anchor)))?;
    let seen = serde_json::from_str(seen)?;
    let changed = answers.changed_log(&seen);
    Ok(
        json!({ "answer": answer, "height": height, "network": network, "logs": answers.seen(seen), "changed": changed }),
    )
}
