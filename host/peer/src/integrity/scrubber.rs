//! Walks the whole ledger in the background, again and again, at a bounded rate: damage is found before anybody
//! asks for what is damaged.

use super::Integrity;
use super::damage::{Damaged, Fault, scrub_block};
use super::index_check::check_index;
use crate::base::{Cause, ScrubOptions};
use crate::chain::ExecutorThread;
use e2l_consensus::Stopped;
use e2l_ledger::{LogHead, StateKey};
use e2l_store::StoreError;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Interval;

/// Keys read at a time.
const KEYS: usize = 256;
/// Keys counted at a time.
const KEYS_COUNTED: usize = 4096;
/// Longest rest after a walk that found something, or could not read something.
const AGAIN: Duration = Duration::from_secs(10);

/// How far the scrubber is.
#[derive(Debug, Default)]
pub struct ScrubProgress {
    /// Height checked last.
    height: AtomicU64,
    /// When it last came to the newest height, nanoseconds since the Unix epoch; 0 for never.
    last_pass: AtomicI64,
    /// Whether every transaction was found by its index since the start.
    index_whole: AtomicBool,
}

impl ScrubProgress {
    /// Height checked last.
    pub fn height(&self) -> u64 {
        self.height.load(Ordering::Relaxed)
    }

    /// When the last full pass ended, nanoseconds since the Unix epoch; 0 for never.
    pub fn last_pass_nano(&self) -> i64 {
        self.last_pass.load(Ordering::Relaxed)
    }

    /// Whether the index lacks no transaction, as was seen since the start: only then does it prove anything that one is
    /// not found.
    pub fn index_is_whole(&self) -> bool {
        self.index_whole.load(Ordering::Relaxed)
    }

    /// Every transaction was found by its index.
    pub fn found_index_whole(&self) {
        self.index_whole.store(true, Ordering::Relaxed);
    }
}

/// Runs until the process ends.
pub async fn scrub(integrity: Arc<Integrity>, executor: ExecutorThread, options: ScrubOptions) {
    if options.blocks_per_second == 0 {
        return;
    }
    integrity.process.spawn(check_index(integrity.clone()));
    let mut scrubber = Scrubber::new(integrity, executor, &options);
    let rest = Duration::from_secs(u64::from(options.rest_seconds.max(1)));
    loop {
        let Ok(clean) = scrubber.pass().await else {
            return;
        };
        // What is damaged is looked at again when it is repaired.
        tokio::time::sleep(if clean { rest } else { rest.min(AGAIN) }).await;
    }
}

/// Walks over a ledger.
struct Scrubber {
    integrity: Arc<Integrity>,
    executor: ExecutorThread,
    pace: Interval,
    per_record: Duration,
}

impl Scrubber {
    /// Checks as much a second as `options` allow, and at least one of each.
    pub fn new(integrity: Arc<Integrity>, executor: ExecutorThread, options: &ScrubOptions) -> Self {
        let mut pace = tokio::time::interval(Duration::from_secs(1) / options.blocks_per_second.max(1));
        pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
        Self {
            integrity,
            executor,
            pace,
            per_record: Duration::from_secs(1) / options.records_per_second.max(1),
        }
    }

    /// One walk over everything, which reports what is damaged; says whether all of it holds, and notes when.
    ///
    /// # Errors
    /// The process is about to end.
    pub async fn pass(&mut self) -> Result<bool, Stopped> {
        let clean = self.walk().await?;
        if clean {
            self.integrity
                .progress
                .last_pass
                .store(self.integrity.process.now_nano(), Ordering::Relaxed);
            self.integrity.progress.found_index_whole();
            self.integrity.process.alarms.clear(&Cause::RepairFailed);
        }
        Ok(clean)
    }

    async fn walk(&mut self) -> Result<bool, Stopped> {
        // A damaged state is served at once by queries, and ends in a restore: it comes first.
        let mut clean = self.state().await? && self.state_is_complete().await?;
        let mut height = 1;
        while height <= self.integrity.chain.agreement.final_height() {
            self.pace.tick().await;
            let integrity = self.integrity.clone();
            match self
                .integrity
                .process
                .blocking(move || scrub_block(&integrity.chain, height))
                .await?
            {
                Ok(transactions) => self.rest(transactions).await,
                Err(fault) => clean = self.report(fault),
            }
            self.integrity.progress.height.store(height, Ordering::Relaxed);
            height += 1;
        }
        // Nothing is final yet, and there is nothing to say about it.
        clean &= height > 1;
        clean &= self.logs().await?;
        clean &= self.records().await?;
        Ok(clean)
    }

    /// Incidents, evidence, certificates of voters, and what was kept aside.
    async fn records(&mut self) -> Result<bool, Stopped> {
        let integrity = self.integrity.clone();
        let damaged = self
            .integrity
            .process
            .blocking(move || integrity.chain.store.damaged_kept())
            .await?;
        let Some(damaged) = self.readable(damaged) else {
            return Ok(false);
        };
        for name in &damaged {
            self.pace.tick().await;
            let what = Damaged::Record(name.clone());
            self.report(Fault::Damage(what, "its checksum does not hold".to_owned()));
        }
        Ok(damaged.is_empty())
    }

    async fn logs(&mut self) -> Result<bool, Stopped> {
        let mut clean = true;
        let mut after: Option<StateKey> = None;
        loop {
            let (integrity, from) = (self.integrity.clone(), after.clone());
            let found = self
                .integrity
                .process
                .blocking(move || integrity.chain.store.view().logs_after(from.as_ref(), KEYS))
                .await?;
            let Some(keys) = self.readable(found) else {
                return Ok(false);
            };
            let Some(last) = keys.last() else {
                return Ok(clean);
            };
            after = Some(last.clone());
            for key in keys {
                clean &= self.log(key).await?;
            }
        }
    }

    async fn log(&mut self, key: StateKey) -> Result<bool, Stopped> {
        let mut found = LogHead::default();
        loop {
            self.pace.tick().await;
            let before = found.length;
            let (integrity, log, mut so_far) = (self.integrity.clone(), key.clone(), found);
            let (checked, so_far) = self
                .integrity
                .process
                .blocking(move || {
                    let checked = integrity.chain.store.view().check_log_further(&log, &mut so_far);
                    (checked, so_far)
                })
                .await?;
            found = so_far;
            self.rest(found.length - before).await;
            match checked {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                // A log reads its values from blocks, whose damage is their own.
                Err(error) => return Ok(self.report(Fault::of(&error, Damaged::Log(key)))),
            }
        }
    }

    /// The state, compared with the map that was compared with the last header when the peer was started.
    async fn state(&mut self) -> Result<bool, Stopped> {
        let mut after: Option<StateKey> = None;
        loop {
            self.pace.tick().await;
            let from = after.clone();
            let checked = self
                .executor
                .run(move |executor| executor.check_state(from.as_ref(), KEYS))
                .await;
            match checked {
                Ok(Ok(Some(last))) => after = Some(last),
                Ok(Ok(None)) => return Ok(true),
                Ok(Err(error)) => {
                    if error.is_damage() {
                        self.integrity.chain.must_restore(&error.to_string());
                    } else {
                        tracing::warn!(%error, "the state cannot be checked now");
                    }
                    return Ok(false);
                }
                Err(_) => return Err(Stopped),
            }
        }
    }

    /// Waits as long as so many records may take.
    async fn rest(&self, records: u64) {
        let records = u32::try_from(records).unwrap_or(u32::MAX);
        tokio::time::sleep(self.per_record.saturating_mul(records)).await;
    }

    /// That no key is missing: each that is there was compared, and a key that is gone compares with nothing.
    async fn state_is_complete(&mut self) -> Result<bool, Stopped> {
        let taken = self.executor.run(|executor| Ok(executor.state())).await;
        let Ok(Ok((view, expected))) = taken else {
            return Err(Stopped);
        };
        let (mut after, mut found) = (None, 0);
        loop {
            self.pace.tick().await;
            let (view, from) = (view.clone(), after.clone());
            let counted = self
                .integrity
                .process
                .blocking(move || view.count_state(from.as_ref(), KEYS_COUNTED))
                .await?;
            let Some((last, count)) = self.readable(counted) else {
                return Ok(false);
            };
            found += count;
            match last {
                Some(last) => after = Some(last),
                None if found == expected => return Ok(true),
                None => {
                    self.integrity.chain.must_restore(&format!(
                        "its state has {found} keys, {expected} were executed: some were removed or added"
                    ));
                    return Ok(false);
                }
            }
        }
    }

    /// What was read, if it could be. Files that are damaged are replaced by a restore.
    fn readable<T>(&self, found: Result<T, StoreError>) -> Option<T> {
        match found {
            Ok(found) => Some(found),
            Err(error) => {
                if error.is_damage() {
                    self.integrity.chain.must_restore(&error.to_string());
                } else {
                    tracing::warn!(%error, "the ledger cannot be checked now");
                }
                None
            }
        }
    }

    /// Has damage repaired. Says whether all holds: it does not.
    fn report(&self, fault: Fault) -> bool {
        fault.report(&self.integrity);
        false
    }
}
