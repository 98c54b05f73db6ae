//! Writes the list of runs that the collector cannot confirm. Bills count such a run only up to the time in the list.

use e2l_ledger::event::report::UnconfirmedRun;

/// Most containers that are named, about 85 bytes each.
const MOST_NAMED: usize = 32;

/// Lists runs, the oldest first. If there are too many, a last entry stands for all other containers.
pub fn list(mut runs: Vec<(i64, &str)>) -> Vec<UnconfirmedRun> {
    runs.sort_unstable();
    runs.truncate(MOST_NAMED + 1);
    if let Some((_, id)) = runs.get_mut(MOST_NAMED) {
        *id = UnconfirmedRun::OTHERS;
    }
    let runs = runs.into_iter().map(|(since_nano, id)| UnconfirmedRun {
        since_nano,
        id: id.to_owned(),
    });
    runs.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_old_doubt_does_not_reach_the_containers_that_are_not_named() {
        let runs = std::iter::repeat_n((900, "web"), 1000).chain([(5, "hung")]);
        let listed = Vec::from_iter(list(runs.collect()).iter().map(ToString::to_string));
        assert_eq!(listed.join(" "), format!("5:hung {}900:*", "900:web ".repeat(31)));
    }
}
