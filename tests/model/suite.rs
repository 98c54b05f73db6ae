//! A model check of `host/core` with stateright: every reachable state of small networks keeps the promises.
//!
//! The same model then runs on a copy of the core with one bug at a time (`build.rs`), and must find each.

#![allow(
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic,
    clippy::duplicate_mod
)]

use std::cell::Cell;

#[path = "."]
mod real {
    use e2l_core as rules;

    mod examples;
    pub mod network;
    mod peer;
    mod resume;
    mod world;
}

#[path = "."]
#[allow(dead_code, unused_imports)]
mod mutant {
    mod rules {
        include!(concat!(env!("OUT_DIR"), "/mutant.rs"));
    }

    pub mod network;
    mod peer;
    mod resume;
    mod world;
}

const ONE_CHAIN: &str = "an honest key signs one chain";
const SAFETY: &str = "conflicting blocks are final only if 2q - n keys have signed both chains";
const FINAL_KEPT: &str = "without a liar, a resume drops nothing final";
const FORK: &str = "conflicting blocks are final";

/// A mistake that `build.rs` plants in its copy of the core.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bug {
    SmallQuorum,
    NoBarrier,
    SignsByHeight,
    SignsBeforeSync,
    BaseFromSeal,
}

thread_local! {
    static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
}

impl Bug {
    fn is_planted(self) -> bool {
        PLANTED.get() == Some(self)
    }
}

/// A network to check. Each actor is one letter, and `L` lies.
#[derive(Clone, Copy)]
struct Scenario {
    /// The voters of the genesis.
    before: &'static str,
    /// The voters after the change of the configuration.
    after: &'static str,
    bug: Option<Bug>,
}

impl Scenario {
    const fn new(before: &'static str, after: &'static str) -> Self {
        Self {
            before,
            after,
            bug: None,
        }
    }
}

const THREE_WITH_LIAR: Scenario = Scenario::new("ABL", "ABCL");
const FOUR_WITH_LIAR: Scenario = Scenario::new("ABCL", "ABL");
/// `B` and `C` are two thirds of the old voters, and `A` and `D` can make a block final without them.
const THREE: Scenario = Scenario::new("ABC", "AD");
const FOUR: Scenario = Scenario::new("ABCD", "ABC");

#[test]
#[ignore = "long"]
fn three_voters_with_a_liar_keep_the_promises() {
    real::network::check(THREE_WITH_LIAR);
}

#[test]
#[ignore = "long"]
fn four_voters_with_a_liar_keep_the_promises() {
    real::network::check(FOUR_WITH_LIAR);
}

#[test]
fn honest_voters_keep_the_promises() {
    real::network::check(THREE);
    real::network::check(FOUR);
}

#[test]
fn one_liar_can_fork_three_voters() {
    let trace = real::network::shortest_trace(THREE_WITH_LIAR, FORK);
    println!("{}", trace.expect("2q - n is 1, so one liar suffices"));
}

#[test]
fn every_planted_bug_is_found() {
    for (bug, scenario, broken) in [
        (Bug::SmallQuorum, FOUR_WITH_LIAR, SAFETY),
        (Bug::NoBarrier, FOUR_WITH_LIAR, SAFETY),
        (Bug::SignsByHeight, THREE_WITH_LIAR, ONE_CHAIN),
        (Bug::SignsBeforeSync, THREE_WITH_LIAR, ONE_CHAIN),
        (Bug::BaseFromSeal, THREE, FINAL_KEPT),
    ] {
        let trace = mutant::network::shortest_trace(
            Scenario {
                bug: Some(bug),
                ..scenario
            },
            broken,
        );
        println!("{bug:?} breaks `{broken}`: {}", trace.expect("the bug is found"));
    }
}
