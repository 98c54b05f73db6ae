//! Files of a peer are edited under it while it runs, and it is killed: it serves no lie meanwhile or after, and is
//! whole again after a start, or is replaced if its log says so.
//!
//! `E2L_SEED` sets which edits.

use super::{VICTIM, Victim, content};
use e2l_tests::{TIMEOUT, copy_dir, wait_until};
use fastrand::Rng;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Rounds, and edits in each.
const ROUNDS: u64 = 6;
const AT_ONCE: u64 = 5;
/// Kinds of files.
const FILES: [&str; 5] = ["sst", "log", "MANIFEST", "CURRENT", "OPTIONS"];

impl Victim {
    /// Damages a file under the peer that has it open.
    fn edit(&self, older: &Path, random: &mut Rng) -> &'static str {
        let database = if random.bool() { "ledger" } else { "raft" };
        let kind = FILES[random.usize(..FILES.len())];
        let files = files(&self.data().join(database), kind);
        if files.is_empty() {
            return self.edit(older, random);
        }
        let choice = &files[random.usize(..files.len())];
        let edit = damage(choice, &files, &older.join(database), kind, random);
        println!("{edit} of {database} {kind} while the peer runs");
        edit
    }

    /// Nothing that it shows is a lie. It may show nothing, or have ended.
    fn shows_no_lie(&self) {
        let truth = self.network.events("provider");
        let arguments = ["events", "--no-verify", "--limit", "1000000", "-o", "json"];
        let shown = self.network.e2l(VICTIM, &arguments);
        let shown: Vec<Value> = serde_json::from_slice(&shown.stdout).unwrap_or_default();
        for event in &shown {
            let known = truth.iter().any(|known| content(known) == content(event));
            assert!(known, "a lie was served: {event}");
        }
    }

    /// Waits until the background check has been everywhere once more, or the peer has ended because it must.
    fn is_checked(&mut self) {
        let before = self.last_pass();
        wait_until("a pass of the background check, or an end", TIMEOUT, || {
            (self.last_pass() > before || !self.network.is_running(VICTIM)).then_some(())
        });
    }

    /// When the victim's background check last came to the end. Another peer answers if the victim is down.
    fn last_pass(&self) -> Option<i64> {
        let shown = self.network.e2l(VICTIM, &["status", "peer", "-o", "json"]);
        let status: Value = serde_json::from_slice(&shown.stdout).ok()?;
        let status = status.get(0).unwrap_or(&status);
        status["scrub_pass_nano"]
            .as_i64()
            .filter(|_| status["actor"] == VICTIM)
    }

    /// Starts it again. If it says that it must be replaced, its successor gets this name.
    fn restart(&mut self, successor: &str) {
        self.network.kill_peer(VICTIM);
        let known = self.network.peer_log(VICTIM).len();
        let started = self.network.try_start_peer(VICTIM, &[]);
        let said = self.network.peer_log(VICTIM).split_off(known);
        if said.contains("Raft log") && said.contains("e2l peer replace") {
            self.network.replace_and_start(VICTIM, successor);
            // The replacement is a transaction too.
            self.events += 1;
        } else {
            assert!(started.is_ok(), "it must say how to come back: {said}");
        }
    }

    fn is_whole_after_restart(&mut self) {
        self.shows_no_lie();
        self.submit(2);
        self.network.wait_for_agreement(self.events);
        let (shown, truth) = (self.network.events(VICTIM), self.network.events("provider"));
        assert!(shown.iter().map(content).eq(truth.iter().map(content)));
        let audit = self.network.e2l(VICTIM, &["peer", "audit", "--of", VICTIM]);
        assert!(
            audit.status.success(),
            "{}",
            String::from_utf8_lossy(&audit.stderr)
        );
    }
}

/// The files of a kind.
fn files(dir: &Path, kind: &str) -> Vec<PathBuf> {
    let Ok(entries) = fs::read_dir(dir) else {
        return Vec::new();
    };
    let mut files: Vec<PathBuf> = entries
        .map(|entry| entry.unwrap().path())
        .filter(|path| {
            let name = path.file_name().unwrap().to_string_lossy();
            name.ends_with(&format!(".{kind}")) || name.starts_with(kind)
        })
        .collect();
    files.sort();
    files
}

/// Changes a file where it is, so that whoever has it open sees it; says how.
fn damage(file: &Path, like_it: &[PathBuf], older: &Path, kind: &str, random: &mut Rng) -> &'static str {
    // It may just have been removed by the peer itself.
    let Ok(open) = fs::File::options().read(true).write(true).open(file) else {
        return "deletion";
    };
    let length = open.metadata().unwrap().len();
    let put = |bytes: &[u8]| {
        open.write_all_at(bytes, 0).unwrap();
        open.set_len(bytes.len() as u64).unwrap();
    };
    match random.u8(..8) {
        0..3 if length > 0 => {
            let at = random.u64(..length);
            let mut byte = [0];
            open.read_exact_at(&mut byte, at).unwrap();
            byte[0] ^= 1 << random.u8(..8);
            open.write_all_at(&byte, at).unwrap();
            "bit flip"
        }
        3 if length > 0 => {
            open.set_len(random.u64(..length)).unwrap();
            "truncation"
        }
        4 if like_it.len() > 1 => {
            let other = like_it.iter().find(|other| *other != file).unwrap();
            put(&fs::read(other).unwrap_or_default());
            "swap"
        }
        5..7 => match files(older, kind).first() {
            Some(old) => {
                put(&fs::read(old).unwrap());
                "rollback"
            }
            None => {
                fs::remove_file(file).unwrap();
                "deletion"
            }
        },
        _ => {
            fs::remove_file(file).unwrap();
            "deletion"
        }
    }
}

#[test]
#[ignore = "long"]
fn files_that_are_edited_under_a_running_peer_make_it_serve_no_lie() {
    let seed = e2l_tests::seed();
    let mut random = Rng::with_seed(seed);
    let mut victim = Victim::start("");
    // A start moves the write-ahead log into table files.
    for _ in 0..3 {
        victim.submit(8);
        victim.network.wait_for_agreement(victim.events);
        victim.network.stop_peer(VICTIM);
        victim.network.start_peer(VICTIM);
    }
    let mut edits = BTreeMap::<&str, u64>::new();
    let older = victim.network.root().join("older");
    copy_dir(&victim.data(), &older);
    victim.submit(4);
    victim.network.wait_for_agreement(victim.events);
    for round in 1..=ROUNDS {
        println!("seed {seed}, round {round}");
        for _ in 0..AT_ONCE {
            *edits.entry(victim.edit(&older, &mut random)).or_default() += 1;
            victim.shows_no_lie();
        }
        victim.submit(1);
        victim.is_checked();
        victim.shows_no_lie();
        victim.restart(&format!("peer-{round}"));
        victim.is_whole_after_restart();
    }
    let made: u64 = edits.values().sum();
    println!("seed {seed}: {made} edits under a running peer: {:?}", edits);
    assert!(made >= 30, "{:?}", edits);
    // Nobody else had anything to repair: no false alarm.
    for actor in ["provider", "developer"] {
        let incidents = victim.network.json(actor, &["status", "incidents"]);
        assert_eq!(incidents, Value::Array(Vec::new()), "{actor}");
    }
}
