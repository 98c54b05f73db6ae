//! Thousands of random edits of a peer's files, in the process that reads them: every one is found before anything
//! is served, none makes the reader say something else, and what is damaged is made whole byte for byte by the parts
//! that do so in a running peer, from two other peers that run. The same without edits raises no alarm.
//!
//! `E2L_TAMPER_EDITS` (default 100; `make test-long` makes more) sets how many, `E2L_SEED` which.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod blocks;
mod clean;
mod edits;
mod files;
mod fixture;
mod raft;
mod reading;
mod shortage;
mod start;
mod victim;

use edits::Kinds;
use fixture::PeerFiles;

#[test]
fn no_edit_of_a_peers_files_is_served() {
    let (edits, seed) = (e2l_tests::setting("E2L_TAMPER_EDITS", 100), e2l_tests::seed());
    let mut random = fastrand::Rng::with_seed(seed);
    let mut kinds = Kinds::default();
    let fixture = PeerFiles::start();
    let starved = shortage::starve(&fixture);
    assert!(starved > 10, "{starved} starts failed for want of files");
    let (in_place, rounds) = blocks::tamper(&fixture, &mut random, edits * 80 / 100, &mut kinds);
    let at_start = start::tamper(&fixture, &mut random, edits * 8 / 100, &mut kinds);
    let in_log = raft::tamper(&fixture, &mut random, edits * 7 / 100, &mut kinds);
    let in_files = files::tamper(&fixture, &mut random, edits * 5 / 100, &mut kinds);
    clean::run(&fixture, rounds, at_start + in_files / 2);
    println!(
        "seed {seed}: {in_place} edits found and mended in place, {at_start} at the start, {in_log} in Raft logs, \
         {in_files} of files; {rounds} clean rounds without an alarm"
    );
    println!("kinds of edits: {kinds}");
    assert!(in_place + at_start + in_log + in_files >= edits);
    if edits >= 2000 {
        kinds.assert_all();
    }
}
