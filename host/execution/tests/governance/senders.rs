//! Batches whose collector may not bring them any more: a certificate that is revoked, code that is not approved.

use super::decide;
use crate::common::members::Members;
use crate::common::stage::{Stage, component, deploy, limits};
use crate::common::{call, count, deep, hostile};
use e2l_ledger::governance::Change;
use e2l_ledger::{
    BatchHeader, Canonical, Digest, Domain, Envelope, Limits, QuotaUse, SignedBatch, Signer, StateKey,
    ValidationCode,
};

#[test]
fn what_a_certificate_signs_after_its_revocation_is_refused_and_what_it_signed_before_stays() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let batch = stage.orderer.batch(vec![count()]);
        assert_eq!(stage.block(vec![batch])[0].0, ValidationCode::Valid);
        let revoked = members.collector.certificate().key_digest();
        let proposal = stage.proposal([Change::Revoke([revoked].into())], 40);
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
        stage.approved(proposal.id());
        // The configuration counts it, and the state has it.
        assert_eq!(stage.peers[0].config().revocations.count, 1);
        let number = stage.peers[0].state(&StateKey::revoked(&revoked));
        assert_eq!(number, Some(0_u64.to_be_bytes().to_vec()));
        let batch = stage.orderer.batch(vec![hostile("count", "")]);
        assert_eq!(stage.block(vec![batch])[0].0, ValidationCode::CreatorRevoked);
        assert_eq!(stage.peers[0].query("hostile", "count", "").unwrap(), "1");
    });
}

/// A batch of the collector that names this code, after `previous`.
fn batch_by_code(
    stage: &Stage<'_>,
    (sequence, previous): (u64, Digest),
    component: Option<Digest>,
    executable: Digest,
) -> SignedBatch {
    let calls = vec![count()];
    let collector = &stage.members.collector;
    let plain = stage
        .orderer
        .batch_by(collector, sequence, previous, calls.clone());
    let header = BatchHeader {
        component,
        executable,
        ..plain.header
    };
    SignedBatch::sign(header, calls, collector)
}

#[test]
fn a_batch_by_other_code_is_refused_and_its_number_is_not_taken() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        // A block comes 10 ns after the one below: there is no grace at all.
        let bytes = component("hostile");
        let changes = vec![
            limits(|limits| limits.collector_grace_ms = 0),
            deploy("collector", "1.0.0", &bytes),
        ];
        decide(&mut stage, changes, vec![bytes.clone()]);
        let component = Some(Domain::Chaincode.hash(&bytes));
        let replaced = &stage.peers[0].config().replaced_collectors;
        assert_eq!((replaced.len(), replaced[0].component), (1, None));

        let first = (1, Digest::ZERO);
        let old = batch_by_code(&stage, first, None, Digest::ZERO);
        let new = batch_by_code(&stage, first, component, Digest::ZERO);
        let after = (2, new.header.digest());
        let codes = stage.block(vec![Envelope::Batch(old), Envelope::Batch(new)]);
        assert_eq!(codes[0].0, ValidationCode::OtherComponent, "{}", codes[0].1);
        assert_eq!(codes[1].0, ValidationCode::Valid, "{}", codes[1].1);

        let allowed = Digest([8; 32]);
        decide(
            &mut stage,
            vec![Change::Executables([allowed].into())],
            Vec::new(),
        );
        let other = batch_by_code(&stage, after, component, Digest::ZERO);
        let good = batch_by_code(&stage, after, component, allowed);
        let codes = stage.block(vec![Envelope::Batch(other), Envelope::Batch(good)]);
        assert_eq!(codes[0].0, ValidationCode::OtherExecutable, "{}", codes[0].1);
        assert_eq!(codes[1].0, ValidationCode::Valid, "{}", codes[1].1);

        // It ends, and what is built in is in force again.
        let changes = vec![
            Change::RemoveChaincode("collector".to_owned()),
            Change::Executables(Default::default()),
        ];
        decide(&mut stage, changes, Vec::new());
        assert_eq!(stage.peers[1].config().collector_component(), None);
        let replaced = &stage.peers[1].config().replaced_collectors;
        assert_eq!(replaced.last().unwrap().component, component);
    });
}

/// Calls that fill a batch, and count a little more than 1 MiB.
fn megabyte() -> Vec<e2l_ledger::Call> {
    vec![call("none", "", &vec![0; 261_980]); 4]
}

#[test]
fn who_has_written_too_much_is_refused_and_the_others_are_not() {
    deep(|| {
        let members = Members::new(Limits {
            actor_daily_bytes: 64 << 20,
            ..Limits::default()
        });
        let mut stage = Stage::new(&members);
        // A transaction counts whatever became of it. Twice the quota fits.
        for _ in 0..128 {
            let batch = stage.orderer.batch(megabyte());
            assert_eq!(stage.block(vec![batch])[0].0, ValidationCode::ExpiredChaincode);
        }
        let one = |signer| Envelope::Batch(stage.orderer.batch_by(signer, 1, Digest::ZERO, vec![count()]));
        let (of_same_actor, of_other) = (one(&members.second), one(&members.foreign));
        let codes = stage.block(vec![of_same_actor, of_other]);
        assert_eq!(codes[0].0, ValidationCode::OverQuota, "{}", codes[0].1);
        assert_eq!(codes[1].0, ValidationCode::Valid, "{}", codes[1].1);
        // Its admins can still act, for instance revoke the certificate of the collector that does it.
        let revoked = members.collector.certificate().key_digest();
        decide(&mut stage, vec![Change::Revoke([revoked].into())], Vec::new());
    });
}

#[test]
fn a_leader_answers_for_what_it_has_ordered_in_vain() {
    deep(|| {
        let quota = 64 << 20;
        let members = Members::new(Limits {
            actor_daily_bytes: quota,
            ..Limits::default()
        });
        let mut stage = Stage::new(&members);
        let batch = stage.orderer.batch(megabyte());
        assert_eq!(
            stage.block(vec![batch.clone()])[0].0,
            ValidationCode::ExpiredChaincode
        );
        let leader = members.peer.certificate().member();
        let may_propose = |stage: &Stage<'_>| {
            let used = stage.peers[0].state(&StateKey::quota(leader));
            let used = used.map(|bytes| QuotaUse::decode(&bytes).unwrap());
            used.unwrap_or_default().may_propose(quota, 0)
        };
        assert!(may_propose(&stage));
        // The sender has nothing to do with it that its batch is ordered again and again.
        let sender = stage.peers[0].state(&StateKey::quota(batch.sender()));
        let mut again = 0;
        while may_propose(&stage) {
            let codes = stage.block(vec![batch.clone()]);
            assert_eq!(codes[0].0, ValidationCode::DuplicateTxid, "{}", codes[0].1);
            again += 1;
        }
        assert!(
            (125..=130).contains(&again),
            "{again} of 1 MiB each are not twice the quota"
        );
        assert_eq!(stage.peers[0].state(&StateKey::quota(batch.sender())), sender);
    });
}

#[test]
fn a_key_has_a_holder_only_after_it_has_signed() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let holder = |stage: &Stage<'_>, signer: &dyn Signer| {
            let certificate = signer.certificate();
            stage.peers[0].state(&StateKey::holder(
                &certificate.key_digest(),
                &certificate.member().actor,
            ))
        };
        // The proposal also brings the collector's certificate.
        stage.block(vec![stage.orderer.request(1, 5, count())]);
        let digest = members.collector.certificate().digest();
        assert!(stage.peers[0].state(&StateKey::certificate(&digest)).is_some());
        assert_eq!(holder(&stage, &members.collector), None);
        let batch = stage.orderer.batch(vec![count()]);
        stage.block(vec![batch]);
        assert_eq!(holder(&stage, &members.collector), Some(digest.0.to_vec()));
        // With nine envelopes it brings the leader's too.
        stage.block(
            (2..11)
                .map(|nonce| stage.orderer.request(nonce, 5, count()))
                .collect(),
        );
        assert!(holder(&stage, &members.peer).is_some());
    });
}

#[test]
fn both_runs_of_a_repeated_call_count_towards_the_quota() {
    deep(|| {
        let members = Members::new(Limits::default());
        let bytes_used = |calls| {
            let mut stage = Stage::new(&members);
            let batch = stage.orderer.batch(calls);
            let key = StateKey::quota(batch.sender());
            stage.block(vec![batch]);
            // The bytes used follow the record's version (docs/spec/README.md).
            let record = stage.peers[0].state(&key).unwrap();
            u64::from_le_bytes(*record[1..].first_chunk().unwrap())
        };
        let two_loops = 2 * Limits::default().fuel_per_call / 1000;
        assert!(bytes_used(vec![hostile("loop", ""), count()]) < two_loops);
        // After another call, the loop runs a second time in a fresh instance.
        assert!(bytes_used(vec![count(), hostile("loop", "")]) >= two_loops);
    });
}
