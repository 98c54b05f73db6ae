//! What can be proposed of the configuration, and what is in it then.

use super::decide;
use crate::common::members::{Members, OTHERS};
use crate::common::stage::{Stage, approve, component, deploy, governance, limits};
use crate::common::{count, deep};
use e2l_ledger::governance::{Change, Engines, GOVERNANCE, function};
use e2l_ledger::{Canonical, Digest, EngineProfile, Limits, StateKey, Suffrage, ValidationCode};

#[test]
fn what_would_make_no_sense_cannot_be_proposed() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let bytes = component("hostile");
        let actor = "nobody".to_owned();
        let authorities = Vec::new();
        let cases: [(&str, Vec<Change>); 7] = [
            ("nothing changes", vec![Change::Limits(Limits::default())]),
            (
                "a limit out of range",
                vec![limits(|limits| limits.block_max_transactions = 0)],
            ),
            ("no such actor", vec![Change::Authorities { actor, authorities }]),
            (
                "no authority",
                vec![Change::Authorities {
                    actor: "user".into(),
                    authorities: Vec::new(),
                }],
            ),
            (
                "no such chaincode",
                vec![Change::RemoveChaincode("nowhere".into())],
            ),
            ("a reserved name", vec![deploy(GOVERNANCE, "1", &bytes)]),
            ("a bad name", vec![deploy("Upper Case", "1", &bytes)]),
        ];
        for (what, changes) in cases {
            let proposal = stage.proposal(changes, 40);
            let (code, why) = stage.propose(&proposal, Vec::new());
            assert_eq!(code, ValidationCode::BadConfiguration, "{what}: {why}");
        }
        let proposal = stage.proposal([], 40);
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::BadPayload);
        let proposal = stage.proposal([limits(|limits| limits.migration_writes = 5)], 2_000_000);
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::BadPayload);
        for number in 1..=8 {
            let proposal = stage.proposal([limits(|limits| limits.migration_writes = number)], 40);
            assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
        }
        let proposal = stage.proposal([limits(|limits| limits.migration_writes = 9)], 40);
        assert_eq!(
            stage.propose(&proposal, Vec::new()).0,
            ValidationCode::TooManyProposals
        );
    });
}

#[test]
fn another_engine_comes_into_force_when_most_peers_could_execute_with_it() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let engine = EngineProfile {
            engine: "another".to_owned(),
            architecture: "another".to_owned(),
            configuration: Digest([9; 32]),
        };
        let proposal = stage.proposal([Change::Engine(engine.clone())], 40);
        let can_execute = || {
            governance(
                function::CAN_EXECUTE,
                Engines::default().next([engine.clone()]).encode(),
            )
        };
        let said = stage.call(&members.admin, can_execute());
        assert_eq!(said.0, ValidationCode::RoleNotAllowed, "{}", said.1);
        for (peer, actor, able) in [
            (&members.peer, "provider", "none"),
            (&members.other_peer, OTHERS[0], "provider"),
        ] {
            let (code, why) = stage.propose(&proposal, Vec::new());
            assert_eq!(code, ValidationCode::BadConfiguration, "{why}");
            assert!(why.contains(&format!("these are: {able}")), "{why}");
            let said = stage.call(peer, can_execute());
            assert_eq!(said, (ValidationCode::Valid, actor.to_owned()));
        }
        decide(&mut stage, vec![Change::Engine(engine.clone())], Vec::new());
        let config = stage.peers[0].config().clone();
        assert_eq!(config.engine, engine);
        let header = stage.peers[0].store.tip().unwrap().header;
        assert_eq!(header.config_root, members.genesis.config.root());
        assert_eq!(header.next_config_root, config.root());
        let kept = stage.peers[1].state(&StateKey::config_from(stage.height() + 1));
        assert_eq!(kept, Some(config.encode()));
        // Whether its own engine is that one a peer asks before it executes the next block: `check_engine`.
        let batch = stage.orderer.batch(vec![count()]);
        assert_eq!(stage.block(vec![batch])[0].0, ValidationCode::Valid);
        let header = stage.peers[1].store.tip().unwrap().header;
        assert_eq!(header.config_root, config.root());
    });
}

#[test]
fn an_old_declaration_of_engines_does_not_undo_a_newer_one() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let mut declare = |argument: &[u8]| {
            let call = governance(function::CAN_EXECUTE, argument.to_vec());
            stage.call(&members.peer, call).0
        };
        let installed = Engines::default().next([members.genesis.config.engine.clone()]);
        let withdrawn = installed.next([]);
        assert_eq!(declare(&installed.encode()), ValidationCode::Valid);
        assert_eq!(declare(&withdrawn.encode()), ValidationCode::Valid);
        // A leader has kept other requests with the earlier arguments.
        assert_eq!(declare(&installed.encode()), ValidationCode::BadPayload);
        // A stolen key cannot use up the numbers.
        let skipping = withdrawn.next([]).next([]);
        assert_eq!(declare(&skipping.encode()), ValidationCode::BadPayload);
        let kept = stage.peers[1].state(&StateKey::engine(&e2l_ledger::Member::peer("provider", "peer")));
        assert_eq!(kept, Some(withdrawn.encode()));
    });
}

#[test]
fn a_peer_cannot_pad_the_engines_that_it_names() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut padded = members.genesis.config.engine.clone();
        padded.engine = "x".repeat(5000);
        let call = governance(function::CAN_EXECUTE, Engines::default().next([padded]).encode());
        let (code, why) = Stage::new(&members).call(&members.peer, call);
        assert_eq!(code, ValidationCode::BadPayload, "{why}");
    });
}

#[test]
fn an_actor_gets_its_vote_when_its_own_peer_is_ready_and_not_before() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let actor = OTHERS[0].to_owned();
        let [developer, user] = &members.others;
        let ready = || governance(function::READY, Vec::new());
        let ready_now =
            |stage: &Stage<'_>| governance(function::READY, stage.peers[0].config().root().0.to_vec());
        let first_ready = ready_now(&stage);
        let refused = stage.call(&members.other_peer, ready());
        assert_eq!(
            refused.0,
            ValidationCode::RoleNotAllowed,
            "it votes: {}",
            refused.1
        );
        let votes = |votes| Change::Vote {
            actor: actor.clone(),
            votes,
        };
        let suffrage = |stage: &Stage<'_>| stage.peers[0].config().actor(OTHERS[0]).unwrap().suffrage;
        for (change, then) in [
            (votes(false), Suffrage::Nonvoter),
            (votes(true), Suffrage::Staging),
        ] {
            let proposal = stage.proposal([change], 40);
            let id = proposal.id();
            assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
            if suffrage(&stage) == Suffrage::Voter {
                assert_eq!(stage.call(developer, approve(id)).0, ValidationCode::Valid);
            }
            assert_eq!(stage.call(user, approve(id)).0, ValidationCode::Valid);
            assert_eq!(suffrage(&stage), then);
        }
        let proposal = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
        let early = stage.call(developer, approve(proposal.id()));
        assert_eq!(early.0, ValidationCode::RoleNotAllowed, "it has no say yet");
        for (who, name) in [
            (&members.admin, "an admin"),
            (&members.peer, "another actor's peer"),
        ] {
            assert_eq!(
                stage.call(who, ready()).0,
                ValidationCode::RoleNotAllowed,
                "{name}"
            );
        }
        // No other call is a peer's to make.
        let approves = stage.call(&members.other_peer, approve(proposal.id()));
        assert_eq!(approves.0, ValidationCode::RoleNotAllowed);
        // A liar has kept a request from the time of an earlier configuration.
        let old = stage.call(&members.other_peer, first_ready);
        assert_eq!(old.0, ValidationCode::BadPayload);
        assert_eq!(suffrage(&stage), Suffrage::Staging);
        let current = ready_now(&stage);
        let said = stage.call(&members.other_peer, current);
        assert_eq!(said, (ValidationCode::Valid, actor.clone()));
        assert_eq!(suffrage(&stage), Suffrage::Voter);
        let from = stage.height() + 1;
        let kept = stage.peers[1].state(&StateKey::config_from(from)).unwrap();
        assert_eq!(kept, stage.peers[1].config().encode());
        assert_eq!(
            stage.call(developer, approve(proposal.id())).0,
            ValidationCode::Valid
        );
    });
}
