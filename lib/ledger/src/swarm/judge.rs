//! Compares containers' claims with the task lists that Swarm managers have reported.

use super::claim::{Life, SwarmClaim};
use super::task::{SwarmTask, TaskList};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

/// Margin for clock skew, in nanoseconds. If a container is missing from a complete task list, that counts
/// only if the container existed at least this long before and after the list.
const MARGIN: i64 = 30_000_000_000;

/// Whether a Swarm's managers confirm a container's claim to be a task.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SwarmVerdict {
    /// A manager has reported the same task and container.
    Confirmed,
    /// A manager's report contradicts the claim.
    Contradicted,
    /// No manager has reported the task or the container.
    Unconfirmed,
}

impl SwarmVerdict {
    /// Returns the lower-case name that all output uses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Confirmed => "confirmed",
            Self::Contradicted => "contradicted",
            Self::Unconfirmed => "unconfirmed",
        }
    }
}

impl fmt::Display for SwarmVerdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The verdict on a [`SwarmClaim`], with its reason.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Judgement {
    /// The verdict.
    pub verdict: SwarmVerdict,
    /// A human-readable reason, such as which manager's collector has reported what.
    pub why: String,
}

/// The tasks that one actor's Swarm managers have reported for one service. The tasks are indexed, so the
/// cost of checking a claim hardly grows with the number of reports.
#[derive(Debug, Default)]
pub struct ServiceTasks {
    /// Each reported task with the collector that reported it, in ledger order. Reports that cannot change a
    /// verdict are omitted.
    named: Vec<(String, SwarmTask)>,
    /// Indexes into `named`, by task id and by container id.
    by_task: BTreeMap<String, Vec<usize>>,
    by_container: BTreeMap<String, Vec<usize>>,
    /// The complete task lists, the earliest first.
    whole: Vec<Whole>,
    has_statements: bool,
}

/// A list of all of a service's tasks. A list can span several events (its parts), and all are on the ledger.
#[derive(Debug)]
struct Whole {
    /// Block times of the list's first and last event, nanoseconds since the Unix epoch.
    blocks_nano: (i64, i64),
    by: String,
}

impl ServiceTasks {
    /// Indexes the task lists of a service, given in ledger order. Lists from other actors than `actor` are
    /// ignored.
    pub fn of(actor: &str, mut statements: Vec<TaskList>) -> Self {
        statements.retain(|said| said.actor == actor);
        let mut tasks = Self {
            whole: whole_ones(&statements),
            has_statements: !statements.is_empty(),
            ..Self::default()
        };
        for said in statements {
            let by = name(&said);
            for task in said.tasks {
                tasks.add(&by, task);
            }
        }
        tasks
    }

    /// Indexes a task. If reports disagree about a field, two different values already contradict any claim,
    /// so further values are not kept.
    fn add(&mut self, by: &str, task: SwarmTask) {
        let (named, place) = (&self.named, self.named.len());
        let is_news = |known: &[usize], field: fn(&SwarmTask) -> &String| {
            let mut values = known.iter().map(|place| field(&named[*place].1));
            let first = values.next();
            first != Some(field(&task)) && values.all(|value| Some(value) == first)
        };
        let of_task = self.by_task.entry(task.id.clone()).or_default();
        if is_news(of_task, |task| &task.container) || is_news(of_task, |task| &task.node) {
            of_task.push(place);
        }
        let of_container = self.by_container.entry(task.container.clone()).or_default();
        if is_news(of_container, |task| &task.id) {
            of_container.push(place);
        }
        if of_task.last() == Some(&place) || of_container.last() == Some(&place) {
            self.named.push((by.to_owned(), task));
        }
    }

    /// Whether any manager has reported on the service.
    pub fn has_statements(&self) -> bool {
        self.has_statements
    }

    /// The ids of the containers that managers have named as tasks.
    pub fn containers(&self) -> impl Iterator<Item = &String> {
        self.by_container.keys()
    }

    /// Checks a claim against the task lists. `life` says when the container existed. It matters only if no
    /// list names the task: a complete list from that time then contradicts the claim.
    pub fn judge(&self, claim: &SwarmClaim, life: Option<Life>) -> Judgement {
        let found = |verdict, why| Judgement { verdict, why };
        let places = [
            self.by_task.get(&claim.task),
            self.by_container.get(&claim.container),
        ];
        let places: BTreeSet<usize> = places.into_iter().flatten().flatten().copied().collect();
        let mut named = places.iter().map(|place| &self.named[*place]);
        if let Some((by, why)) = named
            .clone()
            .find_map(|(by, task)| Some((by, denial(claim, task)?)))
        {
            return found(SwarmVerdict::Contradicted, format!("{by}: {why}"));
        }
        if let Some((by, _)) = named.next() {
            return found(SwarmVerdict::Confirmed, format!("{by} says the same"));
        }
        if let Some(by) = life.and_then(|life| self.left_out(life)) {
            let why = format!("{by}: the service has no task {}", claim.task);
            return found(SwarmVerdict::Contradicted, why);
        }
        let who = format!("no manager's collector of {} has named", claim.actor);
        let what = match self.has_statements {
            true => format!("task {}", claim.task),
            false => format!("a task of service {}", claim.service),
        };
        found(SwarmVerdict::Unconfirmed, format!("{who} {what}"))
    }

    /// Returns the collector that reported a complete task list while the container existed, if there is one.
    fn left_out(&self, life: Life) -> Option<&str> {
        let too_early = |whole: &Whole| !life.began_before(whole.blocks_nano.0, MARGIN);
        let first = self.whole.get(self.whole.partition_point(too_early))?;
        life.spans(first.blocks_nano.1, MARGIN).then_some(&first.by)
    }
}

/// Describes how a reported task contradicts a claim, or returns `None` if it does not.
fn denial(claim: &SwarmClaim, task: &SwarmTask) -> Option<String> {
    if task.id != claim.task {
        let is_other = task.container == claim.container;
        return is_other.then(|| format!("this is the container of task {}", task.id));
    }
    if task.container != claim.container {
        return Some(format!("task {} has container {}", task.id, task.container));
    }
    let elsewhere = claim.node.as_ref().is_some_and(|node| *node != task.node);
    elsewhere.then(|| format!("task {} is on node {}", task.id, task.node))
}

/// Finds the complete task lists whose events are all on the ledger. An event that reached the ledger late is
/// skipped, because its block time does not show when the list was true.
fn whole_ones(statements: &[TaskList]) -> Vec<Whole> {
    let is_punctual = |said: &TaskList| said.block_time_nano.abs_diff(said.time_nano) < MARGIN.unsigned_abs();
    let mut begun: BTreeMap<(&str, i64), (i64, u64)> = BTreeMap::new();
    let mut whole = Vec::new();
    for said in statements
        .iter()
        .filter(|said| said.is_whole && is_punctual(said))
    {
        let (first_nano, parts) = begun
            .entry((&said.collector, said.time_nano))
            .or_insert((said.block_time_nano, 0));
        *parts += 1;
        if *parts >= said.parts {
            whole.push(Whole {
                blocks_nano: (*first_nano, said.block_time_nano),
                by: name(said),
            });
        }
    }
    whole.sort_by_key(|whole| whole.blocks_nano);
    whole
}

fn name(said: &TaskList) -> String {
    format!("{}/{}", said.actor, said.collector)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: i64 = 1_000_000_000;

    fn claim(container: &str, task: &str) -> SwarmClaim {
        SwarmClaim {
            container: container.to_owned(),
            actor: "provider".to_owned(),
            task: task.to_owned(),
            service: "s1".to_owned(),
            node: Some("n1".to_owned()),
        }
    }

    fn said(actor: &str, second: i64, tasks: &[&str]) -> TaskList {
        TaskList {
            actor: actor.to_owned(),
            collector: "c1".to_owned(),
            time_nano: second * SECOND,
            block_time_nano: second * SECOND + 5,
            is_whole: true,
            parts: 1,
            tasks: tasks.iter().filter_map(|text| SwarmTask::parse(text)).collect(),
        }
    }

    fn judge(claim: &SwarmClaim, life: Option<Life>, statements: &[TaskList]) -> Judgement {
        ServiceTasks::of(&claim.actor, statements.to_vec()).judge(claim, life)
    }

    #[test]
    fn many_claims_about_a_service_with_many_statements() {
        const MANY: i64 = 100_000;
        let statements =
            (0..MANY).map(|n| said("provider", n, &[&format!("t@n1@1@c{n}"), &format!("t{n}@n1@1@c")]));
        let tasks = ServiceTasks::of("provider", statements.collect());
        let late = Life::of([("start", MANY * SECOND, 0)]);
        for n in 0..MANY {
            let why = |container: &str, task: &str| tasks.judge(&claim(container, task), late).why;
            assert!(why("x", &format!("x{n}")).starts_with("no manager"));
            assert_eq!(why("c0", "t"), "provider/c1: task t has container c1");
            assert_eq!(why("c", "t0"), "provider/c1: this is the container of task t1");
        }
    }

    #[test]
    fn an_id_that_no_engine_gives_is_not_repeated() {
        assert_eq!(SwarmTask::parse(&format!("t1@n1@1@{}", "c".repeat(1000))), None);
    }

    fn verdict(claim: &SwarmClaim, life: Option<Life>, statements: &[TaskList]) -> SwarmVerdict {
        judge(claim, life, statements).verdict
    }

    #[test]
    fn a_task_that_waits_for_its_start_is_not_contradicted() {
        let waited = Life::of([("create", 0, 0), ("destroy", 200 * SECOND, 200 * SECOND)]);
        let manager = [said("provider", 100, &["t1@n1@1@c1"])];
        assert_eq!(
            verdict(&claim("c2", "t2"), waited, &manager),
            SwarmVerdict::Unconfirmed
        );
    }

    #[test]
    fn a_task_is_what_the_manager_says() {
        use SwarmVerdict::{Confirmed, Contradicted, Unconfirmed};
        let manager = [said("provider", 100, &["t1@n1@1@c1", "t2@n2@2@c2"])];
        assert_eq!(verdict(&claim("c1", "t1"), None, &manager), Confirmed);
        let forged = judge(&claim("evil", "t1"), None, &manager);
        assert_eq!(forged.verdict, Contradicted);
        assert_eq!(forged.why, "provider/c1: task t1 has container c1");
        assert_eq!(
            verdict(&claim("c2", "t2"), None, &manager),
            Contradicted,
            "on another node"
        );
        assert_eq!(
            verdict(&claim("c1", "t9"), None, &manager),
            Contradicted,
            "another task's"
        );
        assert_eq!(verdict(&claim("c9", "t9"), None, &manager), Unconfirmed);
        assert_eq!(verdict(&claim("c1", "t1"), None, &[]), Unconfirmed);
    }

    #[test]
    fn one_manager_that_denies_outweighs_those_that_confirm_and_another_actor_says_nothing() {
        let both = [
            said("provider", 100, &["t1@n1@1@c1"]),
            said("provider", 101, &["t1@n1@1@other"]),
        ];
        assert_eq!(
            verdict(&claim("c1", "t1"), None, &both),
            SwarmVerdict::Contradicted
        );
        let foreign = [said("developer", 100, &["t1@n1@1@other"])];
        assert_eq!(
            verdict(&claim("c1", "t1"), None, &foreign),
            SwarmVerdict::Unconfirmed
        );
        let foreign = [said("developer", 100, &["t1@n1@1@c1"])];
        assert_eq!(
            verdict(&claim("c1", "t1"), None, &foreign),
            SwarmVerdict::Unconfirmed
        );
    }

    #[test]
    fn a_task_that_nobody_names_is_denied_if_it_was_there_when_all_were_named() {
        use SwarmVerdict::{Contradicted, Unconfirmed};
        let invented = claim("evil", "t9");
        let life = |from: i64, to: Option<i64>| {
            let start = ("start", from * SECOND, from * SECOND);
            Life::of(
                [Some(start), to.map(|to| ("die", to * SECOND, to * SECOND))]
                    .into_iter()
                    .flatten(),
            )
        };
        let manager = [said("provider", 100, &["t1@n1@1@c1"])];
        assert_eq!(verdict(&invented, life(10, None), &manager), Contradicted);
        assert_eq!(verdict(&invented, life(10, Some(500)), &manager), Contradicted);
        assert_eq!(
            verdict(&invented, life(10, Some(110)), &manager),
            Unconfirmed,
            "it may have gone"
        );
        assert_eq!(
            verdict(&invented, life(90, None), &manager),
            Unconfirmed,
            "it may be too new"
        );
        let mut late = manager.clone();
        late[0].time_nano = SECOND;
        assert_eq!(
            verdict(&invented, life(10, None), &late),
            Unconfirmed,
            "it tells of another time"
        );
        let mut half = manager.clone();
        half[0].parts = 2;
        assert_eq!(
            verdict(&invented, life(10, None), &half),
            Unconfirmed,
            "it may be in the other part"
        );
        let mut changes = manager;
        changes[0].is_whole = false;
        assert_eq!(verdict(&invented, life(10, None), &changes), Unconfirmed);
    }

    #[test]
    fn of_two_clocks_the_shorter_life_is_taken() {
        let late_end = [("start", 10, 12), ("die", 20, 500), ("destroy", 600, 600)];
        assert_eq!(Life::of(late_end), Life::of([("start", 12, 12), ("die", 20, 20)]));
        assert_eq!(Life::of([]), None);
    }
}
