//! A bill that release 0.1.0 has issued on a real network, with its genesis.

use e2l_billing::{StatementFile, TariffName};
use e2l_ledger::GenesisFile;
use e2l_ledger::proof::Anchor;
use e2l_reader::{Answers, Verifier};
use std::sync::Arc;

fn read(name: &str) -> String {
    std::fs::read_to_string(format!(
        "{}/../../tests/releases/0.1.0/bill/{name}",
        env!("CARGO_MANIFEST_DIR")
    ))
    .unwrap()
}

pub fn file() -> StatementFile {
    StatementFile::parse(&read("bill.html")).unwrap().unwrap()
}

pub fn anchor() -> Anchor {
    let genesis: GenesisFile = serde_json::from_str(&read("genesis.json")).unwrap();
    Anchor::new(&genesis).unwrap()
}

/// Reads from the proofs in the file.
pub fn verifier(file: &StatementFile) -> Verifier<Answers> {
    Verifier::new(file.answers().unwrap(), Arc::new(anchor()))
}

pub fn tariff(file: &StatementFile) -> TariffName {
    TariffName {
        issuer: file.statement.issuer.clone(),
        name: file.statement.tariff.clone(),
    }
}
