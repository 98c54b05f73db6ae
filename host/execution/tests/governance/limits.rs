//! Limits at their lowest: the next change of the network, and every event, must find room under them.

use super::decide;
use crate::common::deep;
use crate::common::members::Members;
use crate::common::stage::{Stage, approve, component, deploy, limits};
use crate::common::{create_event, event};
use e2l_ledger::event::Event;
use e2l_ledger::governance::{Change, ProposalStatus};
use e2l_ledger::limits::ARGUMENT_MAX_BYTES;
use e2l_ledger::{Digest, Envelope, Limits, ValidationCode};
use serde_json::{Map, Value};
use std::collections::BTreeMap;

/// Each limit's lowest value: what the ledger says when it refuses 0.
fn lowest() -> Map<String, Value> {
    let defaults = serde_json::to_value(Limits::default()).unwrap();
    let names = defaults.as_object().unwrap().keys();
    let mut config = Members::new(Limits::default()).genesis.config;
    let least = names.map(|name| {
        let mut fields = defaults.clone();
        fields[name] = 0.into();
        config.limits = serde_json::from_value(fields).unwrap();
        let least = match config.check() {
            Ok(()) => 0,
            Err(e2l_ledger::ConfigError::Limit { min, .. }) => min,
            Err(other) => panic!("{other}"),
        };
        (name.clone(), least.into())
    });
    least.collect()
}

/// The event that says the most, as its collector would send it: many small labels cost a contract more than a
/// long one.
fn largest(container: &str, sequence: u64) -> Event {
    let room = ARGUMENT_MAX_BYTES as usize;
    let long = "x".repeat(300);
    let mut largest = event(container, sequence);
    largest.attributes = BTreeMap::from(
        [
            "name",
            "image",
            "com.docker.swarm.service.name",
            "com.docker.compose.project",
            "team",
        ]
        .map(|name| (name.to_owned(), long.clone())),
    );
    let left = room - largest.encode().len();
    let labels = (0..left / 13).map(|number| (format!("{number:05x}"), String::new()));
    largest.attributes.extend(labels);
    assert!((room - 13..=room).contains(&largest.encode().len()));
    largest
}

/// Sends the largest event, and changes a limit.
fn goes_on(stage: &mut Stage<'_>, what: &str) {
    let now = stage.peers[0].config().limits.clone();
    let sent = create_event(&largest(&format!("{what} {}", stage.height()), 1));
    let batch = stage.orderer.batch(vec![sent]);
    let (code, why) = stage.block(vec![batch]).remove(0);
    assert_eq!(code, ValidationCode::Valid, "{what}: {why}");
    let next = Limits {
        collection_window_ms: now.collection_window_ms + 1,
        ..now
    };
    decide(stage, vec![Change::Limits(next.clone())], Vec::new());
    assert_eq!(stage.peers[1].config().limits, next, "{what}");
}

#[test]
fn with_every_limit_at_its_lowest_events_and_changes_find_room() {
    deep(|| {
        // The lowest fuel is too little for the largest event, and never comes into force.
        let members = Members::new(Limits {
            fuel_per_call: Limits::default().fuel_per_call,
            ..serde_json::from_value(lowest().into()).unwrap()
        });
        let mut stage = Stage::new(&members);
        goes_on(&mut stage, "all at their lowest");
        // Also if others have much to say before it is approved.
        let proposal = stage.proposal([limits(|_| ())], 1_000_000);
        assert_eq!(stage.propose(&proposal, Vec::new()).0, ValidationCode::Valid);
    });
}

#[test]
#[ignore = "long"]
fn a_limit_that_would_keep_events_off_the_ledger_does_not_come_into_force() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        goes_on(&mut stage, "the defaults");
        let mut refused = Vec::new();
        // With the one that is changed each time nothing can fail.
        let others = lowest()
            .into_iter()
            .filter(|(name, _)| name != "collection_window_ms");
        for (name, least) in others {
            let now = stage.peers[0].config().limits.clone();
            let mut fields = serde_json::to_value(&now).unwrap();
            fields[&name] = least;
            let change = Change::Limits(serde_json::from_value(fields).unwrap());
            let proposal = stage.proposal([change], 40);
            let id = proposal.id();
            match stage.propose(&proposal, Vec::new()).0 {
                ValidationCode::Valid => {}
                // It has that value already.
                ValidationCode::BadConfiguration => continue,
                other => panic!("{name}: {other}"),
            }
            stage.approved(id);
            if let ProposalStatus::Failed { code, why, .. } = stage.record(&id).outcome {
                assert_eq!(code, ValidationCode::BadConfiguration);
                assert!(
                    why.contains("chaincode `eventdb`") && why.contains(&name),
                    "{name}: {why}"
                );
                assert_eq!(stage.peers[0].config().limits, now);
                refused.push(name);
                continue;
            }
            goes_on(&mut stage, &name);
            let back = Change::Limits(Limits {
                collection_window_ms: stage.peers[0].config().limits.collection_window_ms,
                ..now
            });
            decide(&mut stage, vec![back], Vec::new());
        }
        assert_eq!(refused, ["fuel_per_call"]);
    });
}

#[test]
fn the_lowest_limits_that_pass_also_take_the_costliest_events() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        let mut passes = Limits::default().fuel_per_call;
        let mut fails = passes / 8;
        for _ in 0..13 {
            let between = passes.midpoint(fails);
            let proposal = stage.proposal([limits(|limits| limits.fuel_per_call = between)], 40);
            stage.propose(&proposal, Vec::new());
            stage.approved(proposal.id());
            match stage.peers[0].config().limits.fuel_per_call == between {
                true => passes = between,
                false => fails = between,
            }
        }
        // The longest id, and as many labels as fit with short names.
        let mut costly = largest("costly", 1);
        costly.actor_id = format!("n/{}", "a".repeat(254));
        costly.attributes.retain(|_, value| !value.is_empty());
        let room = ARGUMENT_MAX_BYTES as usize - costly.encode().len();
        let letter = |number: usize| char::from(b'0' + (number % 64) as u8);
        let names = (0..room / 11).map(|number| [number, number >> 6, number >> 12].map(letter));
        costly
            .attributes
            .extend(names.map(|name| (String::from_iter(name), String::new())));
        let batch = stage.orderer.batch(vec![create_event(&costly)]);
        let (code, why) = stage.block(vec![batch]).remove(0);
        assert_eq!(code, ValidationCode::Valid, "{why}");
    });
}

#[test]
fn the_last_approver_cannot_make_the_trial_cheaper() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut stage = Stage::new(&members);
        // Enough for a container's second event, and too little for its first.
        let proposal = stage.proposal([limits(|limits| limits.fuel_per_call = 10_000_000)], 40);
        let id = proposal.id();
        stage.propose(&proposal, Vec::new());
        stage.call(&members.others[0], approve(id));
        let Envelope::Request(approval) = stage.signed(&members.others[1], approve(id)) else {
            panic!("an approval is a request");
        };
        let mut first = event("any", 1);
        first.actor_id = approval.header.transaction_id().to_string();
        let calls = vec![create_event(&first)];
        let batch = stage
            .orderer
            .batch_by(&members.longest_named, 1, Digest::ZERO, calls);
        for envelope in [Envelope::Batch(batch), Envelope::Request(approval)] {
            assert_eq!(stage.block(vec![envelope])[0].0, ValidationCode::Valid);
        }
        assert!(matches!(stage.record(&id).outcome, ProposalStatus::Failed { .. }));
    });
}

#[test]
#[ignore = "long"]
fn a_new_contract_is_tried_too_and_one_that_fails_already_holds_up_nothing() {
    deep(|| {
        // Too little for the largest event.
        let members = Members::new(Limits {
            fuel_per_call: 1_000_000,
            ..Limits::default()
        });
        let mut stage = Stage::new(&members);
        let bytes = component("eventdb");
        let another = stage.proposal([deploy("another", "1", &bytes)], 40);
        assert_eq!(stage.propose(&another, vec![bytes]).0, ValidationCode::Valid);
        stage.approved(another.id());
        let ProposalStatus::Failed { why, .. } = stage.record(&another.id()).outcome else {
            panic!("it can take no event");
        };
        assert!(why.contains("chaincode `another`"), "{why}");
        let other = Limits {
            collection_window_ms: 5000,
            ..stage.peers[0].config().limits.clone()
        };
        decide(&mut stage, vec![Change::Limits(other.clone())], Vec::new());
        assert_eq!(stage.peers[0].config().limits, other);
    });
}
