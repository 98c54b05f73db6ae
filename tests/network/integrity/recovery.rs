//! An actor's peer loses or is given other files: parts of its ledger, all of it, an older copy. It serves
//! no lie, is whole again, says what happened, and the others notice nothing.

mod live_edits;

use e2l_store::{Intruder, RawRecord};
use e2l_tests::{Members, Network, TIMEOUT, TestCollector, copy_dir, event, wait_until};
use serde_json::Value;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

const VICTIM: &str = "user";
/// The background check is everywhere again soon.
const RESTLESS: &str = "[scrub]\ncpu_percent = 50\n";

struct Victim {
    network: Network,
    runtime: tokio::runtime::Runtime,
    collector: TestCollector,
    events: u64,
}

impl Victim {
    fn start(settings: &str) -> Self {
        let network = Network::builder()
            .peer_settings(&format!("{RESTLESS}{settings}"))
            .start();
        let collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let mut victim = Self {
            network,
            runtime,
            collector,
            events: 0,
        };
        victim.submit(12);
        victim.network.wait_for_agreement(victim.events);
        victim
    }

    /// One block each.
    fn submit(&mut self, blocks: u64) {
        for _ in 0..blocks {
            let name = format!("web-{}", self.events);
            self.runtime
                .block_on(self.collector.submit(vec![event(&name, "start")]))
                .unwrap();
            self.events += 1;
        }
    }

    /// Orders on until the victim's ledger has table files, and more than one write-ahead log.
    fn grow(&mut self) {
        let ledger = self.data().join("ledger");
        while files(&ledger, ".log").len() < 2 || files(&ledger, ".sst").is_empty() {
            self.submit(10);
            self.network.wait_for_agreement(self.events);
        }
    }

    /// Orders on until the victim's Raft log begins above where an older copy of it ends.
    fn outgrow(&mut self, old: &Path) {
        let entries = |data: &Path| {
            let intruder = Intruder::open(&data.join("raft")).unwrap();
            intruder.records("entries").unwrap()
        };
        let end = entries(old).pop().unwrap().key;
        for _ in 0..10 {
            self.submit(12);
            self.network.wait_for_agreement(self.events);
            self.network.stop_peer(VICTIM);
            let begins_above = entries(&self.data()).first().is_none_or(|first| first.key > end);
            self.network.start_peer(VICTIM);
            if begins_above {
                return;
            }
        }
        panic!("the Raft log is not cut");
    }

    fn data(&self) -> PathBuf {
        self.network.root().join("actors").join(VICTIM).join("peer/data")
    }

    fn intruder(&self) -> Intruder {
        Intruder::open(&self.data().join("ledger")).unwrap()
    }

    /// Stops the victim, lets `tamper` at its files, starts it again, and expects it whole.
    /// `incident` is what it says was damaged; with none it must say nothing: what is left is enough.
    fn survives<'a>(
        &mut self,
        what: &str,
        incident: impl Into<Option<&'a str>>,
        tamper: impl FnOnce(&mut Self),
    ) {
        println!("{what}");
        let incident = incident.into();
        self.network.stop_peer(VICTIM);
        tamper(self);
        let since = now_nano();
        self.network.start_peer(VICTIM);
        self.is_whole(what, incident, since);
    }

    /// Incidents that were found since a moment.
    fn incidents(&self, since_nano: i64) -> Vec<Value> {
        let mut incidents = self
            .network
            .json(VICTIM, &["status", "incidents"])
            .as_array()
            .unwrap()
            .clone();
        incidents.retain(|incident| incident["found_nano"].as_i64() >= Some(since_nano));
        incidents
    }

    /// The victim says what was damaged and mended, takes part, and shows the truth.
    fn is_whole(&mut self, what: &str, incident: Option<&str>, since: i64) {
        // Nothing that it shows meanwhile is a lie.
        let shown = self.network.e2l(
            VICTIM,
            &["events", "--no-verify", "--limit", "1000000", "-o", "json"],
        );
        let shown: Vec<Value> = serde_json::from_slice(&shown.stdout).unwrap_or_default();
        let truth = self.network.events("provider");
        for event in &shown {
            let known = truth.iter().any(|known| content(known) == content(event));
            assert!(known, "{what}: a lie was served: {event}");
        }
        if let Some(incident) = incident {
            wait_until(
                &format!("{what}: an incident about {incident}, mended"),
                TIMEOUT,
                || {
                    let incidents = self.incidents(since);
                    incidents
                        .iter()
                        .filter(|found| found["what"].as_str().unwrap().contains(incident))
                        .any(|found| found["repaired_from"].is_string())
                        .then_some(())
                },
            );
        }
        // Blocks are mended one by one.
        if incident == Some("block") {
            self.a_pass_ends();
        }
        self.submit(2);
        let view = self.network.wait_for_agreement(self.events);
        if incident.is_none() {
            self.a_pass_ends();
            let incidents = self.incidents(since);
            assert!(incidents.is_empty(), "{what}: nothing is lost: {incidents:?}");
        }
        assert_eq!(view.transactions, self.events, "{what}");
        let shown = self.network.events(VICTIM);
        let truth = self.network.events("provider");
        assert!(shown.iter().map(content).eq(truth.iter().map(content)), "{what}");
        let audit = self.network.e2l(VICTIM, &["peer", "audit", "--of", VICTIM]);
        assert!(
            audit.status.success(),
            "{what}: {}",
            String::from_utf8_lossy(&audit.stderr)
        );
    }

    /// Waits until the background check has been everywhere, from now on.
    fn a_pass_ends(&self) {
        let reader = Members::of(&self.network).unwrap().reader(VICTIM).unwrap();
        let ended = || self.runtime.block_on(reader.status()).unwrap().scrub_pass_nano;
        let before = ended();
        wait_until("a pass of the background check", TIMEOUT, || {
            (ended() > before).then_some(())
        });
    }
}

/// Now, in nanoseconds since the Unix epoch.
fn now_nano() -> i64 {
    let since = std::time::UNIX_EPOCH.elapsed().unwrap();
    i64::try_from(since.as_nanos()).unwrap()
}

/// An event without what each peer knows for itself: who has endorsed it by now.
fn content(event: &Value) -> Value {
    let mut event = event.clone();
    let fields = event.as_object_mut().unwrap();
    fields.remove("endorsed_by");
    fields.remove("finality");
    event
}

fn delete_all(intruder: &Intruder, column: &str, keep: impl Fn(&RawRecord) -> bool) {
    for record in intruder.records(column).unwrap() {
        if !keep(&record) {
            intruder.delete(&record).unwrap();
        }
    }
}

/// Removes the newest blocks.
fn delete_newest(intruder: &Intruder, count: u64) {
    delete_above(intruder, newest_height(intruder) - count);
}

fn newest_height(intruder: &Intruder) -> u64 {
    let newest = intruder.records("headers").unwrap().pop().unwrap();
    u64::from_be_bytes(*newest.key.first_chunk().unwrap())
}

fn delete_above(intruder: &Intruder, height: u64) {
    let end = (height + 1).to_be_bytes();
    for column in Intruder::BLOCK_COLUMNS {
        delete_all(intruder, column, |record| record.key.as_slice() < end.as_slice());
    }
}

fn replace(target: &Path, by: &Path) {
    fs::remove_dir_all(target).unwrap();
    copy_dir(by, target);
}

/// Files of a kind.
fn files(dir: &Path, suffix: &str) -> Vec<PathBuf> {
    let files = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    files
        .filter(|path| path.to_string_lossy().ends_with(suffix))
        .collect()
}

fn largest(dir: &Path, suffix: &str) -> PathBuf {
    let files = files(dir, suffix).into_iter();
    // One that RocksDB has just removed is none.
    files
        .max_by_key(|path| path.metadata().map_or(0, |file| file.len()))
        .expect(suffix)
}

/// Flips a bit in the middle of the largest file of a kind.
fn flip(dir: &Path, suffix: &str) {
    let file = largest(dir, suffix);
    let file = fs::File::options().read(true).write(true).open(file).unwrap();
    let at = file.metadata().unwrap().len() / 2;
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    byte[0] ^= 0x10;
    file.write_all_at(&byte, at).unwrap();
}

#[test]
#[ignore = "long"]
fn a_peer_whose_ledger_was_damaged_or_replaced_is_whole_again() {
    // Its database writes files early, as that of a large ledger does.
    let mut victim = Victim::start("[testing]\nwrite_buffer_bytes = 1\n");
    let newest = |intruder: &Intruder| intruder.records("headers").unwrap().pop().unwrap();

    for column in ["tx_index", "batches"] {
        victim.survives(&format!("column {column} is gone"), "index", |victim| {
            victim.intruder().drop_column(column).unwrap();
        });
    }
    victim.survives("an index entry points elsewhere", "index", |victim| {
        let intruder = victim.intruder();
        let records = intruder.records("tx_index").unwrap();
        let mut edited = records[0].clone();
        edited.value = records[1].value.clone();
        intruder.put(&edited).unwrap();
    });
    victim.survives("column logs is gone", "log", |victim| {
        victim.intruder().drop_column("logs").unwrap();
    });
    victim.survives("two entries of logs change places", "log", |victim| {
        let intruder = victim.intruder();
        let mut records = intruder.records("logs").unwrap();
        let value = records[0].value.clone();
        records[0].value = std::mem::replace(&mut records[1].value, value);
        intruder.put(&records[0]).unwrap();
        intruder.put(&records[1]).unwrap();
    });
    // The two are of two lists, of which the one can be mended before the other is found.
    victim.a_pass_ends();
    // Endorsements of the newest block are of all below it.
    victim.survives("all endorsements of old blocks are gone", None, |victim| {
        let intruder = victim.intruder();
        let newest = newest(&intruder);
        delete_all(&intruder, "votes", |record| record.key.starts_with(&newest.key));
    });
    victim.survives("every vote has a wrong signature", "block", |victim| {
        let intruder = victim.intruder();
        for mut record in intruder.records("votes").unwrap() {
            let last = record.value.len() - 1;
            record.value[last] ^= 1;
            intruder.put_with_checksum(&record).unwrap();
        }
    });
    for column in ["transactions", "blocks", "headers", "state", "meta"] {
        victim.survives(&format!("column {column} is gone"), "ledger", |victim| {
            victim.intruder().drop_column(column).unwrap();
        });
    }
    let known = victim.incidents(0).len();
    victim.survives("a value of the state is another", "ledger", |victim| {
        let intruder = victim.intruder();
        let mut record = intruder.records("state").unwrap().pop().unwrap();
        record.value[0] ^= 1;
        intruder.put(&record).unwrap();
    });
    assert!(
        victim.incidents(0).len() > known,
        "a new ledger has the incidents of the old one"
    );
    victim.survives("the newest blocks are gone", "ledger", |victim| {
        let intruder = victim.intruder();
        for column in Intruder::BLOCK_COLUMNS {
            let newest = newest(&intruder);
            delete_all(&intruder, column, |record| !record.key.starts_with(&newest.key));
        }
    });
    victim.survives(
        "the newest blocks and the record of the newest are gone",
        "ledger",
        |victim| {
            let intruder = victim.intruder();
            delete_newest(&intruder, 5);
            delete_all(&intruder, "meta", |record| record.key != b"tip");
        },
    );
    let older = victim.network.root().join("older");
    victim.network.stop_peer(VICTIM);
    copy_dir(&victim.data().join("ledger"), &older);
    victim.network.start_peer(VICTIM);
    victim.submit(5);
    victim.network.wait_for_agreement(victim.events);
    victim.survives(
        "the newest blocks are gone, and the record names an older one",
        "ledger",
        |victim| {
            let older = Intruder::open(&older).unwrap();
            let meta = older.records("meta").unwrap();
            let tip = meta.iter().find(|record| record.key == b"tip").unwrap();
            let intruder = victim.intruder();
            delete_above(&intruder, newest_height(&older));
            intruder.put(tip).unwrap();
        },
    );
    victim.survives("the whole ledger is gone", "ledger", |victim| {
        fs::remove_dir_all(victim.data().join("ledger")).unwrap();
    });
    victim.grow();
    victim.survives("a bit of a write-ahead log flips", "ledger", |victim| {
        flip(&victim.data().join("ledger"), ".log")
    });
    victim.grow();
    victim.survives("a table file is gone", "ledger", |victim| {
        fs::remove_file(largest(&victim.data().join("ledger"), ".sst")).unwrap()
    });
    victim.grow();
    victim.survives("the operator moves the ledger away", "ledger", |victim| {
        victim.network.set_ledger_aside(VICTIM)
    });
    victim.survives("the list of files is damaged", "ledger", |victim| {
        let files = fs::read_dir(victim.data().join("ledger")).unwrap();
        let manifest = files.map(|entry| entry.unwrap().path());
        let manifest = manifest
            .into_iter()
            .find(|path| path.to_string_lossy().contains("MANIFEST-"));
        fs::write(manifest.unwrap(), b"nothing of use").unwrap();
    });

    // Nobody else had anything to repair: no false alarm.
    for actor in ["provider", "developer"] {
        assert_eq!(
            victim.network.json(actor, &["status", "incidents"]),
            Value::Array(Vec::new()),
            "{actor}"
        );
    }
}

#[test]
fn a_peer_with_an_older_copy_of_one_database_goes_on() {
    let mut victim = Victim::start("[testing.raft]\npurge_after = 8\nkeep = 4\n");
    victim.network.stop_peer(VICTIM);
    let old = victim.network.root().join("old");
    copy_dir(&victim.data(), &old);
    victim.network.start_peer(VICTIM);
    victim.outgrow(&old);

    // Without the entries in between Raft could not go on.
    let ledger = old.join("ledger");
    victim.survives("an older copy of the ledger", "ledger", |victim| {
        replace(&victim.data().join("ledger"), &ledger)
    });
    // Nothing shows that this one is older.
    let raft = old.join("raft");
    victim.survives("an older copy of the Raft log", None, |victim| {
        replace(&victim.data().join("raft"), &raft)
    });
    // One other peer goes on with it alone.
    victim.network.kill_peer("developer");
    victim.network.wait_for_leader();
    victim.submit(3);
    victim.network.start_peer("developer");
    victim.network.wait_for_agreement(victim.events);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_ledger_of_many_windows_is_restored() {
    let mut network = Network::start(1);
    let mut collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
    for _ in 0..1100 {
        collector.submit(vec![event("web", "start")]).await.unwrap();
    }
    network.stop_peer(VICTIM);
    network.set_ledger_aside(VICTIM);
    network.start_peer(VICTIM);
    network.wait_for_agreement(1100);
}

#[test]
#[ignore = "long"]
fn one_intact_peer_of_four_is_enough_for_a_restore() {
    let mut victim = Victim::start("");
    let mut fourth = e2l_tests::Newcomer::of(&victim.network, "fourth", &[]);
    victim.network.decide(&["peer", "join", &fourth.file()]);
    fourth.start_peer();
    wait_until("four vote", TIMEOUT, || {
        crate::administration::membership::other(&victim.network, "provider", "fourth")
    });
    victim.submit(1);
    drop(fourth);
    for actor in ["developer", VICTIM] {
        victim.network.stop_peer(actor);
        fs::remove_dir_all(
            victim
                .network
                .root()
                .join("actors")
                .join(actor)
                .join("peer/data/ledger"),
        )
        .unwrap();
    }
    for actor in ["developer", VICTIM] {
        victim.network.start_peer(actor);
    }
    victim.submit(1);
}
