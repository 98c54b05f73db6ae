//! Who decides, how often, and until when.

use super::decide;
use crate::common::deep;
use crate::common::members::Members;
use crate::common::stage::{Stage, approve, governance, limits, reject};
use e2l_ledger::governance::{CALLS_PER_BLOCK, Change, NewActor, ProposalStatus, Proposing, function};
use e2l_ledger::{Canonical, Digest, Limits, Policy, Signer, ValidationCode};

#[test]
fn an_actor_moves_its_peer_alone_a_few_times_a_day() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let mut last = None;
        for port in 1..=9 {
            let address = format!("peer.example:{port}");
            let actor = "provider".to_owned();
            let change = Change::MovePeer { actor, address };
            let proposal = stage.proposal([change], 40);
            assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
            assert_eq!(port_of_provider(&stage), port.min(8));
            last = Some(proposal.id());
        }
        stage.approved(last.unwrap());
        assert_eq!(port_of_provider(&stage), 9, "the others agree");
    });
}

#[test]
fn no_configuration_is_in_force_twice() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let config = stage.peers[0].config();
        let first = config.actor("provider").unwrap().peer.clone().unwrap().address;
        let (mut roots, ids) = (vec![config.root()], config.next_raft_id);
        // Back to the genesis's configuration, and then back to a later one.
        for address in ["peer.example:1", &first, "peer.example:1", &first] {
            let (actor, address) = ("provider".to_owned(), address.to_owned());
            let proposal = stage.proposal([Change::MovePeer { actor, address }], 40);
            assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
            let root = stage.peers[0].config().root();
            assert!(!roots.contains(&root), "after {} moves", roots.len());
            roots.push(root);
            // One peer keeps its cache of configurations, and the other builds it anew.
            stage.peers[1].restart();
        }
        assert_eq!(stage.peers[0].config().next_raft_id, ids + 2);
    });
}

#[test]
fn the_reason_for_a_refusal_is_short_whatever_it_quotes() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let (code, reason) = stage.call(&members.admin, governance(&"é".repeat(2000), Vec::new()));
        assert_eq!(code, ValidationCode::ContractRejected);
        assert!(reason.len() <= 1024, "{} bytes", reason.len());
    });
}

#[test]
fn a_block_executes_a_few_governance_calls_of_an_actor() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let calls = (0..=CALLS_PER_BLOCK).map(|_| stage.signed(&members.admin, approve(Digest::ZERO)));
        let calls = calls.collect();
        let mut outcomes = stage.block(calls);
        let (_, reason) = outcomes.pop().unwrap();
        assert!(reason.contains("call again"), "{reason}");
        assert!(
            outcomes
                .iter()
                .all(|(code, _)| *code == ValidationCode::UnknownProposal)
        );
    });
}

fn port_of_provider(stage: &Stage<'_>) -> u16 {
    let provider = stage.peers[0].config().actor("provider").unwrap();
    let (_, port) = provider.peer.as_ref().unwrap().address.rsplit_once(':').unwrap();
    port.parse().unwrap()
}

#[test]
fn only_admins_of_voting_actors_decide() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [developer, user] = &members.others;
        let proposal = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
        let id = proposal.id();
        let proposing = Proposing {
            proposal: proposal.clone(),
            components: Vec::new(),
        };
        // A collector's batch may hold any call.
        let batch = stage
            .orderer
            .batch(vec![governance(function::PROPOSE, proposing.encode())]);
        assert_eq!(stage.block(vec![batch])[0].0, ValidationCode::RoleNotAllowed);
        assert_eq!(
            stage.call(developer, approve(id)).0,
            ValidationCode::UnknownProposal
        );
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
        assert_eq!(
            stage.propose(&proposal, Vec::new()).0,
            ValidationCode::DuplicateTxid
        );
        assert_eq!(
            stage.call(&members.admin, approve(id)).0,
            ValidationCode::AlreadyDecided
        );
        assert_eq!(stage.call(developer, approve(id)).0, ValidationCode::Valid);
        assert_eq!(
            stage.call(developer, approve(id)).0,
            ValidationCode::AlreadyDecided
        );
        assert_eq!(
            stage.peers[0].config().config(),
            &members.genesis.config,
            "two of three are not all"
        );
        assert_eq!(stage.call(user, reject(id)).0, ValidationCode::Valid);
        assert!(matches!(
            stage.record(&id).outcome,
            ProposalStatus::Rejected { .. }
        ));
        assert_eq!(stage.call(user, approve(id)).0, ValidationCode::ProposalClosed);
        assert_eq!(stage.index().closed, [id]);
        for (call, code) in [
            (
                governance("withdraw", Vec::new()),
                ValidationCode::ContractRejected,
            ),
            (
                governance(function::PROPOSE, b"junk".to_vec()),
                ValidationCode::BadPayload,
            ),
            (
                governance(function::APPROVE, b"junk".to_vec()),
                ValidationCode::BadPayload,
            ),
        ] {
            assert_eq!(stage.call(user, call).0, code);
        }
    });
}

#[test]
fn a_proposal_expires_and_what_replaces_the_same_supersedes_it() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [developer, user] = &members.others;
        let short = stage.proposal([limits(|limits| limits.block_max_transactions = 5)], 2);
        let first = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
        let second = stage.proposal([limits(|limits| limits.block_max_transactions = 9)], 40);
        for proposal in [&short, &first, &second] {
            assert_eq!(stage.propose(proposal, Vec::new()).0, ValidationCode::Valid);
        }
        assert_eq!(
            stage.call(developer, approve(short.id())).0,
            ValidationCode::ProposalExpired
        );
        // Both are approved in one block: the second replaces what is not there any more.
        assert_eq!(
            stage.call(developer, approve(first.id())).0,
            ValidationCode::Valid
        );
        assert_eq!(
            stage.call(developer, approve(second.id())).0,
            ValidationCode::Valid
        );
        let both = [first.id(), second.id()].map(|id| stage.signed(user, approve(id)));
        let codes = stage.block(both.into());
        assert!(
            codes.iter().all(|(code, _)| *code == ValidationCode::Valid),
            "{codes:?}"
        );
        assert_eq!(stage.peers[0].config().limits.block_max_transactions, 7);
        match stage.record(&second.id()).outcome {
            ProposalStatus::Failed { code, .. } => assert_eq!(code, ValidationCode::ProposalSuperseded),
            other => panic!("{other:?}"),
        }
        // One that was made before, and is decided after.
        let late = stage.proposal([limits(|limits| limits.migration_writes = 5)], 40);
        let early = stage.proposal([limits(|limits| limits.migration_writes = 6)], 40);
        for proposal in [&late, &early] {
            assert_eq!(stage.propose(proposal, Vec::new()).0, ValidationCode::Valid);
        }
        for admin in [developer, user] {
            assert_eq!(stage.call(admin, approve(early.id())).0, ValidationCode::Valid);
        }
        assert_eq!(
            stage.call(developer, approve(late.id())).0,
            ValidationCode::ProposalSuperseded
        );
        assert_eq!(
            stage.propose(&late, Vec::new()).0,
            ValidationCode::ProposalSuperseded
        );
        assert_eq!(stage.record(&short.id()).outcome, ProposalStatus::Expired);
    });
}

#[test]
fn a_superseded_proposal_is_not_revived_when_the_old_value_returns() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [developer, user] = &members.others;
        let lower = || limits(|limits| limits.block_max_transactions = 5);
        let old = stage.proposal([lower()], 90);
        let unrelated = stage.proposal([Change::Labels(["unrelated".to_owned()].into())], 90);
        for proposal in [&old, &unrelated] {
            assert_eq!(stage.propose(proposal, Vec::new()).0, ValidationCode::Valid);
            assert_eq!(
                stage.call(developer, approve(proposal.id())).0,
                ValidationCode::Valid
            );
        }
        for change in [lower(), limits(|_| ())] {
            let proposal = stage.proposal([change], 40);
            assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
            for admin in [developer, user] {
                assert_eq!(stage.call(admin, approve(proposal.id())).0, ValidationCode::Valid);
            }
        }
        assert_eq!(
            stage.call(user, approve(old.id())).0,
            ValidationCode::ProposalClosed
        );
        assert_eq!(stage.record(&old.id()).status_at(0), "superseded");
        assert_eq!(stage.call(user, approve(unrelated.id())).0, ValidationCode::Valid);
    });
}

#[test]
fn a_vote_does_not_outlive_the_revocation_of_its_key() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [developer, user] = &members.others;
        let open = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
        let id = open.id();
        assert_eq!(stage.propose(&open, Vec::new()).0, ValidationCode::Valid);
        // Somebody has the developer's key.
        assert_eq!(stage.call(developer, approve(id)).0, ValidationCode::Valid);
        let revoked = developer.certificate().key_digest();
        let revocation = stage.proposal([Change::Revoke([revoked].into())], 40);
        assert_eq!(stage.propose(&revocation, Vec::new()).0, ValidationCode::Valid);
        let (code, why) = stage.call(developer, reject(revocation.id()));
        assert_eq!(code, ValidationCode::RoleNotAllowed, "it keeps itself: {why}");
        for admin in [&members.successor, user] {
            assert_eq!(
                stage.call(admin, approve(revocation.id())).0,
                ValidationCode::Valid
            );
        }
        assert_eq!(stage.peers[0].config().revocations.count, 1);

        let before = (stage.record(&id), stage.index());
        let (code, why) = stage.call(developer, approve(id));
        assert_eq!(code, ValidationCode::CreatorRevoked, "{why}");
        assert_eq!((stage.record(&id), stage.index()), before);
        // The last approval but for the one that is void.
        assert_eq!(stage.call(user, approve(id)).0, ValidationCode::Valid);
        let record = stage.record(&id);
        assert_eq!(record.outcome, ProposalStatus::Open);
        assert_eq!(record.votes.keys().collect::<Vec<_>>(), ["provider", "user"]);
        assert_eq!(
            stage.call(&members.successor, approve(id)).0,
            ValidationCode::Valid
        );
        let from_height = stage.height() + 1;
        assert_eq!(stage.record(&id).outcome, ProposalStatus::Active { from_height });
        assert_eq!(stage.peers[1].config().limits.block_max_transactions, 7);
    });
}

/// Lets a majority decide from now on, and opens a proposal of the provider. Returns its id.
fn propose_to_a_majority(stage: &mut Stage<'_>) -> Digest {
    let majority = Change::Policies {
        finality: Policy::Majority,
        lifecycle: Policy::Majority,
    };
    decide(stage, vec![majority], Vec::new());
    let proposal = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
    let id = proposal.id();
    assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
    id
}

#[test]
fn an_actor_takes_its_vote_back_before_it_is_decided() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let id = propose_to_a_majority(&mut stage);
        let [developer, user] = &members.others;
        assert_eq!(stage.call(&members.admin, reject(id)).0, ValidationCode::Valid);
        assert!(!stage.record(&id).votes["provider"].approves);
        // The proposer has withdrawn it.
        assert_eq!(
            stage.call(developer, approve(id)).0,
            ValidationCode::ProposalClosed
        );

        let proposal = stage.proposal([limits(|limits| limits.block_max_transactions = 8)], 40);
        let id = proposal.id();
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
        assert_eq!(stage.call(user, reject(id)).0, ValidationCode::Valid);
        assert_eq!(stage.record(&id).outcome, ProposalStatus::Open, "one of three");
        assert_eq!(stage.call(user, approve(id)).0, ValidationCode::Valid);
        let from_height = stage.height() + 1;
        assert_eq!(stage.record(&id).outcome, ProposalStatus::Active { from_height });
        assert_eq!(stage.call(user, reject(id)).0, ValidationCode::ProposalClosed);
    });
}

#[test]
fn an_approval_that_was_kept_back_does_not_replace_a_later_rejection() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let id = propose_to_a_majority(&mut stage);
        let [developer, _] = &members.others;
        // In the second round, the rejection repeats an earlier one.
        for _ in 0..2 {
            let kept_back = stage.signed(developer, approve(id));
            assert_eq!(stage.call(developer, reject(id)).0, ValidationCode::Valid);
            let (code, why) = stage.block(vec![kept_back]).remove(0);
            assert_eq!(code, ValidationCode::ContractRejected, "{why}");
            assert!(why.contains("approve again"), "{why}");
            assert_eq!(stage.record(&id).outcome, ProposalStatus::Open);
        }

        assert_eq!(stage.call(developer, approve(id)).0, ValidationCode::Valid);
        let from_height = stage.height() + 1;
        assert_eq!(stage.record(&id).outcome, ProposalStatus::Active { from_height });
    });
}

#[test]
fn the_name_of_an_actor_that_was_removed_is_nobody_elses() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [developer, _] = &members.others;
        let own = stage.peers[0]
            .config()
            .actor("user")
            .unwrap()
            .authorities
            .to_vec();
        let others = stage.peers[0]
            .config()
            .actor("provider")
            .unwrap()
            .authorities
            .to_vec();
        let removal = stage.proposal([Change::RemoveActor("user".to_owned())], 40);
        assert_eq!(stage.propose(&removal, Vec::new()).0, ValidationCode::Valid);
        assert_eq!(
            stage.call(developer, approve(removal.id())).0,
            ValidationCode::Valid
        );
        assert!(stage.peers[0].config().actor("user").is_none());
        let joins = |authorities: Vec<Vec<u8>>| {
            Change::AddActor(NewActor {
                name: "user".to_owned(),
                authorities,
                peer: None,
                votes: false,
            })
        };
        let (code, why) = {
            let proposal = stage.proposal([joins(others)], 40);
            stage.propose(&proposal, Vec::new())
        };
        assert_eq!(code, ValidationCode::BadConfiguration);
        assert!(why.contains("choose another name"), "{why}");
        let back = stage.proposal([joins(own)], 40);
        assert_eq!(stage.propose(&back, Vec::new()).0, ValidationCode::Valid);
        assert_eq!(stage.call(developer, approve(back.id())).0, ValidationCode::Valid);
        assert!(stage.peers[1].config().actor("user").is_some());
    });
}

#[test]
fn an_actor_does_not_lose_its_say_by_authorities_that_are_not_its_own() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let of = |stage: &Stage<'_>, actor: &str| {
            let actor = stage.peers[0].config().actor(actor).unwrap();
            actor.authorities[0].clone()
        };
        let (own, other) = (of(&stage, "provider"), of(&stage, "user"));
        let authorities = |authorities: Vec<Vec<u8>>| Change::Authorities {
            actor: "provider".to_owned(),
            authorities,
        };
        let wrong = stage.proposal([authorities(vec![other.clone()])], 40);
        let (code, why) = stage.propose(&wrong, Vec::new());
        assert_eq!(code, ValidationCode::BadConfiguration);
        assert!(why.contains("would have no admin"), "{why}");
        decide(&mut stage, vec![authorities(vec![other, own])], Vec::new());
        let held = &stage.peers[1].config().actor("provider").unwrap().authorities;
        assert_eq!(held.len(), 2);
    });
}

#[test]
fn a_proposal_is_decided_once_also_within_a_block() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let [developer, user] = &members.others;
        let proposal = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
        let id = proposal.id();
        stage.propose(&proposal, Vec::new());
        stage.call(developer, approve(id));
        let calls = [approve(id), approve(id), reject(id)].into_iter().zip(200..);
        let requests = calls
            .map(|(call, nonce)| stage.orderer.request_by(user, nonce, 30, call))
            .collect();
        let codes: Vec<_> = stage.block(requests).into_iter().map(|(code, _)| code).collect();
        assert_eq!(
            codes,
            [
                ValidationCode::Valid,
                ValidationCode::ProposalClosed,
                ValidationCode::ProposalClosed
            ]
        );
        assert!(matches!(stage.record(&id).outcome, ProposalStatus::Active { .. }));
    });
}

#[test]
fn the_proposals_of_a_former_voter_are_closed() {
    deep(|| {
        let members = Members::new(Limits::default());
        let actor = "provider".to_owned();
        for change in [
            Change::RemoveActor(actor.clone()),
            Change::Vote { actor, votes: false },
        ] {
            let mut stage = Stage::new(&members);
            let left = stage.proposal([limits(|limits| limits.block_max_transactions = 7)], 40);
            assert_eq!(stage.propose(&left, Vec::new()).0, ValidationCode::Valid);
            decide(&mut stage, vec![change], Vec::new());
            assert_eq!(stage.record(&left.id()).status_at(0), "failed");
            assert!(stage.index().open.is_empty());
        }
    });
}
