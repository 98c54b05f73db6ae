//! A new file stores its proofs without loss, and what they share only once.

use crate::kept;
use e2l_billing::StatementFile;
use e2l_ledger::Canonical;
use e2l_ledger::proof::ConfigChange;
use e2l_reader::Answers;
use std::collections::BTreeMap;

/// Returns the length of a new file with these proofs, which it must give back.
fn packed_length(old: &StatementFile, answers: &Answers) -> usize {
    let new = StatementFile::new(
        old.statement.clone(),
        &kept::anchor("bill").genesis(),
        answers,
        &old.agreements().unwrap(),
    )
    .unwrap();
    let text = serde_json::to_string(&new).unwrap();
    let read = kept::parse(&text);
    assert!(read.answers().as_ref() == Some(answers) && read.agreements() == old.agreements());
    // The old file has no genesis.
    text.len() - serde_json::json!(new)["genesis"].as_str().unwrap().len()
}

#[test]
fn a_new_file_is_much_smaller_and_verifies() {
    let old = kept::parse(&kept::read("bill/bill.html"));
    let answers = old.answers().unwrap();
    assert!(packed_length(&old, &answers) * 10 < serde_json::to_string(&old).unwrap().len() * 7);
    let new = StatementFile::new(
        old.statement.clone(),
        &kept::anchor("bill").genesis(),
        &answers,
        &old.agreements().unwrap(),
    )
    .unwrap();
    kept::verify(&serde_json::to_string(&new).unwrap(), "bill").unwrap();
}

#[test]
fn an_actor_that_joins_adds_only_itself() {
    const AUTHORITY: usize = 450;
    type Pages = BTreeMap<(String, Vec<u8>, u64), Vec<u8>>;
    let old = kept::parse(&kept::read("bill/bill.html"));
    let (pages, changes): (Pages, BTreeMap<u64, Vec<Vec<u8>>>) =
        borsh::from_slice(&borsh::to_vec(&old.answers().unwrap()).unwrap()).unwrap();
    let mut change = ConfigChange::decode(&changes[&0][0]).unwrap();
    let mut random = fastrand::Rng::with_seed(1);
    let joins = (0..400).map(|number| {
        let mut actor = change.config.actors[0].clone();
        actor.name = format!("customer-{number}");
        actor.authorities = vec![Vec::from_iter((0..AUTHORITY).map(|_| random.u8(..)))].into();
        change.config.actors.push(actor);
        change.encode()
    });
    let joined = (pages, BTreeMap::from([(0_u64, Vec::from_iter(joins))]));
    let joined = Answers::from_whole(&borsh::to_vec(&joined).unwrap()).unwrap();
    let added = packed_length(&old, &joined) - packed_length(&old, &old.answers().unwrap());
    assert!(added < 400 * 2 * AUTHORITY, "{added}");
}
