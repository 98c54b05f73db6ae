//! Final batches stay in the spool, make way when room is short, and come back after a resume.

use crate::support::{Collector, event};
use e2l_collector::spool::{
    Action, BatchLimits, Cause, LedgerView, Prepared, Reopening, Rewound, Spool, decide,
};
use e2l_ledger::event::Event;
use e2l_ledger::{Canonical, Envelope, PackedEnvelope, SenderHead};
use std::fs::File;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

/// So many large events fill three segments, and begin a fourth.
const EVENTS: usize = 110;
const LARGE: usize = 250_000;

/// Signs one batch for each waiting event.
fn cut_all(spool: &mut Spool, collector: &Collector) -> Vec<Prepared> {
    let limits = BatchLimits::new(1);
    let cut = std::iter::from_fn(|| spool.cut(&limits, &collector.signer, 10).unwrap()).collect();
    spool.commit().unwrap();
    cut
}

/// Signs a batch of one event with a label of so many bytes.
fn sign(spool: &mut Spool, collector: &Collector, id: &str, bytes: usize) -> Prepared {
    let mut event = event(id);
    event.attributes.insert("label".to_owned(), "x".repeat(bytes));
    spool.take(&mut event, None, 1);
    cut_all(spool, collector).remove(0)
}

fn finalize_all(spool: &mut Spool) {
    spool.finalize(spool.last_batch(), spool.failed());
    spool.commit().unwrap();
}

/// A spool with three kept segments, and its batches. The ids of their events count from 0.
fn with_kept_segments(collector: &Collector) -> (Spool, Vec<Prepared>) {
    let mut spool = collector.begin();
    let mut batches = Vec::new();
    for number in 0..EVENTS {
        batches.push(sign(&mut spool, collector, &number.to_string(), LARGE));
        finalize_all(&mut spool);
    }
    assert_eq!(kept(collector).len(), 3);
    (spool, batches)
}

fn kept(collector: &Collector) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(collector.spool_dir()).unwrap();
    let mut files = Vec::from_iter(entries.map(|entry| entry.unwrap().path()));
    files.retain(|file| file.extension().is_some_and(|extension| extension == "kept"));
    files.sort();
    files
}

fn head(batch: &Prepared) -> SenderHead {
    SenderHead {
        incarnation: batch.incarnation,
        sequence: batch.sequence,
        digest: batch.digest,
        failed: 0,
    }
}

/// The ids of all events that the collector would send.
fn sent(spool: &mut Spool, collector: &Collector) -> Vec<String> {
    cut_all(spool, collector);
    let id = |prepared: Prepared| {
        let packed = PackedEnvelope::decode(&prepared.packed).unwrap();
        let Envelope::Batch(batch) = packed.unpack().unwrap() else {
            panic!("no batch");
        };
        Event::decode(&batch.calls[0].argument).unwrap().actor_id
    };
    let batches = spool.unfinal_batches(&collector.signer).unwrap();
    batches.into_iter().map(id).collect()
}

/// What the collector does about a majority's head in this epoch, after it has entered the epoch if it may.
fn action(spool: &Spool, head: &SenderHead, epoch: u64) -> Action {
    let ledger = LedgerView {
        head: head.clone(),
        epoch,
        is_majority: true,
        ..LedgerView::default()
    };
    match decide(spool.situation(&ledger)) {
        Action::EnterEpoch => action(spool, head, spool.epoch()),
        other => other,
    }
}

fn reopen(spool: &mut Spool, head: &SenderHead, gap: &str) {
    let reopening = Reopening {
        preface: None,
        head,
        component: None,
        forgets_before: None,
        above: 0,
    };
    spool.reopen(&reopening, |_| true, |_, _| event(gap)).unwrap();
}

#[test]
fn only_a_higher_epoch_makes_a_lower_head_a_loss() {
    let collector = Collector::new();
    let mut spool = collector.begin();
    let [a, b, c] = ["a", "b", "c"].map(|id| head(&sign(&mut spool, &collector, id, 0)));
    spool.finalize(2, 0);
    assert_eq!(action(&spool, &a, 0), Action::Continue);
    assert_eq!(action(&spool, &a, 1), Action::Rewind);
    assert_eq!(action(&spool, &b, 1), Action::Continue);
    let unsigned = SenderHead { sequence: 4, ..c };
    assert_eq!(
        action(&spool, &unsigned, 1),
        Action::Renew(Cause::OlderCopy { above: 0 })
    );

    // The epoch and the last final batch outlast a restart, and an incarnation that has nothing final yet.
    spool.enter_epoch(1);
    spool.commit().unwrap();
    drop(spool);
    let mut spool = collector.open().unwrap();
    reopen(&mut spool, &b, "gap");
    assert_eq!(action(&spool, &a, 1), Action::Continue);
    assert_eq!(action(&spool, &a, 2), Action::Rewind);
    assert_eq!(action(&spool, &b, 2), Action::Continue);
}

#[test]
fn kept_batches_do_not_wait_and_come_back_byte_for_byte() {
    let collector = Collector::new();
    let (mut spool, mut batches) = with_kept_segments(&collector);
    batches.push(sign(&mut spool, &collector, "unfinal", 0));
    drop(spool);
    let mut spool = collector.open().unwrap();
    assert_eq!((spool.unfinal(), spool.backlog(32 << 20).0), (1, 0));

    // The second resume goes further back than the first.
    for last in [50, 9] {
        assert_eq!(spool.rewind(&head(&batches[last])).unwrap(), Rewound::Whole);
        spool.commit().unwrap();
        drop(spool);
        spool = collector.open().unwrap();
        let again = spool.unfinal_batches(&collector.signer).unwrap();
        let packed = |batch: &Prepared| batch.packed.clone();
        assert!(
            again
                .iter()
                .map(packed)
                .eq(batches[last + 1..].iter().map(packed))
        );
        finalize_all(&mut spool);
        assert_eq!(kept(&collector).len(), 3);
    }
}

#[test]
fn a_batch_is_deleted_when_it_is_sealed_and_seven_days_old() {
    let collector = Collector::new();
    let (spool, batches) = with_kept_segments(&collector);
    drop(spool);
    let files = kept(&collector);
    for (file, days) in files.iter().zip([8, 8, 6]) {
        let then = SystemTime::now() - Duration::from_secs(days * 24 * 3600);
        File::open(file).unwrap().set_modified(then).unwrap();
    }
    let mut spool = collector.open().unwrap();
    let mut kept_after_seal = |batch: usize, epoch: u64| {
        spool.seal(&head(&batches[batch]), epoch);
        spool.commit().unwrap();
        kept(&collector)
    };
    assert_eq!(kept_after_seal(EVENTS - 1, 1), files, "a seal of another epoch");
    assert_eq!(kept_after_seal(50, 0), files[1..], "the second is partly sealed");
    assert_eq!(
        kept_after_seal(EVENTS - 1, 0),
        files[2..],
        "the third is too young"
    );
}

#[test]
fn the_oldest_final_batches_make_way_and_no_others() {
    let collector = Collector::new();
    let (mut spool, _) = with_kept_segments(&collector);
    let files = kept(&collector);
    spool.set_max_bytes(40 << 20);
    spool.commit().unwrap();
    assert_eq!(kept(&collector), files[1..]);
    let ids = Vec::from_iter((0..EVENTS).map(|number| format!("unfinal-{number}")));
    for id in &ids {
        sign(&mut spool, &collector, id, LARGE);
    }
    assert!(kept(&collector).is_empty());
    drop(spool);
    assert_eq!(sent(&mut collector.open().unwrap(), &collector), ids);
}

#[test]
fn a_backlog_of_half_the_room_leaves_the_newest_kept_segment() {
    let collector = Collector::new();
    let (mut spool, _) = with_kept_segments(&collector);
    let files = kept(&collector);
    spool.set_max_bytes(72 << 20);
    while spool.bytes() < 36 << 20 {
        sign(&mut spool, &collector, "unfinal", LARGE);
    }
    assert_eq!(kept(&collector), files[2..]);
}

#[test]
fn what_follows_an_evicted_or_damaged_segment_is_sent_in_a_new_incarnation() {
    for is_damaged in [false, true] {
        let collector = Collector::new();
        let (mut spool, batches) = with_kept_segments(&collector);
        if is_damaged {
            let file = kept(&collector).remove(0);
            let mut bytes = std::fs::read(&file).unwrap();
            bytes[1 << 20] ^= 1;
            std::fs::write(&file, bytes).unwrap();
        } else {
            spool.set_max_bytes(40 << 20);
            spool.commit().unwrap();
        }
        let head = head(&batches[9]);
        assert_eq!(spool.rewind(&head).unwrap(), Rewound::Incomplete);
        // After a crash the loss is found again.
        drop(spool);
        let mut spool = collector.open().unwrap();
        assert_eq!(action(&spool, &head, 1), Action::Rewind);
        assert_eq!(spool.rewind(&head).unwrap(), Rewound::Incomplete);
        reopen(&mut spool, &head, "gap");
        // The first segment had 34 events.
        let ids = (34..EVENTS).map(|number| number.to_string());
        assert_eq!(
            sent(&mut spool, &collector),
            Vec::from_iter(ids.chain(["gap".to_owned()]))
        );
        let first = spool.unfinal_batches(&collector.signer).unwrap().remove(0);
        assert_eq!((first.incarnation, first.previous), (2, head.digest));
    }
}

#[test]
fn events_of_earlier_incarnations_are_sent_exactly_once() {
    let collector = Collector::new();
    let mut spool = collector.begin();
    let [a, b, c, _] = ["a", "b", "c", "d"].map(|id| head(&sign(&mut spool, &collector, id, 0)));
    reopen(&mut spool, &c, "first");
    assert_eq!(sent(&mut spool, &collector), ["d", "first"]);
    finalize_all(&mut spool);
    drop(spool);

    let mut spool = collector.open().unwrap();
    assert_eq!(spool.rewind(&c).unwrap(), Rewound::Whole);
    assert_eq!(spool.rewind(&a).unwrap(), Rewound::EventsOnly);
    reopen(&mut spool, &a, "second");
    assert_eq!(sent(&mut spool, &collector), ["b", "c", "d", "first", "second"]);

    // A leader orders a dropped batch after all.
    assert!(spool.has_given_up(&b));
    reopen(&mut spool, &b, "third");
    assert_eq!(
        sent(&mut spool, &collector),
        ["c", "d", "first", "second", "third"]
    );
    finalize_all(&mut spool);

    let nothing = SenderHead::default();
    assert_eq!(spool.rewind(&nothing).unwrap(), Rewound::EventsOnly);
    reopen(&mut spool, &nothing, "fourth");
    assert_eq!(
        sent(&mut spool, &collector).join(" "),
        "a b c d first second third fourth"
    );
}

#[test]
fn an_event_that_was_refused_and_taken_again_is_sent_once_after_a_rewind() {
    let collector = Collector::new();
    let mut spool = collector.begin();
    let first = head(&sign(&mut spool, &collector, "refused", 0));
    let mut returned = spool.signed_event(1, 0).unwrap().unwrap();
    spool.mark_refused(1, 0);
    spool.take_again(&mut returned.event, 1);
    spool.finalize(1, 1);
    cut_all(&mut spool, &collector);
    finalize_all(&mut spool);
    // Only the copy is dropped.
    let refused = SenderHead { failed: 1, ..first };
    assert_eq!(spool.rewind(&refused).unwrap(), Rewound::Whole);

    let nothing = SenderHead::default();
    assert_eq!(spool.rewind(&nothing).unwrap(), Rewound::EventsOnly);
    assert_eq!((spool.in_flight(), spool.failed()), (2, 0));
    // After a crash the loss is found again.
    drop(spool);
    let mut spool = collector.open().unwrap();
    assert_eq!(action(&spool, &nothing, 1), Action::Rewind);
    assert_eq!(spool.rewind(&nothing).unwrap(), Rewound::EventsOnly);
    reopen(&mut spool, &nothing, "gap");
    assert_eq!(action(&spool, &nothing, 1), Action::Continue);
    assert_eq!(sent(&mut spool, &collector), ["refused", "gap"]);
}
