//! Rounds of faults around a collector that reads a real engine. In each, containers live and die while something is
//! killed, stopped, overrun or full. Afterwards every transition of every container, as the engine's own inspection has it,
//! is on the ledger once, observed or inferred, with the times and exit code of inspection, or a gap covers it.
//!
//! `E2L_ROUNDS` (default 8; `make test-long` makes more) sets how many, `E2L_SEED` which. Needs root; see `PrivateEngine`.

mod check;
mod crowding;
mod fault;
mod kept_batches;
mod stage;
mod truth;
mod usage;

use fault::Fault;
use stage::Stage;
use std::collections::BTreeMap;

#[test]
fn no_fault_loses_a_transition_silently() {
    let (rounds, seed) = (e2l_tests::setting("E2L_ROUNDS", 8), e2l_tests::seed());
    let Some(mut stage) = Stage::set("no_fault_loses_a_transition_silently", seed) else {
        return;
    };
    let mut kinds: BTreeMap<Fault, u64> = BTreeMap::new();
    for round in 0..rounds {
        let fault = Fault::of_round(round, &mut stage.random);
        println!("seed {seed}, round {round}: {fault:?}");
        fault.happen(&mut stage);
        stage.check(&format!("seed {seed}, round {round}, {fault:?}"));
        *kinds.entry(fault).or_default() += 1;
    }
    let summary = stage.summary();
    println!("seed {seed}: {rounds} rounds, {kinds:?}; {summary}");
}

#[test]
fn a_start_right_after_a_gap_hides_no_run_within_it() {
    let Some(mut stage) = Stage::set("a_start_right_after_a_gap_hides_no_run_within_it", 1) else {
        return;
    };
    let run = |stage: &mut Stage, arguments: &[&str]| {
        stage.engine.run(arguments);
        stage.settle_all();
    };
    let known = stage.one_alive();
    run(&mut stage, &["kill", &known]);
    stage.check("before the gap");
    stage.kill_collector();
    let new = stage.one_alive();
    run(&mut stage, &["start", &known]);
    run(&mut stage, &["kill", &known, &new]);
    stage.engine.rename_again_and_again(&known, fault::BURST);
    // The engine remembers these starts, so the collector reads them before its first comparison.
    run(&mut stage, &["start", &known, &new]);
    stage.start_collector();
    stage.check("after the gap");
}

#[test]
#[ignore = "long"]
fn the_usage_of_300_containers_is_what_inspection_says() {
    let Some(mut stage) = Stage::set(
        "the_usage_of_300_containers_is_what_inspection_says",
        e2l_tests::seed(),
    ) else {
        return;
    };
    for fault in [Fault::CollectorKilled, Fault::Overrun, Fault::CollectorKilled] {
        (0..100).for_each(|number| stage.whole_life(number));
        fault.happen(&mut stage);
    }
    stage.check("300 containers");
    println!("{}", stage.summary());
    assert!(
        stage.known.inexact_outside.len() * 100 <= stage.known.outside,
        "fewer than 99% are exact"
    );
}
