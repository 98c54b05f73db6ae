//! Summarises a history for the Swarm check: the managers' task reports, and a container's lifetime.

use crate::recording::exclusions::Excluded;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::{Event, EventKind, EventRef};
use e2l_ledger::proof::PageEntry;
use e2l_ledger::swarm::{Life, ServiceTasks, SwarmTask, TASKS_ACTION, TaskList};
use e2l_ledger::{Action, Role};
use e2l_reader::{ENTRY_BYTES, LogRead, Source, Summary, Unproven, VerifiedCache, Verifier};
use std::collections::BTreeSet;

/// Estimated memory of a parsed and indexed task, in bytes, without its strings.
const TASK: u64 = 4 * ENTRY_BYTES;

/// The parts of a history that the Swarm check needs: a service's task reports, or a container's lifetime.
#[derive(Debug, Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct SwarmLog {
    reports: Vec<TaskReport>,
    /// The text of every task in the reports so far, to detect repetitions.
    tasks: BTreeSet<String>,
    /// The container's first event after `create`, and its first `die` or `destroy`. Each has the action, the
    /// event's time and the block's time.
    life: Vec<(String, i64, i64)>,
    /// Estimated memory of the task reports, in bytes.
    size: u64,
    has_events: bool,
}

/// A Swarm manager's list of a service's tasks. Managers repeat the same tasks all the time, so tasks that an
/// earlier report has listed identically are left out.
#[derive(Debug, Clone, BorshSerialize, BorshDeserialize)]
struct TaskReport {
    actor: String,
    collector: String,
    /// The collector's time, and the time of the block.
    times: (i64, i64),
    is_whole: bool,
    parts: u64,
    tasks: Vec<String>,
}

impl From<TaskReport> for TaskList {
    fn from(kept: TaskReport) -> Self {
        Self {
            tasks: kept
                .tasks
                .iter()
                .filter_map(|task| SwarmTask::parse(task))
                .collect(),
            actor: kept.actor,
            collector: kept.collector,
            time_nano: kept.times.0,
            block_time_nano: kept.times.1,
            is_whole: kept.is_whole,
            parts: kept.parts,
        }
    }
}

impl Summary for SwarmLog {
    const NAME: &str = "swarm-1";
    // Caching a short log saves nothing: it fits into the one page that is always fetched.
    const SHORTEST: u64 = 64;

    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven> {
        self.has_events = true;
        let Some(Ok(event)) = EventRef::of(&entry.value) else {
            return Ok(Event::decode(&entry.value).map(|_| 0)?);
        };
        let action = Action::of(event.action);
        let is_end = matches!(action, Action::Die | Action::Destroy);
        let is_first = self.life.is_empty() && action != Action::Create;
        if event.kind == EventKind::Container && (is_first || is_end && self.life.len() == 1) {
            self.life.push((
                event.action.to_owned(),
                event.time_nano,
                entry.provenance.block_time_nano,
            ));
        }
        let is_report = event.kind == EventKind::Collector && event.action == TASKS_ACTION;
        if !is_report || entry.provenance.sender.role != Role::Collector {
            return Ok(0);
        }
        let (sender, times) = (
            &entry.provenance.sender,
            (event.time_nano, entry.provenance.block_time_nano),
        );
        let report = TaskList::read((&sender.actor, &sender.name), times, |name| {
            attribute(&event, name)
        });
        let mut tasks: Vec<String> = report.tasks.iter().map(SwarmTask::to_string).collect();
        tasks.retain(|task| self.tasks.insert(task.clone()));
        tasks.shrink_to_fit();
        let size = 2 * ENTRY_BYTES + tasks.iter().map(|task| TASK + 4 * task.len() as u64).sum::<u64>();
        self.size += size;
        self.reports.push(TaskReport {
            actor: report.actor,
            collector: report.collector,
            times,
            is_whole: report.is_whole,
            parts: report.parts,
            tasks,
        });
        Ok(size)
    }
}

impl SwarmLog {
    /// Summarises a log that was read completely; `None` if an entry is not an event.
    pub fn of(read: LogRead) -> Option<Self> {
        let mut log = Self::default();
        for page in read.proofs {
            log.extend(page.entries, &[]).ok()?;
        }
        Some(log)
    }

    fn extend(&mut self, entries: Vec<PageEntry>, excluded: &[Excluded]) -> Result<(), Unproven> {
        let counts = |entry: &PageEntry| !excluded.iter().any(|one| one.covers(&entry.provenance));
        entries
            .into_iter()
            .filter(counts)
            .try_for_each(|entry| self.push(entry).map(drop))
    }

    /// Returns the estimated memory for caching this log, in bytes. An empty log counts as 0, because the
    /// cache evicts empty logs.
    pub(super) fn size(&self) -> u64 {
        u64::from(self.has_events) * 2 * ENTRY_BYTES + self.size
    }

    pub(super) fn life(&self) -> Option<Life> {
        Life::of(
            self.life
                .iter()
                .map(|(action, time, block_time)| (action.as_str(), *time, *block_time)),
        )
    }

    /// Returns the service's tasks, according to the managers of `actor`.
    pub fn tasks(self, actor: &str) -> ServiceTasks {
        let reports = self.reports.into_iter().map(TaskList::from);
        ServiceTasks::of(actor, reports.collect())
    }
}

fn attribute<'a>(event: &EventRef<'a>, wanted: &str) -> Option<&'a str> {
    event
        .attributes()
        .find_map(|(name, value)| (name == wanted).then_some(value))
}

impl SwarmLog {
    /// Reads a history page by page, and keeps what the Swarm check needs. Cached entries are not fetched
    /// again.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or an entry is not an event.
    pub async fn read<S: Source>(
        verifier: &Verifier<S>,
        chaincode: &str,
        log: &[u8],
        shelf: Option<&dyn VerifiedCache>,
    ) -> Result<SwarmLog, S::Error> {
        Ok(verifier.summary(chaincode, log, shelf).await?.0)
    }

    /// Reads several histories without the excluded events. Short histories are fetched together, with few
    /// requests.
    ///
    /// # Errors
    /// As for [`read`](Self::read).
    pub async fn read_all<S: Source>(
        verifier: &Verifier<S>,
        chaincode: &str,
        logs: &[Vec<u8>],
        excluded: &[Excluded],
    ) -> Result<Vec<SwarmLog>, S::Error> {
        let mut all = Vec::new();
        for (log, short) in logs.iter().zip(verifier.short_logs(chaincode, logs).await?) {
            let mut read = SwarmLog::default();
            if let Some(short) = short {
                for page in short.proofs {
                    read.extend(page.entries, excluded)?;
                }
            } else {
                let mut pages = verifier.log_pages(chaincode, log);
                while let Some(page) = pages.next().await? {
                    read.extend(page.proof.entries, excluded)?;
                }
            }
            all.push(read);
        }
        Ok(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::Observation;
    use e2l_ledger::{Digest, Provenance};
    use std::sync::Arc;

    fn entry(sender: &str, action: &str) -> PageEntry {
        let event = Event {
            kind: EventKind::Collector,
            action: action.to_owned(),
            actor_id: "s".repeat(25),
            attributes: [("tasks".to_owned(), "t1@n1@1@c1".to_owned())].into(),
            scope: "swarm".to_owned(),
            time: 0,
            time_nano: 1,
            received_nano: 1,
            sequence: 1,
            observation: Observation::Observed,
            facts: None,
        };
        let provenance = Provenance {
            transaction: Digest::ZERO,
            sender: Arc::new(sender.parse().unwrap()),
            height: 1,
            index: 0,
            block_time_nano: 1,
        };
        PageEntry {
            provenance,
            value: event.encode(),
        }
    }

    #[test]
    fn a_task_that_is_named_again_costs_nothing() {
        let mut log = SwarmLog::default();
        let [first, again] =
            [(); 2].map(|()| log.push(entry("provider/collector/one", TASKS_ACTION)).unwrap());
        assert!(again + TASK < first);
    }

    #[test]
    fn only_a_collectors_statements_about_tasks_are_kept() {
        let is_kept = |sender, action| {
            let mut log = SwarmLog::default();
            log.push(entry(sender, action)).unwrap();
            log.tasks("provider").has_statements()
        };
        assert!(is_kept("provider/collector/one", TASKS_ACTION));
        assert!(!is_kept("provider/admin/one", TASKS_ACTION));
        assert!(!is_kept("provider/collector/one", "gap"));
    }
}
