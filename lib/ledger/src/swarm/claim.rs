//! A container's claim, by its labels, to be a Swarm task.

use crate::Action;
use e2l_event::labels::{SWARM_NODE_ID, SWARM_SERVICE_ID, SWARM_TASK_ID};

/// A container's claim, by its labels, to be a Swarm task.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct SwarmClaim {
    /// The container's id.
    pub container: String,
    /// The actor whose collector reported the container.
    pub actor: String,
    /// The task's id, or empty if the labels name none.
    pub task: String,
    /// The service's id, or empty if the labels name none.
    pub service: String,
    /// The node's id, if the labels name one.
    pub node: Option<String>,
}

impl SwarmClaim {
    /// Reads the claim from the attributes of a container's event. Returns `None` if they name neither a task
    /// nor a service.
    pub fn of<'a>(container: &str, actor: &str, attribute: impl Fn(&str) -> Option<&'a str>) -> Option<Self> {
        let (task, service, node) = (
            attribute(SWARM_TASK_ID),
            attribute(SWARM_SERVICE_ID),
            attribute(SWARM_NODE_ID),
        );
        (task.is_some() || service.is_some()).then(|| Self {
            container: container.to_owned(),
            actor: actor.to_owned(),
            task: task.unwrap_or_default().to_owned(),
            service: service.unwrap_or_default().to_owned(),
            node: node.map(str::to_owned),
        })
    }
}

/// The interval in which a container certainly existed, in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Life {
    from_nano: i64,
    to_nano: Option<i64>,
}

impl Life {
    /// Derives the interval from a container's events in ledger order. Each event is given as its action, the
    /// container engine's time and the block time. If the two times differ, the one that gives the shorter
    /// interval is used.
    ///
    /// `create` is ignored, because a Swarm manager learns of a task's container only when the container
    /// starts. Returns `None` if there is no other event.
    pub fn of<'a>(events: impl IntoIterator<Item = (&'a str, i64, i64)>) -> Option<Self> {
        let mut life: Option<Self> = None;
        for (action, time_nano, block_time_nano) in events {
            let action = Action::of(action);
            if action == Action::Create {
                continue;
            }
            let life = life.get_or_insert(Self {
                from_nano: time_nano.max(block_time_nano),
                to_nano: None,
            });
            if matches!(action, Action::Die | Action::Destroy) && life.to_nano.is_none() {
                life.to_nano = Some(time_nano.min(block_time_nano));
            }
        }
        life
    }

    /// Whether the interval began more than `margin_nano` before `moment_nano`.
    pub(super) fn began_before(self, moment_nano: i64, margin_nano: i64) -> bool {
        self.from_nano < moment_nano.saturating_sub(margin_nano)
    }

    /// Whether the interval covers `moment_nano`, with more than `margin_nano` to spare on both sides.
    pub fn spans(self, moment_nano: i64, margin_nano: i64) -> bool {
        let ended_later = |to_nano: i64| to_nano > moment_nano.saturating_add(margin_nano);
        self.began_before(moment_nano, margin_nano) && self.to_nano.is_none_or(ended_later)
    }
}
