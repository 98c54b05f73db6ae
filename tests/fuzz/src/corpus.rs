//! Every seed passes its target, and so do mixtures of two seeds.

use crate::{TARGETS, seeds};

#[test]
fn every_target_has_seeds_and_passes_them() {
    let seeds = seeds();
    for (target, run) in TARGETS {
        let of_target = Vec::from_iter(seeds.iter().filter(|seed| seed.0 == target));
        assert!(!of_target.is_empty(), "{target} has no seeds");
        of_target.iter().for_each(|seed| run(&seed.2));
    }
}

/// Joins the start of one seed to the end of another. A fuzzer needs long to find such inputs.
#[test]
fn no_cross_of_two_seeds_proves_anything_else() {
    let seeds = seeds();
    for (target, run) in TARGETS {
        let of_target: Vec<&Vec<u8>> = seeds
            .iter()
            .filter(|seed| seed.0 == target)
            .map(|seed| &seed.2)
            .collect();
        for (number, one) in of_target.iter().enumerate() {
            let other = of_target[(number + 1) % of_target.len()];
            for cut in (0..one.len().min(other.len())).step_by(37) {
                run(&[&one[..cut], &other[cut..]].concat());
            }
        }
    }
}
