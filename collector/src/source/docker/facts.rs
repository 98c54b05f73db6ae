//! What inspection says, which labels cannot forge.

use super::super::engine_event::of_labels;
use super::endpoint::Endpoint;
use super::engine::nano;
use super::fault::{EngineError, Fault};
#[cfg(doc)]
use super::trimmed::LEFT_OUT;
use super::{list, raw};
use crate::reconcile::{Inspected, InspectedService, Phase, RunMark};
use e2l_ledger::event::{Event, EventKind, Facts, Resources};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::time::{sleep, timeout};

/// Longest wait for an inspection; the event is recorded without it then, and later inspected again.
const TIMEOUT: Duration = Duration::from_secs(5);
/// An engine tells of a start or an end so long after it at most, also when it was stopped meanwhile; nanoseconds.
const TOLD_WITHIN: i64 = 600_000_000_000;
/// How often an answer is asked for again that cannot be read: what Podman does after a death takes seconds on a busy machine.
const TRIES: u32 = 60;
/// After so long.
const A_MOMENT: Duration = Duration::from_millis(50);

/// Fewest billionths of a CPU that are a limit. The kernel refuses a smaller quota, unless the engine has rounded it to 0: no limit.
const LEAST_NANO_CPUS: i64 = 10_000_000;

/// Whether facts belong to this event.
pub fn wanted(event: &Event) -> bool {
    event.kind == EventKind::Container && are_wanted_of(event.action.as_bytes())
}

/// Whether they belong to events of a container that say this, in Docker's word.
pub fn are_wanted_of(action: &[u8]) -> bool {
    matches!(action, b"create" | b"start" | b"die" | b"update")
}

/// Asks the engine; `None` when the container is gone.
///
/// # Errors
/// The engine refuses, or is slow: the event is recorded without facts, and the container inspected again later.
pub async fn ask(engine: &Endpoint, id: &str) -> Result<Option<Inspected>, EngineError> {
    let answer = timeout(TIMEOUT, inspect_until_settled(engine, id)).await;
    match answer.unwrap_or_else(|_| Err(Fault::Silent(TIMEOUT).of(&path_of(id)))) {
        Ok(seen) => Ok(Some(seen)),
        // With `--rm` that is a race.
        Err(error) if error.is_no_such_container() => Ok(None),
        Err(error) => Err(error),
    }
}

/// Podman names states of a moment that Docker does not know: just after a death, and before a start.
async fn inspect_until_settled(engine: &Endpoint, id: &str) -> Result<Inspected, EngineError> {
    let mut tries = 0;
    loop {
        match inspect(engine, id).await {
            Err(error) if error.is_unreadable() && tries < TRIES => {
                tries += 1;
                sleep(A_MOMENT).await;
            }
            answer => return answer,
        }
    }
}

/// What inspection says of a container.
///
/// # Errors
/// The engine does not answer, or refuses; there is no such container; or the answer lacks what every container has.
pub async fn inspect(engine: &Endpoint, id: &str) -> Result<Inspected, EngineError> {
    let path = path_of(id);
    let answer: Inspection = match raw::json(engine, &path).await {
        // The container that fails may only have this id as its name.
        Err(error) if error.is_internal() && matches!(list::contains(engine, id).await, Ok(false)) => {
            return Err(Fault::Namesake { is_listed: false }.of(&path));
        }
        answer => answer?,
    };
    if answer.id != id {
        let is_listed = list::contains(engine, id).await?;
        return Err(Fault::Namesake { is_listed }.of(&path));
    }
    answer.into_seen(id).ok_or_else(|| Fault::Incomplete.of(&path))
}

fn path_of(id: &str) -> String {
    format!("/containers/{id}/json")
}

/// The facts that belong to an event. Inspection comes later, and tells of the last run only.
pub fn of(event: &Event, seen: &Inspected) -> Facts {
    let image_digest = seen.image_digest.clone();
    // What is younger than the event is of a later run; what is much older is, too, if the clock was set back between them.
    let by_then = |nano: &i64| *nano <= event.time_nano;
    let just_then = |nano: &i64| by_then(nano) && event.time_nano.saturating_sub(*nano) <= TOLD_WITHIN;
    let started_nano = seen.started_nano.filter(by_then);
    // The last end before the event is that which it tells of, also when the container was started again since.
    let finished_nano = seen.finished_nano.filter(just_then);
    match event.action.as_str() {
        "start" => Facts {
            image_digest,
            started_nano: started_nano.filter(just_then),
            resources: seen.resources.clone(),
            ..Facts::default()
        },
        "die" if started_nano.is_some() && finished_nano.is_some() && !seen.phase.is_alive() => Facts {
            image_digest,
            started_nano,
            finished_nano,
            exit_code: seen.exit_code,
            oom_killed: seen.oom_killed,
            resources: None,
        },
        "die" => Facts {
            image_digest,
            finished_nano,
            ..Facts::default()
        },
        _ => Facts {
            image_digest,
            resources: seen.resources.clone(),
            ..Facts::default()
        },
    }
}

/// What inspection answers, as far as it is needed.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Inspection {
    id: String,
    created: Option<String>,
    image: Option<String>,
    name: String,
    config: Config,
    host_config: Option<HostConfig>,
    state: State,
    /// See [`LEFT_OUT`].
    #[serde(rename = "event2ledger.left_out")]
    left_out: u64,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Config {
    image: String,
    labels: Option<BTreeMap<String, String>>,
    healthcheck: Option<Healthcheck>,
    shell: Option<Vec<String>>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct Healthcheck {
    test: Option<Vec<String>>,
}

impl Config {
    /// The health check's command line, as Docker writes it into the action of an `exec`.
    fn health_command(&self) -> Option<String> {
        let (form, arguments) = self.healthcheck.as_ref()?.test.as_ref()?.split_first()?;
        let shell = match (form.as_str(), &self.shell) {
            ("CMD", _) => String::new(),
            ("CMD-SHELL", Some(shell)) if !shell.is_empty() => shell.join(" "),
            ("CMD-SHELL", _) => "/bin/sh -c".to_owned(),
            _ => return None,
        };
        Some(format!("{shell} {}", arguments.join(" ")).trim().to_owned())
    }
}

/// What the container may use. The engine writes 0 and an empty text where nothing was asked for.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct HostConfig {
    nano_cpus: Option<i64>,
    cpu_quota: Option<i64>,
    cpu_period: Option<i64>,
    cpu_shares: Option<i64>,
    cpuset_cpus: Option<String>,
    memory: Option<i64>,
    memory_reservation: Option<i64>,
}

impl From<HostConfig> for Resources {
    fn from(asked: HostConfig) -> Self {
        // A negative quota means no limit, and overrides a number of CPUs.
        let is_lifted = asked.cpu_quota.is_some_and(i64::is_negative);
        let asked_for = |value: Option<i64>| value.filter(|value| *value != 0);
        Self {
            nano_cpus: asked
                .nano_cpus
                .filter(|cpus| *cpus >= LEAST_NANO_CPUS && !is_lifted),
            cpu_quota: asked_for(asked.cpu_quota),
            cpu_period: asked_for(asked.cpu_period),
            cpu_shares: asked_for(asked.cpu_shares),
            cpuset_cpus: asked.cpuset_cpus.and_then(crate::source::cpuset::recorded),
            memory: asked_for(asked.memory),
            memory_reservation: asked_for(asked.memory_reservation),
            ..Self::default()
        }
    }
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct State {
    status: String,
    running: bool,
    #[serde(rename = "OOMKilled")]
    oom_killed: Option<bool>,
    exit_code: Option<i64>,
    error: String,
    started_at: Option<String>,
    finished_at: Option<String>,
}

impl Inspection {
    fn into_seen(self, id: &str) -> Option<Inspected> {
        let (state, health_command) = (self.state, self.config.health_command());
        let labels = self.config.labels.unwrap_or_default();
        Some(Inspected {
            id: id.to_owned(),
            name: self.name.strip_prefix('/').unwrap_or(&self.name).to_owned(),
            image: self.config.image,
            image_digest: self.image,
            labels: of_labels(labels, self.left_out),
            health_command,
            created_nano: nano(self.created.as_deref())?,
            phase: state.phase()?,
            mark: RunMark::Start,
            started_nano: nano(state.started_at.as_deref()),
            finished_nano: nano(state.finished_at.as_deref()),
            // A start that failed overwrites the last run's.
            exit_code: state.exit_code.filter(|_| state.error.is_empty()),
            oom_killed: state.oom_killed,
            resources: self.host_config.map(Resources::from),
        })
    }
}

impl State {
    /// The engine calls a container running that waits to be started again. `None` for a word that is not known.
    fn phase(&self) -> Option<Phase> {
        Some(match self.status.as_str() {
            "created" => Phase::Created,
            "running" | "stopping" => Phase::Runs,
            "paused" => Phase::Paused,
            "removing" if self.running => Phase::Runs,
            "restarting" | "removing" | "exited" | "dead" => Phase::Dead,
            _ => return None,
        })
    }
}

/// A service, as far as it is needed.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
pub struct Service {
    #[serde(rename = "ID")]
    id: String,
    created_at: Option<String>,
    updated_at: Option<String>,
    spec: ServiceSpec,
}

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "PascalCase", default)]
struct ServiceSpec {
    name: String,
}

/// A manager's answer; `None` if it lacks what every service has.
pub fn inspected_service(service: Service) -> Option<InspectedService> {
    let created_nano = nano(service.created_at.as_deref())?;
    Some(InspectedService {
        id: Some(service.id).filter(|id| !id.is_empty())?,
        name: service.spec.name,
        created_nano,
        updated_nano: nano(service.updated_at.as_deref()).unwrap_or(created_nano),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::source::EngineEvent;

    fn die(time_nano: i64) -> Event {
        let line =
            format!(r#"{{"Type":"container","Action":"die","Actor":{{"ID":"a"}},"timeNano":{time_nano}}}"#);
        EngineEvent::parse(&line).unwrap().normalise(1).unwrap().unwrap()
    }

    fn answer(status: &str, started: &str) -> Inspected {
        let answer = serde_json::json!({
            "Id": "a", "Created": "1970-01-01T00:00:01Z", "Name": "/a", "Image": "sha256:1",
            "Config": { "Image": "busybox", "Labels": null, "Env": ["A=b"] },
            "HostConfig": { "NanoCpus": 1_500_000_000, "CpuShares": 0, "CpusetCpus": "", "Memory": 268_435_456, "Binds": null },
            "State": {
                "Status": status, "Running": status == "restarting", "StartedAt": started,
                "FinishedAt": "1970-01-01T00:00:02Z", "ExitCode": 7, "OOMKilled": false, "Error": "",
            },
        });
        let answer: Inspection = serde_json::from_value(answer).unwrap();
        answer.into_seen("a").unwrap()
    }

    const STARTED: &str = "1970-01-01T00:00:01.000000005Z";

    #[test]
    fn a_death_has_its_own_times_and_exit_code_also_while_it_waits_to_be_started_again() {
        for status in ["exited", "restarting"] {
            let found = of(&die(2_000_000_001), &answer(status, STARTED));
            assert_eq!(found.started_nano, Some(1_000_000_005));
            assert_eq!(
                (found.finished_nano, found.exit_code),
                (Some(2_000_000_000), Some(7))
            );
        }
    }

    #[test]
    fn a_cpu_limit_that_is_not_in_force_is_not_recorded() {
        let recorded = |(nano_cpus, cpu_quota)| {
            Resources::from(HostConfig {
                nano_cpus: Some(nano_cpus),
                cpu_quota: Some(cpu_quota),
                ..HostConfig::default()
            })
            .nano_cpus
        };
        let asked = [(9_999, 0), (10_000_000, -1), (10_000_000, 0)];
        assert_eq!(asked.map(recorded), [None, None, Some(10_000_000)]);
    }

    #[test]
    fn what_is_reserved_is_told_when_it_is_from_now_on() {
        let reserved = Resources {
            nano_cpus: Some(1_500_000_000),
            memory: Some(268_435_456),
            ..Resources::default()
        };
        let seen = answer("running", STARTED);
        for (action, resources) in [
            ("create", Some(&reserved)),
            ("start", Some(&reserved)),
            ("update", Some(&reserved)),
            ("die", None),
        ] {
            let mut event = die(2_000_000_001);
            event.action = action.to_owned();
            assert_eq!(of(&event, &seen).resources.as_ref(), resources, "{action}");
            assert!(wanted(&event), "{action}");
        }
    }

    #[test]
    fn a_later_run_says_of_an_earlier_death_when_it_was_and_nothing_else() {
        let later = answer("running", "1970-01-01T00:00:03Z");
        let found = of(&die(2_000_000_001), &later);
        let expected = Facts {
            image_digest: Some("sha256:1".to_owned()),
            finished_nano: Some(2_000_000_000),
            ..Facts::default()
        };
        assert_eq!(found, expected);
    }

    #[test]
    fn a_later_run_on_a_clock_that_was_set_back_says_nothing_of_an_earlier_one() {
        // It died at two o'clock; the clock was set back, and it ran once more within the hour before.
        let hour = 3_600_000_000_000;
        let later = answer("exited", STARTED);
        for action in ["die", "start"] {
            let mut event = die(2 * hour);
            event.action = action.to_owned();
            let found = of(&event, &later);
            assert_eq!(
                (found.started_nano, found.finished_nano),
                (None, None),
                "{action}"
            );
            assert_eq!(found.exit_code, None, "{action}");
        }
    }

    #[test]
    fn a_later_end_says_nothing_of_an_earlier_death() {
        let found = of(&die(1_500_000_000), &answer("exited", "1970-01-01T00:00:01.7Z"));
        let expected = Facts {
            image_digest: Some("sha256:1".to_owned()),
            ..Facts::default()
        };
        assert_eq!(found, expected);
    }
}
