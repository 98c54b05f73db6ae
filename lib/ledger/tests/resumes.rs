//! What a verifier knows after a resume, and the reports that lead to one. Forged resumes are among the vectors.

use crate::support::{Identity, Ledger, START, new_network, proven_by_resume};
use e2l_ledger::proof::{Anchor, ConfigChange, ProofError, REPORTED_HEADERS, Report, WINDOW};
use e2l_ledger::*;

const SIGNERS: [&str; 2] = ["developer", "user"];

fn limit(to: u64) -> impl Fn(&mut InForce) {
    move |next| next.limits.block_max_transactions = to
}

/// The signers' peers in an epoch.
fn new_peers(ledger: &Ledger, epoch: u64) -> [Identity; 2] {
    SIGNERS.map(|actor| ledger.members.peer(actor).in_epoch(epoch))
}

/// A verifier that has learned what `anchor` passes on for a height.
fn stranger(anchor: &Anchor, height: u64) -> Anchor {
    let stranger = anchor.afresh();
    for change in anchor.changes_up_to(height) {
        stranger.learn(&change).unwrap();
    }
    stranger
}

#[test]
fn a_resume_drops_the_changes_of_the_abandoned_chain() {
    let (mut abandoned, anchor, peers) = new_network();
    let mut ledger = Ledger::new();
    let kept = ledger.change(&peers.each_ref(), limit(400));
    let changes = [400, 401, 402].map(|to| abandoned.change(&peers.each_ref(), limit(to)));
    changes.iter().for_each(|change| anchor.learn(change).unwrap());
    abandoned.add(&[&["web"]]);
    let last = abandoned.finality(4, &peers.each_ref());
    last.verify(&anchor).unwrap();

    let resume = ledger.add_resume(&ledger.resume(&SIGNERS));
    for _ in 0..2 {
        anchor.learn(&resume).unwrap();
        assert_eq!((anchor.count(), anchor.newest_from()), (5, 3));
    }
    assert_eq!(*anchor.newest(), *ledger.in_force());
    assert_eq!(anchor.changes_up_to(u64::MAX), [kept, resume]);

    assert!(matches!(
        last.verify(&anchor),
        Err(ProofError::Configuration { .. })
    ));
    for change in &changes[1..] {
        assert!(matches!(
            anchor.learn(change),
            Err(ProofError::Configuration { .. })
        ));
    }
    ledger.add(&[&["web"]]);
    let above = ledger.finality(3, &new_peers(&ledger, 1).each_ref());
    let restored = anchor.afresh();
    restored.restore(anchor.known_changes()).unwrap();
    for anchor in [anchor, restored] {
        above.verify(&anchor).unwrap();
    }
}

#[test]
fn a_resume_proves_a_full_window_that_ends_with_a_change_and_no_more() {
    let (mut ledger, anchor, _) = new_network();
    (0..WINDOW).for_each(|_| ledger.add(&[]));
    let base = ledger.change(&[], limit(400));
    let resume = ledger.add_resume(&ledger.resume(&SIGNERS));
    assert!(anchor.learn(&resume).unwrap_err().is_undecided());
    anchor.learn(&proven_by_resume(base, &resume)).unwrap();
    anchor.learn(&resume).unwrap();

    let peers = new_peers(&ledger, 1);
    for height in [2, WINDOW + 1, WINDOW + 2] {
        let proof = ledger.finality(height, &peers.each_ref());
        proof.verify(&stranger(&anchor, height)).unwrap();
    }
    let longer = ledger.finality(1, &peers.each_ref()).verify(&anchor);
    assert_eq!(longer, Err(ProofError::Chain { height: WINDOW + 1 }));
}

#[test]
fn a_resume_may_begin_at_the_genesis_or_at_another_resume() {
    let (mut ledger, anchor, _) = new_network();
    for epoch in 1..=2 {
        let change = ledger.add_resume(&ledger.resume(&SIGNERS));
        anchor.learn(&change).unwrap();
        assert_eq!(anchor.newest().epoch, epoch);
        change.finality.verify(&stranger(&anchor, epoch)).unwrap();
    }
}

#[test]
fn a_request_counts_only_in_its_epoch() {
    let mut ledger = Ledger::new();
    ledger.add_resume(&ledger.resume(&SIGNERS));
    let (admin, network) = (
        ledger.members.one("user", Role::Admin, "admin"),
        ledger.members.network(),
    );
    let codes = [0, 1, 2].map(|epoch| {
        let call = ledger.batch(&["web"]).calls.remove(0);
        let request = Envelope::Request(SignedRequest::sign(network, epoch, [7; 16], 9, call, &admin));
        let (inspection, config) = (Inspection::of(&request), ledger.in_force());
        let checked = check_envelope(
            &request,
            &inspection,
            admin.certificate(),
            &network,
            config,
            START,
        );
        checked.map_err(|refused| refused.code)
    });
    assert_eq!(
        codes,
        [Err(ValidationCode::Expired), Ok(()), Err(ValidationCode::Expired)]
    );
}

/// The report of a ledger whose newest quorum certificate is of this height.
fn report(ledger: &Ledger, changes: &[ConfigChange], final_height: u64) -> Report {
    let peers = SIGNERS.map(|actor| ledger.members.peer(actor));
    Report {
        network: ledger.members.network(),
        peer: None,
        signing_key: peers[0].in_epoch(1).signing_key().public_key(),
        epoch: 0,
        time_nano: START,
        changes: changes.to_vec(),
        finality: (final_height > 0)
            .then(|| ledger.finality_by(final_height, final_height, &peers.each_ref())),
        headers: ledger.blocks.iter().map(|block| block.header.clone()).collect(),
        unfinal_change: None,
    }
}

#[test]
fn a_report_proves_its_configurations_and_its_quorum_certificate() {
    let (mut ledger, genesis, peers) = new_network();
    assert_eq!(report(&ledger, &[], 0).verify(&genesis).unwrap().count(), 1);
    let changes = [ledger.change(&peers.each_ref(), limit(400))];
    (0..2).for_each(|_| ledger.add(&[&["web"]]));
    let unfinal = ledger.change(&[], |next| next.revoke(&[Digest([7; 32])].into()));
    let good = Report {
        unfinal_change: Some((unfinal.config, unfinal.revoked)),
        ..report(&ledger, &changes, 2)
    };
    assert_eq!(*good.verify(&genesis).unwrap().newest(), *ledger.in_force());
    assert_eq!(genesis.count(), 1);

    type Edit = fn(&mut Report);
    let edits: [(&str, Edit); 9] = [
        ("is from network", |report| report.network = Digest::ZERO),
        ("configuration since then are missing", |report| {
            report.changes.clear()
        }),
        ("1 of 3 actors", |report| {
            report.finality.as_mut().unwrap().signatures.pop_first();
        }),
        ("do not continue", |report| report.finality = None),
        ("do not continue", |report| {
            report.headers[2].state_root = Digest::ZERO
        }),
        ("do not continue", |report| {
            report.headers = report.headers.split_off(2)
        }),
        ("lacks the configuration", |report| report.unfinal_change = None),
        ("is invalid", |report| {
            report.unfinal_change.as_mut().unwrap().1.clear()
        }),
        ("is invalid", |report| {
            report.unfinal_change.as_mut().unwrap().0.epoch = 1
        }),
    ];
    for (says, edit) in edits {
        let mut bad = good.clone();
        edit(&mut bad);
        let refused = bad.verify(&genesis).unwrap_err().to_string();
        assert!(refused.contains(says), "{says}: {refused}");
    }
}

#[test]
fn a_report_keeps_window_and_barrier_and_has_few_headers() {
    let (mut ledger, genesis, _) = new_network();
    let holds = |ledger: &Ledger, final_height| report(ledger, &[], final_height).verify(&genesis).is_ok();
    let most = REPORTED_HEADERS as u64;
    (0..most).for_each(|_| ledger.add(&[]));
    assert!(holds(&ledger, most - WINDOW) && !holds(&ledger, most - WINDOW - 1));
    ledger.add(&[]);
    assert!(!holds(&ledger, most));

    let mut ledger = Ledger::new();
    let unfinal = ledger.change(&[], limit(400));
    ledger.add(&[]);
    let past_barrier = Report {
        unfinal_change: Some((unfinal.config, unfinal.revoked)),
        ..report(&ledger, &[], 0)
    };
    let refused = past_barrier.verify(&genesis).unwrap_err();
    assert!(
        matches!(refused, ProofError::Configuration { height: 2, .. }),
        "{refused}"
    );
}
