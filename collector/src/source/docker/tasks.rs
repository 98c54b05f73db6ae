//! Polls a Swarm manager for its tasks and records them, so that readers can check the containers' Swarm
//! labels.
//!
//! A Swarm task never changes its container. So each is recorded once, when its container is known. The full
//! list is recorded at the start and at long intervals, because a full spool may have dropped an earlier
//! report.

use super::endpoint::Endpoint;
use super::engine::manages as engine_manages;
use super::fault::EngineError;
use super::raw;
use crate::clock::now_nano;
use crate::source::intake::Intake;
use crate::source::unknown::{Part, Unknown};
use crate::statement::statement;
use e2l_ledger::swarm::{SwarmTask, TASKS_ACTION, TaskStatement};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};

/// Pause before polling again if the node is not a Swarm manager or does not respond.
const NO_MANAGER: Duration = Duration::from_secs(30);

/// Intervals for recording a Swarm's tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TaskOptions {
    /// Interval between polls of the manager's tasks.
    pub every: Duration,
    /// Interval between records of the full task list.
    pub restate_every: Duration,
}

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
    pub unknown: Unknown,
}

/// A Swarm task in Docker's API, reduced to the fields needed here.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Told {
    #[serde(rename = "ID")]
    id: String,
    #[serde(rename = "ServiceID")]
    service: String,
    #[serde(rename = "NodeID")]
    node: String,
    slot: u64,
    status: ToldStatus,
    spec: ToldSpec,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ToldSpec {
    resources: serde_json::Value,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ToldStatus {
    container_status: Option<ToldContainer>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct ToldContainer {
    #[serde(rename = "ContainerID")]
    id: String,
}

/// Tasks by service.
type Tasks = BTreeMap<String, BTreeSet<SwarmTask>>;

impl TaskWatch {
    /// Polls until the queue is closed.
    pub async fn run(mut self) {
        let Some(options) = self.options else { return };
        let mut said = Said::new(options);
        let mut manages = false;
        while self
            .epoch
            .wait_for(|epoch| !epoch.is_multiple_of(2))
            .await
            .is_ok()
        {
            let pause = match self.ask(&mut manages).await {
                Ok(None) => NO_MANAGER.max(options.every),
                Ok(Some(told)) => {
                    self.unknown.is_known(Part::Tasks);
                    let new = said.news(by_service(told), Instant::now());
                    new.into_iter()
                        .for_each(|(service, news)| self.say(&service, &news));
                    options.every
                }
                Err(error) => {
                    tracing::warn!(address = %self.address, %error, "the engine does not tell a Swarm's tasks");
                    if error.is_refusal() {
                        self.unknown.is_missing(Part::Tasks, error);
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
    async fn ask(&self, manages: &mut bool) -> Result<Option<Vec<Told>>, EngineError> {
        if !*manages {
            *manages = engine_manages(&self.address).await?;
        }
        if !*manages {
            return Ok(None);
        }
        let told = raw::json(&self.address, "/tasks").await;
        *manages = told.is_ok();
        told.map(Some)
    }

    fn say(&self, service: &str, news: &News) {
        let now = now_nano();
        for attributes in TaskStatement::attributes(&news.tasks, news.whole, news.every_s) {
            self.intake.say(statement(service, TASKS_ACTION, attributes, now));
        }
    }
}

fn by_service(told: Vec<Told>) -> Tasks {
    let mut tasks = Tasks::new();
    for one in told {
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
struct News {
    tasks: Vec<SwarmTask>,
    whole: bool,
    every_s: u64,
}

/// The current tasks that were already recorded.
#[derive(Debug)]
struct Said {
    options: TaskOptions,
    tasks: Tasks,
    /// When the full task list is next recorded.
    all_at: Option<Instant>,
}

impl Said {
    fn new(options: TaskOptions) -> Self {
        Self {
            options,
            tasks: Tasks::new(),
            all_at: None,
        }
    }

    /// Takes the full list of current tasks, and returns what must be recorded for each service.
    fn news(&mut self, tasks: Tasks, now: Instant) -> Vec<(String, News)> {
        let all = self.all_at.is_none_or(|at| at <= now);
        if all {
            self.all_at = Some(now + self.options.restate_every);
        }
        let nothing = BTreeSet::new();
        let mut news = Vec::new();
        for (service, tasks) in &tasks {
            let known = self.tasks.get(service);
            // A new service begins with its full task list.
            let whole = all || known.is_none();
            let before = known.filter(|_| !whole).unwrap_or(&nothing);
            let new: Vec<SwarmTask> = tasks.difference(before).cloned().collect();
            if whole || !new.is_empty() {
                let every_s = self.options.every.as_secs();
                news.push((
                    service.clone(),
                    News {
                        tasks: new,
                        whole,
                        every_s,
                    },
                ));
            }
        }
        self.tasks = tasks;
        news
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OPTIONS: TaskOptions = TaskOptions {
        every: Duration::from_secs(10),
        restate_every: Duration::from_secs(3600),
    };

    fn told(text: &str) -> Tasks {
        by_service(serde_json::from_str(text).unwrap())
    }

    fn texts(news: &[(String, News)]) -> Vec<String> {
        let text = |(service, news): &(String, News)| {
            let tasks: Vec<String> = news.tasks.iter().map(SwarmTask::to_string).collect();
            format!(
                "{service} {} {}",
                if news.whole { "all" } else { "new" },
                tasks.join(" ")
            )
        };
        news.iter().map(text).collect()
    }

    #[test]
    fn each_task_is_said_when_it_has_a_container_and_all_of_them_now_and_then() {
        let waiting = r#"{"ID":"t1","ServiceID":"s1","Slot":1,"Status":{"State":"pending"}}"#;
        let runs = r#"{"ID":"t1","ServiceID":"s1","NodeID":"n1","Slot":1,"Spec":{"Runtime":"container"},
            "Status":{"ContainerStatus":{"ContainerID":"c1","PID":7}}}"#;
        let second = r#"{"ID":"t2","ServiceID":"s1","NodeID":"n2","Slot":2,"Status":{"ContainerStatus":{"ContainerID":"c2"}}}"#;
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let mut said = Said::new(OPTIONS);
        let news = said.news(told(&format!("[{waiting}]")), start);
        assert_eq!(
            texts(&news),
            ["s1 all "],
            "a service without containers is said too"
        );
        let news = said.news(told(&format!("[{runs}]")), after(10));
        assert_eq!(texts(&news), ["s1 new t1@n1@1@c1"]);
        assert_eq!(said.news(told(&format!("[{runs}]")), after(20)), []);
        let news = said.news(told(&format!("[{second},{runs}]")), after(30));
        assert_eq!(texts(&news), ["s1 new t2@n2@2@c2"]);
        let news = said.news(told(&format!("[{runs},{second}]")), after(3600));
        assert_eq!(texts(&news), ["s1 all t1@n1@1@c1 t2@n2@2@c2"]);
        assert_eq!(
            said.news(told("[]"), after(3610)),
            [],
            "a service that is gone has its own event"
        );
    }

    #[test]
    fn a_task_without_a_service_is_left_out() {
        let attachment = r#"[{"ID":"t1","NodeID":"n1","Status":{"ContainerStatus":{"ContainerID":"c1"}}}]"#;
        assert_eq!(told(attachment), Tasks::new());
    }
}
