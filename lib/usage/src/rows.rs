//! Runs and usage as objects, for programs.

use crate::gather::{Container, Key};
use crate::runs::{End, Line, Measured, Run, Watch};
use crate::shortened::beginning;
use e2l_ledger::event::labels::WORKLOAD;
use e2l_reader::rfc3339;
use serde_json::{Map, Value, json};

/// Fields that say which container it is: see [`container_fields`].
pub const CONTAINER_FIELDS: &[&str] = &[
    "container",
    "name",
    "service",
    "image",
    "project",
    "workload",
    "pod",
    "host",
    "labels",
    "collector",
];

/// Fields of [`measured_fields`] that are quantities.
pub const QUANTITY_FIELDS: &[&str] = &[
    "run_seconds",
    "run_seconds_most",
    "paused_seconds",
    "paused_seconds_most",
    "cpu_seconds",
    "cpu_seconds_most",
    "memory_byte_seconds",
    "memory_byte_seconds_most",
    "requested_cpu_seconds",
    "requested_cpu_seconds_most",
    "requested_memory_byte_seconds",
    "requested_memory_byte_seconds_most",
    "seconds_without_cpu_limit",
    "seconds_without_memory_limit",
];

/// Those that are counts.
pub const COUNT_FIELDS: &[&str] = &["starts", "restarts", "exits", "out_of_memory", "open"];

/// Fields of [`run_object`], after those of its container.
const OWN_RUN_FIELDS: &[&str] = &[
    "started",
    "started_nano",
    "ended",
    "ended_nano",
    "seconds",
    "paused_seconds",
    "end",
    "exit_code",
    "out_of_memory",
    "exact",
];

/// All fields of a run, in order.
pub fn run_fields() -> Vec<&'static str> {
    [CONTAINER_FIELDS, OWN_RUN_FIELDS].concat()
}

/// A run. While it goes on, it ends with its collector's last word.
pub fn run_object(container: &Container, watch: &Watch, run: &Run) -> Value {
    let (end, exit_code, killed) = match run.end {
        End::Open => ("open", None, false),
        End::Unknown => ("unknown", None, false),
        End::Ended {
            exit_code,
            oom_killed,
        } => ("ended", exit_code, oom_killed),
    };
    let mut object = container_fields(container, watch);
    let fields = [
        ("started", json!(rfc3339(run.time.from))),
        ("started_nano", run.time.from.into()),
        ("ended", json!(rfc3339(run.time.to))),
        ("ended_nano", run.time.to.into()),
        ("seconds", json!(decimal(run.time.length().into(), 9))),
        ("paused_seconds", json!(decimal(paused(run), 9))),
        ("end", end.into()),
        ("exit_code", exit_code.into()),
        ("out_of_memory", killed.into()),
        ("exact", run.is_exact.into()),
    ];
    object.extend(fields.map(|(name, value)| (name.to_owned(), value)));
    object.into()
}

/// Most bytes of labels that each row of a container repeats.
const MAX_LABEL_BYTES: usize = 32 << 10;
/// Bytes that a label counts for besides its key and value.
const LABEL_OVERHEAD: usize = 64;

/// What a container is, and whose word that is. Every run and day repeats this, so texts are cut after 512 bytes, and labels
/// are null if they take more than 32 KiB.
pub fn container_fields(container: &Container, watch: &Watch) -> Map<String, Value> {
    let (placement, cut) = (container.placement(), |text: Option<&str>| {
        Value::from(text.map(beginning))
    });
    let fields = [
        ("container", Value::from(container.id.as_str())),
        ("name", container.name().into()),
        ("service", cut(placement.service)),
        ("image", cut(container.attribute("image"))),
        ("project", cut(placement.project)),
        ("workload", cut(container.attribute(WORKLOAD))),
        ("pod", cut(placement.pod)),
        ("host", Key::Host.value(container, watch).into()),
        ("labels", labels_object(container.labels())),
        ("collector", container.recorder.to_string().into()),
    ];
    Map::from_iter(fields.map(|(name, value)| (name.to_owned(), value)))
}

fn labels_object<'a>(labels: impl Iterator<Item = (&'a str, &'a str)>) -> Value {
    let (mut object, mut bytes) = (Map::new(), 0);
    for (key, value) in labels {
        bytes += key.len() + value.len() + LABEL_OVERHEAD;
        if bytes > MAX_LABEL_BYTES {
            return Value::Null;
        }
        object.insert(key.to_owned(), value.into());
    }
    object.into()
}

/// Quantities. Where lowest and highest differ, the first is the lowest.
pub fn measured_fields(used: &Measured) -> Map<String, Value> {
    let seconds = |amount: u128| Value::from(decimal(amount, 9));
    let exits = used.exits.iter();
    let exits = exits.map(|(code, count)| (code.to_string(), Value::from(*count)));
    let fields = [
        ("run_seconds", seconds(used.run.least)),
        ("run_seconds_most", seconds(used.run.most)),
        ("paused_seconds", seconds(used.paused.least)),
        ("paused_seconds_most", seconds(used.paused.most)),
        ("cpu_seconds", decimal(used.cpu.least, 18).into()),
        ("cpu_seconds_most", decimal(used.cpu.most, 18).into()),
        ("memory_byte_seconds", seconds(used.memory.least)),
        ("memory_byte_seconds_most", seconds(used.memory.most)),
        (
            "requested_cpu_seconds",
            decimal(used.requested_cpu.least, 18).into(),
        ),
        (
            "requested_cpu_seconds_most",
            decimal(used.requested_cpu.most, 18).into(),
        ),
        (
            "requested_memory_byte_seconds",
            seconds(used.requested_memory.least),
        ),
        (
            "requested_memory_byte_seconds_most",
            seconds(used.requested_memory.most),
        ),
        ("seconds_without_cpu_limit", seconds(used.without_cpu_limit)),
        ("seconds_without_memory_limit", seconds(used.without_memory_limit)),
        ("starts", used.starts.into()),
        ("restarts", used.restarts.into()),
        ("exits", Value::Object(exits.collect())),
        ("out_of_memory", used.out_of_memory.into()),
        ("open", used.open.into()),
    ];
    Map::from_iter(fields.map(|(name, value)| (name.to_owned(), value)))
}

/// Usage of a group.
pub fn line_object(line: &Line) -> Value {
    let reasons: Vec<String> = line.reasons.iter().map(ToString::to_string).collect();
    let mut object = Map::from_iter([("group".to_owned(), Value::from(line.group.as_str()))]);
    object.extend(measured_fields(&line.measured));
    object.insert("containers".to_owned(), line.containers.into());
    object.insert("recorded_by".to_owned(), json!(line.recorded_by));
    object.insert("most_at_once".to_owned(), line.most_at_once.into());
    object.insert("reasons".to_owned(), reasons.into());
    object.into()
}

/// Nanoseconds that a run was paused.
pub fn paused(run: &Run) -> u128 {
    run.pauses.iter().map(|pause| u128::from(pause.length())).sum()
}

/// An amount without its last decimals, as a decimal fraction that is exact.
pub fn decimal(amount: u128, decimals: u32) -> String {
    let unit = 10_u128.pow(decimals);
    let fraction = format!("{:0width$}", amount % unit, width = decimals as usize);
    let fraction = fraction.trim_end_matches('0');
    match fraction {
        "" => (amount / unit).to_string(),
        _ => format!("{}.{fraction}", amount / unit),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_is_lost_in_a_decimal() {
        let day = 86_400_000_000_000;
        assert_eq!(decimal(day, 9), "86400");
        assert_eq!(decimal(day + 1, 9), "86400.000000001");
        assert_eq!(decimal(5, 9), "0.000000005");
        assert_eq!(decimal(3 * 10_u128.pow(17), 18), "0.3");
    }
}
