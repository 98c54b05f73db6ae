//! What the page can ask for. Times are milliseconds since the Unix epoch, as JavaScript has them.

use crate::page_source::Failure;
use crate::reading::Desk;
use crate::{cost, find, ledger, money, usage};
use e2l_ledger::{Digest, StateKey};
use e2l_usage::Interval;
use e2l_reader::Unproven;
use serde::Deserialize;
use serde_json::{Value, json};

/// See the module.
#[derive(Debug, Deserialize)]
#[serde(tag = "ask", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Question {
    /// Containers with their runs within a period.
    Runs {
        /// From when.
        since: f64,
        /// Until when.
        until: f64,
        /// Which ones, as `KEY=VALUE`; all without.
        of: Option<String>,
    },
    /// Usage within a period, by a key.
    Usage {
        /// From when.
        since: f64,
        /// Until when.
        until: f64,
        /// One line for each: as for `e2l usage --by`.
        by: String,
        /// Which containers, as `KEY=VALUE`; all without.
        of: Option<String>,
        /// Ascending moments between which the run time is wanted too, for a chart.
        #[serde(default)]
        bounds: Vec<f64>,
    },
    /// What runs now.
    Running {
        /// How many containers are listed.
        count: usize,
    },
    /// The newest events.
    Latest {
        /// How many.
        count: usize,
    },
    /// Members that have contradicted themselves.
    Evidence,
    /// One transaction.
    Transaction {
        /// Its id.
        id: Digest,
    },
    /// All that was recorded of a container, service or collector.
    History {
        /// Its whole id.
        id: String,
    },
    /// What a text stands for: a name or a part of one, an id or its beginning, an image, a service, or a transaction.
    Find {
        /// The text.
        text: String,
        /// Whether to search all names for it, even if it is a whole name.
        in_all_names: bool,
    },
    /// Blocks one below the other.
    Blocks {
        /// The highest; the newest without.
        from: Option<u64>,
        /// How many.
        count: u32,
    },
    /// What a period costs under the viewer's tariffs.
    Cost {
        /// The days that are added up.
        period: cost::Days,
        /// The days of the chart.
        chart: cost::Days,
        /// The browser's time.
        now: f64,
    },
    /// What one container has cost under the viewer's tariffs.
    ContainerCost {
        /// Its whole id.
        id: String,
    },
    /// The tariffs and statements that wait for the viewer.
    Tasks,
    /// Tariffs and statements.
    Bills,
    /// One tariff and its statements.
    Tariff {
        /// `ISSUER/NAME`.
        tariff: String,
    },
    /// A statement, computed anew from the ledger.
    Statement {
        /// `ISSUER/NAME`.
        tariff: String,
        /// Its number.
        number: u32,
    },
    /// The configuration in force, and what is proposed.
    Network,
}

/// A period that the page has named.
pub fn period(since: f64, until: f64) -> Interval {
    Interval::new(nanoseconds(since), nanoseconds(until))
}

/// A moment of the page, in whole milliseconds. Beyond the range of nanoseconds the nearest bound holds.
pub fn nanoseconds(moment: f64) -> i64 {
    (moment as i64).saturating_mul(1_000_000)
}

/// A moment as JavaScript has it.
pub fn milliseconds(nano: i64) -> f64 {
    nano as f64 / 1e6
}

impl Question {
    /// Reads what it asks for, and says against what it was verified.
    pub async fn answer(self, desk: &Desk) -> Result<Value, Failure> {
        // This also learns the configuration that is in force.
        let (_, newest) = desk.verifier.state_value(&StateKey::headers()).await?;
        let newest = newest.header.height;
        let is_limited = matches!(
            self,
            Self::Runs { .. }
                | Self::Usage { .. }
                | Self::Running { .. }
                | Self::History { .. } | Self::Latest { .. } | Self::Find { .. }
        );
        let answer = match self {
            Self::Runs { since, until, of } => usage::runs(desk, period(since, until), of.as_deref()).await?,
            Self::Usage {
                since,
                until,
                by,
                of,
                bounds,
            } => usage::lines(desk, period(since, until), (&by, of.as_deref()), &bounds).await?,
            Self::Running { count } => usage::running(desk, count).await?,
            Self::Latest { count } => find::latest(desk, count).await?,
            Self::Evidence => ledger::evidence(desk).await?,
            Self::Transaction { id } => ledger::transaction(desk, &id).await?,
            Self::History { id } => find::history(desk, &id).await?,
            Self::Find { text, in_all_names } => find::find(desk, &text, in_all_names).await?,
            Self::Blocks { from, count } => ledger::blocks(desk, from, count, newest).await?,
            Self::Cost { period, chart, now } => cost::of_period(desk, [&period, &chart], nanoseconds(now)).await?,
            Self::ContainerCost { id } => cost::of_container(desk, &id).await?,
            Self::Tasks => cost::tasks(desk).await?,
            Self::Bills => money::bills(desk).await?,
            Self::Tariff { tariff } => money::one_tariff(desk, &tariff).await?,
            Self::Statement { tariff, number } => money::statement(desk, &tariff, number).await?,
            Self::Network => ledger::network(desk, newest).await?,
        };
        let recorded_by = desk.recorded_by.as_ref().filter(|_| is_limited);
        let oldest = desk.verifier.oldest_answer();
        let oldest = oldest.ok_or_else(|| Failure::NoAnswer("nothing was read".to_owned()))?;
        let block = oldest.verify(desk.verifier.anchor()).map_err(Unproven::from)?;
        Ok(json!({
            "answer": answer,
            "verified": {
                "height": block.header.height, "time": milliseconds(block.header.time_nano), "block": block.header.digest(),
                "endorsed_by": block.endorsed_by, "voters": block.voters, "newest": newest, "recorded_by": recorded_by,
                "epoch": desk.verifier.anchor().newest().epoch,
            },
        }))
    }
}
