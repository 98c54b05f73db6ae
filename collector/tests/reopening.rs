//! A spool that is recorded anew: nothing is lost, nothing is signed twice, and a crash finds the old one or the new one whole.

use crate::support::{Collector, event};
use e2l_collector::spool::{BatchLimits, Reopening, Spool};
use e2l_ledger::event::Event;
use e2l_ledger::{BatchHeader, Digest, Envelope, PackedEnvelope, SenderHead};
use std::path::Path;

const NEW: Option<Digest> = Some(Digest([9; 32]));

fn limits(events: usize) -> BatchLimits {
    BatchLimits::new(events)
}

fn take(spool: &mut Spool, names: &[&str]) {
    for name in names {
        let mut event = event(name);
        let print = e2l_collector::fingerprint(&event);
        spool.take(&mut event, Some(print), 1);
    }
}

/// Headers of all batches that are not final and can be cut, and their events.
fn all(spool: &mut Spool, collector: &Collector) -> Vec<(BatchHeader, Vec<Event>)> {
    while spool.cut(&limits(3), &collector.signer, 10).unwrap().is_some() {}
    spool.commit().unwrap();
    let batches = spool.unfinal_batches(&collector.signer).unwrap();
    let read = batches.iter().map(|prepared| {
        let packed: PackedEnvelope = e2l_ledger::Canonical::decode(&prepared.packed).unwrap();
        let Envelope::Batch(batch) = packed.unpack().unwrap() else {
            panic!("no batch");
        };
        let events = batch
            .calls
            .iter()
            .map(|call| Event::decode(&call.argument).unwrap());
        (batch.header.clone(), events.collect())
    });
    read.collect()
}

fn ids(batches: &[(BatchHeader, Vec<Event>)]) -> Vec<&str> {
    let events = batches.iter().flat_map(|(_, events)| events);
    events.map(|event| event.actor_id.as_str()).collect()
}

/// Seven events in three batches of three, of which the ledger has the first; "c" is left out, "d" is changed.
fn reopened(collector: &Collector) -> (Spool, Digest) {
    let mut spool = collector.begin();
    spool.set_executable(Digest([3; 32]));
    take(&mut spool, &["a", "b", "x", "c", "d", "e"]);
    let first = spool.cut(&limits(3), &collector.signer, 10).unwrap().unwrap();
    spool.cut(&limits(3), &collector.signer, 10).unwrap().unwrap();
    take(&mut spool, &["f"]);
    spool.commit().unwrap();
    let head = SenderHead {
        incarnation: 1,
        sequence: 1,
        digest: first.digest,
        failed: 0,
    };
    let reopening = Reopening {
        preface: None,
        head: &head,
        component: NEW,
        forgets_before: None,
        above: 0,
    };
    let anew = |event: &mut Event| {
        event.attributes.insert("anew".to_owned(), "yes".to_owned());
        event.actor_id != "c"
    };
    let statement = |recorded, left_out| {
        assert_eq!((recorded, left_out), (3, 1));
        event("statement")
    };
    spool.reopen(&reopening, anew, statement).unwrap();
    (spool, first.digest)
}

fn is_recorded_anew(spool: &mut Spool, collector: &Collector, previous: Digest) {
    assert_eq!((spool.incarnation(), spool.component()), (2, NEW));
    let batches = all(spool, collector);
    assert_eq!(ids(&batches), ["d", "e", "f", "statement"]);
    let first = &batches[0].0;
    assert_eq!(
        (first.incarnation, first.sequence, first.previous),
        (2, 1, previous)
    );
    assert!(batches.iter().all(|(header, _)| header.component == NEW));
    let events: Vec<&Event> = batches.iter().flat_map(|(_, events)| events).collect();
    assert!(events.iter().map(|event| event.sequence).eq(1..=4));
    assert!(
        events[..3]
            .iter()
            .all(|event| event.attributes.contains_key("anew"))
    );
    // What was taken before is still known.
    assert!(spool.knows(&e2l_collector::fingerprint(&event("a"))));
}

#[test]
fn what_is_not_on_the_ledger_is_recorded_anew_in_the_next_incarnation() {
    let collector = Collector::new();
    let (mut spool, previous) = reopened(&collector);
    is_recorded_anew(&mut spool, &collector, previous);
    assert!(
        all(&mut spool, &collector)
            .iter()
            .all(|(header, _)| header.executable == Digest([3; 32]))
    );
    take(&mut spool, &["g"]);
    spool.commit().unwrap();
    drop(spool);
    let mut spool = collector.open().unwrap();
    assert_eq!(ids(&all(&mut spool, &collector)).last(), Some(&"g"));
}

#[test]
fn an_incarnation_of_which_nothing_is_on_the_ledger_is_not_used_again() {
    let collector = Collector::new();
    let mut spool = collector.begin();
    take(&mut spool, &["a"]);
    spool.cut(&limits(3), &collector.signer, 10).unwrap().unwrap();
    let head = SenderHead::default();
    let reopening = Reopening {
        preface: None,
        head: &head,
        component: None,
        forgets_before: None,
        above: 0,
    };
    spool
        .reopen(&reopening, |_| true, |_, _| event("statement"))
        .unwrap();
    let batches = all(&mut spool, &collector);
    assert_eq!(
        (batches[0].0.incarnation, batches[0].0.previous),
        (2, Digest::ZERO)
    );
    assert_eq!(ids(&batches), ["a", "statement"]);
}

#[test]
fn a_copy_of_a_spool_knows_that_the_ledger_is_ahead_and_uses_no_number_twice() {
    let collector = Collector::new();
    let mut spool = collector.begin();
    let cut = |spool: &mut Spool, name: &str| {
        take(spool, &[name]);
        let batch = spool.cut(&limits(3), &collector.signer, 10).unwrap().unwrap();
        spool.commit().unwrap();
        SenderHead {
            incarnation: batch.incarnation,
            sequence: batch.sequence,
            digest: batch.digest,
            failed: 0,
        }
    };
    let first = cut(&mut spool, "a");
    take(&mut spool, &["b"]);
    spool.commit().unwrap();
    let older = tempfile::tempdir().unwrap();
    copy(collector.spool_dir(), older.path());
    let second = cut(&mut spool, "c");
    let heads = [&SenderHead::default(), &first, &second];
    assert_eq!(heads.map(|head| spool.has_signed(head)), [true; 3]);
    drop(spool);
    std::fs::remove_dir_all(collector.spool_dir()).unwrap();
    copy(older.path(), collector.spool_dir());

    let mut spool = collector.open().unwrap();
    assert!(spool.has_signed(&first) && !spool.has_signed(&second));
    let another = SenderHead {
        digest: Digest([5; 32]),
        ..first
    };
    assert!(
        !spool.has_signed(&another),
        "the same number, signed by somebody else"
    );
    assert!(spool.can_follow(&SenderHead::default()));
    let reopening = Reopening {
        preface: None,
        head: &second,
        component: None,
        forgets_before: Some(7),
        above: 4,
    };
    spool
        .reopen(&reopening, |_| true, |_, _| event("statement"))
        .unwrap();
    assert_eq!(spool.opened_nano(), 7);
    assert_eq!(
        spool.recorded().containers().count(),
        0,
        "what ran before is recorded again"
    );
    let batches = all(&mut spool, &collector);
    assert_eq!(
        ids(&batches),
        ["a", "b", "statement"],
        "a thief may have replaced the first batch"
    );
    let (header, _) = &batches[0];
    assert_eq!((header.incarnation, header.previous), (5, second.digest));
    let later = SenderHead {
        incarnation: 1,
        sequence: 3,
        digest: Digest([6; 32]),
        failed: 0,
    };
    assert!(spool.can_follow(&second) && !spool.can_follow(&later));
}

fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap().map(Result::unwrap) {
        if entry.file_type().unwrap().is_file() {
            std::fs::copy(entry.path(), to.join(entry.file_name())).unwrap();
        }
    }
}

#[test]
fn a_crash_on_the_way_leaves_the_old_spool_or_the_new_one_whole() {
    // The new one is taken from a spool that was reopened, the old one from a copy.
    let (old, new) = (Collector::new(), Collector::new());
    let mut spool = old.begin();
    take(&mut spool, &["a", "b"]);
    spool.commit().unwrap();
    drop(spool);
    let mut spool = new.begin();
    take(&mut spool, &["a", "b"]);
    let head = SenderHead::default();
    let reopening = Reopening {
        preface: None,
        head: &head,
        component: NEW,
        forgets_before: None,
        above: 0,
    };
    spool
        .reopen(&reopening, |_| true, |_, _| event("statement"))
        .unwrap();
    drop(spool);

    // Cut off while it was written: the old one counts.
    let place = old.spool_dir().join("reopening");
    copy(new.spool_dir(), &place);
    let mut spool = old.open().unwrap();
    assert_eq!((spool.incarnation(), ids(&all(&mut spool, &old)).len()), (1, 2));
    drop(spool);
    assert!(!place.exists());

    // Cut off after it was whole, with some of it moved: the new one counts.
    copy(new.spool_dir(), &place);
    let mut segments: Vec<_> = std::fs::read_dir(&place)
        .unwrap()
        .map(|entry| entry.unwrap().path())
        .filter(|path| path.extension().is_some_and(|extension| extension == "seg"))
        .collect();
    segments.sort();
    let first = segments[0]
        .file_stem()
        .unwrap()
        .to_str()
        .unwrap()
        .trim_start_matches('0');
    std::fs::write(old.spool_dir().join("reopened"), format!("{first} 1")).unwrap();
    let mut spool = old.open().unwrap();
    assert_eq!(spool.incarnation(), 2);
    assert_eq!(ids(&all(&mut spool, &old)), ["a", "b", "statement"]);
    drop(spool);
    assert!(!place.exists() && !old.spool_dir().join("reopened").exists());
    assert_eq!(old.open().unwrap().incarnation(), 2);
}

#[test]
fn a_batch_holds_what_one_component_has_recorded() {
    let collector = Collector::new();
    let mut spool = collector.begin();
    take(&mut spool, &["a", "b"]);
    spool.record_by(NEW);
    spool.pass_over(&event("unrecorded"), None);
    take(&mut spool, &["c"]);
    spool.record_by(None);
    spool.record_by(NEW);
    take(&mut spool, &["d"]);
    spool.commit().unwrap();
    drop(spool);
    let mut spool = collector.open().unwrap();
    assert_eq!(spool.component(), NEW);
    let batches = all(&mut spool, &collector);
    let found: Vec<_> = batches
        .iter()
        .map(|(header, _)| (header.component, header.count))
        .collect();
    assert_eq!(found, [(None, 2), (NEW, 2)]);
    assert_eq!(ids(&batches), ["a", "b", "c", "d"]);
    // Another comes while everything is in batches.
    spool.record_by(None);
    take(&mut spool, &["e"]);
    spool.commit().unwrap();
    drop(spool);
    let mut spool = collector.open().unwrap();
    let batches = all(&mut spool, &collector);
    assert_eq!(
        (batches.last().unwrap().0.component, ids(&batches).last()),
        (None, Some(&"e"))
    );
}

/// The collector signs three batches, and gives them up if `gives_up_first`. A leader then orders the first batch, and later the second.
/// The collector begins a new incarnation after each.
/// `failed` is the number of calls that fail in the first batch. Returns the events that the collector sends each time.
fn sent_after_late_batches(gives_up_first: bool, failed: u64) -> [String; 2] {
    let collector = Collector::new();
    let mut spool = collector.begin();
    take(&mut spool, &["a", "left-out", "b", "c", "d", "e", "f"]);
    let signed = all(&mut spool, &collector);
    drop(spool);
    let reopen = |head| {
        let mut spool = collector.open().unwrap();
        let reopening = Reopening {
            preface: None,
            head: &head,
            component: NEW,
            forgets_before: None,
            above: 0,
        };
        let anew = |event: &mut Event| event.actor_id != "left-out";
        spool.reopen(&reopening, anew, |_, _| event("gap")).unwrap();
        ids(&all(&mut spool, &collector)).join(" ")
    };
    if gives_up_first {
        reopen(SenderHead::default());
    }
    [0, 1].map(|number| {
        reopen(SenderHead {
            failed,
            ..SenderHead::after(&signed[number].0)
        })
    })
}

#[test]
fn events_of_a_given_up_batch_that_is_ordered_later_are_not_recorded_again() {
    assert_eq!(
        sent_after_late_batches(true, 0),
        ["c d e f gap gap", "f gap gap gap"]
    );
}

#[test]
fn no_event_is_lost_if_a_given_up_batch_is_ordered_later_and_a_call_fails() {
    assert_eq!(
        sent_after_late_batches(true, 1),
        ["a b c d e f gap gap", "a b c d e f gap gap gap"]
    );
}

#[test]
fn no_event_is_lost_if_a_call_has_failed_in_a_batch_without_an_answer() {
    assert_eq!(
        sent_after_late_batches(false, 1),
        ["a b c d e f gap", "a b c d e f gap gap"]
    );
}

/// A spool after a restart. Only its reserve says that its one batch is final. Also returns that batch's place.
fn ended_on_a_full_disk(collector: &Collector) -> (Spool, SenderHead) {
    let mut spool = collector.begin();
    take(&mut spool, &["a"]);
    let batch = spool.cut(&limits(3), &collector.signer, 10).unwrap().unwrap();
    spool.commit().unwrap();
    spool.finalize(1, 0);
    spool.record_full_disk(7).unwrap();
    drop(spool);
    let head = SenderHead {
        incarnation: 1,
        sequence: 1,
        digest: batch.digest,
        failed: 0,
    };
    (collector.open().unwrap(), head)
}

#[test]
fn a_spool_that_ended_on_a_full_disk_can_begin_a_new_incarnation() {
    let collector = Collector::new();
    let (mut spool, head) = ended_on_a_full_disk(&collector);
    let reopening = Reopening {
        preface: None,
        head: &head,
        component: NEW,
        forgets_before: None,
        above: 0,
    };
    spool.reopen(&reopening, |_| true, |_, _| event("gap")).unwrap();
    assert_eq!(
        spool.full_disk().unwrap().since_nano,
        7,
        "its gap is still to be recorded"
    );
    assert_eq!(ids(&all(&mut spool, &collector)), ["gap"]);
}

#[test]
fn a_batch_that_became_final_on_a_full_disk_stays_final_when_the_reserve_is_cleared() {
    let collector = Collector::new();
    let (mut spool, _) = ended_on_a_full_disk(&collector);
    take(&mut spool, &["gap"]);
    spool.commit().unwrap();
    spool.forget_full_disk().unwrap();
    drop(spool);
    assert_eq!(collector.open().unwrap().in_flight(), 0);
}
