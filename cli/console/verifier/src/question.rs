//! The questions that the page can ask, and their dispatch. Times are milliseconds since the Unix epoch.

use crate::page_source::Failure;
use crate::reading::Desk;
use crate::{cost, find, ledger, money, usage};
use e2l_ledger::{Digest, StateKey};
use e2l_reader::Unproven;
use e2l_usage::Interval;
use serde::Deserialize;
use serde_json::{Value, json};

/// A question of the page. In JSON, the field `ask` names the variant.
#[derive(Debug, Deserialize)]
#[serde(tag = "ask", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Question {
    /// The containers that ran within a period, with their runs.
    Runs {
        /// Start of the period.
        since: f64,
        /// End of the period, exclusive.
        until: f64,
        /// A filter on the containers, as `KEY=VALUE`. `None` selects all containers.
        of: Option<String>,
    },
    /// The usage within a period, grouped by a key.
    Usage {
        /// Start of the period.
        since: f64,
        /// End of the period, exclusive.
        until: f64,
        /// The key to group by, as for `e2l usage --by`.
        by: String,
        /// A filter on the containers, as `KEY=VALUE`. `None` selects all containers.
        of: Option<String>,
        /// The ascending boundaries of a chart's bars. The answer has the run time of each bar.
        #[serde(default)]
        bounds: Vec<f64>,
    },
    /// The containers that are running now.
    Running {
        /// How many of the youngest containers to list.
        count: usize,
    },
    /// The newest events.
    Latest {
        /// How many events to list.
        count: usize,
    },
    /// The evidence against members that have signed contradictory messages.
    Evidence,
    /// One transaction.
    Transaction {
        /// The transaction's id.
        id: Digest,
    },
    /// The recorded events of a container, service or collector.
    History {
        /// The full id of the container, service or collector.
        id: String,
    },
    /// A search for a name or part of a name, an id or id prefix, an image, a service, or a transaction.
    Find {
        /// The search text.
        text: String,
        /// Whether to scan all names, even if the text matches a whole name.
        in_all_names: bool,
    },
    /// Consecutive blocks, from the highest downwards.
    Blocks {
        /// Height of the first block. `None` starts at the newest block.
        from: Option<u64>,
        /// How many blocks to list.
        count: u32,
    },
    /// What a period costs under the viewer's tariffs.
    Cost {
        /// The days whose total cost is wanted.
        period: cost::Days,
        /// The days of the chart.
        chart: cost::Days,
        /// The browser's current time.
        now: f64,
    },
    /// What one container has cost under the viewer's tariffs.
    ContainerCost {
        /// The container's full id.
        id: String,
    },
    /// The tariffs and statements that await the viewer's decision.
    Tasks,
    /// All tariffs with their statements.
    Bills,
    /// One tariff and its statements.
    Tariff {
        /// The tariff's name, as `ISSUER/NAME`.
        tariff: String,
    },
    /// One statement, recomputed from the ledger.
    Statement {
        /// The tariff's name, as `ISSUER/NAME`.
        tariff: String,
        /// The statement's number, from 1.
        number: u32,
    },
    /// The current configuration, and the governance proposals.
    Network,
}

/// Converts two times in milliseconds to an interval.
pub fn period(since: f64, until: f64) -> Interval {
    Interval::new(nanoseconds(since), nanoseconds(until))
}

/// Converts a JavaScript time to nanoseconds. It drops fractions of a millisecond, and saturates on overflow.
pub fn nanoseconds(moment: f64) -> i64 {
    (moment as i64).saturating_mul(1_000_000)
}

/// Converts nanoseconds to JavaScript's milliseconds.
pub fn milliseconds(nano: i64) -> f64 {
    nano as f64 / 1e6
}

impl Question {
    /// Answers the question. Returns the `answer`, and in `verified` the block that it was verified against.
    pub async fn answer(self, desk: &Desk) -> Result<Value, Failure> {
        // Reading the newest state also makes the anchor learn the current configuration.
        let (_, newest) = desk.verifier.state_value(&StateKey::headers()).await?;
        let newest = newest.header.height;
        let is_limited = matches!(
            self,
            Self::Runs { .. }
                | Self::Usage { .. }
                | Self::Running { .. }
                | Self::History { .. }
                | Self::Latest { .. }
                | Self::Find { .. }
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
            Self::Cost { period, chart, now } => {
                cost::of_period(desk, [&period, &chart], nanoseconds(now)).await?
            }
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
