//! How many must agree that an actor leaves, and what is one actor's own business.

use crate::support::{Members, place};
use e2l_ledger::governance::{
    Change, GovernanceProposal, GovernanceVote, NewActor, ProposalRecord, ProposalStatus, ProposedChange,
    Verdict,
};
use e2l_ledger::{
    ChaincodeDefinition, Digest, Domain, InForce, Member, NetworkConfig, Policy, Role, Suffrage,
    ValidationCode,
};

fn config(lifecycle: Policy) -> InForce {
    let mut config = Members::new().genesis.genesis.in_force();
    config.lifecycle = lifecycle;
    config
}

fn proposed(config: &NetworkConfig, changes: &[Change]) -> ProposalRecord {
    let changes = changes
        .iter()
        .map(|change| ProposedChange::of(config, change.clone()));
    ProposalRecord {
        proposal: GovernanceProposal {
            changes: changes.collect(),
            expires_at: 100,
            note: String::new(),
        },
        proposer: admin("developer"),
        votes: Default::default(),
        outcome: ProposalStatus::Open,
    }
}

fn admin(actor: &str) -> Member {
    Member {
        actor: actor.to_owned(),
        role: Role::Admin,
        name: "admin".to_owned(),
    }
}

fn vote(actor: &str, approves: bool) -> GovernanceVote {
    GovernanceVote {
        member: admin(actor),
        certificate: Digest::ZERO,
        transaction: Digest::ZERO,
        height: 1,
        approves,
    }
}

/// The verdict after these actors have decided.
fn verdict(config: &NetworkConfig, changes: &[Change], votes: &[(&str, bool)]) -> Verdict {
    let mut record = proposed(config, changes);
    for (actor, approves) in votes {
        record.vote(vote(actor, *approves), config, true).unwrap();
    }
    record.verdict(config, true)
}

fn remove(actor: &str) -> Change {
    Change::RemoveActor(actor.to_owned())
}

fn replace(actor: &str) -> Change {
    Change::ReplacePeer {
        actor: actor.to_owned(),
        peer: place(actor, "peer-2", "127.0.0.1:9"),
    }
}

#[test]
fn an_actor_cannot_hold_up_its_own_removal() {
    let all = config(Policy::All);
    let out = [remove("user")];
    assert_eq!(verdict(&all, &out, &[("developer", true)]), Verdict::Undecided);
    let others = [("developer", true), ("provider", true)];
    assert_eq!(verdict(&all, &out, &others), Verdict::Approved);
    let against = [("developer", true), ("user", false)];
    assert_eq!(
        verdict(&all, &out, &against),
        Verdict::Undecided,
        "the provider decides"
    );
    let one_of_others = [("developer", true), ("provider", false)];
    assert_eq!(verdict(&all, &out, &one_of_others), Verdict::Rejected);
    let with_its_own = [("developer", true), ("user", true)];
    assert_eq!(
        verdict(&all, &out, &with_its_own),
        Verdict::Undecided,
        "all others must agree"
    );
}

#[test]
fn fewer_than_a_majority_of_all_throw_nobody_out() {
    let mut two = config(Policy::All);
    two.actors.retain(|actor| actor.name != "user");
    let out = [remove("provider")];
    assert_eq!(verdict(&two, &out, &[("developer", true)]), Verdict::Undecided);
    let agreed = [("developer", true), ("provider", true)];
    assert_eq!(verdict(&two, &out, &agreed), Verdict::Approved);
    let three = config(Policy::All);
    let both = [remove("provider"), remove("user")];
    assert_eq!(verdict(&three, &both, &[("developer", true)]), Verdict::Undecided);
    let lax = config(Policy::AtLeast(1));
    assert_eq!(
        verdict(&lax, &[remove("user")], &[("developer", true)]),
        Verdict::Undecided
    );
    // A policy that wants more than there are without the one that leaves wants all of those.
    let strict = config(Policy::AtLeast(3));
    let others = [("developer", true), ("provider", true)];
    assert_eq!(verdict(&strict, &[remove("user")], &others), Verdict::Approved);
}

#[test]
fn an_actor_alone_decides_about_its_own_peer_and_about_nothing_else() {
    let all = config(Policy::All);
    let own = [("developer", true)];
    assert_eq!(verdict(&all, &[replace("developer")], &own), Verdict::Approved);
    assert_eq!(verdict(&all, &[replace("user")], &own), Verdict::Undecided);
    let two = [replace("developer"), replace("user")];
    assert_eq!(verdict(&all, &two, &own), Verdict::Undecided);
    let more = [replace("developer"), remove("user")];
    assert_eq!(verdict(&all, &more, &own), Verdict::Undecided);
}

fn authorities(config: &NetworkConfig, of: &str, from: &str) -> Change {
    Change::Authorities {
        actor: of.to_owned(),
        authorities: config.actor(from).unwrap().authorities.to_vec(),
    }
}

#[test]
fn a_removal_changes_nothing_else_without_the_one_that_leaves() {
    let all = config(Policy::All);
    let others = [("developer", true), ("provider", true)];
    let besides = [
        Change::RemoveChaincode("eventdb".to_owned()),
        Change::Policies {
            finality: Policy::Majority,
            lifecycle: Policy::AtLeast(1),
        },
        authorities(&all, "provider", "developer"),
        authorities(&all, "user", "developer"),
        replace("user"),
        Change::Vote {
            actor: "provider".to_owned(),
            votes: false,
        },
    ];
    for change in besides {
        for both in [[remove("user"), change.clone()], [change, remove("user")]] {
            assert_eq!(verdict(&all, &both, &others), Verdict::Undecided, "{both:?}");
            let everyone = [others[0], others[1], ("user", true)];
            assert_eq!(verdict(&all, &both, &everyone), Verdict::Approved, "{both:?}");
        }
    }
}

#[test]
fn a_removal_may_end_with_one_revocation() {
    let all = config(Policy::All);
    let others = [("developer", true), ("provider", true)];
    let revoke = || Change::Revoke([Digest::ZERO].into());
    let both = [remove("user"), revoke()];
    assert_eq!(verdict(&all, &both, &others), Verdict::Approved);
    assert_eq!(verdict(&all, &both, &others[..1]), Verdict::Undecided);
    for changes in [vec![revoke()], vec![revoke(), remove("user"), revoke()]] {
        assert_eq!(verdict(&all, &changes, &others), Verdict::Undecided);
    }
}

#[test]
fn nobody_gets_other_authorities_against_its_will() {
    for policy in [Policy::Majority, Policy::AtLeast(1)] {
        let config = config(policy);
        let change = [authorities(&config, "user", "developer")];
        let others = [("developer", true), ("provider", true)];
        assert_eq!(verdict(&config, &change, &others), Verdict::Undecided);
        let against = [others[0], others[1], ("user", false)];
        // A thief may have rejected it, so the actor can still approve.
        assert_eq!(verdict(&config, &change, &against), Verdict::Undecided);
        let with_it = [("developer", true), ("user", true)];
        assert_eq!(verdict(&config, &change, &with_it), Verdict::Approved);
    }
    // Its own word is needed and not enough.
    let all = config(Policy::All);
    let change = [authorities(&all, "user", "developer")];
    assert_eq!(verdict(&all, &change, &[("user", true)]), Verdict::Undecided);
    // Taking its vote first does not help, and the one without a vote can agree.
    let mut without = config(Policy::Majority);
    let vote = Change::Vote {
        actor: "user".to_owned(),
        votes: false,
    };
    vote.apply(&mut without).unwrap();
    let others = [("developer", true), ("provider", true)];
    assert_eq!(verdict(&without, &change, &others), Verdict::Undecided);
    assert_eq!(
        proposed(&without, &change)
            .undecided(&without)
            .collect::<Vec<_>>(),
        ["developer", "provider", "user"]
    );
    let everyone = [others[0], others[1], ("user", true)];
    assert_eq!(verdict(&without, &change, &everyone), Verdict::Approved);
}

#[test]
fn nobody_takes_the_name_of_the_one_that_leaves() {
    let config = config(Policy::Majority);
    let newcomer = Change::AddActor(NewActor {
        name: "user".to_owned(),
        authorities: config.actor("developer").unwrap().authorities.to_vec(),
        peer: None,
        votes: false,
    });
    let both = proposed(&config, &[remove("user"), newcomer]);
    let refused = both.proposal.apply(&config).unwrap_err().to_string();
    assert!(refused.contains("stands twice"), "{refused}");
}

#[test]
fn a_removal_needs_no_other_policy_beside_it() {
    let strict = config(Policy::AtLeast(3));
    let out = proposed(&strict, &[remove("user")]);
    let after = out.proposal.apply(&strict).unwrap();
    assert_eq!(
        (after.finality, after.lifecycle),
        (Policy::TwoThirds, Policy::All)
    );
    let mut lax = config(Policy::AtLeast(1));
    lax.finality = Policy::Majority;
    let after = proposed(&lax, &[remove("user")]).proposal.apply(&lax).unwrap();
    assert_eq!(
        (after.finality, after.lifecycle),
        (Policy::Majority, Policy::AtLeast(1))
    );
}

#[test]
fn an_actor_may_say_something_else_until_it_is_decided() {
    let config = config(Policy::Majority);
    let mut record = proposed(&config, &[Change::RemoveChaincode("eventdb".to_owned())]);
    let mut say = |actor: &str, approves| {
        let vote = GovernanceVote {
            member: admin(actor),
            certificate: Digest::ZERO,
            transaction: Digest::ZERO,
            height: 1,
            approves,
        };
        record.vote(vote, &config, true).map_err(|refused| refused.code)
    };
    assert_eq!(say("user", true), Ok(Verdict::Undecided));
    assert_eq!(say("user", true), Err(ValidationCode::AlreadyDecided));
    assert_eq!(say("user", false), Ok(Verdict::Undecided));
    assert_eq!(
        say("developer", true),
        Ok(Verdict::Undecided),
        "the first word is taken back"
    );
    assert_eq!(say("user", true), Ok(Verdict::Approved));
}

#[test]
fn what_fewer_voters_would_approve_comes_into_force_by_an_approval() {
    let before = config(Policy::All);
    let mut record = proposed(&before, &[Change::RemoveChaincode("eventdb".to_owned())]);
    let vote = |actor: &str, approves| GovernanceVote {
        member: admin(actor),
        certificate: Digest::ZERO,
        transaction: Digest::ZERO,
        height: 1,
        approves,
    };
    for actor in ["developer", "provider"] {
        assert_eq!(
            record.vote(vote(actor, true), &before, true).unwrap(),
            Verdict::Undecided
        );
    }
    let mut after = before.clone();
    remove("user").apply(&mut after).unwrap();
    // The same word again is not in vain now.
    assert_eq!(
        record.vote(vote("provider", true), &after, true).unwrap(),
        Verdict::Approved
    );
}

#[test]
fn what_is_no_address_of_a_peer_cannot_be_agreed_on() {
    let config = config(Policy::All);
    let place = |address: &str| place("user", "peer-2", address);
    for address in [
        "peer.example",
        "peer.example:",
        "peer.example:0",
        "0.0.0.0:7051",
        "",
    ] {
        let newcomer = NewActor {
            name: "auditor".to_owned(),
            authorities: config.actors[0].authorities.to_vec(),
            peer: Some(place(address)),
            votes: false,
        };
        let changes = [
            Change::MovePeer {
                actor: "user".to_owned(),
                address: address.to_owned(),
            },
            Change::ReplacePeer {
                actor: "user".to_owned(),
                peer: place(address),
            },
            Change::AddActor(newcomer),
        ];
        for change in changes {
            let refused = proposed(&config, &[change]).proposal.apply(&config).unwrap_err();
            assert!(refused.to_string().contains("write host:port"), "{refused}");
        }
    }
}

#[test]
fn an_actor_does_not_stay_by_changing_its_own_peer() {
    let config = config(Policy::All);
    let removal = proposed(&config, &[remove("user")]).proposal;
    for own in [
        Change::MovePeer {
            actor: "user".to_owned(),
            address: "127.0.0.1:99".to_owned(),
        },
        replace("user"),
    ] {
        let mut changed = config.clone();
        own.apply(&mut changed).unwrap();
        let after = removal.apply(&changed).unwrap();
        assert!(after.actor("user").is_none());
    }
}

#[test]
fn a_raft_id_is_given_once() {
    let mut config = config(Policy::All);
    let next = config.next_raft_id;
    replace("developer").apply(&mut config).unwrap();
    remove("user").apply(&mut config).unwrap();
    let newcomer = NewActor {
        name: "auditor".to_owned(),
        authorities: config.actors[0].authorities.to_vec(),
        peer: Some(place("auditor", "peer", "127.0.0.1:8")),
        votes: true,
    };
    Change::AddActor(newcomer.clone()).apply(&mut config).unwrap();
    config.check().unwrap();
    let id = |actor: &str| config.actor(actor).unwrap().peer.as_ref().unwrap().raft_id;
    assert_eq!((id("developer"), id("auditor")), (next, next + 1));
    assert_eq!(config.next_raft_id, next + 2);
    assert_eq!(config.actor("auditor").unwrap().suffrage, Suffrage::Staging);
    assert_eq!(
        config.voters().count(),
        2,
        "it does not vote before its peer is ready"
    );
    let again = Change::AddActor(newcomer).apply(&mut config);
    assert!(again.unwrap_err().to_string().contains("stands twice"));
}

#[test]
fn a_proposal_is_small_but_for_its_components() {
    let config = config(Policy::All);
    let revoking = |keys: u32| {
        let keys = (0..keys).map(|number| Domain::PublicKey.hash(&number.to_le_bytes()));
        proposed(&config, &[Change::Revoke(keys.collect())]).proposal
    };
    assert!(revoking(2000).check_form().is_ok());
    let refused = revoking(3000).check_form().unwrap_err();
    assert!(refused.contains("at most 65536"), "{refused}");
}

#[test]
fn a_proposal_deploys_a_few_contracts_at_most() {
    let config = config(Policy::All);
    let contract = |number: usize| {
        Change::Chaincode(ChaincodeDefinition {
            name: format!("contract-{number}"),
            version: "1".to_owned(),
            digest: Digest([number as u8; 32]),
        })
    };
    let of = |count| {
        let changes: Vec<Change> = (0..count).map(contract).collect();
        proposed(&config, &changes).proposal.check_form()
    };
    assert!(of(4).is_ok());
    assert!(of(5).unwrap_err().contains("at most 4 are allowed at a time"));
}

#[test]
fn an_actor_has_a_few_authorities_at_most() {
    let mut config = config(Policy::Majority);
    let authority = config.actors[0].authorities[0].clone();
    config.actors[0].authorities = vec![authority.clone(); 8].into();
    config.check().unwrap();
    config.actors[0].authorities.push(authority);
    assert!(config.check().unwrap_err().to_string().contains("at most 8"));
}

#[test]
fn an_actor_withdraws_its_proposal_even_if_another_has_approved_it() {
    let config = config(Policy::All);
    let last_verdict = |votes: &[(&str, bool)]| {
        let mut record = proposed(&config, &[remove("developer")]);
        let each = votes
            .iter()
            .map(|(actor, approves)| record.vote(vote(actor, *approves), &config, true).unwrap());
        Vec::from_iter(each).pop().unwrap()
    };
    let (proposes, rejects) = (("developer", true), ("developer", false));
    assert_eq!(last_verdict(&[proposes, rejects]), Verdict::Rejected);
    assert_eq!(
        last_verdict(&[proposes, ("user", true), rejects]),
        Verdict::Rejected
    );
}
