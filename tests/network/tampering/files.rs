//! Edits of whole files, as a broken disk or someone with a hex editor makes them: of every kind of file, in both
//! databases.

use crate::edits::Kinds;
use crate::fixture::PeerFiles;
use crate::raft::is_used;
use crate::start::is_set_aside;
use e2l_store::Intruder;
use e2l_tests::copy_dir;
use fastrand::Rng;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Kinds of files.
const FILES: [&str; 5] = ["sst", "log", "MANIFEST", "CURRENT", "OPTIONS"];
/// How long mending may take.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Makes so many edits, each with a start of its own; returns how many.
pub fn tamper(fixture: &PeerFiles, random: &mut Rng, edits: u64, kinds: &mut Kinds) -> u64 {
    let mut outcomes = [0; 3];
    for number in 0..edits {
        fixture.renew();
        // Every kind of file of both databases has its turn; which file, and what happens to it, is left to chance.
        let database = if number % 2 == 0 { "ledger" } else { "raft" };
        let file = FILES[usize::try_from(number / 2).unwrap() % FILES.len()];
        let dir = fixture.scratch().join(database);
        let edit = damage(&dir, &fixture.older().join(database), file, random);
        kinds.count(&format!("{database} {file}"), edit);
        let what = format!("{edit} of {database} {file}");
        if database == "raft" {
            outcomes[raft(fixture, &what)] += 1;
        } else {
            outcomes[ledger(fixture, &what)] += 1;
        }
    }
    let [found, behind, harmless] = outcomes;
    println!(
        "files: {found} edits found when read, {behind} left older valid files, {harmless} harmed nothing"
    );
    edits
}

/// The ledger is set aside, or behind and known to be, or whole, as reading all of it shows.
fn ledger(fixture: &PeerFiles, what: &str) -> usize {
    let mut victim = fixture.open();
    let is_behind = victim
        .peer
        .restoring()
        .is_some_and(|why| why.contains("an older one"));
    if victim.peer.restoring().is_some() && !is_behind {
        is_set_aside(fixture, &victim);
        victim.close();
        return 0;
    }
    let height = victim.status().applied_height;
    assert_eq!(
        is_behind,
        height < fixture.height,
        "{what}: it ends at height {height}"
    );
    victim.connect();
    let read = fixture.truth.compare(&victim, height);
    if is_behind {
        victim.close();
        return 1;
    }
    if victim.scrub_until_clean(TIMEOUT) {
        let again = fixture.truth.compare(&victim, height);
        assert!(
            again.refused.is_empty(),
            "{what}: mended, and not served: {:?}",
            again.refused
        );
        victim.close();
        return if read.damaged.is_empty() { 2 } else { 0 };
    }
    // Files that cannot be mended are replaced: the peer stops, and its next start begins anew.
    assert!(
        victim.peer.failure().is_some(),
        "{what}: neither mended nor given up"
    );
    victim.close();
    let victim = fixture.open();
    assert!(victim.peer.restoring().is_some(), "{what}: found, and used again");
    is_set_aside(fixture, &victim);
    victim.close();
    0
}

/// The log is not used, or it has the true entries up to some index.
fn raft(fixture: &PeerFiles, what: &str) -> usize {
    if !is_used(fixture) {
        return 0;
    }
    let intruder = Intruder::open(&fixture.scratch().join("raft")).unwrap();
    let entries = intruder.records("entries").unwrap();
    assert!(
        fixture.raft_entries.starts_with(&entries),
        "{what}: a false entry"
    );
    if entries.len() < fixture.raft_entries.len() {
        1
    } else {
        2
    }
}

/// Damages a file of a kind; says how.
fn damage(dir: &Path, older: &Path, kind: &str, random: &mut Rng) -> &'static str {
    let files = files(dir, kind);
    let file = &files[random.usize(..files.len())];
    let mut bytes = fs::read(file).unwrap();
    match random.u8(..8) {
        0..3 if !bytes.is_empty() => {
            let at = random.usize(..bytes.len());
            bytes[at] ^= 1 << random.u8(..8);
            fs::write(file, bytes).unwrap();
            "bit flip"
        }
        3 if !bytes.is_empty() => {
            bytes.truncate(random.usize(..bytes.len()));
            fs::write(file, bytes).unwrap();
            "truncation"
        }
        4 if files.len() > 1 => {
            let other = files.iter().find(|other| *other != file).unwrap();
            fs::write(file, fs::read(other).unwrap()).unwrap();
            fs::write(other, bytes).unwrap();
            "swap"
        }
        5 | 6 if !self::files(older, kind).is_empty() => {
            let choice = self::files(older, kind);
            fs::copy(&choice[random.usize(..choice.len())], file).unwrap();
            "rollback"
        }
        7 => {
            fs::remove_dir_all(dir).unwrap();
            copy_dir(older, dir);
            "rollback"
        }
        _ => {
            fs::remove_file(file).unwrap();
            "deletion"
        }
    }
}

/// The files of a kind, in the order of their names.
fn files(dir: &Path, kind: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = entries
        .filter(|path| {
            let name = path.file_name().unwrap().to_string_lossy();
            name.ends_with(&format!(".{kind}")) || name.starts_with(kind)
        })
        .collect();
    files.sort();
    files
}
