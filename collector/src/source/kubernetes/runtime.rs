//! Reads containers from containerd's Container Runtime Interface (CRI). Its times are the ones that the
//! kubelet reports.

use crate::reconcile::{Attempt, Exit};
use crate::source::containerd::cri::{ContainerState, ContainerStatus};
use crate::source::containerd::{Client, ContainerdError};
use e2l_ledger::event::labels::{NAMESPACE, POD, POD_UID};
use std::time::Duration;
use tokio::time::sleep;

/// Number of retries, and the pause between them, while waiting for a container's start time. containerd
/// stores that time just after publishing the start event.
const START_RETRIES: (u32, Duration) = (100, Duration::from_millis(10));

/// A container of a pod, across its restarts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub struct PodContainer {
    pub namespace: String,
    pub pod: String,
    pub pod_uid: String,
    pub name: String,
}

impl PodContainer {
    /// Its id on the ledger: 64 hexadecimal digits (docs/spec/event.md, "Kubernetes").
    #[allow(
        clippy::disallowed_methods,
        reason = "an id that anybody can compute with b3sum"
    )]
    pub fn id(&self) -> String {
        let text = format!("{}/{}", self.pod_uid, self.qualified_name());
        blake3::hash(text.as_bytes()).to_hex().to_string()
    }

    /// `NAMESPACE/POD/CONTAINER`.
    pub fn qualified_name(&self) -> String {
        format!("{}/{}/{}", self.namespace, self.pod, self.name)
    }
}

/// A container in containerd. Kubernetes creates a new one for each run of a pod's container.
#[derive(Debug, Clone)]
#[cfg_attr(test, derive(serde::Serialize, serde::Deserialize))]
pub struct RuntimeContainer {
    /// containerd's id.
    pub id: String,
    pub owner: PodContainer,
    pub restart_count: u32,
    pub image: String,
    pub image_digest: Option<String>,
    /// Nanoseconds since the Unix epoch.
    pub created_nano: i64,
    /// `None` unless its process has started.
    pub attempt: Option<Attempt>,
    /// Whether containerd has lost track of its process.
    pub is_unknown: bool,
}

impl RuntimeContainer {
    /// Converts a CRI status. Returns `None` for a container that the kubelet has not created. The kubelet
    /// sets the labels read here, so neither the pod nor the image can forge them.
    fn of(status: &ContainerStatus) -> Option<Self> {
        let (metadata, label) = (status.metadata.as_ref()?, |key| status.labels.get(key).cloned());
        let exit = (status.state() == ContainerState::ContainerExited)
            .then(|| exit(status.finished_at, status.exit_code.into(), &status.reason));
        let digest = status
            .image_ref
            .rsplit('@')
            .next()
            .filter(|digest| !digest.is_empty());
        Some(Self {
            id: status.id.clone(),
            owner: PodContainer {
                namespace: label(NAMESPACE)?,
                pod: label(POD)?,
                pod_uid: label(POD_UID)?,
                name: metadata.name.clone(),
            },
            restart_count: metadata.attempt,
            image: status
                .image
                .as_ref()
                .map(|spec| spec.image.clone())
                .unwrap_or_default(),
            image_digest: digest.map(str::to_owned),
            created_nano: status.created_at,
            attempt: (status.started_at > 0).then_some(Attempt {
                restart_count: metadata.attempt,
                started_nano: status.started_at,
                exit,
                is_exact: true,
            }),
            is_unknown: status.state() == ContainerState::ContainerUnknown,
        })
    }
}

/// Builds a run's exit from the values that containerd or the API server reports.
pub fn exit(finished_nano: i64, code: i64, reason: &str) -> Exit {
    Exit {
        finished_nano,
        // If containerd finds a process already dead, it reports the reason `Unknown` and a made-up exit
        // code.
        code: (reason != "Unknown").then_some(code),
        oom_killed: reason == "OOMKilled",
    }
}

/// Fetches one container. Returns `None` if it is gone or is a sandbox. With `may_have_started`, waits up to
/// a second for its start time.
///
/// # Errors
/// containerd does not answer.
pub async fn one(
    client: &Client,
    id: &str,
    may_have_started: bool,
) -> Result<Option<RuntimeContainer>, ContainerdError> {
    let mut retries = if may_have_started { START_RETRIES.0 } else { 0 };
    loop {
        let status = client.cri_status(id).await?;
        if retries == 0
            || status
                .as_ref()
                .is_none_or(|status| status.state() != ContainerState::ContainerCreated)
        {
            return Ok(status.as_ref().and_then(RuntimeContainer::of));
        }
        retries -= 1;
        sleep(START_RETRIES.1).await;
    }
}

/// Fetches all Kubernetes containers of this node.
///
/// # Errors
/// containerd does not answer.
pub async fn all(client: &Client) -> Result<Vec<RuntimeContainer>, ContainerdError> {
    let mut all = Vec::new();
    for id in client.cri_containers().await? {
        all.extend(one(client, &id, true).await?);
    }
    Ok(all)
}
