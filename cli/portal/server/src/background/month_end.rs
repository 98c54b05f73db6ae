//! Runs the month-end, on request or from `month_end_day` on.

use super::notices;
use crate::backend::MonthEnd;
use crate::problem::{Code, Problem, Result};
use crate::state::{Portal, Shared};
use e2l_billing::Accounts;
use e2l_query::is_unbilled;
use e2l_usage::DAY;
use std::time::{Duration, Instant};

/// The day by which a provider is expected to close a month by hand.
const USUAL_DAY: u8 = 5;
/// A bill is overdue once so many whole days have passed after that day.
const GRACE_DAYS: u8 = 2;
/// How often the portal looks whether the month-end is due.
const CHECK_EVERY: Duration = Duration::from_secs(60);
/// The longest pause before bills that were held back are tried again.
const MAX_PAUSE: Duration = Duration::from_secs(3600);

/// Returns the month to bill for each account that should have had a bill by the start of this day of the month.
fn due(accounts: &Accounts, now: i64, day: u8) -> impl Iterator<Item = String> {
    let then = now - (i64::from(day) - 1) * DAY;
    let unbilled = accounts
        .records
        .values()
        .filter(move |record| is_unbilled(record, then));
    unbilled.map(move |record| format!("{:.7}", record.day(record.calendar().month(then).start - 1)))
}

/// Counts the accounts whose bill is overdue.
pub fn overdue(portal: &Shared, accounts: &Accounts) -> usize {
    let day = portal.settings.month_end_day.unwrap_or(USUAL_DAY) + 1 + GRACE_DAYS;
    due(accounts, portal.backend.now(), day).count()
}

impl Shared {
    /// Issues a month's bills into its directory, and takes a backup.
    pub(crate) fn close_month(&self, month: &str) -> Result<MonthEnd> {
        let _closing = self.background.closing.lock();
        // The portal's very first look announces nothing, so it must come before the bills.
        notices::announce(self, &*self.backend.accounts()?)?;
        let closed = self
            .backend
            .month_end(month, Some(&self.settings.bills.join(month)));
        self.changed(None);
        let (closed, accounts) = (closed?, self.backend.accounts()?);
        // So that the backup has the unsent mails.
        notices::announce(self, &accounts)?;
        self.background.backups.take_if_due(self, &accounts)?;
        Ok(closed)
    }
}

/// Closes the month that an account lacks, if there is one.
fn close_if_due(portal: &Shared, day: u8) -> Result<()> {
    // Another task reports that the ledger cannot be read.
    let Ok(accounts) = portal.backend.accounts() else {
        return Ok(());
    };
    let Some(month) = due(&accounts, portal.backend.now(), day).min() else {
        return Ok(());
    };
    let closed = portal.close_month(&month)?;
    let count = |state| closed.bills.iter().filter(|bill| bill.state == state).count();
    tracing::info!(month, issued = count("issued"), "the month-end has run");
    match due(&*portal.backend.accounts()?, portal.backend.now(), day)
        .count()
        .max(count("held"))
    {
        0 => Ok(()),
        held => Err(Problem::new(
            Code::Refused,
            format!("the month-end of {month} has held bills back ({held})"),
            "`e2l statement draft --all` says why",
        )),
    }
}

pub async fn when_due(portal: Portal) {
    let Some(day) = portal.settings.month_end_day else {
        return;
    };
    let mut failing_since = None::<Instant>;
    loop {
        let failure = portal
            .blocking(move |portal| close_if_due(portal, day))
            .await
            .err();
        failing_since = failure.as_ref().and(failing_since.or(Some(Instant::now())));
        portal
            .background
            .report(|status| &mut status.month_end_error, failure);
        let pause = failing_since.map_or(CHECK_EVERY, |since| since.elapsed().clamp(CHECK_EVERY, MAX_PAUSE));
        tokio::time::sleep(pause).await;
    }
}
