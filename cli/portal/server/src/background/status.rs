//! The status, health check and metrics of the background work.

use super::mail::Mailer;
use super::webhook::Webhook;
use super::{Background, backups};
use crate::problem::Problem;
use crate::settings::Settings;
use crate::state::Shared;
use e2l_daemon::{Metrics, Monitored};
use e2l_reader::rfc3339;
use e2l_usage::DAY;
use serde::Serialize;
use std::net::TcpStream;
use std::time::Duration;
use utoipa::ToSchema;

/// Daily work is overdue after this time, in nanoseconds.
const OVERDUE: i64 = DAY + DAY / 24;

/// Checks a portal from another process on its machine: its settings, its port and its newest backup.
///
/// # Errors
/// One of these is not in order. The message says what to do.
pub fn check_from_outside(settings: &Settings, now: i64) -> Result<(), String> {
    if TcpStream::connect_timeout(&settings.listen, Duration::from_secs(3)).is_err() {
        // Only now, because a running portal may have further settings in its environment.
        Mailer::of(settings)?;
        Webhook::of(&settings.webhook)?;
        return Err(format!(
            "it does not answer at {}; start it, and see its log",
            settings.listen
        ));
    }
    let place = settings.backups.display();
    let all = backups::list(&settings.backups).map_err(|error| format!("cannot read {place}: {error}"))?;
    match all.last() {
        Some(newest) if now - newest.time <= OVERDUE => Ok(()),
        _ => Err(format!(
            "{place} has no backup of the last day, and no bill is sent without one; check that the portal's user owns it, and see the log"
        )),
    }
}

/// How the portal's own work goes.
#[derive(Debug, Clone, Default, Serialize, ToSchema)]
pub struct Status {
    /// Why the ledger or the customers' file cannot be read.
    pub ledger_error: Option<String>,
    /// Why the last backup has failed. Until one works, new bills do not leave the portal.
    pub backup_error: Option<String>,
    /// Why the last automatic month-end has failed, or has held bills back.
    pub month_end_error: Option<String>,
    /// Why the last time stamp has failed.
    pub stamp_error: Option<String>,
    /// When all accounts were last stamped.
    #[schema(format = DateTime)]
    last_stamp: Option<String>,
    #[serde(skip)]
    pub(super) stamped: Option<i64>,
    /// When the newest backup was taken.
    #[schema(format = DateTime)]
    last_backup: Option<String>,
    /// How many customers lack a bill two days after `month_end_day`, or without that setting after the 7th.
    pub overdue_customers: usize,
    /// How many mails and webhooks wait.
    pub waiting_deliveries: u32,
    /// How many of those have failed.
    pub failing_deliveries: u32,
}

impl Background {
    pub fn status(&self) -> Status {
        let status = self.status.lock().clone();
        Status {
            last_backup: self.backups.newest().map(|backup| rfc3339(backup.time)),
            last_stamp: status.stamped.map(rfc3339),
            ..status
        }
    }

    /// Notes whether a part of the work fails, and logs each new failure.
    pub(super) fn report(&self, part: fn(&mut Status) -> &mut Option<String>, failure: Option<Problem>) {
        let (mut status, failure) = (self.status.lock(), failure.map(|problem| problem.to_string()));
        if let Some(new) = failure.as_ref().filter(|_| *part(&mut status) != failure) {
            tracing::error!("{new}");
        }
        *part(&mut status) = failure;
    }
}

impl Shared {
    /// Returns whether more than a day has passed without a stamp, or none has ever worked.
    fn is_stamp_overdue(&self, status: &Status) -> bool {
        let is_old = |last: i64| self.backend.now() - last > OVERDUE;
        status.stamped.map_or(status.stamp_error.is_some(), is_old)
    }
}

impl Monitored for Shared {
    fn metrics(&self) -> Result<String, String> {
        let (mut metrics, status) = (Metrics::new("e2l_portal"), self.background.status());
        let backup = self.background.backups.newest().map_or(0, |backup| backup.time);
        metrics.gauge(
            "healthy",
            "1 if /healthz answers 200.",
            self.health().is_ok().into(),
        );
        metrics.gauge(
            "backup_timestamp_seconds",
            "When the newest backup was taken.",
            backup as f64 / 1e9,
        );
        metrics.gauge(
            "stamp_overdue",
            "1 after a day without a time stamp.",
            self.is_stamp_overdue(&status).into(),
        );
        metrics.gauge(
            "overdue_customers",
            "Customers whose bill is overdue.",
            status.overdue_customers as f64,
        );
        metrics.gauge(
            "waiting_deliveries",
            "Mails and webhooks that wait.",
            status.waiting_deliveries.into(),
        );
        metrics.gauge(
            "failing_deliveries",
            "Those of them that have failed.",
            status.failing_deliveries.into(),
        );
        metrics.gauge(
            "certificate_expiry_timestamp_seconds",
            "When its certificate for the ledger ends.",
            self.backend.certificate_ends() as f64,
        );
        metrics.text()
    }

    fn health(&self) -> Result<(), String> {
        let status = self.background.status();
        status.ledger_error.or(status.backup_error).map_or(Ok(()), Err)
    }

    fn notes(&self) -> Vec<String> {
        let status = self.background.status();
        let counts = [
            (
                status.overdue_customers,
                "customers whose bill is overdue: see `e2l statement draft --all`",
            ),
            (
                status.failing_deliveries as usize,
                "mails and webhooks that fail: see `e2l portal outbox`",
            ),
        ];
        let counted = counts.iter().filter(|(count, _)| *count > 0);
        let stamp = self
            .is_stamp_overdue(&status)
            .then(|| "no time stamp for over a day: see `e2l doctor`".to_owned());
        Vec::from_iter(
            counted
                .map(|(count, what)| format!("{count} {what}"))
                .chain(stamp),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn outside_check_finds_bad_settings_a_stopped_portal_and_an_old_backup() {
        let (directory, listener) = (
            tempfile::tempdir().unwrap(),
            std::net::TcpListener::bind("127.0.0.1:0").unwrap(),
        );
        let mut settings = Settings {
            listen: listener.local_addr().unwrap(),
            backups: directory.path().to_owned(),
            ..Settings::default()
        };
        let fault = |settings: &Settings, days: i64| {
            check_from_outside(settings, (20_000 + days) * DAY)
                .err()
                .unwrap_or_default()
        };
        assert!(fault(&settings, 0).contains("no backup"));
        std::fs::create_dir(directory.path().join("2024-10-04T00.00.00Z-1")).unwrap();
        assert_eq!(fault(&settings, 1), "");
        assert!(fault(&settings, 2).contains("no backup"));
        drop(listener);
        assert!(fault(&settings, 1).contains("does not answer"));
        settings.mail.server = "smtp.example.org".to_owned();
        assert!(fault(&settings, 1).contains("`mail.from`"));
    }
}
