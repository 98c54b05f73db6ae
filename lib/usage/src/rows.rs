//! Converts runs and usage to JSON objects, for machine-readable output.

use crate::collector::watch::Watch;
use crate::metering::measure::Measured;
use crate::metering::usage::Line;
use crate::meters::{Meter, MeterDefinition, Missing};
use crate::recording::container::Container;
use crate::recording::key::Key;
use crate::runs::life::{End, Run};
use crate::text::{beginning, decimal};
use e2l_ledger::event::labels::WORKLOAD;
use e2l_reader::rfc3339;
use serde_json::{Map, Value, json};

/// A field of a row: its name and its value.
pub type Field = (&'static str, Value);

/// The names of the fields that [`container_fields`] returns, in column order.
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

/// The names of the counts that [`measured_fields`] returns, in column order.
pub const COUNT_FIELDS: &[&str] = &["starts", "restarts", "exits", "out_of_memory", "open"];

/// The names of the fields that [`run_object`] adds to those of the container.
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

/// Returns the names of all fields of [`run_object`], in column order.
pub fn run_fields() -> Vec<&'static str> {
    [CONTAINER_FIELDS, OWN_RUN_FIELDS].concat()
}

/// Converts a run to a JSON object.
pub fn run_object(container: &Container, watch: &Watch, run: &Run) -> Value {
    Value::from_iter(run_row(container, watch, run))
}

/// Returns a run's fields. A run that has not ended is shown as ending at its collector's last report.
pub fn run_row(container: &Container, watch: &Watch, run: &Run) -> impl Iterator<Item = Field> {
    let (end, exit_code, killed) = match run.end {
        End::Open => ("open", None, false),
        End::Unknown => ("unknown", None, false),
        End::ClockSet => ("clock-set", None, false),
        End::Ended {
            exit_code,
            oom_killed,
        } => ("ended", exit_code, oom_killed),
    };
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
    container_fields(container, watch).into_iter().chain(fields)
}

/// Maximum size of the labels that each row of a container repeats, in bytes.
const MAX_LABEL_BYTES: usize = 32 << 10;
/// The bytes that each label adds towards [`MAX_LABEL_BYTES`], in addition to its key and value.
const LABEL_OVERHEAD: usize = 64;

/// Returns the fields that describe a container and its collector. Every row repeats these fields, so their
/// size is limited: texts are cut after 512 bytes, and `labels` is null if the labels exceed 32 KiB.
pub fn container_fields(container: &Container, watch: &Watch) -> [Field; CONTAINER_FIELDS.len()] {
    let (placement, cut) = (container.placement(), |text: Option<&str>| {
        Value::from(text.map(beginning))
    });
    [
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
    ]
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

/// Converts measured usage to JSON fields. Each range becomes two fields: `NAME` with the lowest value, and
/// `NAME_most` with the highest.
pub fn measured_fields(used: &Measured) -> Map<String, Value> {
    Map::from_iter(measured_fields_of(used, &Meter::ALL).map(|(name, value)| (name.to_owned(), value)))
}

/// Like [`measured_fields`], for a format that has only these meters.
pub fn measured_fields_of(used: &Measured, meters: &[Meter]) -> impl Iterator<Item = Field> {
    let quantities = quantities(used, meters)
        .map(|(name, amount, decimals)| (name, decimal(amount, decimals.into()).into()));
    let exits = used.exits.iter();
    let exits = exits.map(|(code, count)| (code.to_string(), Value::from(*count)));
    let counts = [
        ("starts", used.starts.into()),
        ("restarts", used.restarts.into()),
        ("exits", Value::Object(exits.collect())),
        ("out_of_memory", used.out_of_memory.into()),
        ("open", used.open.into()),
    ];
    quantities.chain(counts)
}

/// Returns the names of the quantities that [`measured_fields_of`] returns, in column order.
pub fn quantity_fields(meters: &[Meter]) -> Vec<&'static str> {
    Vec::from_iter(quantities(&Measured::default(), meters).map(|(name, ..)| name))
}

/// Returns each quantity's field name, value and decimals, in column order.
fn quantities(used: &Measured, meters: &[Meter]) -> impl Iterator<Item = (&'static str, u128, u8)> {
    let times = [
        (["run_seconds", "run_seconds_most"], used.run, 9),
        (["paused_seconds", "paused_seconds_most"], used.paused, 9),
    ];
    let metered = meters.iter().map(|&meter| {
        let row = meter.definition();
        (row.fields, used.metered[meter], row.decimals)
    });
    let unlimited = meters
        .iter()
        .filter_map(|&meter| match meter.definition().missing {
            Missing::WholeHost { field } => Some((field, used.unlimited[meter], 9)),
            Missing::Zero => None,
        });
    let ranges = times.into_iter().chain(metered);
    ranges
        .flat_map(|([least, most], range, decimals)| {
            [(least, range.least, decimals), (most, range.most, decimals)]
        })
        .chain(unlimited)
}

/// Describes the meters to a page that shows [`measured_fields`]. Each has its `field`, whether it
/// `is_request`, the name of its `unit`, and the field's value for one `hour` of that unit.
pub fn meter_objects() -> Vec<Value> {
    let object = |row: &MeterDefinition| {
        let (unit, size) = row.hourly_unit;
        let hour = 3600.0 * size as f64 / 10_f64.powi(i32::from(row.decimals) - 9);
        json!({ "field": row.fields[0], "is_request": row.is_request, "unit": unit, "hour": hour })
    };
    Meter::ALL.map(Meter::definition).map(object).into()
}

/// Converts the usage of one group to a JSON object.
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

/// Returns how long a run was paused, in nanoseconds.
pub fn paused(run: &Run) -> u128 {
    run.pauses.iter().map(|pause| u128::from(pause.length())).sum()
}
