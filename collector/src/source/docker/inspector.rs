//! The task that asks the engine for its state and puts the answers behind the events that were published before them.
//!
//! A part of the containers at a time: inspect them, then read what the engine remembers. All that was published before
//! the inspection is in there, or was read before, if the event that was read last before the asking is in there too. So
//! what is remembered and was not read is put into the queue, which also mends what the engine has skipped, and the
//! answers behind it: whoever takes them there has taken every event that they can know of.

use super::super::intake::{Intake, Offered, Origin, PUBLISHED_WITHIN};
use super::super::unknown::{Failures, Part, Unknown};
use super::super::{Asked, EngineEvent};
use super::dialect::Dialect;
use super::endpoint::Endpoint;
use super::engine::Engine;
use super::facts;
use super::fault::{EngineError, Fault};
use super::history::History;
use super::memory::{self, REMEMBERED, print_of};
use super::{list, raw};
use crate::backoff::Backoff;
use crate::clock::now_nano;
use crate::recent::Fingerprint;
use crate::reconcile::{Inspected, InspectedService, Inventory};
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::{Notify, Semaphore, mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

/// Containers that are asked for together.
const PART: usize = 32;
/// Inspections at the same time.
const INSPECTIONS: usize = 4;
/// Longest wait for one inspection. A workload can make Docker hold its container's lock for ever.
const INSPECTION_TIMEOUT: Duration = Duration::from_secs(10);
/// How often a part is asked for before it waits for its turn again.
const TRIES: u32 = 5;
/// First and longest pause before the same container is asked for again.
const AGAIN: (Duration, Duration) = (Duration::from_millis(200), Duration::from_secs(60));
/// A manager changes a service first and emits the event a little later.
const TOLD_LATER: Duration = Duration::from_millis(500);
/// An event that a log has for so long, and its stream has not brought, it will not bring; nanoseconds.
const SKIPPED: i64 = 2_000_000_000;
/// Pause after a round that failed.
const AFTER_FAILURE: Duration = Duration::from_secs(10);

/// See the module.
pub struct Inspector {
    /// Where the engine is.
    pub address: Endpoint,
    /// Takes the answers.
    pub intake: Arc<Intake>,
    /// Between two rounds; `None`: only when a subscription begins or is in doubt.
    pub every: Option<Duration>,
    /// See the reader.
    pub epoch: watch::Receiver<u64>,
    /// Room for answers.
    pub places: Arc<Semaphore>,
    /// What was read before.
    pub history: History,
    /// Told when the stream does not bring what happens.
    pub skips: Arc<Notify>,
    /// Takes what is not known.
    pub unknown: Unknown,
    /// An event and its time. Everything that Docker remembered up to it has been taken.
    pub checked: Mutex<Option<(Fingerprint, i64)>>,
}

/// What a part is asked for with.
struct Asking<'a> {
    engine: &'a Engine,
    again: &'a mpsc::UnboundedSender<Vec<String>>,
    epoch: u64,
    /// Number of the last event that was read before the round.
    begun_at: u64,
    /// Whether a part was thrown away.
    thrown: AtomicBool,
    /// Whether an inspection has timed out.
    hung: AtomicBool,
}

impl Inspector {
    /// Asks at the beginning of each subscription, and after each period.
    pub async fn run(mut self) {
        let (again, mut wanted) = mpsc::unbounded_channel();
        let mut failures = Failures::default();
        while self.connected().await.is_some() {
            let done = self.round(&again, &mut wanted).await;
            let is_certain = done.as_ref().is_err_and(EngineError::is_lasting);
            failures.note(&self.unknown, &done, is_certain);
            let pause = match &done {
                Ok(()) => self.every,
                Err(error) => {
                    tracing::warn!(address = %self.address, %error, "the engine does not tell its state");
                    Some(self.every.unwrap_or(AFTER_FAILURE).min(AFTER_FAILURE))
                }
            };
            let next = pause.map(|pause| Instant::now() + pause);
            if self.between(next, &again, &mut wanted).await.is_none() {
                return;
            }
        }
    }

    /// Waits for a subscription; `None` when there will be none.
    async fn connected(&mut self) -> Option<u64> {
        if self.epoch.borrow().is_multiple_of(2) {
            // The reader says that nothing is known.
            self.unknown.is_known(Part::State);
        }
        let found = self.epoch.wait_for(|epoch| !epoch.is_multiple_of(2)).await;
        let epoch = found.ok().map(|epoch| *epoch);
        self.epoch.mark_unchanged();
        epoch
    }

    /// Until the next round asks again for whom that is wanted.
    async fn between(
        &mut self,
        next: Option<Instant>,
        again: &mpsc::UnboundedSender<Vec<String>>,
        wanted: &mut mpsc::UnboundedReceiver<Vec<String>>,
    ) -> Option<()> {
        let mut pauses = Backoff::new(AGAIN.0, AGAIN.1);
        loop {
            let mut ids: BTreeSet<String> = tokio::select! {
                changed = self.epoch.changed() => return changed.ok(),
                () = until(next) => return Some(()),
                ids = wanted.recv() => ids?.into_iter().collect(),
            };
            if ids.is_empty() {
                continue;
            }
            tokio::select! {
                changed = self.epoch.changed() => {
                    // The next round takes them. The receiver lives as long as this task.
                    let _ = again.send(Vec::from_iter(ids));
                    return changed.ok();
                }
                () = sleep(pauses.fail()) => {}
            }
            ids.extend(waiting(wanted));
            if let Err(error) = self.some(&ids, again).await {
                tracing::debug!(address = %self.address, %error, "the engine does not tell the state of some containers");
            }
        }
    }

    async fn round(
        &self,
        again: &mpsc::UnboundedSender<Vec<String>>,
        wanted: &mut mpsc::UnboundedReceiver<Vec<String>>,
    ) -> Result<(), EngineError> {
        let engine = self.engine().await?;
        let asking = self.asking(&engine, again);
        let listed = match list::all(&self.address).await {
            Err(error) if error.may_be_of_one_container() => {
                // Known containers that are not listed get inspected one by one. Otherwise an ended one would be billed on.
                asking.thrown.store(true, Ordering::Relaxed);
                self.ask(&asking, &[], Some(BTreeSet::new())).await?;
                return Err(error);
            }
            listed => listed?,
        };
        // Removed containers are usually inspected between rounds. A stream that keeps ending leaves no time for that.
        let ids = Vec::from_iter(&listed | &waiting(wanted));
        for part in ids.chunks(PART) {
            self.ask(&asking, part, None).await?;
            self.unknown.is_known(Part::Facts);
        }
        if !asking.hung.load(Ordering::Relaxed) {
            self.unknown.is_known(Part::Container);
        }
        self.ask(&asking, &[], Some(listed)).await
    }

    async fn some(
        &self,
        ids: &BTreeSet<String>,
        again: &mpsc::UnboundedSender<Vec<String>>,
    ) -> Result<(), EngineError> {
        let engine = self.engine().await?;
        let asking = self.asking(&engine, again);
        let ids: Vec<String> = ids.iter().cloned().collect();
        for part in ids.chunks(PART) {
            self.ask(&asking, part, None).await?;
        }
        Ok(())
    }

    async fn engine(&self) -> Result<Engine, EngineError> {
        Engine::or_local_podman(Engine::ask(&self.address).await, &self.address).await
    }

    fn asking<'a>(&self, engine: &'a Engine, again: &'a mpsc::UnboundedSender<Vec<String>>) -> Asking<'a> {
        let epoch = *self.epoch.borrow();
        Asking {
            engine,
            again,
            epoch,
            begun_at: self.intake.number(),
            thrown: AtomicBool::new(false),
            hung: AtomicBool::new(false),
        }
    }

    /// One part. Its answers are thrown away, and asked for again, where events may have been published before them that
    /// were neither read nor are remembered. `listed` ends a round: with the services of a manager.
    async fn ask(
        &self,
        asking: &Asking<'_>,
        ids: &[String],
        listed: Option<BTreeSet<String>>,
    ) -> Result<(), EngineError> {
        // It is closed never.
        let Ok(place) = Arc::clone(&self.places).acquire_owned().await else {
            return Ok(());
        };
        let mut before: Option<EngineEvent> = None;
        let mut ids = ids.to_vec();
        for _ in 0..TRIES {
            let asked_at = self.intake.number();
            let asked_nano = now_nano().saturating_add(asking.engine.ahead.least_nano);
            let newest = self.intake.newest();
            let containers = self.inspect(asking, &ids).await?;
            // Another try must not wait for the same containers again.
            ids = containers.iter().map(|(id, _)| id.clone()).collect();
            let services = match &listed {
                Some(_) if asking.engine.manages => self.services().await,
                _ => None,
            };
            let inspected_nano = now_nano();
            if services.is_some() {
                sleep(TOLD_LATER).await;
            }
            let remembered = self.remembered(asking.engine, newest).await?;
            if *self.epoch.borrow() != asking.epoch {
                // Another subscription, or none: its beginning asks again.
                return Ok(());
            }
            let keeps_log = asking.engine.dialect == Dialect::Podman;
            let reaches_back = match newest {
                Some(newest) => place_of(&remembered, newest),
                None => (keeps_log || remembered.len() < REMEMBERED).then_some(0),
            };
            let complete = match reaches_back {
                // Of a log all that is older was read, and there may be more of it than is known as a repeat.
                Some(place) if keeps_log => self.put_log(&remembered[place..], asking.engine),
                Some(_) => self.put(&remembered),
                // Only a new subscription finds out what is missing of a log.
                None if keeps_log => {
                    self.skips.notify_one();
                    return Ok(());
                }
                // Events of other kinds may have filled it; what is remembered of the others was read then.
                None => self.goes_on(before.as_ref(), &remembered),
            };
            before = remembered.last().cloned();
            if complete {
                let event = reaches_back.and_then(|place| remembered.get(place));
                *self.checked.lock() = newest.zip(event.map(|event| event.time_nano));
                let inventory = Inventory {
                    asked_at,
                    read_nano: (!asking.epoch.is_multiple_of(2))
                        .then_some(asked_nano.saturating_sub(PUBLISHED_WITHIN)),
                    containers,
                    whole: listed.is_some() && !asking.thrown.load(Ordering::Relaxed),
                    listed,
                    listed_at: asking.begun_at,
                    services,
                };
                self.intake.answer(Asked {
                    inventory,
                    inspected_nano,
                    ahead: asking.engine.ahead,
                    again: asking.again.clone(),
                    place,
                });
                return Ok(());
            }
        }
        if listed.is_some() {
            // The end of a round is nobody's in particular: all of it is tried again.
            return Err(Fault::TooMuch.of("/events"));
        }
        asking.thrown.store(true, Ordering::Relaxed);
        tracing::warn!(address = %self.address, "too much happens at once to compare states: trying again");
        // The receiver lives as long as this task.
        let _ = asking.again.send(ids);
        Ok(())
    }

    /// Inspects containers. Those that the engine cannot describe are left out.
    async fn inspect(
        &self,
        asking: &Asking<'_>,
        ids: &[String],
    ) -> Result<Vec<(String, Option<Inspected>)>, EngineError> {
        let mut asked = Vec::new();
        for id in ids {
            asked.push(async move {
                let answer = timeout(INSPECTION_TIMEOUT, inspect_one(self.address.clone(), id.clone())).await;
                // The container that hangs may only have this id as its name. Podman's list would hang too.
                if answer.is_err()
                    && asking.engine.dialect == Dialect::Docker
                    && matches!(list::contains(&self.address, id).await, Ok(false))
                {
                    return Ok(Some((id.clone(), None)));
                }
                answer.unwrap_or_else(|_| {
                    asking.hung.store(true, Ordering::Relaxed);
                    let why = format!(
                        "inspecting the container {id} hangs: stop that container, or restart the engine"
                    );
                    self.unknown.is_missing(Part::Container, why);
                    Ok(None)
                })
            });
        }
        let answers: Vec<_> = stream::iter(asked).buffered(INSPECTIONS).try_collect().await?;
        Ok(answers.into_iter().flatten().collect())
    }

    /// What the engine remembers. Its 256 events can have 256 MB, so the part that was checked before is left out where that is safe.
    async fn remembered(
        &self,
        engine: &Engine,
        newest: Option<Fingerprint>,
    ) -> Result<Vec<EngineEvent>, EngineError> {
        let reach = self.history.reach_of_moment(&self.intake, engine);
        let checked = self.checked.lock().take();
        if let (Dialect::Docker, Some((checked, time_nano)), Some(newest)) = (engine.dialect, checked, newest)
            && time_nano <= engine.nano(now_nano())
        {
            let recent = memory::read_since(&self.address, engine, reach, time_nano).await?;
            // An event with an earlier time cuts the answer short.
            if place_of(&recent, checked).is_some() && place_of(&recent, newest).is_some() {
                return Ok(recent);
            }
        }
        memory::read(&self.address, engine, reach).await
    }

    /// The services of a Swarm. A manager without a majority cannot tell.
    async fn services(&self) -> Option<Vec<InspectedService>> {
        match raw::json::<Vec<facts::Service>>(&self.address, "/services").await {
            Ok(services) => {
                self.unknown.is_known(Part::Services);
                let inspected = services.into_iter().filter_map(facts::inspected_service);
                Some(inspected.collect())
            }
            Err(error) => {
                tracing::warn!(address = %self.address, %error, "the engine does not tell a Swarm's services");
                if error.is_refusal() {
                    self.unknown.is_missing(Part::Services, error);
                }
                None
            }
        }
    }

    /// Whether nothing was missed between the try before and this one, and nothing is to be put.
    fn goes_on(&self, before: Option<&EngineEvent>, remembered: &[EngineEvent]) -> bool {
        let prints = remembered.iter().filter_map(|event| print_of(event.clone()));
        before.is_some_and(|before| remembered.contains(before)) && self.intake.knows(prints)
    }

    /// Puts what was not read, in its order, since what was read last is among it; whether all found room.
    fn put(&self, remembered: &[EngineEvent]) -> bool {
        let received_nano = now_nano();
        let mut complete = true;
        for event in remembered {
            let offered = self.intake.offer(event.clone(), Origin::Memory, received_nano);
            complete &= offered != Offered::Lost;
        }
        complete
    }

    /// The same of a log, whose stream is given up if it has skipped some of it.
    fn put_log(&self, remembered: &[EngineEvent], engine: &Engine) -> bool {
        let told_by = engine.nano(now_nano()).saturating_sub(SKIPPED);
        let due = remembered.iter().take_while(|event| event.time_nano < told_by);
        if !self.intake.knows(due.filter_map(|event| print_of(event.clone()))) {
            self.skips.notify_one();
        }
        self.put(remembered)
    }
}

/// Takes the ids of all containers that wait for another inspection.
fn waiting(wanted: &mut mpsc::UnboundedReceiver<Vec<String>>) -> BTreeSet<String> {
    std::iter::from_fn(|| wanted.try_recv().ok()).flatten().collect()
}

fn place_of(remembered: &[EngineEvent], newest: Fingerprint) -> Option<usize> {
    let is_newest = |event: &EngineEvent| print_of(event.clone()) == Some(newest);
    remembered.iter().rposition(is_newest)
}

/// `None` for an answer that cannot be read: that is not to say that the container is gone.
async fn inspect_one(
    engine: Endpoint,
    id: String,
) -> Result<Option<(String, Option<Inspected>)>, EngineError> {
    match facts::inspect(&engine, &id).await {
        Ok(seen) => Ok(Some((id, Some(seen)))),
        Err(error) if error.is_no_such_container() => Ok(Some((id, None))),
        // One that cannot be inspected keeps nobody else from being compared. Who is refused one is refused all.
        Err(error) if error.may_be_of_one_container() => {
            tracing::warn!(container = %id, %error, "the engine does not tell a container's state");
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}
