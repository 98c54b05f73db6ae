//! From a container engine's events to the ledger.

mod attribution;
mod collector_code;
mod collector_faults;
mod docker_engine;
mod engine_bursts;
mod enrolment;
mod heartbeats;
mod refusals;
mod sources;
mod swarm;
mod throttling;
