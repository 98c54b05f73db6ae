//! Checks whether a container is the Swarm task that its labels claim.
//!
//! Whoever creates a container can set its labels, which make a [`SwarmClaim`]. Only a Swarm's managers know
//! the real tasks and their containers, and the managers' collectors record them as [`TaskList`]s.
//! [`ServiceTasks::judge`] compares the two. It uses only reports of the container's own actor, so that no
//! actor can deny another's containers.

mod claim;
mod judge;
mod task;

pub use claim::{Life, SwarmClaim};
pub use judge::{Judgement, ServiceTasks, SwarmVerdict};
pub use task::{SwarmTask, TASKS_ACTION, TASKS_PER_PART, TaskList};
