//! Replays what a real node has said about the pods of `tests/harness/kubernetes/workloads.yaml`, a resize
//! and a rolling update.

use super::runtime::RuntimeContainer;
use super::*;
use crate::reconcile::{self, Context, Inventory, Known};
use e2l_ledger::attributes::MISSING;
use e2l_ledger::event::labels::{Placement, RELABEL_ACTION, WORKLOAD};
use e2l_ledger::event::{Facts, Observation};
use e2l_usage::{Interval, Life, Measured, Meter, Watch};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::ops::Range;

const RECORDING: &str = "tests/data/kubernetes.jsonl";
const SECOND: i64 = 1_000_000_000;
const COLLECTOR: &str = "provider/collector/node1";

/// A line of the recording is a time, and one of these.
#[derive(Serialize, Deserialize)]
enum Input {
    Pods(Box<Change>),
    Event {
        id: String,
        action: String,
        /// The time and the code of an exit.
        exit: (Option<i64>, Option<i64>),
        status: Option<Box<RuntimeContainer>>,
    },
    Containers(Vec<RuntimeContainer>),
}

fn recording() -> Vec<(i64, Input)> {
    let text = std::fs::read_to_string(RECORDING).unwrap();
    text.lines()
        .map(|line| serde_json::from_str(line).unwrap())
        .collect()
}

/// The source's logic and the comparison, as a collector joins them.
struct Replay {
    node: Node,
    known: Known,
    opened_nano: i64,
    events: Vec<Event>,
}

impl Replay {
    fn new(opened_nano: i64) -> Self {
        Self {
            node: Node::new(&[None], false),
            known: Known::default(),
            opened_nano,
            events: Vec::new(),
        }
    }

    /// Replays the recording. The collector is down during `outage`, and cannot reach the API server during
    /// `api_outage`.
    fn of(outage: Range<i64>, api_outage: Range<i64>) -> Self {
        let inputs = recording();
        crate::events::labels::want(["customer".to_owned()]);
        let mut replay = Self::new(inputs[0].0 - SECOND);
        let (mut pods, mut is_down, mut is_listed) = (BTreeMap::new(), false, false);
        for (now, input) in inputs {
            if let Input::Pods(change) = &input {
                match &**change {
                    Change::Applied(pod, workload) => {
                        pods.insert(pod.metadata.uid.clone(), (pod.clone(), workload.clone()))
                    }
                    Change::Deleted(pod) => pods.remove(&pod.metadata.uid),
                    Change::Listed(_) | Change::Failed(_) => None,
                };
            }
            // A collector that starts compares at once.
            if outage.contains(&now) || is_down && !matches!(input, Input::Containers(_)) {
                is_down = true;
                continue;
            }
            if std::mem::take(&mut is_down) {
                (replay.node, is_listed) = (Node::new(&[None], false), false);
                replay.take(gap::unproven(COLLECTOR, "it was down", (outage.start, now)), None);
            }
            if api_outage.contains(&now) {
                is_listed = false;
                replay.node.note(&None, Change::Failed("refused".to_owned()));
            } else if !std::mem::replace(&mut is_listed, true) {
                replay
                    .node
                    .note(&None, Change::Listed(pods.values().cloned().collect()));
            }
            if is_listed || !matches!(input, Input::Pods(_)) {
                replay.apply(now, input);
            }
        }
        replay
    }

    fn apply(&mut self, now: i64, input: Input) {
        match input {
            Input::Pods(change) => {
                for id in self.node.note(&None, *change) {
                    self.translate(&id, resize(&id, now));
                }
            }
            Input::Event {
                id,
                action,
                exit,
                status,
            } => {
                if let Some(status) = status.filter(|_| self.node.needs_status(&id, &action)) {
                    self.node.learn(*status);
                }
                let mut event = EngineEvent {
                    action,
                    ..resize(&id, now)
                };
                event.additions.facts = Some(Facts {
                    finished_nano: exit.0,
                    exit_code: exit.1,
                    ..Facts::default()
                });
                self.translate(&id, event);
            }
            Input::Containers(containers) => self.compare(now, containers),
        }
    }

    fn translate(&mut self, id: &str, event: EngineEvent) {
        let now = event.time_nano;
        let mut sourced = Sourced::once(event.normalise(now).unwrap().unwrap(), now);
        if self.node.translate(id, &mut sourced) == Verdict::Record
            && !self.known.has_inferred(&sourced.event)
        {
            self.take(sourced.event, sourced.ended_runs);
        }
    }

    fn compare(&mut self, now: i64, containers: Vec<RuntimeContainer>) {
        let state = self.node.state(containers);
        let mut seen = BTreeMap::from_iter(
            self.known
                .containers()
                .filter(|_| !state.is_partial)
                .map(|id| (id.clone(), None)),
        );
        seen.extend(state.seen.into_iter().map(|seen| (seen.name, seen.there)));
        let inventory = Inventory {
            containers: seen.into_iter().collect(),
            read_nano: Some(now - SECOND),
            whole: !state.is_partial,
            ..Inventory::default()
        };
        let context = Context {
            opened_nano: self.opened_nano,
            now_nano: now,
            dequeued_nano: now,
            labels_from: 0,
        };
        for event in reconcile::plan(&self.known, &inventory, &context).events {
            self.take(event, None);
        }
        self.known.note_comparison(&inventory);
        assert_eq!(
            reconcile::plan(&self.known, &inventory, &context).events,
            [],
            "nothing is inferred twice"
        );
    }

    fn take(&mut self, event: Event, ended_runs: Option<Range<i64>>) {
        let before = reconcile::before(&self.known, &event, ended_runs, event.received_nano);
        for mut event in before.into_iter().chain([event]) {
            reconcile::annotate(&self.known, &mut event);
            self.known.note(&event);
            self.events.push(event);
        }
    }

    fn history(&self, name: &str) -> Vec<&Event> {
        let named = self
            .events
            .iter()
            .find(|event| event.attributes.get("name").is_some_and(|own| own == name));
        Vec::from_iter(
            self.events
                .iter()
                .filter(|event| named.is_some_and(|named| named.actor_id == event.actor_id)),
        )
    }

    fn names(&self) -> BTreeSet<&String> {
        self.events
            .iter()
            .filter_map(|event| event.attributes.get("name"))
            .collect()
    }

    fn life(&self, name: &str) -> Life {
        Life::of("", self.history(name), &Watch::default())
    }

    fn usage(&self, name: &str) -> Measured {
        self.life(name)
            .measure(Interval::new(0, i64::MAX), &Watch::default())
    }
}

/// The API server's last status of each container that has run, by the container's name on the ledger.
fn last_statuses() -> BTreeMap<String, Value> {
    let mut statuses = BTreeMap::new();
    for line in std::fs::read_to_string(RECORDING).unwrap().lines() {
        let pod = &serde_json::from_str::<Value>(line).unwrap()[1]["Pods"]["Applied"][0];
        let lists = ["initContainerStatuses", "containerStatuses"].map(|key| pod["status"][key].as_array());
        for status in lists
            .into_iter()
            .flatten()
            .flatten()
            .filter(|status| status["containerID"].as_str() > Some(""))
        {
            let parts = [
                &pod["metadata"]["namespace"],
                &pod["metadata"]["name"],
                &status["name"],
            ];
            statuses.insert(parts.map(|part| part.as_str().unwrap()).join("/"), status.clone());
        }
    }
    statuses
}

#[test]
fn gpu_limits_are_on_observed_and_inferred_events() {
    let text = std::fs::read_to_string(RECORDING).unwrap();
    let limits =
        r#""limits":{"nvidia.com/gpu":"2","nvidia.com/mig-1g.5gb":"1","example.org/fpga":"1","cpu":"500m""#;
    let text = text.replace(r#""limits":{"cpu":"500m""#, limits);
    for is_observed in [true, false] {
        let mut replay = Replay::new(0);
        for (now, input) in text
            .lines()
            .map(|line| serde_json::from_str::<(i64, Input)>(line).unwrap())
        {
            if is_observed || !matches!(input, Input::Event { .. }) {
                replay.apply(now, input);
            }
        }
        let mut with_gpus = 0;
        for event in replay.events.iter().filter(|event| event.action == "start") {
            let resources = event.facts.as_ref().unwrap().resources.as_ref().unwrap();
            let expected = (resources.nano_cpus == Some(SECOND / 2))
                .then_some("nvidia.com/gpu nvidia.com/gpu nvidia.com/mig-1g.5gb");
            assert_eq!(
                event.attributes.get(gpus::GPU_LIMITS).map(String::as_str),
                expected
            );
            with_gpus += usize::from(
                expected.is_some() && (event.observation == Observation::Observed) == is_observed,
            );
        }
        assert!(with_gpus > 0);
    }
}

#[test]
fn runs_and_restarts_are_those_of_the_api_server() {
    let (replay, statuses) = (Replay::of(0..0, 0..0), last_statuses());
    assert_eq!(
        replay.names(),
        statuses.keys().collect(),
        "no sandbox is recorded"
    );
    assert!(
        replay
            .events
            .iter()
            .all(|event| event.observation == Observation::Observed),
        "nothing is inferred"
    );
    for (name, status) in &statuses {
        let (life, usage) = (replay.life(name), replay.usage(name));
        assert_eq!(
            (usage.restarts.into(), usage.starts),
            (status["restartCount"].clone(), usage.restarts + 1),
            "{name}"
        );
        assert!(life.runs.iter().all(|run| run.is_exact), "{name}");
        let (time, ended) = (life.runs.last().unwrap().time, &status["state"]["terminated"]);
        for (nano, said) in [(time.from, &ended["startedAt"]), (time.to, &ended["finishedAt"])] {
            assert_eq!(
                e2l_reader::rfc3339(nano)[..19],
                said.as_str().unwrap()[..19],
                "{name}"
            );
        }
        assert_eq!(usage.out_of_memory, u64::from(name == "acme/oom/app"), "{name}");
    }
    let removals = replay
        .history("acme/crash/app")
        .into_iter()
        .filter(|event| event.action == "destroy");
    assert_eq!(
        (replay.usage("acme/crash/app").restarts, removals.count()),
        (3, 1)
    );
}

#[test]
fn requests_and_limits_count_also_across_a_resize() {
    let replay = Replay::of(0..0, 0..0);
    let only = replay.usage("acme/requests-only/app");
    assert_eq!(
        only.metered[Meter::RequestedCpu].least,
        only.run.least * 250_000_000
    );
    assert_eq!(
        (
            only.metered[Meter::RequestedMemory].most,
            only.unlimited[Meter::Cpu]
        ),
        (only.run.least << 30, only.run.least)
    );
    let sidecar = replay.usage("acme/db-0/sidecar");
    assert_eq!(
        (
            sidecar.metered[Meter::RequestedCpu].most,
            sidecar.metered[Meter::RequestedMemory].most
        ),
        (sidecar.run.least * 10_000_000, 0)
    );

    let is_update =
        |input: &Input| matches!(input, Input::Event { action, status: Some(_), .. } if action == "update");
    let (applied, _) = recording()
        .into_iter()
        .find(|(_, input)| is_update(input))
        .unwrap();
    let (run, resized) = (
        replay.life("acme/resize/app").runs[0].time,
        replay.usage("acme/resize/app"),
    );
    let sum = |before: i64, after: i64| {
        u128::try_from((applied - run.from) * before + (run.to - applied) * after).unwrap() * 1_000_000
    };
    assert_eq!(
        [
            resized.metered[Meter::RequestedCpu].least,
            resized.metered[Meter::RequestedCpu].most
        ],
        [sum(100, 150); 2]
    );
    assert_eq!(
        [
            resized.metered[Meter::Cpu].least,
            resized.metered[Meter::Cpu].most
        ],
        [sum(200, 300); 2]
    );
}

#[test]
fn each_container_is_in_its_own_namespace_and_workload() {
    let replay = Replay::of(0..0, 0..0);
    let placed = replay.events.iter().map(|event| {
        let placement = Placement::of(|key| event.attributes.get(key).map(String::as_str));
        format!("{} {}", placement.project.unwrap(), event.attributes[WORKLOAD])
    });
    let expected = [
        "acme CronJob/nightly",
        "acme Deployment/web",
        "acme Job/report",
        "acme Pod/crash",
        "acme Pod/oom",
        "acme Pod/requests-only",
        "acme Pod/resize",
        "acme StatefulSet/db",
        "default DaemonSet/agent",
        "default Pod/forger",
    ];
    assert_eq!(Vec::from_iter(BTreeSet::from_iter(placed)), expected);
    assert_eq!(replay.history("acme/crash/app")[0].attributes["customer"], "acme");
    assert!(
        replay
            .events
            .iter()
            .all(|event| !event.action.starts_with("exec")),
        "probes are only counted"
    );
}

#[test]
fn whenever_the_collector_is_down_the_truth_lies_within_the_range() {
    let whole = Replay::of(0..0, 0..0);
    let mut widened = 0;
    for (begin, seconds) in (1..60).step_by(2).flat_map(|begin| [(begin, 3), (begin, 30)]) {
        let outage = whole.opened_nano + begin * SECOND..whole.opened_nano + (begin + seconds) * SECOND;
        let watched = Interval::new(0, outage.start);
        let replay = Replay::of(outage, 0..0);
        for name in whole.names() {
            let (truth, usage) = (whole.usage(name), replay.usage(name));
            let context = format!("{name}, down from second {begin} for {seconds}: {usage:?}, not {truth:?}");
            // A pod that came and went during the outage leaves only the collector's gap.
            if usage.runs == 0 && name.contains("/web-") {
                continue;
            }
            assert!(
                (usage.run.least..=usage.run.most).contains(&truth.run.least),
                "{context}"
            );
            let certain = whole.life(name).measure(watched, &Watch::default()).run.least;
            assert!(usage.run.least >= certain, "{certain} ns were watched: {context}");
            let requested =
                usage.metered[Meter::RequestedCpu].least..=usage.metered[Meter::RequestedCpu].most;
            assert!(
                requested.contains(&truth.metered[Meter::RequestedCpu].least),
                "{context}"
            );
            if !name.contains("/crash/") && !name.contains("/web-") {
                assert_eq!(
                    (usage.run, usage.out_of_memory),
                    (truth.run, truth.out_of_memory),
                    "{context}"
                );
            }
            assert_eq!(usage.restarts, truth.restarts, "{context}");
            widened += usize::from(usage.starts < truth.starts);
        }
    }
    assert!(widened > 0, "some outage hides a run");
}

#[test]
fn a_pod_that_goes_in_an_outage_before_any_comparison_counts_up_to_that_outage() {
    let name = "acme/web-6c85d44544-lns7s/app";
    let started = Replay::of(0..0, 0..0).life(name).runs[0].time.from;
    let replay = Replay::of(started + 2 * SECOND..started + 70 * SECOND, 0..0);
    assert_eq!(replay.usage(name).run.least, 2 * SECOND as u128);
}

#[test]
fn without_the_api_server_events_say_what_is_missing_and_are_completed_later() {
    let whole = Replay::of(0..0, 0..0);
    let replay = Replay::of(0..0, 0..whole.opened_nano + 10 * SECOND);
    let name = "acme/requests-only/app";
    let history = replay.history(name);
    assert!(history[1].action == "start" && history[1].attributes.contains_key(MISSING));
    let completed = history
        .iter()
        .find(|event| event.action == RELABEL_ACTION)
        .unwrap();
    assert_eq!(
        (
            &*completed.attributes[WORKLOAD],
            &*completed.attributes["customer"]
        ),
        ("Pod/requests-only", "acme")
    );
    assert_eq!(replay.usage(name), whole.usage(name));
}

#[test]
fn a_run_whose_end_comes_before_the_first_comparison_gets_its_requests() {
    let (whole, name) = (Replay::of(0..0, 0..0), "acme/oom/app");
    let ended = whole.life(name).runs[0].time.to;
    let mut replay = Replay::new(whole.opened_nano);
    for (now, input) in recording() {
        if now >= ended || matches!(input, Input::Pods(_)) {
            replay.apply(now, input);
        }
    }
    assert_eq!(
        replay.usage(name).metered[Meter::RequestedCpu],
        whole.usage(name).metered[Meter::RequestedCpu]
    );
}

/// Appends to the recording.
#[derive(Clone)]
struct Recorder(Arc<Mutex<Vec<(i64, Input)>>>);

impl ReadState for Recorder {
    async fn read(&self, client: &Client, _: &BTreeSet<String>) -> Result<State, ContainerdError> {
        let containers = runtime::all(client).await?;
        self.0.lock().push((now_nano(), Input::Containers(containers)));
        Ok(State::default())
    }
}

/// Writes the recording anew. Run it on an empty node (`tests/harness/kubernetes/node.sh exec`).
#[tokio::test]
#[ignore = "a tool"]
async fn record() {
    const SCENARIO: &str = r#"set -e; sleep 2
        kubectl apply -f ../tests/harness/kubernetes/workloads.yaml; sleep 42
        kubectl -n acme patch pod resize --subresource resize -p \
            '{"spec": {"containers": [{"name": "app", "resources": {"requests": {"cpu": "150m"}, "limits": {"cpu": "300m"}}}]}}'
        kubectl -n acme set env deployment/web VERSION=2; sleep 60
        kubectl delete -f ../tests/harness/kubernetes/workloads.yaml; sleep 12"#;
    let options = EngineOptions {
        reconcile_every: Some(Duration::from_secs(9)),
        ..EngineOptions::default()
    };
    let mut source = KubernetesSource::new(None, BTreeSet::new(), options, SharedStats::default());
    let recorder = Recorder(Arc::default());
    let resume = Resume {
        collector: COLLECTOR.to_owned(),
        ..Resume::default()
    };
    let mut subscription = source.containerd.subscribe(&resume, None, recorder.clone());
    let inputs = Arc::clone(&recorder.0);
    subscription
        .tasks
        .spawn(source.watches.remove(0).run(move |mut change| {
            if let Change::Applied(pod, _) | Change::Deleted(pod) = &mut change {
                (pod.metadata.managed_fields, pod.metadata.annotations) = (None, None);
            }
            inputs.lock().push((now_nano(), Input::Pods(Box::new(change))));
        }));
    let client = Client::connect(source.containerd.socket()).await.unwrap();
    let mut scenario = tokio::process::Command::new("sh")
        .args(["-c", SCENARIO])
        .spawn()
        .unwrap();
    loop {
        let next = tokio::select! {
            next = poll_fn(|context| subscription.outlet.poll_next(context)) => next,
            status = scenario.wait() => break assert!(status.unwrap().success()),
        };
        if let Some((
            SourceItem::Event(Sourced {
                event, number: 1.., ..
            }),
            _,
        )) = next
        {
            let (id, facts) = (
                split(&event.actor_id).unwrap().1.to_owned(),
                event.facts.unwrap_or_default(),
            );
            let status = runtime::one(&client, &id, event.action == "start").await.unwrap();
            let input = Input::Event {
                status: status.filter(|_| !event.action.starts_with("exec")).map(Box::new),
                id,
                action: event.action,
                exit: (facts.finished_nano, facts.exit_code),
            };
            recorder.0.lock().push((event.time_nano, input));
        }
    }
    let mut inputs = recorder.0.lock();
    inputs.sort_by_key(|(time, _)| *time);
    let lines = inputs
        .iter()
        .map(|input| serde_json::to_string(input).unwrap() + "\n");
    std::fs::write(RECORDING, String::from_iter(lines)).unwrap();
}
