//! Polls the container engine's state: its containers and services ([`inspector`]), and a Swarm's tasks
//! ([`swarm_tasks`]).

pub(super) mod inspector;
pub(super) mod swarm_tasks;
