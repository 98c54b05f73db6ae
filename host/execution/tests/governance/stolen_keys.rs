//! A thief must leave nothing behind that hinders its victim.

use super::decide;
use crate::common::members::{ACTOR, Identity, Members, signing_key};
use crate::common::stage::Stage;
use crate::common::{count, deep};
use e2l_ledger::governance::{Change, NewActor};
use e2l_ledger::{Digest, Envelope, Limits, NewPeer, Signer, StateKey, ValidationCode};

/// A network in which a collector of `ACTOR` and one of another actor have written.
fn after_two_batches(members: &Members) -> Stage<'_> {
    let mut stage = Stage::new(members);
    let first = |signer| Envelope::Batch(stage.orderer.batch_by(signer, 1, Digest::ZERO, vec![count()]));
    stage.block(vec![first(&members.collector), first(&members.foreign)]);
    stage
}

/// Whether the quotas of `ACTOR`'s collectors, of its admins, and of the other actor's collectors are in use.
fn quotas_in_use(stage: &Stage<'_>) -> [bool; 3] {
    let members = stage.members;
    [&members.collector, &members.admin, &members.foreign]
        .map(|member| StateKey::quota(member.certificate().member()))
        .map(|key| stage.peers[0].state(&key).is_some())
}

#[test]
fn a_revocation_resets_only_the_quota_that_the_key_has_used() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = after_two_batches(&members);
        let mut revoke = |member: &Identity| {
            let keys = [member.certificate().key_digest()].into();
            decide(&mut stage, vec![Change::Revoke(keys)], Vec::new());
            quotas_in_use(&stage)
        };
        assert_eq!(revoke(&members.second), [true; 3], "it has signed nothing");
        assert_eq!(revoke(&members.collector), [false, true, true]);
        assert_eq!(revoke(&members.admin), [false, false, true]);
    });
}

#[test]
fn dropping_an_authority_resets_the_quotas_of_its_actor() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = after_two_batches(&members);
        let mut set = |issuers: &[&str]| {
            let of = |name: &&str| members.genesis.config.actor(name).unwrap().authorities[0].clone();
            let (actor, authorities) = (ACTOR.to_owned(), issuers.iter().map(of).collect());
            decide(
                &mut stage,
                vec![Change::Authorities { actor, authorities }],
                Vec::new(),
            );
            quotas_in_use(&stage)
        };
        assert_eq!(set(&["user", ACTOR]), [true; 3]);
        assert_eq!(set(&[ACTOR]), [false, false, true]);
    });
}

fn replace(name: &str) -> Change {
    replace_with_key(name, name)
}

fn replace_with_key(name: &str, key: &str) -> Change {
    Change::ReplacePeer {
        actor: "user".to_owned(),
        peer: NewPeer {
            name: name.to_owned(),
            address: "new.example:7051".to_owned(),
            signing_key: signing_key(key),
        },
    }
}

#[test]
fn a_new_peer_cannot_take_the_name_of_an_earlier_one() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let first = members
            .genesis
            .config
            .actor("user")
            .unwrap()
            .peer
            .as_ref()
            .unwrap();
        decide(&mut stage, vec![replace("second")], Vec::new());
        for changes in [
            vec![replace(&first.name)],
            vec![replace("third"), replace("second")],
        ] {
            let (code, why) = stage.propose(&stage.proposal(changes, 40), Vec::new());
            assert_eq!(code, ValidationCode::BadConfiguration, "{why}");
            assert!(why.contains("an earlier peer was named"), "{why}");
        }
        decide(&mut stage, vec![replace("third")], Vec::new());
    });
}

#[test]
fn no_signing_key_enters_the_configuration_twice() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        decide(&mut stage, vec![replace("second")], Vec::new());
        let newcomer = |key| {
            Change::AddActor(NewActor {
                name: "newcomer".to_owned(),
                authorities: members.genesis.config.actor("user").unwrap().authorities.to_vec(),
                peer: Some(NewPeer {
                    name: "peer".to_owned(),
                    address: "newcomer.example:7051".to_owned(),
                    signing_key: signing_key(key),
                }),
                votes: false,
            })
        };
        for changes in [
            // The key of the replaced peer, and that of the present one.
            vec![replace_with_key("third", "user")],
            vec![replace_with_key("third", "second")],
            vec![newcomer("user")],
            vec![replace("third"), newcomer("second")],
        ] {
            let (code, why) = stage.propose(&stage.proposal(changes, 40), Vec::new());
            assert_eq!(code, ValidationCode::BadConfiguration, "{why}");
            assert!(why.contains("an earlier peer had the signing key"), "{why}");
        }
        decide(&mut stage, vec![replace("third")], Vec::new());
    });
}
