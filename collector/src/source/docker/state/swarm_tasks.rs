//! Polls a Swarm manager for its tasks and records them, so that readers can check the containers' Swarm
//! labels.
//!
//! A Swarm task never changes its container. So each task is recorded once, when its container is known. The
//! full list is also recorded at the start and at long intervals, because a full spool may have dropped an
//! earlier report.

use crate::base::clock::now_nano;
use crate::events::own_event;
use crate::source::common::health::{EngineHealth, RequestKind};
use crate::source::common::intake::Intake;
use crate::source::docker::api::endpoint::Endpoint;
use crate::source::docker::api::engine::manages as engine_manages;
use crate::source::docker::api::error::EngineError;
use crate::source::docker::api::http;
use crate::source::options::TaskOptions;
use e2l_ledger::swarm::{SwarmTask, TASKS_ACTION, TaskList};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// Pause before polling again if the node is not a Swarm manager or does not respond.
const NO_MANAGER: Duration = Duration::from_secs(30);

/// Polls a Swarm manager's tasks, and queues reports about them.
pub struct TaskWatch {
    /// The container engine's address.
    pub address: Endpoint,
    /// The queue that receives the reports.
    pub intake: Arc<Intake>,
    /// The intervals, or `None` to disable polling.
    pub options: Option<TaskOptions>,
    /// The subscription counter: odd while subscribed, even while disconnected.
    pub epoch: watch::Receiver<u64>,
    /// Raises an alarm if the request for tasks is refused.
    pub health: EngineHealth,
}

/// A Swarm task in Docker's API, reduced to the fields needed here.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ApiTask {
    #[serde(rename = "ID")]
    id: String,
    #[serde(rename = "ServiceID")]
    service: String,
    #[serde(rename = "NodeID")]
    node: String,
    slot: u64,
    status: ApiTaskStatus,
    spec: ApiTaskSpec,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ApiTaskSpec {
    resources: serde_json::Value,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ApiTaskStatus {
    container_status: Option<ApiContainer>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ApiContainer {
    #[serde(rename = "ContainerID")]
    id: String,
}

/// Tasks by service.
type Tasks = BTreeMap<String, BTreeSet<SwarmTask>>;

impl TaskWatch {
    /// Polls until the queue is closed.
    pub async fn run(mut self) {
        let Some(options) = self.options else { return };
        let mut recorded = RecordedTasks::new(options);
        let mut manages = false;
        while self
            .epoch
            .wait_for(|epoch| !epoch.is_multiple_of(2))
            .await
            .is_ok()
        {
            let pause = match self.ask(&mut manages).await {
                Ok(None) => NO_MANAGER.max(options.every),
                Ok(Some(listed)) => {
                    self.health.mark_working(RequestKind::Tasks);
                    let new = recorded.reports(by_service(listed), Instant::now());
                    new.into_iter()
                        .for_each(|(service, report)| self.record(&service, &report));
                    options.every
                }
                Err(error) => {
                    if manages {
                        tracing::warn!(address = %self.address, %error, "cannot list the Swarm's tasks");
                    }
                    if error.is_refusal() {
                        self.health.mark_failing(RequestKind::Tasks, error);
                    }
                    NO_MANAGER.max(options.every)
                }
            };
            tokio::select! {
                () = sleep(pause) => {}
                () = self.intake.closed() => return,
            }
        }
    }

    /// Lists the Swarm's tasks, or returns `None` if the node is not a manager. Checks the node's role first
    /// unless the last poll succeeded, because Docker logs an error when a worker is asked for tasks.
    async fn ask(&self, manages: &mut bool) -> Result<Option<Vec<ApiTask>>, EngineError> {
        if !*manages {
            *manages = engine_manages(&self.address).await?;
        }
        if !*manages {
            return Ok(None);
        }
        let listed = http::json(&self.address, "/tasks").await;
        *manages = listed.is_ok();
        listed.map(Some)
    }

    fn record(&self, service: &str, report: &Report) {
        let now = now_nano();
        for attributes in TaskList::attributes(&report.tasks, report.whole, report.every_s) {
            self.intake
                .push(own_event(service, TASKS_ACTION, attributes, now));
        }
    }
}

fn by_service(listed: Vec<ApiTask>) -> Tasks {
    let mut tasks = Tasks::new();
    for one in listed {
        let container = one.status.container_status.unwrap_or_default().id;
        let reserved = |name: &str| {
            one.spec.resources["Reservations"][name]
                .as_u64()
                .unwrap_or_default()
        };
        let task = SwarmTask {
            id: one.id,
            node: one.node,
            slot: one.slot,
            container,
            reserved: (reserved("NanoCPUs"), reserved("MemoryBytes")),
        };
        let of_service = tasks.entry(one.service).or_default();
        // Skip tasks without a container: they are not scheduled or not started yet.
        if task.is_sound() {
            of_service.insert(task);
        }
    }
    // Network attachment tasks have no service.
    tasks.remove("");
    tasks
}

/// The tasks to record for one service.
#[derive(Debug, PartialEq, Eq)]
struct Report {
    tasks: Vec<SwarmTask>,
    whole: bool,
    every_s: u64,
}

/// The current tasks that were already recorded.
#[derive(Debug)]
struct RecordedTasks {
    options: TaskOptions,
    tasks: Tasks,
    /// When the full task list is next recorded.
    all_at: Option<Instant>,
}

impl RecordedTasks {
    fn new(options: TaskOptions) -> Self {
        Self {
            options,
            tasks: Tasks::new(),
            all_at: None,
        }
    }

    /// Takes the full list of current tasks, and returns what must be recorded for each service.
    fn reports(&mut self, tasks: Tasks, now: Instant) -> Vec<(String, Report)> {
        let all = self.all_at.is_none_or(|at| at <= now);
        if all {
            self.all_at = Some(now + self.options.restate_every);
        }
        let nothing = BTreeSet::new();
        let mut reports = Vec::new();
        for (service, tasks) in &tasks {
            let known = self.tasks.get(service);
            // The first report on a service has its full task list.
            let whole = all || known.is_none();
            let before = known.filter(|_| !whole).unwrap_or(&nothing);
            let new: Vec<SwarmTask> = tasks.difference(before).cloned().collect();
            if whole || !new.is_empty() {
                let every_s = self.options.every.as_secs();
                reports.push((
                    service.clone(),
                    Report {
                        tasks: new,
                        whole,
                        every_s,
                    },
                ));
            }
        }
        self.tasks = tasks;
        reports
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: TaskOptions = TaskOptions {
        every: Duration::from_secs(10),
        restate_every: Duration::from_secs(3600),
    };

    fn listed(text: &str) -> Tasks {
        by_service(serde_json::from_str(text).unwrap())
    }

    fn texts(reports: &[(String, Report)]) -> Vec<String> {
        let text = |(service, report): &(String, Report)| {
            let tasks: Vec<String> = report.tasks.iter().map(SwarmTask::to_string).collect();
            format!(
                "{service} {} {}",
                if report.whole { "all" } else { "new" },
                tasks.join(" ")
            )
        };
        reports.iter().map(text).collect()
    }

    #[test]
    fn each_task_is_said_when_it_has_a_container_and_all_of_them_now_and_then() {
        let waiting = r#"{"ID":"t1","ServiceID":"s1","Slot":1,"Status":{"State":"pending"}}"#;
        let runs = r#"{"ID":"t1","ServiceID":"s1","NodeID":"n1","Slot":1,"Spec":{"Runtime":"container"},
            "Status":{"ContainerStatus":{"ContainerID":"c1","PID":7}}}"#;
        let second = r#"{"ID":"t2","ServiceID":"s1","NodeID":"n2","Slot":2,"Status":{"ContainerStatus":{"ContainerID":"c2"}}}"#;
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let mut recorded = RecordedTasks::new(OPTIONS);
        let reports = recorded.reports(listed(&format!("[{waiting}]")), start);
        assert_eq!(
            texts(&reports),
            ["s1 all "],
            "a service without containers is said too"
        );
        let reports = recorded.reports(listed(&format!("[{runs}]")), after(10));
        assert_eq!(texts(&reports), ["s1 new t1@n1@1@c1"]);
        assert_eq!(recorded.reports(listed(&format!("[{runs}]")), after(20)), []);
        let reports = recorded.reports(listed(&format!("[{second},{runs}]")), after(30));
        assert_eq!(texts(&reports), ["s1 new t2@n2@2@c2"]);
        let reports = recorded.reports(listed(&format!("[{runs},{second}]")), after(3600));
        assert_eq!(texts(&reports), ["s1 all t1@n1@1@c1 t2@n2@2@c2"]);
        assert_eq!(
            recorded.reports(listed("[]"), after(3610)),
            [],
            "a service that is gone has its own event"
        );
    }

    #[test]
    fn a_task_without_a_service_is_left_out() {
        let attachment = r#"[{"ID":"t1","NodeID":"n1","Status":{"ContainerStatus":{"ContainerID":"c1"}}}]"#;
        assert_eq!(listed(attachment), Tasks::new());
    }
}
