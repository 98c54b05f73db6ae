//! The state that requests and background work share.

use crate::backend::Backend;
use crate::background::Background;
use crate::costs::Costs;
use crate::problem::{Problem, Result};
use crate::rate::Rates;
use crate::settings::Settings;
use e2l_billing::Record;
use e2l_customers::CustomerFile;
use e2l_daemon::Protection;
use e2l_query::Time;
use parking_lot::Mutex;
use std::collections::{HashMap, HashSet};
use std::ops::Deref;
use std::sync::Arc;
use tokio::sync::{Mutex as Turn, Semaphore};

/// How many accounts' containers are read at once.
const READERS: usize = 4;

/// A portal that is ready to serve. Cheap to clone.
#[derive(Clone)]
pub struct Portal(pub(crate) Arc<Shared>);

pub struct Shared {
    pub(crate) backend: Box<dyn Backend>,
    pub(crate) settings: Settings,
    /// The address at which customers reach the portal.
    pub(crate) url: String,
    pub(crate) protection: Protection,
    /// Never held while the backend is called.
    pub(crate) file: Mutex<CustomerFile>,
    pub(crate) background: Background,
    pub(crate) traffic: Traffic,
}

/// Rate limits, caches and locks of recent requests.
pub(crate) struct Traffic {
    pub rates: Rates,
    pub costs: Costs,
    /// The ids of the requests with an idempotency key that are under way.
    pub under_way: Mutex<HashSet<String>>,
    turns: Mutex<HashMap<String, Arc<Turn<()>>>>,
    readers: Arc<Semaphore>,
}

impl Default for Traffic {
    fn default() -> Self {
        Self {
            rates: Rates::default(),
            costs: Costs::default(),
            under_way: Mutex::default(),
            turns: Mutex::default(),
            readers: Arc::new(Semaphore::new(READERS)),
        }
    }
}

impl Deref for Portal {
    type Target = Shared;

    fn deref(&self) -> &Shared {
        &self.0
    }
}

impl Portal {
    /// Runs work that blocks. It goes on if the caller goes away.
    pub(crate) async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Shared) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let portal = self.clone();
        let done = tokio::task::spawn_blocking(move || work(&portal)).await;
        done.map_err(Problem::internal)?
    }

    /// Runs work that reads an account's containers. An account has one reader at a time, so that it cannot keep the others
    /// waiting.
    pub(crate) async fn reading<T: Send + 'static>(
        &self,
        handle: &str,
        work: impl FnOnce(&Shared) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let turn = {
            let mut turns = self.traffic.turns.lock();
            turns.retain(|_, turn| Arc::strong_count(turn) > 1);
            Arc::clone(turns.entry(handle.to_owned()).or_default())
        };
        let held = (
            turn.lock_owned().await,
            Arc::clone(&self.traffic.readers).acquire_owned().await,
        );
        self.blocking(move |portal| {
            let _held = held;
            work(portal)
        })
        .await
    }
}

impl Shared {
    /// Returns the current time in whole milliseconds, which JSON keeps exactly.
    pub(crate) fn now(&self) -> Time {
        Time(self.backend.now() / 1_000_000 * 1_000_000)
    }

    /// Reads an account. It blocks.
    pub(crate) fn record(&self, handle: &str) -> Result<Record> {
        let record = self.backend.accounts()?.records.get(handle).cloned();
        record.ok_or_else(|| Problem::not_found("customer"))
    }

    /// Notes that the portal has changed an account, or all.
    pub(crate) fn changed(&self, handle: Option<&str>) {
        self.traffic.costs.forget(handle);
        self.background.look_now();
    }
}
