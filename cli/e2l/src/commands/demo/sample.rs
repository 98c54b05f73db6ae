//! The demo's sample: a shop's containers since the start of last month, their tariff, and last month's
//! statement with a dispute.
//!
//! A separate collector records the shop's containers. Every other step runs an ordinary `e2l` command as one
//! actor.

use crate::commands::billing::live_reader;
use crate::commands::demo::{hosting, run_as};
use crate::error::{CliError, CliResult};
use crate::files::replace::replace_file;
use crate::session::Session;
use e2l_billing::contract::Calendar;
use e2l_billing::{BillingError, Record, TariffName};
use e2l_console::verify_page;
use e2l_devnet::NetworkDir;
use e2l_devnet::wait_for_all;
use e2l_ledger::event::Day;
use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::time::Duration;

pub const ISSUER: &str = "provider";
const CUSTOMER: &str = "user";
/// Name of the sample's collector, and of its tariff.
const NAME: &str = "sample";
/// The name of each of the sample's collectors, and its source.
const COLLECTORS: [(&str, &str); 2] = [(NAME, "sample"), (hosting::COLLECTOR, "sample-hosting")];
const TARIFF: &str = include_str!("sample.toml");
/// The sample's statement.
pub const STATEMENT: &str = "provider/sample/1";
const DISPUTE: &str =
    "36 of these starts are the worker's crash loop on the 17th, when your host's disk was full";
/// Longest wait for the sample's collector to record all of the shop's past events.
const TIMEOUT: Duration = Duration::from_secs(120);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The demo's sample shop in one network directory.
pub struct Sample<'a>(pub &'a NetworkDir);

/// The sample's bill, as a file.
pub struct SampleBill {
    /// The HTML file.
    pub path: PathBuf,
    /// Its total, a decimal number.
    pub total: String,
}

impl Sample<'_> {
    /// Returns the directory of the sample's collector. It exists only if the network has a sample.
    pub fn collector_dir(&self) -> PathBuf {
        self.0.actor_dir(ISSUER).join(NAME)
    }

    /// Returns the first day of the month before the network was created.
    pub fn first_day(&self) -> Day {
        let (utc, created) = (Calendar::default(), self.0.genesis().genesis.created_nano);
        Day::of(utc.month(utc.month(created).start - 1).start)
    }

    /// Returns whether the network has the hosted customers too. One that an earlier release has made does not.
    pub fn has_hosting(&self) -> bool {
        self.0.actor_dir(ISSUER).join(hosting::COLLECTOR).exists()
    }

    /// Returns the `--source` argument of the collector in `directory`, if that is one of the sample's.
    pub fn source(&self, directory: &Path) -> Option<String> {
        let (_, source) = COLLECTORS
            .iter()
            .find(|(name, _)| directory == self.0.actor_dir(ISSUER).join(name))?;
        Some(format!("{source}:{}", self.first_day()))
    }

    /// Issues the certificates of the sample's collectors.
    ///
    /// # Errors
    /// The files cannot be written.
    pub async fn enrol(&self) -> CliResult<()> {
        for (name, _) in COLLECTORS {
            let arguments = [
                "network",
                "cert",
                "issue",
                "--role",
                "collector",
                "--name",
                name,
                "--out",
            ];
            self.run(ISSUER, &arguments, Some(self.0.actor_dir(ISSUER).join(name)))
                .await?;
        }
        Ok(())
    }

    /// Waits until the sample's collector has sent a heartbeat after `since_nano`. Then runs the billing
    /// commands (propose, agree, issue, dispute), except those that an earlier run of the demo has completed.
    /// The bill as it was issued and `verify.html` are written into the network's directory.
    ///
    /// # Errors
    /// The collector does not report in time, or a step fails.
    pub async fn bill(&self, session: &Session, since_nano: i64) -> CliResult<SampleBill> {
        let (day, file) = (self.first_day().to_string(), |name| self.0.path().join(name));
        replace_file(&file("sample.toml"), TARIFF.replace("FIRST_DAY", &day).as_bytes())?;
        replace_file(&file("verify.html"), verify_page().as_bytes())?;
        wait_for_collector(session, NAME, since_nano).await?;
        let (tariff, month) = (format!("{ISSUER}/{NAME}"), format!("{day:.7}"));
        let steps: [(_, &[&str], _); 4] = [
            (ISSUER, &["tariff", "propose"], Some(file("sample.toml"))),
            (CUSTOMER, &["tariff", "agree", &tariff], None),
            (
                ISSUER,
                &["statement", "issue", &tariff, "--month", &month, "--out"],
                Some(file("bill.html")),
            ),
            (
                CUSTOMER,
                &[
                    "statement",
                    "dispute",
                    STATEMENT,
                    "--line",
                    "4",
                    "--reason",
                    DISPUTE,
                ],
                None,
            ),
        ];
        let taken = record(session).await?.map_or(0, |record| record.said.len());
        for (actor, arguments, path) in steps.into_iter().skip(taken) {
            // Each actor reads from its own peer, so all peers must have the result of the previous command.
            wait_for_all(session.client()).await?;
            self.run(actor, arguments, path).await?;
        }
        wait_for_all(session.client()).await?;
        if !file("bill.html").exists() {
            self.run(
                ISSUER,
                &["statement", "show", STATEMENT, "--out"],
                Some(file("bill.html")),
            )
            .await?;
        }
        let total = record(session)
            .await?
            .and_then(|record| Some(record.issued(1)?.0.total.clone()));
        Ok(SampleBill {
            path: file("bill.html"),
            total: total.unwrap_or_default(),
        })
    }

    /// Runs a command as an actor, with `path` as its last argument.
    pub async fn run(&self, actor: &str, arguments: &[&str], path: Option<PathBuf>) -> CliResult<()> {
        let arguments = Vec::from_iter(
            arguments
                .iter()
                .map(OsStr::new)
                .chain(path.iter().map(OsStr::new)),
        );
        let done = run_as(self.0.path(), actor, &arguments).await;
        done.map(drop).map_err(|error| error.within("the sample"))
    }
}

/// Returns the ledger's record of the sample's tariff, or `None` if it has not been proposed.
async fn record(session: &Session) -> CliResult<Option<Record>> {
    let name = TariffName {
        issuer: ISSUER.to_owned(),
        name: NAME.to_owned(),
    };
    match live_reader(session)?.of(&name).record().await {
        Err(BillingError::Tariff { .. }) => Ok(None),
        record => Ok(Some(record?)),
    }
}

/// Waits for a heartbeat of one of the sample's collectors. It sends its first heartbeat only after all
/// past events.
pub async fn wait_for_collector(session: &Session, name: &str, since_nano: i64) -> CliResult<()> {
    let member = format!("{ISSUER}/collector/{name}");
    let wait = async {
        loop {
            let collectors = session.client().collectors().await?.collectors;
            if collectors
                .iter()
                .any(|one| one.member == member && one.heartbeat_time_nano >= since_nano)
            {
                return Ok(());
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    };
    tokio::time::timeout(TIMEOUT, wait).await.unwrap_or_else(|_| {
        Err(CliError::refused(
            format!("the sample was not recorded within {} s", TIMEOUT.as_secs()),
            format!("see logs/provider-{name}.log in the demo's directory, or run with --no-sample"),
        ))
    })
}
