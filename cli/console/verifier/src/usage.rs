//! Answers questions about runs and usage.

use crate::page_source::Failure;
use crate::session::{Session, milliseconds, nanoseconds};
use e2l_usage::{
    Container, End, Filter, Gathered, HostGap, Interval, Key, NewestGaps, Question, Run, line_object,
};
use serde_json::{Value, json};

/// Maximum number of usage lines in one answer.
const MAX_LINES: usize = 500;

async fn gather(
    session: &Session,
    period: Interval,
    of: Option<&str>,
    sum_by: Option<&Key>,
) -> Result<Gathered, Failure> {
    let of = of.map(Filter::parse).transpose().map_err(Failure::NoAnswer)?;
    let question = Question {
        period,
        of: of.as_ref(),
        recorded_by: session.recorded_by.as_deref(),
        sum_by,
    };
    session.gatherer().gather(question).await
}

/// Returns the containers that ran within a period, each with its runs.
pub async fn runs(session: &Session, period: Interval, of: Option<&str>) -> Result<Value, Failure> {
    let gathered = gather(session, period, of, None).await?;
    let containers = gathered
        .containers
        .iter()
        .filter_map(|one| life(one, &gathered, period));
    Ok(
        json!({ "containers": containers.collect::<Vec<_>>(), "gaps": gaps(&gathered, period), "began": began(&gathered, period) }),
    )
}

/// Describes the gaps in which a collector may have missed whole containers: their number, and each actor's
/// latest ones.
fn gaps(gathered: &Gathered, period: Interval) -> Value {
    let (mut latest, mut count) = (NewestGaps::default(), 0_u32);
    for (recorder, HostGap { time, reason, .. }) in gathered.gaps(period) {
        count += 1;
        latest.add(
            &recorder.actor,
            (time.from.max(0).cast_unsigned(), count),
            (recorder, time, reason),
        );
    }
    let latest = latest.into_vec().into_iter();
    let latest = latest.map(|(recorder, time, why)| json!({ "collector": recorder.to_string(), "time": between(time), "why": why }));
    let unlisted = Vec::from_iter(gathered.without_inventory.iter().map(ToString::to_string));
    let limited = gathered
        .watches()
        .filter_map(|(recorder, watch)| Some((recorder.to_string(), watch.selector()?)));
    json!({ "count": count, "latest": Vec::from_iter(latest), "without_inventory": unlisted, "limited": Vec::from_iter(limited) })
}

/// Returns the collector that was the last to begin recording, unless it had begun by the start of the
/// period.
fn began(gathered: &Gathered, period: Interval) -> Option<Value> {
    let firsts = gathered
        .watches()
        .filter_map(|(recorder, watch)| Some((watch.first_report()?, recorder)));
    let (first, recorder) = firsts.max().filter(|(first, _)| *first > period.from)?;
    Some(json!({ "collector": recorder.to_string(), "time": milliseconds(first) }))
}

fn between(time: &Interval) -> [f64; 2] {
    [milliseconds(time.from), milliseconds(time.to)]
}

/// Describes a container's runs within a period; `None` if it did not run then.
fn life(container: &Container, gathered: &Gathered, period: Interval) -> Option<Value> {
    let life = gathered.life(container);
    let runs = life.runs.iter().filter(|run| run.is_within(period));
    let runs: Vec<Value> = runs.map(run_object).collect();
    let unknown = life
        .unknown
        .iter()
        .filter(|unknown| unknown.time.common(period).is_some());
    let unknown: Vec<_> = unknown.map(|unknown| between(&unknown.time)).collect();
    if runs.is_empty() && unknown.is_empty() {
        return None;
    }
    // A container without a service is shown with its project, or else with its image.
    let watch = gathered.watch(container);
    let group = [
        Key::Workload,
        Key::Namespace,
        Key::Service,
        Key::Project,
        Key::Image,
        Key::Container,
    ]
    .into_iter()
    .find_map(|key| Some(format!("{key}={}", key.value(container, watch)?)));
    Some(
        json!({ "container": container.id, "name": container.name(), "group": group, "runs": runs, "unknown": unknown }),
    )
}

fn run_object(run: &Run) -> Value {
    let (end, code, oom) = match run.end {
        End::Ended {
            exit_code,
            oom_killed,
        } => ("ended", exit_code, oom_killed),
        End::Open => ("open", None, false),
        End::Unknown => ("unknown", None, false),
    };
    let [from, to] = between(&run.time);
    let pauses: Vec<_> = run.pauses.iter().map(between).collect();
    json!({ "from": from, "to": to, "end": end, "code": code, "oom": oom, "restart": run.restarts > 0, "pauses": pauses })
}

/// Groups the containers by the key `by`. Returns the usage of the largest groups, and the total of all
/// groups. For charts, each group and the total also have their run time between consecutive `bounds`, in
/// milliseconds.
pub async fn lines(
    session: &Session,
    period: Interval,
    (by, of): (&str, Option<&str>),
    bounds: &[f64],
) -> Result<Value, Failure> {
    let by = Key::parse(by).map_err(Failure::NoAnswer)?;
    let gathered = gather(session, period, of, Some(&by)).await?;
    let (gaps, began) = (gaps(&gathered, period), began(&gathered, period));
    let has_kubernetes = gathered.watches().any(|(_, watch)| watch.host().is_kubernetes);
    let is_kubernetes = gathered.is_kubernetes();
    let usage = gathered.usage(&by);
    let bounds: Vec<i64> = bounds.iter().copied().map(nanoseconds).collect();
    let times = usage.run_times(&bounds);
    let lines = usage.lines();
    let mut total = e2l_usage::Measured::default();
    lines.iter().for_each(|line| total += &line.measured);
    let mut total_times = vec![0.0; bounds.len().saturating_sub(1)];
    for of_group in times.values() {
        total_times
            .iter_mut()
            .zip(of_group)
            .for_each(|(sum, nano)| *sum += *nano as f64 / 1e6);
    }
    let shown = lines.iter().take(MAX_LINES).map(|line| {
        let mut object = line_object(line);
        let times = times.get(&line.group).into_iter().flatten();
        object["times"] = times.map(|nano| *nano as f64 / 1e6).collect();
        object
    });
    Ok(json!({
        "lines": shown.collect::<Vec<_>>(), "groups": lines.len(), "total": e2l_usage::measured_fields(&total),
        "times": total_times, "gaps": gaps, "began": began, "has_kubernetes": has_kubernetes, "is_kubernetes": is_kubernetes,
    }))
}

/// Returns the number of running containers, and the `count` most recently started ones.
pub async fn running(session: &Session, count: usize) -> Result<Value, Failure> {
    let now = session
        .gatherer()
        .running(count, session.recorded_by.as_deref())
        .await?;
    let youngest = now.containers.iter().take(count).map(|one| {
        json!({ "container": one.id, "name": one.name, "collector": one.recorder.to_string(), "started": one.started.map(milliseconds) })
    });
    let overdue: Vec<String> = now.overdue.iter().map(ToString::to_string).collect();
    Ok(json!({ "count": now.count(), "youngest": youngest.collect::<Vec<_>>(), "overdue": overdue }))
}
