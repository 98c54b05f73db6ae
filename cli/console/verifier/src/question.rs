//! The questions that the console's page can ask, and their dispatch. Times are milliseconds since the Unix
//! epoch.

use crate::page_source::Failure;
use crate::session::{Session, milliseconds, nanoseconds};
use crate::{cost, find, ledger, tariffs, usage};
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
        /// How many of the most recently started containers to list.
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
    /// What a period costs under the tariffs of the actor who runs this console.
    Cost {
        /// The days whose total cost is wanted.
        period: cost::Days,
        /// The days of the chart.
        chart: cost::Days,
        /// The browser's current time.
        now: f64,
    },
    /// What one container has cost under the tariffs of the actor who runs this console.
    ContainerCost {
        /// The container's full id.
        id: String,
    },
    /// The tariffs and statements that await a decision of the actor who runs this console.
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

impl Question {
    /// Answers the question. In the returned object, `answer` is the result, and `verified` describes the
    /// block that the result was verified against.
    pub async fn answer(self, session: &Session) -> Result<Value, Failure> {
        // As a side effect of reading the newest state, the verifier learns the current configuration.
        let (_, newest) = session.verifier.state_value(&StateKey::headers()).await?;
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
            Self::Runs { since, until, of } => {
                usage::runs(session, period(since, until), of.as_deref()).await?
            }
            Self::Usage {
                since,
                until,
                by,
                of,
                bounds,
            } => usage::lines(session, period(since, until), (&by, of.as_deref()), &bounds).await?,
            Self::Running { count } => usage::running(session, count).await?,
            Self::Latest { count } => find::latest(session, count).await?,
            Self::Evidence => ledger::evidence(session).await?,
            Self::Transaction { id } => ledger::transaction(session, &id).await?,
            Self::History { id } => find::history(session, &id).await?,
            Self::Find { text, in_all_names } => find::find(session, &text, in_all_names).await?,
            Self::Blocks { from, count } => ledger::blocks(session, from, count, newest).await?,
            Self::Cost { period, chart, now } => {
                cost::of_period(session, [&period, &chart], nanoseconds(now)).await?
            }
            Self::ContainerCost { id } => cost::of_container(session, &id).await?,
            Self::Tasks => cost::tasks(session).await?,
            Self::Bills => tariffs::bills(session).await?,
            Self::Tariff { tariff } => tariffs::one_tariff(session, &tariff).await?,
            Self::Statement { tariff, number } => tariffs::statement(session, &tariff, number).await?,
            Self::Network => ledger::network(session, newest).await?,
        };
        let recorded_by = session.recorded_by.as_ref().filter(|_| is_limited);
        let oldest = session.verifier.oldest_answer();
        let oldest = oldest.ok_or_else(|| Failure::NoAnswer("nothing was read".to_owned()))?;
        let block = oldest.verify(session.verifier.anchor()).map_err(Unproven::from)?;
        Ok(json!({
            "answer": answer,
            "verified": {
                "height": block.header.height, "time": milliseconds(block.header.time_nano), "block": block.header.digest(),
                "endorsed_by": block.endorsed_by, "voters": block.voters, "newest": newest, "recorded_by": recorded_by,
                "epoch": session.verifier.anchor().newest().epoch,
            },
        }))
    }
}
