//! Checks what the portal shows to an account's customer.

use e2l_ledger::GenesisFile;
use e2l_ledger::proof::Anchor;
use e2l_query::AccountQuestion;
use serde_json::{Value, json};
use std::error::Error;
use std::sync::Arc;

/// Returns the `answer` that follows from the proofs, with their `height` and `network`. Otherwise returns why that has
/// `failed`.
pub fn check(question: &str, proofs: &str, genesis: &str) -> Value {
    answer(question, proofs, genesis).unwrap_or_else(|why| json!({ "failed": why.to_string() }))
}

fn answer(question: &str, proofs: &str, genesis: &str) -> Result<Value, Box<dyn Error>> {
    let anchor = Anchor::new(&serde_json::from_str::<GenesisFile>(genesis)?)?;
    let (network, question) = (
        *anchor.network(),
        serde_json::from_str::<AccountQuestion>(question)?,
    );
    let (answer, height) = futures::executor::block_on(question.verify(proofs, Arc::new(anchor)))?;
    Ok(json!({ "answer": answer, "height": height, "network": network }))
}
