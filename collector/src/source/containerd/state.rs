//! Lists containerd's containers and the states of their tasks.

use super::api::containers::Container;
use super::api::nano;
use super::api::tasks::{Process, Status};
use super::client::{Client, ContainerdError};
use super::describer::attributes;
use super::selection::{ContainerdOptions, name};
use crate::reconcile::{Inspected, Phase, RunMark};
use e2l_ledger::event::Resources;
use std::collections::{BTreeSet, HashMap};

/// A container in a state snapshot.
#[derive(Debug)]
pub struct FoundContainer {
    /// The container's id on the ledger.
    pub name: String,
    /// The container's state, or `None` if it could not be read.
    pub there: Option<Inspected>,
    /// The process id of the container's task (its main process), if it has one.
    pub pid: Option<u32>,
}

/// A snapshot of the selected containers.
#[derive(Debug, Default)]
pub struct State {
    /// The containers that were found.
    pub seen: Vec<FoundContainer>,
    /// A namespace whose containers could not be listed. From that namespace, `seen` has only the containers
    /// that were requested by id or that have a task (a main process).
    pub unlisted: Option<String>,
    /// Whether requested containers may exist although they are missing from `seen`.
    pub is_partial: bool,
}

/// Reads containerd's state, which the collector compares with the recorded events.
pub trait ReadState: Send + Sync + 'static {
    /// Lists all selected containers. The result includes each container in `wanted` that exists.
    ///
    /// # Errors
    /// containerd does not answer.
    fn read(
        &self,
        client: &Client,
        wanted: &BTreeSet<String>,
    ) -> impl Future<Output = Result<State, ContainerdError>> + Send;
}

impl ReadState for ContainerdOptions {
    async fn read(&self, client: &Client, wanted: &BTreeSet<String>) -> Result<State, ContainerdError> {
        all(client, self, wanted).await
    }
}

async fn all(
    client: &Client,
    selection: &ContainerdOptions,
    wanted: &BTreeSet<String>,
) -> Result<State, ContainerdError> {
    let mut state = State::default();
    for namespace in client.namespaces().await? {
        if !selection.selects(&namespace) {
            continue;
        }
        let containers = match client.containers(&namespace).await {
            Err(error) if error.is_too_large() => {
                state.seen.extend(one_by_one(client, &namespace, wanted).await?);
                state.unlisted = Some(namespace);
                continue;
            }
            containers => containers?,
        };
        let mut tasks = tasks_by_id(client, &namespace).await?;
        for container in &containers {
            let listed = tasks.remove(&container.0.id);
            state.seen.push(one(client, &namespace, container, listed).await);
        }
    }
    Ok(state)
}

async fn tasks_by_id(client: &Client, namespace: &str) -> Result<HashMap<String, Process>, ContainerdError> {
    let tasks = client.tasks(namespace).await?;
    Ok(tasks.into_iter().map(|task| (task.id.clone(), task)).collect())
}

/// Fetches the containers that are in `wanted` or have a task, for a namespace that cannot be listed.
async fn one_by_one(
    client: &Client,
    namespace: &str,
    wanted: &BTreeSet<String>,
) -> Result<Vec<FoundContainer>, ContainerdError> {
    let (tasks, prefix) = (tasks_by_id(client, namespace).await?, name(namespace, ""));
    let wanted = wanted.iter().filter_map(|name| name.strip_prefix(&prefix));
    let ids = BTreeSet::from_iter(wanted.chain(tasks.keys().map(String::as_str)));
    let mut seen = Vec::new();
    for id in ids {
        match client.container(namespace, id).await {
            Ok(Some(container)) => {
                seen.push(one(client, namespace, &container, tasks.get(id).cloned()).await)
            }
            Ok(None) => {}
            Err(error) if error.is_too_large() => seen.push(unreadable(name(namespace, id), &error)),
            Err(error) => return Err(error),
        }
    }
    Ok(seen)
}

async fn one(
    client: &Client,
    namespace: &str,
    (container, resources): &(Container, Option<Resources>),
    listed: Option<Process>,
) -> FoundContainer {
    // containerd's list of tasks omits a task whose shim does not respond. Such a task may still be running,
    // so ask for it directly.
    let task = match listed {
        Some(task) => Ok(Some(task)),
        None => client.task(namespace, &container.id).await,
    };
    let name = name(namespace, &container.id);
    match task {
        Ok(task) => FoundContainer {
            there: inspected(namespace, container, task.as_ref()).map(|there| Inspected {
                resources: resources.clone(),
                ..there
            }),
            pid: task.map(|task| task.pid),
            name,
        },
        Err(error) => unreadable(name, &error),
    }
}

/// Logs the error, and returns an entry for a container that exists but whose state could not be read.
fn unreadable(name: String, error: &ContainerdError) -> FoundContainer {
    tracing::warn!(container = %name, %error, "cannot read a container's state from containerd");
    FoundContainer {
        there: None,
        pid: None,
        name,
    }
}

/// Converts a container and its task. Returns `None` if the creation time is missing or the task's status is
/// unknown.
fn inspected(namespace: &str, container: &Container, task: Option<&Process>) -> Option<Inspected> {
    let phase = match task {
        Some(task) => phase(task.status())?,
        None => Phase::Created,
    };
    // A task that was created but not started is not a run.
    let run = task
        .filter(|_| phase != Phase::Created)
        .map(|task| task.pid.to_string());
    let ended = task.filter(|_| phase == Phase::Dead);
    let mut labels = attributes(container);
    labels.insert("namespace".to_owned(), namespace.to_owned());
    Some(Inspected {
        id: name(namespace, &container.id),
        name: container.id.clone(),
        image: container.image.clone(),
        image_digest: None,
        labels,
        health_command: None,
        created_nano: nano(container.created_at.as_ref())?,
        phase,
        mark: RunMark::Process(run),
        started_nano: None,
        finished_nano: ended.and_then(|task| nano(task.exited_at.as_ref())),
        exit_code: ended.map(|task| i64::from(task.exit_status)),
        oom_killed: None,
        resources: None,
        pod: None,
    })
}

fn phase(status: Status) -> Option<Phase> {
    Some(match status {
        Status::Unknown => return None,
        Status::Created => Phase::Created,
        Status::Running | Status::Pausing => Phase::Runs,
        Status::Paused => Phase::Paused,
        Status::Stopped => Phase::Dead,
    })
}
