//! The scrubber: checks the whole ledger repeatedly with a bounded share of a core, so that damage is found
//! before anybody reads it.

use super::Integrity;
use super::damage::{Damaged, Fault, scrub_block};
use super::index_check::check_index;
use crate::base::{Cause, ScrubOptions};
use crate::chain::Chain;
use e2l_consensus::Stopped;
use e2l_ledger::{LogHead, StateKey};
use e2l_store::{StateCheck, StoreError};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering};
use std::time::Duration;
use tokio::time::Instant;

/// Keys read at a time.
const KEYS: usize = 256;
/// Percent of a core for the check of the state after a start.
const PERCENT_AT_START: f64 = 25.0;
/// Extra sleep of a scrubber that has used up its time budget, so that it wakes less often.
const SLACK: Duration = Duration::from_secs(5);
/// Longest pause after a pass over the ledger that found damage or could not read something.
const AGAIN: Duration = Duration::from_secs(10);

/// The scrubber's progress.
#[derive(Debug, Default)]
pub struct ScrubProgress {
    /// The height that was checked last.
    height: AtomicU64,
    /// When the last pass without a fault ended, in nanoseconds since the Unix epoch; 0 for never.
    last_pass: AtomicI64,
    /// Whether the transaction index has been found complete since the start.
    index_complete: AtomicBool,
}

impl ScrubProgress {
    /// Returns the height that was checked last.
    pub fn height(&self) -> u64 {
        self.height.load(Ordering::Relaxed)
    }

    /// Returns when the last pass without a fault ended, in nanoseconds since the Unix epoch; 0 for never.
    pub fn last_pass_nano(&self) -> i64 {
        self.last_pass.load(Ordering::Relaxed)
    }

    /// Returns whether the transaction index has been found complete since the start. Only then does a failed
    /// lookup prove that a transaction does not exist.
    pub fn index_is_complete(&self) -> bool {
        self.index_complete.load(Ordering::Relaxed)
    }

    /// Records that the transaction index is complete.
    pub fn mark_index_complete(&self) {
        self.index_complete.store(true, Ordering::Relaxed);
    }
}

/// Checks the ledger in the background until the process ends.
pub async fn scrub(integrity: Arc<Integrity>, options: ScrubOptions) {
    integrity
        .process
        .spawn(stop_at_state_damage(integrity.chain.clone()));
    if options.cpu_percent == 0.0 {
        return;
    }
    integrity.process.spawn(check_index(integrity.clone()));
    // Check the state soon, because the files may have been edited while the peer was stopped. An ordinary
    // read would not notice that a key was removed.
    if Scrubber::new(integrity.clone(), PERCENT_AT_START)
        .state()
        .await
        .is_err()
    {
        return;
    }
    let mut scrubber = Scrubber::new(integrity, options.cpu_percent);
    let rest = options.rest();
    loop {
        let Ok(clean) = scrubber.pass().await else {
            return;
        };
        // If damage was found, check again soon: it should be repaired by then.
        tokio::time::sleep(if clean { rest } else { rest.min(AGAIN) }).await;
    }
}

/// Waits until any read has found the state damaged, and then stops the peer for a restore.
async fn stop_at_state_damage(chain: Arc<Chain>) {
    loop {
        if let Some(why) = chain.store.state_damage() {
            return chain.must_restore(why);
        }
        chain.process.tick().await;
    }
}

/// A rate-limited walk over the whole ledger.
struct Scrubber {
    integrity: Arc<Integrity>,
    /// The share of a core that the scrubber may take: above 0, at most 1.
    share: f64,
    /// Most seconds of work without a pause. At the default share this is one second, so a small ledger is
    /// checked right after the start.
    burst: f64,
    /// The token bucket: seconds of work that are left, and when that was computed.
    credit: (f64, Instant),
}

impl Scrubber {
    fn new(integrity: Arc<Integrity>, cpu_percent: f64) -> Self {
        let share = cpu_percent / 100.0;
        let burst = (share * 1000.0).min(1.0);
        Self {
            integrity,
            share,
            burst,
            credit: (burst, Instant::now()),
        }
    }

    /// Does a piece of work on a blocking thread, and pays for its duration from a token bucket.
    async fn work<T: Send + 'static>(
        &mut self,
        work: impl FnOnce(&Chain) -> T + Send + 'static,
    ) -> Result<T, Stopped> {
        let (chain, begun) = (self.integrity.chain.clone(), Instant::now());
        let done = self.integrity.process.blocking(move || work(&chain)).await;
        let (credit, since) = self.credit;
        let earned = credit + since.elapsed().as_secs_f64() * self.share;
        // Cap the debt. Otherwise, work that was slowed by a stalled disk or a frozen process would put the
        // scrubber to sleep for days.
        let credit = (earned.min(self.burst) - begun.elapsed().as_secs_f64()).max(-self.burst);
        self.credit = (credit, Instant::now());
        if let Ok(debt) = Duration::try_from_secs_f64(-credit / self.share) {
            tokio::time::sleep(debt.saturating_add(SLACK)).await;
        }
        done
    }

    /// Checks everything once, and reports damage. Returns whether the ledger is intact, and if so records
    /// the time.
    ///
    /// # Errors
    /// The process is about to end.
    async fn pass(&mut self) -> Result<bool, Stopped> {
        let clean = self.walk().await?;
        if clean {
            self.integrity
                .progress
                .last_pass
                .store(self.integrity.process.now_nano(), Ordering::Relaxed);
            self.integrity.progress.mark_index_complete();
            self.integrity.process.alarms.clear(&Cause::RepairFailed);
        }
        Ok(clean)
    }

    async fn walk(&mut self) -> Result<bool, Stopped> {
        // Check the state first: its damage leads to a restore, which repairs everything else too.
        let mut clean = self.state().await?;
        // Leave blocks that become final from now on to the next pass, because they may arrive faster than
        // they are checked.
        let last = self.integrity.chain.agreement.final_height();
        for height in 1..=last {
            if let Err(fault) = self.work(move |chain| scrub_block(chain, height)).await? {
                clean = self.report(fault);
            }
            self.integrity.progress.height.store(height, Ordering::Relaxed);
        }
        // A pass over an empty ledger does not count as clean.
        clean &= last > 0;
        // Check the contracts' logs only if the blocks are intact. A log's values are read from blocks, so a
        // damaged block would make the log look damaged too.
        clean = clean && self.logs().await?;
        clean &= self.records().await?;
        Ok(clean)
    }

    /// Checks the local records: incidents, evidence, voters' certificates and quarantined records.
    async fn records(&mut self) -> Result<bool, Stopped> {
        let damaged = self.work(|chain| chain.store.damaged_local_records()).await?;
        let Some(damaged) = self.readable(damaged) else {
            return Ok(false);
        };
        for name in &damaged {
            let what = Damaged::Record(name.clone());
            self.report(Fault::Damage(what, "its checksum does not match".to_owned()));
        }
        Ok(damaged.is_empty())
    }

    async fn logs(&mut self) -> Result<bool, Stopped> {
        let mut clean = true;
        let mut after: Option<StateKey> = None;
        loop {
            let from = after.clone();
            let found = self
                .work(move |chain| chain.store.view().logs_after(from.as_ref(), KEYS))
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
            let log = key.clone();
            let step = move |chain: &Chain| (chain.store.view().check_log_further(&log, &mut found), found);
            let (checked, so_far) = self.work(step).await?;
            found = so_far;
            match checked {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                // A log reads its values from blocks, so the damage may be a block's.
                Err(error) => return Ok(self.report(Fault::of(&error, Damaged::Log(key)))),
            }
        }
    }

    /// Compares the state with its Merkle map.
    async fn state(&mut self) -> Result<bool, Stopped> {
        let mut check = StateCheck::new(self.integrity.chain.store.view());
        loop {
            let (stepped, rest) = self.work(move |_| (check.step(), check)).await?;
            match self.readable(stepped) {
                Some(false) => check = rest,
                end => return Ok(end.is_some()),
            }
        }
    }

    /// Returns the value of a successful read. If the read has met damaged files, stops the peer for a
    /// restore.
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

    /// Reports a fault, and returns `false` for "not clean".
    fn report(&self, fault: Fault) -> bool {
        fault.report(&self.integrity);
        false
    }
}
