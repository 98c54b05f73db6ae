//! The lists of a service's tasks that the collectors of Swarm managers record.

use std::collections::BTreeMap;
use std::fmt;

/// Action of the events that list a service's tasks. Their type is `collector`, and their `Actor.ID` is the
/// service's id.
pub const TASKS_ACTION: &str = "tasks";
/// Maximum number of tasks in one event. Each takes about 130 bytes.
pub const TASKS_PER_PART: usize = 128;

/// A task that has a container, as a manager knows it. In text: `TASK@NODE@SLOT@CONTAINER`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SwarmTask {
    /// The task's id.
    pub id: String,
    /// Id of the node on which the task runs.
    pub node: String,
    /// The task's replica number, counted from 1. It is 0 for services without numbered replicas.
    pub slot: u64,
    /// Id of the task's container, which never changes.
    pub container: String,
    /// The task's reservations: billionths of a CPU, and bytes of memory. 0 means none. Not part of the text
    /// form.
    pub reserved: (u64, u64),
}

impl fmt::Display for SwarmTask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}@{}@{}", self.id, self.node, self.slot, self.container)
    }
}

impl SwarmTask {
    /// Parses `TASK@NODE@SLOT@CONTAINER`. Returns `None` if the text is malformed.
    pub fn parse(text: &str) -> Option<Self> {
        let mut parts = text.split('@');
        let mut next = || parts.next().filter(|part| is_id(part)).map(str::to_owned);
        let (id, node, slot, container) = (next()?, next()?, next()?, next()?);
        parts.next().is_none().then_some(())?;
        Some(Self {
            id,
            node,
            slot: slot.parse().ok()?,
            container,
            reserved: (0, 0),
        })
    }

    /// Whether all ids are valid, so that the text form can be parsed again.
    pub fn is_sound(&self) -> bool {
        [&self.id, &self.node, &self.container]
            .into_iter()
            .all(|id| is_id(id))
    }
}

/// Maximum length of an id, in bytes. Docker's ids have 25 or 64. The bound matters because every event's
/// verdict may quote ids in its reason.
const MAX_ID: usize = 128;

fn is_id(text: &str) -> bool {
    (1..=MAX_ID).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphanumeric())
}

/// One event's part of a Swarm manager's list of a service's tasks. A long list is split over several events.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TaskList {
    /// The actor of the reporting collector.
    pub actor: String,
    /// The name of the reporting collector.
    pub collector: String,
    /// The collector's clock, in nanoseconds since the Unix epoch. All parts of one list have the same time.
    pub time_nano: i64,
    /// Time of the event's block, nanoseconds since the Unix epoch.
    pub block_time_nano: i64,
    /// Whether the list is complete: its parts together name all of the service's tasks that the manager
    /// knows.
    pub is_whole: bool,
    /// Total number of the list's parts.
    pub parts: u64,
    /// The tasks in this part.
    pub tasks: Vec<SwarmTask>,
}

impl TaskList {
    /// Reads a part from the attributes of a [`TASKS_ACTION`] event, given its sender, its time and its block
    /// time. Malformed tasks are skipped.
    pub fn read<'a>(
        (actor, collector): (&str, &str),
        (time_nano, block_time_nano): (i64, i64),
        attribute: impl Fn(&str) -> Option<&'a str>,
    ) -> Self {
        let tasks = attribute("tasks").unwrap_or_default();
        let reserved = attribute("reservations")
            .unwrap_or_default()
            .split(' ')
            .filter_map(|text| {
                let (task, amounts) = text.split_once('@')?;
                let (cpus, memory) = amounts.split_once('@')?;
                Some((task, (cpus.parse().ok()?, memory.parse().ok()?)))
            });
        let reserved: BTreeMap<&str, (u64, u64)> = reserved.collect();
        let tasks = tasks
            .split(' ')
            .filter_map(SwarmTask::parse)
            .map(|task| SwarmTask {
                reserved: reserved.get(task.id.as_str()).copied().unwrap_or_default(),
                ..task
            });
        Self {
            actor: actor.to_owned(),
            collector: collector.to_owned(),
            time_nano,
            block_time_nano,
            is_whole: attribute("whole") == Some("true"),
            parts: attribute("parts")
                .and_then(|parts| parts.parse().ok())
                .unwrap_or(1),
            tasks: tasks.collect(),
        }
    }

    /// Encodes a task list as event attributes, one set for each part. `every_s` is the reporting interval in
    /// seconds.
    pub fn attributes(tasks: &[SwarmTask], is_whole: bool, every_s: u64) -> Vec<Vec<(&'static str, String)>> {
        let parts: Vec<&[SwarmTask]> = match tasks {
            // An empty list is reported too, as one empty part.
            [] => vec![&[]],
            tasks => tasks.chunks(TASKS_PER_PART).collect(),
        };
        let of_part = |(number, part): (usize, &&[SwarmTask])| {
            let texts: Vec<String> = part.iter().map(SwarmTask::to_string).collect();
            let reserving = part.iter().filter(|task| task.reserved != (0, 0));
            let reservations: Vec<String> = reserving
                .map(|task| format!("{}@{}@{}", task.id, task.reserved.0, task.reserved.1))
                .collect();
            vec![
                ("every_s", every_s.to_string()),
                ("part", (number + 1).to_string()),
                ("parts", parts.len().to_string()),
                ("reservations", reservations.join(" ")),
                ("tasks", texts.join(" ")),
                ("whole", is_whole.to_string()),
            ]
        };
        parts.iter().enumerate().map(of_part).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn task(number: usize) -> SwarmTask {
        SwarmTask {
            id: format!("t{number}"),
            node: "n1".to_owned(),
            slot: number as u64,
            container: format!("c{number}"),
            reserved: (number as u64, 2 * number as u64),
        }
    }

    #[test]
    fn what_is_written_is_read_again() {
        let all: Vec<SwarmTask> = (0..=TASKS_PER_PART).map(task).collect();
        let parts = TaskList::attributes(&all, true, 10);
        assert_eq!(parts.len(), 2);
        let read: Vec<TaskList> = parts
            .iter()
            .map(|part| {
                let attribute = |name: &str| {
                    let found = part.iter().find(|(key, _)| *key == name);
                    found.map(|(_, value)| value.as_str())
                };
                TaskList::read(("provider", "c1"), (5, 6), attribute)
            })
            .collect();
        assert!(read.iter().all(|part| part.is_whole && part.parts == 2));
        let tasks: Vec<SwarmTask> = read.into_iter().flat_map(|part| part.tasks).collect();
        assert_eq!(tasks, all);
        assert_eq!(
            TaskList::attributes(&[], true, 10).len(),
            1,
            "that there is none is said"
        );
    }

    #[test]
    fn what_is_no_task_is_none() {
        for text in [
            "",
            "t@n@1",
            "t@n@1@c@d",
            "t@n@x@c",
            "@n@1@c",
            "t@n@1@c c",
            "t@é@1@c",
        ] {
            assert_eq!(SwarmTask::parse(text), None, "{text}");
        }
    }
}
