//! Reads containers and collectors' reports from the ledger. Only this module and `swarm` send requests.
//!
//! A [`Gatherer`](gatherer::Gatherer) answers a question in three steps:
//!
//! 1. It finds the containers: in the events contract's [`indexes`], or else in the period's [`daily_logs`].
//!    The totals of very many listed containers are also cheaper to get from the daily logs, and a large project's
//!    finished containers from the log of its owner.
//! 2. It reads the [`histories`] of the containers that still lack events, skipping [`routine_events`].
//! 3. It reads their collectors' reports into [`watches`].
//!
//! A bill for a project reads the log of its [`owners`] instead, and [`reports`] that name no container. After a
//! [`handover`], it reads only its own customer's part of that log.
//!
//! Indexes exist for services, projects, names and labels. [`lookup`], [`search`] and [`running`] answer the
//! other questions: which containers and services have a name, and what runs now.

pub mod daily_logs;
pub mod gatherer;
pub mod handover;
pub mod histories;
pub mod indexes;
pub mod lookup;
pub mod owners;
pub mod readings;
pub mod reports;
pub mod routine_events;
pub mod running;
pub mod search;
mod sorter;
pub mod watches;
