//! The demo's hosted customers: a dozen accounts on one plan, last month's bills, and the portal.

use crate::commands::billing::accounts;
use crate::commands::demo::run_as;
use crate::commands::demo::sample::{ISSUER, Sample, wait_for_collector};
use crate::error::{CliError, CliResult};
use crate::files::replace::replace_file;
use crate::session::Session;
use e2l_devnet::wait_for_all;
use std::ffi::OsStr;
use std::fs::File;
use std::net::TcpListener;
use std::process::Stdio;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, Command};

/// The name of the collector that records them.
pub const COLLECTOR: &str = "hosting";
const PLAN: &str = include_str!("hosting.toml");
const TRADES: [&str; 12] = [
    "Bakery", "Bicycles", "Books", "Choir", "Cinema", "Dental", "Florist", "Garage", "Hostel", "Joinery",
    "Pottery", "Tailors",
];
/// The portal's usual address. The demo takes any free port if this one is not.
const ADDRESS: &str = "127.0.0.1:7800";

/// The demo's portal. It stops when this is dropped, or the demo dies.
pub struct DemoPortal {
    _process: Child,
    /// A link to the first customer's page.
    pub link: String,
}

impl Sample<'_> {
    /// Waits until the customers' collector has sent a heartbeat after `since_nano`, bills their first month unless an
    /// earlier run has, and starts the portal.
    ///
    /// # Errors
    /// The collector does not report in time, or a step fails.
    pub async fn host(&self, session: &Session, since_nano: i64) -> CliResult<DemoPortal> {
        let (day, file) = (self.first_day().to_string(), |name| self.0.path().join(name));
        let rows = (1..).zip(TRADES).map(|(number, trade)| {
            format!(
                "c{},standard,site-{number},{day},Sample {trade},Beispielweg {number},20095,Hamburg\n",
                100 + number
            )
        });
        let sheet =
            "customer,plan,projects,from,name,address,postcode,city\n".to_owned() + &String::from_iter(rows);
        replace_file(&file("customers.csv"), sheet.as_bytes())?;
        replace_file(&file("standard.toml"), PLAN.replace("FIRST_DAY", &day).as_bytes())?;
        wait_for_collector(session, COLLECTOR, since_nano).await?;
        if !file("bills/journal.csv").exists() {
            if accounts::read(session, ISSUER).await?.plans.is_empty() {
                self.run(ISSUER, &["tariff", "publish"], Some(file("standard.toml")))
                    .await?;
            }
            self.run(ISSUER, &["customer", "import"], Some(file("customers.csv")))
                .await?;
            let month = format!("{day:.7}");
            self.run(
                ISSUER,
                &["statement", "issue", "--all", "--month", &month, "--out"],
                Some(file("bills")),
            )
            .await?;
            wait_for_all(session.client()).await?;
        }
        if !file("portal.toml").exists() {
            replace_file(&file("portal.toml"), b"name = \"Sample Hosting\"\n")?;
        }
        let process = self.start_portal().await?;
        let link = run_as(
            self.0.path(),
            ISSUER,
            &["customer", "link", "c101", "-o", "table"].map(OsStr::new),
        )
        .await?;
        Ok(DemoPortal {
            _process: process,
            link,
        })
    }

    async fn start_portal(&self) -> CliResult<Child> {
        let (directory, log) = (self.0.path(), self.0.path().join("logs/portal.log"));
        let address = if TcpListener::bind(ADDRESS).is_ok() {
            ADDRESS
        } else {
            "127.0.0.1:0"
        };
        let start = || {
            Command::new(std::env::current_exe()?)
                .args([
                    "portal",
                    "--exit-with-parent",
                    "--actor",
                    ISSUER,
                    "--network",
                    ".",
                ])
                .current_dir(directory)
                .env_clear()
                .env("E2L_PORTAL_LISTEN", address)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .stderr(File::options().create(true).append(true).open(&log)?)
                .kill_on_drop(true)
                .spawn()
        };
        let mut process = start().map_err(|error| CliError::file("start the portal with", &log, &error))?;
        if let Some(output) = process.stdout.take()
            && BufReader::new(output).lines().next_line().await?.is_some()
        {
            return Ok(process);
        }
        Err(CliError::refused(
            "the portal has not started",
            format!("see {}", log.display()),
        ))
    }
}
