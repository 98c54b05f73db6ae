//! What happened to each container, as the engine's inspection has it.

use jiff::Timestamp;
use serde_json::Value;
use std::collections::BTreeMap;

/// Exit code of what is killed.
const KILLED: i64 = 137;

/// One run of a container; nanoseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    pub started: i64,
    /// When it ended and with which code.
    pub ended: Option<(i64, i64)>,
    /// Whether for lack of memory.
    pub out_of_memory: bool,
}

/// What a container may use; 0: all that the host has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Limits {
    /// Billionths of a CPU.
    pub nano_cpus: u64,
    /// Bytes.
    pub memory: u64,
}

/// One container's life.
#[derive(Debug, Clone, Default)]
pub struct Life {
    pub runs: Vec<Run>,
    /// Code with which its command ends by itself, soon after each start.
    pub own_code: Option<i64>,
    /// Between which moments the last run has ended, where the engine removed it at once.
    pub ended_within: Option<(i64, i64)>,
    /// What it might use, and between which moments that began.
    pub limits: Vec<((i64, i64), Limits)>,
    /// When it was certainly not yet removed, and when it certainly was.
    pub removed: Option<(i64, i64)>,
    /// Moments just before and after each pause and unpause. A run that is killed while it is paused has no unpause.
    pub pauses: Vec<(&'static str, i64, i64)>,
    /// When it was certainly not yet created, and when it certainly was.
    pub created: (i64, i64),
}

/// All of them, by id.
#[derive(Debug, Default)]
pub struct Truth {
    pub lives: BTreeMap<String, Life>,
}

impl Truth {
    /// Notes what inspection says now.
    pub fn note(&mut self, id: &str, state: &Value) {
        let life = self.lives.get_mut(id).expect("it was created");
        let Some(started) = nano(&state["StartedAt"]) else {
            return;
        };
        if life.runs.last().is_none_or(|run| run.started != started) {
            // `docker restart -t 0` has ended the run before: only what does not end by itself is noted while it runs.
            if let Some(run) = life.runs.last_mut().filter(|run| run.ended.is_none()) {
                let finished = nano(&state["FinishedAt"]).expect("the run before has ended");
                run.ended = Some((finished, life.own_code.unwrap_or(KILLED)));
            }
            life.runs.push(Run {
                started,
                ended: None,
                out_of_memory: false,
            });
        }
        let alive = ["running", "paused"].map(Value::from).contains(&state["Status"]);
        if !alive {
            let code = state["ExitCode"].as_i64().expect("a code");
            let finished = nano(&state["FinishedAt"]).expect("it has ended");
            let run = life.runs.last_mut().expect("a run");
            run.ended = Some((finished, code));
            run.out_of_memory = state["OOMKilled"] == true;
        }
    }

    /// Those that are there, and whether each runs.
    pub fn there(&self) -> Vec<(String, bool)> {
        let there = self.lives.iter().filter(|(_, life)| life.removed.is_none());
        there
            .map(|(id, life)| {
                let runs = life.runs.last().is_some_and(|run| run.ended.is_none());
                (id.clone(), runs)
            })
            .collect()
    }
}

fn nano(text: &Value) -> Option<i64> {
    let moment = text.as_str()?.parse::<Timestamp>().ok()?;
    let nano = i64::try_from(moment.as_nanosecond()).ok()?;
    (nano > 0).then_some(nano)
}
