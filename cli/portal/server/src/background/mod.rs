//! The work that the portal does by itself. Each part keeps its progress on the ledger, in the customers' file or in the
//! backups' directory, so the portal can be killed at any moment.
//!
//! ```text
//! month_end ─► ledger ─► notices ─► outbox ─► courier ─► mail, webhook
//!                 ├────► backups ────────────────┘ a bill's messages wait for its backup
//!                 └────► stamps
//! ```

mod backups;
mod courier;
mod mail;
mod month_end;
mod notices;
mod stamps;
mod status;
mod webhook;

pub use backups::newest_backup;
pub use status::{Status, check_from_outside};

use crate::problem::Result;
use crate::settings::Settings;
use crate::state::{Portal, Shared};
use backups::Backups;
use e2l_customers::Channel;
use e2l_usage::DAY;
use mail::Mailer;
use parking_lot::Mutex;
use std::ops::RangeInclusive;
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use webhook::Webhook;

/// How often the portal looks for new messages on the ledger, and for work that is due.
const LOOK_EVERY: Duration = Duration::from_secs(2);

pub struct Background {
    mailer: Option<Mailer>,
    webhook: Option<Webhook>,
    backups: Backups,
    /// Held while bills are issued or a backup is taken.
    closing: Mutex<()>,
    status: Mutex<Status>,
    changed: Notify,
}

impl Background {
    /// # Errors
    /// The settings of the mails, the webhook or the backups cannot be used.
    pub fn of(settings: &Settings) -> std::result::Result<Self, String> {
        Ok(Self {
            mailer: Mailer::of(settings)?,
            webhook: Webhook::of(&settings.webhook)?,
            backups: Backups::open(&settings.backups)?,
            closing: Mutex::default(),
            status: Mutex::default(),
            changed: Notify::new(),
        })
    }

    pub fn has_mail(&self) -> bool {
        self.mailer.is_some()
    }

    /// Returns the height up to which the newest backup has the ledger.
    pub fn backed_up(&self) -> u64 {
        self.backups.newest().map_or(0, |backup| backup.height)
    }

    /// Makes the portal look at the ledger without its usual pause.
    pub fn look_now(&self) {
        self.changed.notify_one();
    }

    fn channels(&self) -> impl Iterator<Item = Channel> {
        let mail = self.mailer.as_ref().map(|_| Channel::Mail);
        mail.into_iter()
            .chain(self.webhook.as_ref().map(|_| Channel::Webhook))
    }
}

/// Starts the work. Dropping the result ends it.
pub fn start(portal: &Portal) -> JoinSet<()> {
    let mut tasks = JoinSet::new();
    tasks.spawn(watch(portal.clone()));
    tasks.spawn(backups::keep_up(portal.clone()));
    tasks.spawn(month_end::when_due(portal.clone()));
    tasks.spawn(stamps::daily(portal.clone()));
    tasks.spawn(notices::watch_budgets(portal.clone()));
    for channel in portal.background.channels() {
        tasks.spawn(courier::deliver(portal.clone(), channel));
    }
    tasks
}

/// Repeats a `task`, and reports its failures in a `part` of the status. The pause is the shortest of `pauses`, or grows with
/// the time since the task began to fail.
async fn repeat(
    portal: &Portal,
    task: impl Fn(&Shared) -> Result<()> + Copy + Send + 'static,
    part: fn(&mut Status) -> &mut Option<String>,
    pauses: RangeInclusive<Duration>,
) {
    let ((shortest, longest), mut failing_since) = (pauses.into_inner(), None::<Instant>);
    loop {
        let failure = portal.blocking(task).await.err();
        failing_since = failure.as_ref().and(failing_since.or(Some(Instant::now())));
        portal.background.report(part, failure);
        let pause = failing_since.map_or(shortest, |since| since.elapsed().clamp(shortest, longest));
        tokio::time::sleep(pause).await;
    }
}

/// Follows the accounts on the ledger.
async fn watch(portal: Portal) {
    let mut counted = None;
    loop {
        let looked = portal.blocking(move |portal| look(portal, counted)).await;
        counted = looked.as_ref().ok().copied();
        portal
            .background
            .report(|status| &mut status.ledger_error, looked.err());
        let _ = tokio::time::timeout(LOOK_EVERY, portal.background.changed.notified()).await;
    }
}

/// The accounts' height, and the hour. Which bills are overdue depends on nothing else.
type Counted = (u64, i64);

fn look(portal: &Shared, counted: Option<Counted>) -> Result<Counted> {
    let accounts = portal.backend.accounts()?;
    notices::announce(portal, &accounts)?;
    let current = (accounts.height, portal.backend.now() / (DAY / 24));
    let overdue = (counted != Some(current)).then(|| month_end::overdue(portal, &accounts));
    let (waiting, failing) = portal.file.lock().count_undelivered()?;
    let mut status = portal.background.status.lock();
    status.overdue_customers = overdue.unwrap_or(status.overdue_customers);
    (status.waiting_deliveries, status.failing_deliveries) = (waiting, failing);
    Ok(current)
}
