//! Writes the list of runs that the collector cannot confirm. Bills count such a run only up to the time in the list.

/// The attribute of heartbeats and inventories that has the list.
pub const ATTRIBUTE: &str = "unconfirmed";
/// Most containers that are named, about 85 bytes each.
const MOST_NAMED: usize = 32;

/// Lists runs as `SINCE:ID`, the oldest first. If there are too many, a last entry `SINCE:*` stands for all other containers.
/// The time comes first, so that a list that is cut off has no wrong time. Returns `None` for no runs.
pub fn list(mut runs: Vec<(i64, &str)>) -> Option<String> {
    runs.sort_unstable();
    runs.truncate(MOST_NAMED + 1);
    if let Some((_, id)) = runs.get_mut(MOST_NAMED) {
        *id = "*";
    }
    let entries = Vec::from_iter(runs.iter().map(|(since, id)| format!("{since}:{id}")));
    (!entries.is_empty()).then(|| entries.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_old_doubt_does_not_reach_the_containers_that_are_not_named() {
        let runs = std::iter::repeat_n((900, "web"), 1000).chain([(5, "hung")]);
        assert_eq!(
            list(runs.collect()),
            Some(format!("5:hung {}900:*", "900:web ".repeat(31)))
        );
        assert_eq!(list(Vec::new()), None);
    }
}
