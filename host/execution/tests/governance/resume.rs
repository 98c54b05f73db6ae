//! The block of a resume, and the blocks after it.

use crate::common::members::{ACTOR, Members, signing_key};
use crate::common::peer::outcomes;
use crate::common::stage::{Stage, governance, limits};
use crate::common::{count, deep};
use e2l_ledger::governance::{Change, ProposalStatus, Proposing, Resume, ResumeSigner, function};
use e2l_ledger::{Block, Canonical, InspectedProposal, Limits, NewPeer, Signer, StateKey, ValidationCode};

/// A peer with the signing key of this name.
fn place(name: &str, key: &str) -> NewPeer {
    NewPeer {
        name: name.to_owned(),
        address: "127.0.0.1:7051".to_owned(),
        signing_key: signing_key(key),
    }
}

/// The provider and the developer drop the user, and revoke the key of the provider's second collector. Both peers must make the same block.
fn resume(stage: &mut Stage<'_>) -> Block {
    let (members, base) = (stage.members, stage.peers[0].store.tip().unwrap().header);
    let signer = |actor: &str| {
        let peer = place("peer", &format!("{actor} resumed"));
        (actor.to_owned(), ResumeSigner { newest: None, peer })
    };
    let resume = Resume {
        epoch: 1,
        time_nano: base.time_nano + 10,
        base,
        signers: [ACTOR, "developer"].map(signer).into(),
        dropped: ["user".to_owned()].into(),
        revoked: [members.second.certificate().key_digest()].into(),
    };
    let approvals = [&members.admin, &members.others[0]].map(|admin| {
        let request = resume.sign(stage.peers[0].config(), admin);
        (request, admin.certificate().der().to_vec())
    });
    let proposal = resume.proposal(approvals.into()).unwrap();
    let [block, twin] = stage
        .peers
        .each_mut()
        .map(|peer| peer.execute(InspectedProposal::of(proposal.clone())));
    assert_eq!(block.encode(), twin.encode());
    block
}

#[test]
fn a_resume_drops_an_actor_with_its_proposals_and_revokes_a_key() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [of_user, of_provider] = [(&members.others[1], 1), (&members.admin, 2)].map(|(admin, steps)| {
            let proposing = Proposing {
                proposal: stage.proposal([limits(|limits| limits.migration_writes = steps)], 40),
                components: Vec::new(),
            };
            let (code, why) = stage.call(admin, governance(function::PROPOSE, proposing.encode()));
            assert_eq!(code, ValidationCode::Valid, "{why}");
            proposing.proposal.id()
        });
        let block = resume(&mut stage);
        assert_eq!(outcomes(&block), vec![(ValidationCode::Valid, String::new()); 2]);

        let config = stage.peers[1].config().clone();
        assert_eq!(block.header.config_root, members.genesis.config.root());
        assert_eq!(block.header.next_config_root, config.root());
        assert_eq!((config.epoch, config.actor("user")), (1, None));
        let state = |key: StateKey| stage.peers[1].state(&key);
        assert_eq!(state(StateKey::config_from(4)), Some(config.encode()));
        assert!(state(StateKey::former_actor("user")).is_some());
        assert!(state(StateKey::revoked(&members.second.certificate().key_digest())).is_some());

        assert!(stage.index().open.keys().eq([&of_provider]));
        let outcome = stage.record(&of_user).outcome;
        assert!(
            matches!(outcome, ProposalStatus::Failed { height: 3, .. }),
            "{outcome:?}"
        );
    });
}

#[test]
fn after_a_resume_earlier_batches_count_and_earlier_requests_do_not() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let batch = stage.orderer.batch(vec![count()]);
        let earlier = stage.signed(&members.admin, count());
        resume(&mut stage);
        stage.orderer.epoch = 1;
        let later = stage.signed(&members.admin, count());
        let results = stage.block(vec![batch, earlier, later]);
        assert_eq!(
            Vec::from_iter(results.iter().map(|(code, _)| *code)),
            [
                ValidationCode::Valid,
                ValidationCode::Expired,
                ValidationCode::Valid
            ]
        );
    });
}

#[test]
fn the_signing_keys_from_before_a_resume_cannot_come_back() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        resume(&mut stage);
        stage.orderer.epoch = 1;
        let mut replace = |key| {
            let (actor, peer) = ("developer".to_owned(), place("second", key));
            stage.propose(
                &stage.proposal([Change::ReplacePeer { actor, peer }], 40),
                Vec::new(),
            )
        };
        for key in ["developer", "user"] {
            let (code, why) = replace(key);
            assert_eq!(code, ValidationCode::BadConfiguration, "{why}");
            assert!(why.contains("an earlier peer had the signing key"), "{why}");
        }
        assert_eq!(replace("fresh").0, ValidationCode::Valid);
    });
}
