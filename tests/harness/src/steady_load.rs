//! Generates load in which no request may fail.

use crate::collector::TestCollector;
use crate::events::event;
use crate::members::{Members, TIMEOUT};
use crate::network::Network;
use anyhow::{Context, Result};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// The number of events in each batch.
const EVENTS: usize = 10;

/// A task that sends requests to one actor's peer, in rounds. Each round submits a batch, waits until it is
/// final, and makes two reads. Nothing is retried: the first failure ends the task with an error.
pub struct SteadyLoad {
    stop: watch::Sender<bool>,
    done: watch::Receiver<u64>,
    task: JoinHandle<Result<u64>>,
}

impl SteadyLoad {
    /// Starts the load with a new collector of `actor`.
    ///
    /// # Errors
    /// The collector's certificate cannot be issued.
    pub fn start(network: &Network, members: &Members, actor: &str) -> Result<Self> {
        let collector = TestCollector::issued(network, members, actor, "steady")?;
        let reader = members.reader(actor)?;
        let (stop, stopped) = watch::channel(false);
        let (progress, done) = watch::channel(0);
        let actor = actor.to_owned();
        let task = tokio::spawn(async move {
            let mut collector = collector;
            let mut rounds = 0;
            while !*stopped.borrow() {
                let about = |what: &str| format!("{what} of {actor} after {rounds} rounds");
                let events = (0..EVENTS).map(|number| event(&format!("steady-{rounds}-{number}"), "start"));
                let submitted = collector.submit(events.collect()).await;
                submitted.with_context(|| about("a batch"))?;
                reader.status().await.with_context(|| about("a status"))?;
                let all = br#"{"limit": 1}"#.to_vec();
                let query = reader.query("eventdb", "queryAllEvents", all.into()).await;
                query.with_context(|| about("a query"))?;
                rounds += 1;
                progress.send_replace(rounds);
            }
            Ok(rounds)
        });
        Ok(Self { stop, done, task })
    }

    /// Waits until `more` further rounds have succeeded.
    ///
    /// # Errors
    /// Something failed, or takes too long.
    pub async fn progress(&mut self, more: u64) -> Result<()> {
        let wanted = *self.done.borrow() + more;
        let reached = timeout(TIMEOUT, self.done.wait_for(|done| *done >= wanted)).await;
        match reached.map(|reached| reached.is_ok()) {
            Ok(true) => Ok(()),
            // The task has ended, so return its error.
            Ok(false) => (&mut self.task).await?.map(|_| ()),
            Err(_) => anyhow::bail!("{} of {wanted} rounds in time", *self.done.borrow()),
        }
    }

    /// Stops the load, and returns the number of events that it has put on the ledger.
    ///
    /// # Errors
    /// The first request that failed.
    pub async fn stop(self) -> Result<u64> {
        let _ = self.stop.send(true);
        Ok(self.task.await?? * EVENTS as u64)
    }
}
