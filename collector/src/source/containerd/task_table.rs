//! Tracks the tasks (main processes) of containerd's containers. Events identify a task only by its process
//! id.

use crate::source::interface::Alive;
use std::collections::{HashMap, HashSet};

/// Most tracked containers, about 200 bytes each. A full table is cleared. A later exit event then lacks its
/// process's start time and out-of-memory flag.
const MOST: usize = 16_384;
/// Most tracked `exec` processes whose id equals their container's id.
const MOST_NAMESAKES: usize = 4096;

/// A container's task.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Task {
    pid: u32,
    started_nano: Option<i64>,
    out_of_memory: bool,
}

/// A container's latest task and the previous one, whose exit event may arrive late.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Tasks {
    last: Task,
    before: Option<Task>,
}

impl Tasks {
    fn of(&self, pid: u32) -> Option<&Task> {
        let all = [Some(&self.last), self.before.as_ref()];
        all.into_iter().flatten().find(|task| task.pid == pid)
    }
}

/// The start time and out-of-memory flag of each container's recent tasks.
#[derive(Debug, Default)]
pub struct TaskTable {
    tasks: HashMap<String, Tasks>,
    namesakes: HashSet<(String, u32)>,
}

impl TaskTable {
    /// Creates a table of the containers that are recorded as running.
    pub fn new(alive: &[Alive]) -> Self {
        let mut task_table = Self::default();
        for container in alive {
            let pid = container.run.as_ref().and_then(|run| run.parse().ok());
            if let Some(pid) = pid {
                task_table.started(&container.id, pid, container.started_nano);
            }
        }
        task_table
    }

    /// Records that a task was created or started.
    pub fn started(&mut self, name: &str, pid: u32, started_nano: Option<i64>) {
        if self.tasks.len() >= MOST && !self.tasks.contains_key(name) {
            self.tasks.clear();
        }
        let last = Task {
            pid,
            started_nano,
            out_of_memory: false,
        };
        let before = self.tasks.remove(name).and_then(|tasks| {
            // The same process id means that the task was created earlier and now starts.
            if tasks.last.pid == pid {
                tasks.before
            } else {
                Some(tasks.last)
            }
        });
        self.tasks.insert(name.to_owned(), Tasks { last, before });
    }

    /// Adds a task that a state snapshot has found, unless it is already known.
    pub fn is_there(&mut self, name: &str, pid: u32) {
        if self.task(name, pid).is_none() {
            self.started(name, pid, None);
        }
    }

    /// Marks the container's latest task as hit by the out-of-memory killer.
    pub fn out_of_memory(&mut self, name: &str) {
        if let Some(tasks) = self.tasks.get_mut(name) {
            tasks.last.out_of_memory = true;
        }
    }

    /// Records an `exec` process whose id equals its container's id. The exit event of such a process looks
    /// like the container's own exit.
    pub fn has_namesake(&mut self, name: &str, pid: u32) {
        if self.namesakes.len() >= MOST_NAMESAKES {
            self.namesakes.clear();
        }
        self.namesakes.insert((name.to_owned(), pid));
    }

    /// Returns whether an exit under the container's id belongs to an `exec` process rather than to the
    /// container's task. Forgets that process.
    pub fn was_namesake(&mut self, name: &str, pid: u32) -> bool {
        let known = self.namesakes.remove(&(name.to_owned(), pid));
        known || self.tasks.get(name).is_some_and(|tasks| tasks.of(pid).is_none())
    }

    /// Returns the start time of the task with this process id, in nanoseconds since the Unix epoch.
    pub fn started_nano(&self, name: &str, pid: u32) -> Option<i64> {
        self.task(name, pid)?.started_nano
    }

    /// Returns `Some(true)` if the task had an out-of-memory event, and `None` otherwise.
    pub fn was_out_of_memory(&self, name: &str, pid: u32) -> Option<bool> {
        self.task(name, pid)?.out_of_memory.then_some(true)
    }

    /// Forgets a removed container.
    pub fn removed(&mut self, name: &str) {
        self.tasks.remove(name);
    }

    fn task(&self, name: &str, pid: u32) -> Option<&Task> {
        self.tasks.get(name)?.of(pid)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_end_of_a_task_whose_start_was_missed_is_the_containers_end() {
        let mut task_table = TaskTable::default();
        task_table.started("web", 10, None);
        task_table.is_there("web", 11);
        assert!(!task_table.was_namesake("web", 11));
    }
}
