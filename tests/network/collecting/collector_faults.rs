//! Rounds of faults around a collector that reads a real engine. In each, containers live and die while something is
//! killed, stopped, overrun or full. Afterwards every transition of every container, as the engine's own inspection has it,
//! is on the ledger once, observed or inferred, with the times and exit code of inspection, or a gap covers it.
//!
//! `E2L_ROUNDS` (default 3; `make test-long` makes more) sets how many, `E2L_SEED` which. Needs root; see `PrivateEngine`.

mod check;
mod crowding;
mod fault;
mod fixture;
mod kept_batches;
mod truth;
mod usage;

use fault::Fault;
use fixture::FaultyHost;
use std::collections::BTreeMap;

#[test]
fn no_fault_loses_a_transition_silently() {
    let (rounds, seed) = (e2l_tests::setting("E2L_ROUNDS", 3), e2l_tests::seed());
    let Some(mut fixture) = FaultyHost::new("no_fault_loses_a_transition_silently", seed) else {
        return;
    };
    let mut kinds: BTreeMap<Fault, u64> = BTreeMap::new();
    for round in 0..rounds {
        let fault = Fault::of_round(round, &mut fixture.random);
        println!("seed {seed}, round {round}: {fault:?}");
        fault.happen(&mut fixture);
        fixture.check(&format!("seed {seed}, round {round}, {fault:?}"));
        *kinds.entry(fault).or_default() += 1;
    }
    let summary = fixture.summary();
    println!("seed {seed}: {rounds} rounds, {kinds:?}; {summary}");
}

#[test]
fn a_start_right_after_a_gap_hides_no_run_within_it() {
    let Some(mut fixture) = FaultyHost::new("a_start_right_after_a_gap_hides_no_run_within_it", 1) else {
        return;
    };
    let run = |fixture: &mut FaultyHost, arguments: &[&str]| {
        fixture.engine.run(arguments);
        fixture.settle_all();
    };
    let known = fixture.one_alive();
    run(&mut fixture, &["kill", &known]);
    fixture.check("before the gap");
    fixture.kill_collector();
    let new = fixture.one_alive();
    run(&mut fixture, &["start", &known]);
    run(&mut fixture, &["kill", &known, &new]);
    fixture.engine.rename_again_and_again(&known, fault::BURST);
    // The engine remembers these starts, so the collector reads them before its first comparison.
    run(&mut fixture, &["start", &known, &new]);
    fixture.start_collector();
    fixture.check("after the gap");
}

#[test]
#[ignore = "long"]
fn the_usage_of_300_containers_is_what_inspection_says() {
    let Some(mut fixture) = FaultyHost::new(
        "the_usage_of_300_containers_is_what_inspection_says",
        e2l_tests::seed(),
    ) else {
        return;
    };
    for fault in [Fault::CollectorKilled, Fault::Overrun, Fault::CollectorKilled] {
        (0..100).for_each(|number| fixture.whole_life(number));
        fault.happen(&mut fixture);
    }
    fixture.check("300 containers");
    println!("{}", fixture.summary());
    assert!(
        fixture.known.inexact_outside.len() * 100 <= fixture.known.outside,
        "fewer than 99% are exact"
    );
}
