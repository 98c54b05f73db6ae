//! The source that replays a JSON recording of `docker events` or `podman events`.

mod objects;
mod open_runs;
mod podman;

use crate::base::clock::now_nano;
use crate::source::docker::Dialect;
use crate::source::engine_event::{EngineEvent, LineError};
use crate::source::interface::{Resume, Source, SourceError, SourceItem, Sourced};
use e2l_ledger::event::Event;
use futures::future::BoxFuture;
use objects::Objects;
use open_runs::OpenRuns;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// How fast a recording is replayed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "lowercase")]
pub enum ReplayPace {
    /// As fast as the ledger takes it.
    #[default]
    Instant,
    /// With the pauses of the recording.
    Recorded,
}

/// The source that replays a recording from a file.
pub struct ReplaySource {
    path: PathBuf,
    pace: ReplayPace,
}

impl ReplaySource {
    /// Creates a source for the recording at `path`.
    pub fn new(path: &Path, pace: ReplayPace) -> Self {
        Self {
            path: path.to_owned(),
            pace,
        }
    }
}

/// Paces a replay, relative to when its first event was recorded and when it was replayed.
struct Pace {
    pace: ReplayPace,
    first: Option<(i64, Instant)>,
}

impl Pace {
    /// Waits until it is time for an event.
    async fn wait(&mut self, time_nano: i64) {
        if self.pace == ReplayPace::Instant {
            return;
        }
        let (first_nano, start) = *self.first.get_or_insert((time_nano, Instant::now()));
        let after = Duration::from_nanos(u64::try_from(time_nano - first_nano).unwrap_or_default());
        tokio::time::sleep_until(start + after).await;
    }
}

async fn replay(
    path: &Path,
    pace: ReplayPace,
    resume: Resume,
    events: mpsc::Sender<SourceItem>,
) -> Result<(), SourceError> {
    let unreadable = |source| SourceError::Read {
        path: path.to_owned(),
        source,
    };
    let mut file = tokio::fs::File::open(path).await.map_err(unreadable)?;
    let (mut objects, mut buffer, mut is_read) = (Objects::default(), vec![0; 64 << 10], false);
    let mut pace = Pace { pace, first: None };
    let (mut position, mut has_events, mut open_runs) = (0, resume.lines > 0, OpenRuns::default());
    let give = async |mut event: Event, line: u64| {
        event.received_nano = now_nano();
        let since_nano = event.received_nano;
        let sourced = Sourced::once(event, since_nano);
        events.send(Sourced { line, ..sourced }.into()).await.is_ok()
    };
    loop {
        let Some(mut object) = objects.ready.pop_front() else {
            if is_read {
                break;
            }
            let length = file.read(&mut buffer).await.map_err(unreadable)?;
            objects.push(&buffer[..length]);
            is_read = length == 0;
            continue;
        };
        position += 1;
        let event = object.error.take().map_or_else(|| read(&object.text), Err);
        event.iter().flatten().for_each(|event| open_runs.note(event));
        if position <= resume.lines {
            continue;
        }
        let event = event.map_err(|why| SourceError::Line {
            path: path.to_owned(),
            line: object.line,
            excerpt: object.excerpt(),
            why,
        })?;
        let Some(event) = event else { continue };
        has_events = true;
        tokio::select! {
            () = pace.wait(event.time_nano) => {}
            () = events.closed() => return Ok(()),
        }
        if !give(event, position).await {
            return Ok(());
        }
    }
    for event in open_runs.into_events(&resume.alive) {
        if !give(event, 0).await {
            return Ok(());
        }
    }
    match has_events {
        true => Ok(()),
        false => Err(SourceError::NoEvents(path.to_owned())),
    }
}

/// The event of a JSON object; `None` if it is about something that the ledger does not record, such as a
/// network.
fn read(text: &str) -> Result<Option<Event>, LineError> {
    let mut event = EngineEvent::parse(text)?;
    if event.action.is_empty() {
        event = podman::parse(text).unwrap_or(event);
    }
    // Translate as if Podman had made the recording. This is safe for Docker's events too: Docker uses none
    // of the actions that are renamed.
    Dialect::Podman.translate(event).normalise(now_nano())
}

impl Source for ReplaySource {
    fn name(&self) -> String {
        format!("replay:{}", self.path.display())
    }

    fn repeats(&self) -> bool {
        true
    }

    fn waits(&self) -> bool {
        true
    }

    fn run(
        self: Box<Self>,
        resume: Resume,
        events: mpsc::Sender<SourceItem>,
    ) -> BoxFuture<'static, Result<(), SourceError>> {
        Box::pin(async move { replay(&self.path, self.pace, resume, events).await })
    }
}
