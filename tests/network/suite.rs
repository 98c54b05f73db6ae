//! All suites but one are one program: each would link the client and a peer for itself, which takes longer than many of them.
//! `scripts/suites.sh` runs two of them at a time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod adversary;
mod agreement;
mod attribution;
mod audits;
mod bench;
mod billing;
mod checked_reads;
mod checkpoints;
mod cluster;
mod collector_code;
mod collector_faults;
mod collectors;
mod conformance;
mod console;
mod contradictions;
mod damage;
mod demo;
mod deploy;
mod developer;
mod docker_engine;
mod engine_bursts;
mod enrolment;
mod founding;
mod governance;
mod hostile_input;
mod ledgers;
mod membership;
mod metrics;
mod operation;
mod recovery;
mod refusals;
mod resume;
mod rotation;
mod running;
mod settings_reference;
mod storage;
mod subjects;
mod swarm;
mod throttling;
mod usage;
mod verified_reads;
