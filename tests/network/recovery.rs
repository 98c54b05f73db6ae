//! An actor's peer loses or is given other files: parts of its ledger, all of it, an older copy. It serves
//! no lie, is whole again, says what happened, and the others notice nothing.

use e2l_store::{Intruder, RawRecord};
use e2l_tests::{Members, Network, TIMEOUT, TestCollector, copy_dir, event, wait_until};
use serde_json::Value;
use std::fs;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

const VICTIM: &str = "user";
/// The background check is everywhere again soon.
const RESTLESS: &str = "[scrub]\ncpu_percent = 50\n";

struct Stage {
    network: Network,
    runtime: tokio::runtime::Runtime,
    collector: TestCollector,
    events: u64,
}

impl Stage {
    fn set(settings: &str) -> Self {
        let network = Network::start_with(1, &format!("{RESTLESS}{settings}"));
        let collector = Members::of(&network).unwrap().collector(1, "provider").unwrap();
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let mut stage = Self {
            network,
            runtime,
            collector,
            events: 0,
        };
        stage.submit(12);
        stage.network.wait_for_agreement(stage.events);
        stage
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
fn a_peer_whose_ledger_was_damaged_or_replaced_is_whole_again() {
    // Its database writes files early, as that of a large ledger does.
    let mut stage = Stage::set("[testing]\nwrite_buffer_bytes = 1\n");
    let newest = |intruder: &Intruder| intruder.records("headers").unwrap().pop().unwrap();

    for column in ["tx_index", "batches"] {
        stage.survives(&format!("column {column} is gone"), "index", |stage| {
            stage.intruder().drop_column(column).unwrap();
        });
    }
    stage.survives("an index entry points elsewhere", "index", |stage| {
        let intruder = stage.intruder();
        let records = intruder.records("tx_index").unwrap();
        let mut edited = records[0].clone();
        edited.value = records[1].value.clone();
        intruder.put(&edited).unwrap();
    });
    stage.survives("column logs is gone", "log", |stage| {
        stage.intruder().drop_column("logs").unwrap();
    });
    stage.survives("two entries of logs change places", "log", |stage| {
        let intruder = stage.intruder();
        let mut records = intruder.records("logs").unwrap();
        let value = records[0].value.clone();
        records[0].value = std::mem::replace(&mut records[1].value, value);
        intruder.put(&records[0]).unwrap();
        intruder.put(&records[1]).unwrap();
    });
    // The two are of two lists, of which the one can be mended before the other is found.
    stage.a_pass_ends();
    // Endorsements of the newest block are of all below it.
    stage.survives("all endorsements of old blocks are gone", None, |stage| {
        let intruder = stage.intruder();
        let newest = newest(&intruder);
        delete_all(&intruder, "votes", |record| record.key.starts_with(&newest.key));
    });
    stage.survives("every vote has a wrong signature", "block", |stage| {
        let intruder = stage.intruder();
        for mut record in intruder.records("votes").unwrap() {
            let last = record.value.len() - 1;
            record.value[last] ^= 1;
            intruder.put_with_checksum(&record).unwrap();
        }
    });
    for column in ["transactions", "blocks", "headers", "state", "meta"] {
        stage.survives(&format!("column {column} is gone"), "ledger", |stage| {
            stage.intruder().drop_column(column).unwrap();
        });
    }
    let known = stage.incidents(0).len();
    stage.survives("a value of the state is another", "ledger", |stage| {
        let intruder = stage.intruder();
        let mut record = intruder.records("state").unwrap().pop().unwrap();
        record.value[0] ^= 1;
        intruder.put(&record).unwrap();
    });
    assert!(
        stage.incidents(0).len() > known,
        "a new ledger has the incidents of the old one"
    );
    stage.survives("the newest blocks are gone", "ledger", |stage| {
        let intruder = stage.intruder();
        for column in Intruder::BLOCK_COLUMNS {
            let newest = newest(&intruder);
            delete_all(&intruder, column, |record| !record.key.starts_with(&newest.key));
        }
    });
    stage.survives(
        "the newest blocks and the record of the newest are gone",
        "ledger",
        |stage| {
            let intruder = stage.intruder();
            delete_newest(&intruder, 5);
            delete_all(&intruder, "meta", |record| record.key != b"tip");
        },
    );
    let older = stage.network.root().join("older");
    stage.network.stop_peer(VICTIM);
    copy_dir(&stage.data().join("ledger"), &older);
    stage.network.start_peer(VICTIM);
    stage.submit(5);
    stage.network.wait_for_agreement(stage.events);
    stage.survives(
        "the newest blocks are gone, and the record names an older one",
        "ledger",
        |stage| {
            let older = Intruder::open(&older).unwrap();
            let meta = older.records("meta").unwrap();
            let tip = meta.iter().find(|record| record.key == b"tip").unwrap();
            let intruder = stage.intruder();
            delete_above(&intruder, newest_height(&older));
            intruder.put(tip).unwrap();
        },
    );
    stage.survives("the whole ledger is gone", "ledger", |stage| {
        fs::remove_dir_all(stage.data().join("ledger")).unwrap();
    });
    stage.grow();
    stage.survives("a bit of a write-ahead log flips", "ledger", |stage| {
        flip(&stage.data().join("ledger"), ".log")
    });
    stage.grow();
    stage.survives("a table file is gone", "ledger", |stage| {
        fs::remove_file(largest(&stage.data().join("ledger"), ".sst")).unwrap()
    });
    stage.grow();
    stage.survives("the operator moves the ledger away", "ledger", |stage| {
        stage.network.set_ledger_aside(VICTIM)
    });
    stage.survives("the list of files is damaged", "ledger", |stage| {
        let files = fs::read_dir(stage.data().join("ledger")).unwrap();
        let manifest = files.map(|entry| entry.unwrap().path());
        let manifest = manifest
            .into_iter()
            .find(|path| path.to_string_lossy().contains("MANIFEST-"));
        fs::write(manifest.unwrap(), b"nothing of use").unwrap();
    });

    // Nobody else had anything to repair: no false alarm.
    for actor in ["provider", "developer"] {
        assert_eq!(
            stage.network.json(actor, &["status", "incidents"]),
            Value::Array(Vec::new()),
            "{actor}"
        );
    }
}

#[test]
fn a_peer_with_an_older_copy_of_one_database_goes_on() {
    let mut stage = Stage::set("[testing.raft]\npurge_after = 8\nkeep = 4\n");
    stage.network.stop_peer(VICTIM);
    let old = stage.network.root().join("old");
    copy_dir(&stage.data(), &old);
    stage.network.start_peer(VICTIM);
    stage.outgrow(&old);

    // Without the entries in between Raft could not go on.
    let ledger = old.join("ledger");
    stage.survives("an older copy of the ledger", "ledger", |stage| {
        replace(&stage.data().join("ledger"), &ledger)
    });
    // Nothing shows that this one is older.
    let raft = old.join("raft");
    stage.survives("an older copy of the Raft log", None, |stage| {
        replace(&stage.data().join("raft"), &raft)
    });
    // One other peer goes on with it alone.
    stage.network.kill_peer("developer");
    stage.network.wait_for_leader();
    stage.submit(3);
    stage.network.start_peer("developer");
    stage.network.wait_for_agreement(stage.events);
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
    let mut stage = Stage::set("");
    let mut fourth = e2l_tests::Newcomer::of(&stage.network, "fourth", &[]);
    stage.network.decide(&["peer", "join", &fourth.file()]);
    fourth.start_peer();
    wait_until("four vote", TIMEOUT, || {
        crate::membership::other(&stage.network, "provider", "fourth")
    });
    stage.submit(1);
    drop(fourth);
    for actor in ["developer", VICTIM] {
        stage.network.stop_peer(actor);
        fs::remove_dir_all(
            stage
                .network
                .root()
                .join("actors")
                .join(actor)
                .join("peer/data/ledger"),
        )
        .unwrap();
    }
    for actor in ["developer", VICTIM] {
        stage.network.start_peer(actor);
    }
    stage.submit(1);
}
