//! Warns approvers how a governance proposal affects the finality and lifecycle policies.

use e2l_ledger::{InForce, Policy, Suffrage};

/// Returns a warning for each policy that changes, or that no longer needs a majority of the voters.
pub(super) fn warnings(before: &InForce, after: &InForce) -> Vec<String> {
    // Also count an actor that is still waiting to become a voter, because it becomes one without another
    // approval.
    let voters = |config: &InForce| {
        config
            .actors
            .iter()
            .filter(|actor| actor.suffrage != Suffrage::Nonvoter)
            .count()
    };
    let policies = [
        ("finality", before.finality, after.finality),
        ("lifecycle", before.lifecycle, after.lifecycle),
    ];
    let affected = policies
        .into_iter()
        .filter(|(_, old, new)| old != new || voters(after) != voters(before));
    affected
        .filter_map(|(name, old, new)| warning(name, (old, new), voters(after)))
        .collect()
}

fn warning(name: &str, (old, new): (Policy, Policy), voters: usize) -> Option<String> {
    let required = new.required(voters);
    if !Policy::Majority.is_met(required, voters) {
        return Some(format!(
            "the {name} policy then needs only {required} of {voters} voters, which is not a majority"
        ));
    }
    (old != new).then(|| format!("the {name} policy changes from {old} to {new}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_replaced_policy_and_one_without_a_majority_are_named() {
        let two = Policy::AtLeast(2);
        assert_eq!(warning("lifecycle", (two, two), 3), None);
        assert!(
            warning("lifecycle", (two, two), 4)
                .unwrap()
                .contains("only 2 of 4")
        );
        assert!(
            warning("lifecycle", (two, Policy::All), 1)
                .unwrap()
                .contains("to all actors")
        );
    }
}
