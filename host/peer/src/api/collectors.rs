//! Builds the reply to the `Collectors` call.

use crate::chain::Executed;
use crate::reading::{CollectorState, collectors};
use crate::watch::Monitor;
use e2l_store::StoreError;
use e2l_transport::wire::{CollectorStatus, CollectorsReply};

/// Returns the status of `actor`'s collectors at the final height `at`. An empty `actor` means all actors.
///
/// # Errors
/// The store cannot be read, or a record is damaged.
pub fn collectors_reply(
    monitor: &Monitor,
    at: &Executed,
    actor: &str,
) -> Result<CollectorsReply, StoreError> {
    let seen = collectors(&monitor.chain, at, actor)?;
    let collectors = seen
        .into_iter()
        .map(|one| collector_status(monitor, one))
        .collect();
    Ok(CollectorsReply {
        collectors,
        height: at.header.height,
        time_nano: at.header.time_nano,
    })
}

fn collector_status(monitor: &Monitor, one: CollectorState) -> CollectorStatus {
    let silent = monitor.silent.contains(&one.member);
    let (heartbeat, heartbeat_time_nano) = one.heartbeat.unwrap_or_default();
    CollectorStatus {
        member: one.member.to_string(),
        incarnation: one.head.incarnation,
        last_batch: one.head.sequence,
        last_height: one.last.0,
        last_time_nano: one.last.1,
        heartbeat: heartbeat.into(),
        heartbeat_time_nano,
        silent,
        statements: one.statements,
    }
}
