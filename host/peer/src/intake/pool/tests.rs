//! Tests of the pool's order, fairness and bounds.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use super::{Admission, Load, MAX_FORWARDED, Pool, PoolOptions, Pooled};
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::governance::CALLS_PER_BLOCK;
use e2l_ledger::{
    BatchHeader, Block, Call, Digest, Envelope, EnvelopeSource, Header, Inspection, Member, ProposalHeader,
    Role, SenderHead, SignedBatch, SignedProposal, SignedRequest, Signer, TransactionResult, ValidationCode,
};
use e2l_transport::wire::{Refusal, refusal::Reason};
use std::convert::Infallible;
use std::sync::Arc;

/// A collector that signs consecutive batches.
struct Collector {
    identity: Identity,
    head: SenderHead,
}

impl Collector {
    fn new(name: &str) -> Self {
        Self::of("provider", name)
    }

    fn of(actor: &str, name: &str) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let validity = Validity::days(jiff::Timestamp::now(), 1);
        let authority = Authority::create(actor, validity).unwrap();
        let member = Member {
            actor: actor.into(),
            role: Role::Collector,
            name: name.into(),
        };
        let issued = authority.issue("test", &member, validity, &[]).unwrap();
        issued.write(directory.path(), "it").unwrap();
        let file = |end: &str| directory.path().join(format!("it.{end}"));
        Self {
            identity: Identity::load(&file("pem"), &file("key")).unwrap(),
            head: SenderHead::default(),
        }
    }

    fn batch(&mut self, events: usize) -> Pooled {
        let calls = vec![
            Call {
                chaincode: "eventdb".into(),
                function: "createEvent".into(),
                argument: vec![7; 100],
            };
            events
        ];
        let header = BatchHeader {
            network: Digest::ZERO,
            sender: self.identity.certificate().member().clone(),
            incarnation: 1,
            sequence: self.head.sequence + 1,
            previous: self.head.digest,
            created_nano: 1,
            count: events as u32,
            calls_root: SignedBatch::calls_root(&calls),
            component: None,
            executable: Digest::ZERO,
        };
        self.head = SenderHead::after(&header);
        let envelope = Envelope::Batch(SignedBatch::sign(header, calls, &self.identity));
        Pooled {
            inspection: Arc::new(Inspection::of(&envelope)),
            envelope: Arc::new(envelope),
            certificate: self.identity.certificate().clone(),
        }
    }
}

fn take(pool: &Pool, pooled: Pooled) -> Result<Admission, Refusal> {
    let known = pool.take(pooled, |_| Ok::<_, Infallible>(SenderHead::default()), |_| false);
    known.unwrap()
}

fn name_of(pooled: &Pooled) -> (String, u64) {
    match pooled.envelope.source() {
        EnvelopeSource::Batch(member, _, sequence) => (member.name, sequence),
        EnvelopeSource::Request(_) => panic!("no batch"),
    }
}

fn events(transactions: u64) -> Load {
    Load {
        transactions,
        bytes: u64::MAX,
    }
}

#[test]
fn one_that_floods_the_pool_holds_nobody_up() {
    let pool = Pool::new(PoolOptions::default());
    let (mut loud, mut quiet) = (Collector::new("loud"), Collector::new("quiet"));
    for _ in 0..100 {
        take(&pool, loud.batch(10)).unwrap();
    }
    take(&pool, quiet.batch(10)).unwrap();
    take(&pool, quiet.batch(10)).unwrap();
    assert_eq!(pool.unproposed(1).transactions, 1020);
    let first = pool.cut(1, events(40));
    let mut names: Vec<_> = first.iter().map(name_of).collect();
    names.sort();
    let expected = [("loud", 1), ("loud", 2), ("quiet", 1), ("quiet", 2)];
    assert_eq!(names, expected.map(|(name, number)| (name.to_owned(), number)));
    // There is room for four batches.
    let room = first.iter().map(Pooled::size).sum();
    let forwarded: Vec<_> = pool.to_forward(1, room).iter().map(name_of).collect();
    assert!(forwarded.contains(&("quiet".to_owned(), 2)), "{forwarded:?}");
}

#[test]
fn an_actor_with_many_senders_takes_neither_all_turns_nor_all_room() {
    let pool = Pool::new(PoolOptions {
        max_bytes: 1 << 20,
        ..PoolOptions::default()
    });
    for number in 0..100 {
        let _ = take(
            &pool,
            Collector::of("developer", &format!("made-up-{number}")).batch(100),
        );
    }
    let (_, held) = pool.load();
    assert!((750_000..820_000).contains(&held), "three quarters: {held}");
    let mut honest = Collector::of("user", "honest");
    for _ in 0..10 {
        take(&pool, honest.batch(5)).unwrap();
    }
    let of_honest = |found: Vec<Pooled>| {
        found
            .iter()
            .filter(|pooled| name_of(pooled).0 == "honest")
            .count()
    };
    assert_eq!(of_honest(pool.cut(1, events(200))), 10);
    // The honest batches cost about as much as one of the others.
    let large = Collector::of("developer", "made-up-0").batch(100).size();
    assert_eq!(
        of_honest(pool.to_forward(1, 10 * honest.batch(5).size() + large + 100)),
        10
    );
}

#[test]
fn a_request_waits_for_one_of_another_actor_at_most() {
    let pool = Pool::new(PoolOptions::default());
    let (loud, quiet) = (Collector::of("developer", "loud"), Collector::of("user", "quiet"));
    for number in 0..100 {
        take(&pool, request(&loud, number)).unwrap();
    }
    let next = || pool.cut(1, events(1))[0].envelope.sender().actor.clone();
    for number in 0..10 {
        take(&pool, request(&quiet, number)).unwrap();
        assert!([next(), next()].contains(&"user".to_owned()));
    }
}

#[test]
fn no_block_can_clean_the_pool_while_a_request_is_compared_with_the_ledger() {
    let pool = Pool::new(PoolOptions::default());
    let no_head = |_: &Member| Ok::<_, Infallible>(SenderHead::default());
    let taken = pool.take(request(&Collector::new("admin"), 1), no_head, |_| {
        pool.inner.is_locked()
    });
    assert_eq!(taken.unwrap().unwrap_err().reason(), Reason::Duplicate);
    assert!(pool.waiting(|_| true).is_empty());
}

#[test]
fn a_stolen_key_does_not_hold_up_its_actors_other_admin() {
    let pool = Pool::new(PoolOptions::default());
    let (stolen, other) = (Collector::new("stolen"), Collector::new("other"));
    for number in 0..100 {
        take(&pool, request(&stolen, number)).unwrap();
    }
    take(&pool, request(&other, 0)).unwrap();
    let cut = pool.cut(1, events(2));
    assert_eq!(cut[1].envelope.sender().name, "other");
}

#[test]
fn batches_behind_one_that_a_block_has_replaced_are_not_proposed() {
    let pool = Pool::new(PoolOptions::default());
    let mut collector = Collector::new("two-faced");
    take(&pool, collector.batch(1)).unwrap();
    take(&pool, collector.batch(1)).unwrap();
    collector.head = SenderHead::default();
    let other = block(&[&collector.batch(2)]);
    let left = pool.executed(&other, super::heads_after(&other));
    assert_eq!((left.batches.len(), left.rivals.len()), (2, 1));
    assert_eq!((pool.load(), pool.unproposed(1)), ((0, 0), Load::default()));
}

#[test]
fn no_more_is_forwarded_at_once_than_a_leader_takes() {
    let pool = Pool::new(PoolOptions::default());
    for number in 0..20 {
        let mut collector = Collector::new(&format!("small-{number}"));
        for _ in 0..250 {
            take(&pool, collector.batch(1)).unwrap();
        }
    }
    assert_eq!(pool.to_forward(1, usize::MAX).len(), MAX_FORWARDED);
}

#[test]
fn a_sender_with_nothing_waiting_leaves_no_queue_behind() {
    let pool = Pool::new(PoolOptions::default());
    let mut collector = Collector::new("made-up");
    let first = collector.batch(1);
    let on_ledger = pool.take(
        first.clone(),
        |_| Ok::<_, Infallible>(collector.head.clone()),
        |_| false,
    );
    assert!(matches!(on_ledger, Ok(Ok(Admission::OnLedger))));
    assert!(pool.inner.lock().queues.is_empty());
    take(&pool, first.clone()).unwrap();
    pool.drop_envelope(&first.envelope);
    let mut inner = pool.inner.lock();
    assert!(inner.queues.is_empty() && inner.round.current().is_none());
}

#[test]
fn senders_whose_batches_are_executed_leave_nothing_behind() {
    let pool = Pool::new(PoolOptions::default());
    take(&pool, Collector::new("waits").batch(1)).unwrap();
    for number in 0..20 {
        let batch = Collector::new(&format!("made-up-{number}")).batch(1);
        if number % 2 == 0 {
            take(&pool, batch.clone()).unwrap();
        }
        let block = block(&[&batch]);
        pool.executed(&block, super::heads_after(&block));
    }
    let inner = pool.inner.lock();
    assert!(inner.queues.len() == 1 && inner.round.len() <= 2);
}

#[test]
fn certificates_count_in_the_pool_and_in_a_message_to_the_leader() {
    let pool = Pool::new(PoolOptions::default());
    let mut collector = Collector::new("c");
    let batches: Vec<Pooled> = (0..10).map(|_| collector.batch(1)).collect();
    let travels = batches[0].size();
    batches.into_iter().for_each(|batch| drop(take(&pool, batch)));
    assert!(pool.load().1 > 10 * travels as u64);
    assert_eq!(pool.to_forward(1, 4 * travels).len(), 4);
}

#[test]
fn a_block_gets_no_more_requests_of_an_actor_than_are_executed() {
    let pool = Pool::new(PoolOptions::default());
    let admin = Collector::new("admin");
    for number in 0..10 {
        take(&pool, request(&admin, number)).unwrap();
    }
    let cuts = [(); 2].map(|()| pool.cut(1, events(1000)).len());
    assert_eq!(cuts, [CALLS_PER_BLOCK, 10 - CALLS_PER_BLOCK]);
}

/// Returns a small request with the nonce `number`.
fn request(by: &Collector, number: u8) -> Pooled {
    request_of(1000, by, number)
}

/// Returns a request whose argument has `bytes` bytes.
fn request_of(bytes: usize, by: &Collector, number: u8) -> Pooled {
    let call = Call {
        chaincode: "eventdb".into(),
        function: "createEvent".into(),
        argument: vec![7; bytes],
    };
    let envelope = Envelope::Request(SignedRequest::sign(
        Digest::ZERO,
        0,
        [number; 16],
        9,
        call,
        &by.identity,
    ));
    Pooled {
        inspection: Arc::new(Inspection::of(&envelope)),
        envelope: Arc::new(envelope),
        certificate: by.identity.certificate().clone(),
    }
}

#[test]
fn a_flood_of_large_requests_holds_an_event_up_by_a_block_at_most() {
    let pool = Pool::new(PoolOptions::default());
    let (admin, mut collector) = (Collector::new("admin"), Collector::new("c"));
    for number in 0..100 {
        take(&pool, request(&admin, number)).unwrap();
    }
    take(&pool, collector.batch(1)).unwrap();
    let limit = Load {
        transactions: 1000,
        bytes: 1000,
    };
    let cuts = [pool.cut(1, limit), pool.cut(1, limit)];
    let is_batch = |pooled: &Pooled| matches!(&*pooled.envelope, Envelope::Batch(_));
    assert!(cuts.iter().flatten().any(is_batch));
}

#[test]
fn members_whose_first_batch_is_refused_leave_nothing_behind() {
    let pool = Pool::new(PoolOptions::default());
    let mut collector = Collector::new("c");
    collector.batch(1);
    let second = collector.batch(1);
    assert_eq!(take(&pool, second).unwrap_err().reason(), Reason::SequenceGap);
    assert!(pool.inner.lock().queues.is_empty());
}

#[test]
fn every_batch_is_cut_once_per_term_and_in_order() {
    let pool = Pool::new(PoolOptions::default());
    let mut collectors = [Collector::new("a"), Collector::new("b"), Collector::new("c")];
    for round in 0..30 {
        for (number, collector) in collectors.iter_mut().enumerate() {
            if round % (number + 1) == 0 {
                take(&pool, collector.batch(3)).unwrap();
            }
        }
    }
    for term in [4, 5] {
        let mut seen: Vec<(String, u64)> = Vec::new();
        loop {
            let cut = pool.cut(term, events(10));
            if cut.is_empty() {
                break;
            }
            assert!(cut.len() <= 3);
            seen.extend(cut.iter().map(name_of));
        }
        assert_eq!(pool.unproposed(term), Load::default());
        for (name, count) in [("a", 30), ("b", 15), ("c", 10)] {
            let own = seen
                .iter()
                .filter(|(of, _)| of == name)
                .map(|(_, number)| *number);
            assert_eq!(own.collect::<Vec<_>>(), (1..=count).collect::<Vec<_>>(), "{name}");
        }
    }
    pool.unpropose();
    assert_eq!(pool.unproposed(5).transactions, 3 * 55);
    assert_eq!(name_of(&pool.cut(5, events(1))[0]).1, 1, "one always fits");
}

#[test]
fn what_was_refused_goes_with_what_follows_it_and_may_come_again() {
    let pool = Pool::new(PoolOptions::default());
    let mut collector = Collector::new("a");
    let batches: Vec<_> = (0..5).map(|_| collector.batch(1)).collect();
    for batch in &batches {
        take(&pool, batch.clone()).unwrap();
    }
    assert_eq!(pool.cut(1, events(4)).len(), 4);
    for batch in &batches {
        pool.forwarded(&batch.envelope.source(), 1);
    }
    let dropped = pool.drop_envelope(&batches[2].envelope);
    assert_eq!(dropped.len(), 3);
    assert_eq!(pool.unproposed(1), Load::default());
    assert!(pool.to_forward(1, 10_000).is_empty());
    for batch in &batches[2..] {
        take(&pool, batch.clone()).unwrap();
    }
    assert_eq!(pool.unproposed(1).transactions, 3);
    let again: Vec<_> = pool.to_forward(1, 10_000).iter().map(|p| name_of(p).1).collect();
    assert_eq!(again, [3, 4, 5]);
    let cut: Vec<_> = pool.cut(1, events(9)).iter().map(|p| name_of(p).1).collect();
    assert_eq!(cut, [3, 4, 5]);
}

#[test]
fn one_sender_leaves_room_for_the_next() {
    let mut loud = Collector::new("loud");
    let size = loud.batch(10).held();
    loud.head = SenderHead::default();
    let pool = Pool::new(PoolOptions {
        max_bytes: 12 * size,
        ..PoolOptions::default()
    });
    let refused = (0..12).find_map(|_| take(&pool, loud.batch(10)).err()).unwrap();
    assert_eq!(refused.reason(), Reason::Busy);
    let (batches, held) = pool.load();
    assert_eq!((batches, held), (6, 6 * size as u64), "half of it, alone");
    let mut quiet = Collector::new("quiet");
    for _ in 0..3 {
        take(&pool, quiet.batch(9)).unwrap();
    }
    assert_eq!(take(&pool, quiet.batch(10)).unwrap_err().reason(), Reason::Busy);
    let mut third = Collector::of("user", "third");
    take(&pool, third.batch(9)).unwrap();
}

/// Returns a block of these batches. Only the fields that the pool reads are meaningful.
fn block(batches: &[&Pooled]) -> Block {
    let envelopes: Vec<Envelope> = batches.iter().map(|batch| (*batch.envelope).clone()).collect();
    let results = envelopes.iter().map(|_| TransactionResult {
        id: Digest::ZERO,
        code: ValidationCode::Valid,
        fuel: 0,
        output: Vec::new(),
    });
    Block {
        header: Header {
            network: Digest::ZERO,
            height: 1,
            previous: Digest::ZERO,
            proposal: Digest::ZERO,
            transactions_root: Digest::ZERO,
            transactions: envelopes.len() as u32,
            state_root: Digest::ZERO,
            config_root: Digest::ZERO,
            next_config_root: Digest::ZERO,
            time_nano: 1,
            raft_index: 1,
        },
        results: results.collect(),
        proposal: SignedProposal {
            header: ProposalHeader {
                network: Digest::ZERO,
                leader: batches[0].certificate.member().clone(),
                term: 1,
                raft_index: 1,
                height: 1,
                previous: Digest::ZERO,
                time_nano: 1,
                certificates_root: Digest::ZERO,
                envelopes_root: Digest::ZERO,
                envelopes: envelopes.len() as u32,
            },
            certificates: Vec::new(),
            signature: envelopes[0].signature().clone(),
            envelopes: envelopes.into_iter().map(Arc::new).collect(),
        },
    }
}

#[test]
fn what_waits_under_a_number_that_a_block_gives_to_another_batch_is_shown() {
    let pool = Pool::new(PoolOptions::default());
    let (mut honest, mut liar) = (Collector::new("honest"), Collector::new("liar"));
    let same = honest.batch(1);
    let told_here = [liar.batch(1), liar.batch(1)];
    // The liar sends other batches with the same numbers to another peer.
    liar.head = SenderHead::default();
    let mut told_there = liar.batch(1);
    if let Envelope::Batch(batch) = &*told_there.envelope {
        let mut header = batch.header.clone();
        header.created_nano = 2;
        liar.head = SenderHead::after(&header);
        let signed = SignedBatch::sign(header, batch.calls.clone(), &liar.identity);
        told_there.envelope = Arc::new(Envelope::Batch(signed));
    }
    for batch in told_here.iter().chain([&same]) {
        take(&pool, batch.clone()).unwrap();
    }
    let block = block(&[&told_there, &same]);
    let rivals = pool.executed(&block, super::heads_after(&block)).rivals;
    assert_eq!(rivals.len(), 1, "what the block holds itself is none");
    assert_eq!(rivals[0].envelope, told_here[0].envelope);
}

#[test]
fn one_actors_requests_leave_room_for_anothers() {
    let pool = Pool::new(PoolOptions {
        max_requests: 20,
        ..PoolOptions::default()
    });
    let admin = Collector::new("admin");
    assert_eq!(
        (0..30)
            .filter(|number| take(&pool, request(&admin, *number)).is_ok())
            .count(),
        7
    );
    take(&pool, request(&Collector::new("colleague"), 0)).unwrap();
    // However many keys the actor has, it gets at most half of the slots.
    let more =
        (0..30).filter(|number| take(&pool, request(&Collector::new(&format!("key-{number}")), 0)).is_ok());
    assert_eq!(more.count(), 2);
    take(&pool, request(&Collector::of("another", "admin"), 0)).unwrap();
}

#[test]
fn a_pool_full_of_batches_takes_a_request() {
    let pool = Pool::new(PoolOptions {
        max_bytes: 8000,
        ..PoolOptions::default()
    });
    let mut number = 0;
    while take(&pool, Collector::new(&format!("c{number}")).batch(1)).is_ok() {
        number += 1;
    }
    take(&pool, request(&Collector::new("admin"), 0)).unwrap();
}

#[test]
fn an_actor_with_batches_and_requests_leaves_room_for_anothers_batches() {
    let pool = Pool::new(PoolOptions {
        max_bytes: 200_000,
        ..PoolOptions::default()
    });
    let admin = Collector::of("developer", "admin");
    for number in 0..100 {
        let _ = take(&pool, Collector::of("developer", &format!("c{number}")).batch(10));
    }
    for number in 0..100 {
        let _ = take(&pool, request(&admin, number));
    }
    assert!(pool.load().1 > 200_000);
    take(&pool, Collector::of("user", "honest").batch(10)).unwrap();
}

#[test]
fn an_actor_has_only_a_few_large_requests_waiting() {
    let pool = Pool::new(PoolOptions::default());
    let admin = Collector::new("admin");
    let taken = (0..10).filter(|number| take(&pool, request_of(2_000_000, &admin, *number)).is_ok());
    assert_eq!(taken.count(), 4);
    take(&pool, request(&admin, 99)).unwrap();
    take(&pool, request_of(2_000_000, &Collector::of("user", "admin"), 0)).unwrap();
}

#[test]
fn a_large_request_that_the_leader_does_not_take_keeps_nobody_from_the_leader() {
    let pool = Pool::new(PoolOptions::default());
    take(&pool, request_of(50_000, &Collector::of("developer", "admin"), 0)).unwrap();
    let mut honest = Collector::of("user", "honest");
    for _ in 0..3 {
        take(&pool, honest.batch(1)).unwrap();
    }
    let lengths = [(); 4].map(|()| pool.to_forward(1, 40_000).len());
    assert_eq!(lengths, [1, 3, 1, 3]);
}
