//! The questions as data, and their dispatch.

use crate::cost::{ContainerCost, Costs, Days, PeriodCost};
use crate::customers::Customers;
use crate::error::{QueryError, QueryResult};
use crate::find::Found;
use crate::history::History;
use crate::json::Time;
use crate::ledger::{Blocks, Evidence, IncludedTransaction, Network};
use crate::reader::Reader;
use crate::statement::RecomputedStatement;
use crate::tariffs::{ListedTariff, Tariffs};
use crate::tasks::Task;
use crate::usage::{Running, Runs, Usage};
use e2l_ledger::Digest;
use e2l_reader::{EventRecord, Source, Unproven};
use e2l_usage::{Filter, Interval, Key};
use serde::{Deserialize, Serialize};

/// A question for a [`Reader`]. In JSON, the field `ask` names the variant.
#[derive(Debug, Deserialize)]
#[serde(tag = "ask", rename_all = "kebab-case", deny_unknown_fields)]
pub enum Question {
    /// The containers that ran within a period, with their runs.
    Runs {
        /// Start of the period.
        since: Time,
        /// End of the period, exclusive.
        until: Time,
        /// A filter on the containers, as `KEY=VALUE`. `None` selects all containers.
        of: Option<String>,
    },
    /// The usage within a period, grouped by a key.
    Usage {
        /// Start of the period.
        since: Time,
        /// End of the period, exclusive.
        until: Time,
        /// The key to group by, as for `e2l usage --by`.
        by: String,
        /// A filter on the containers, as `KEY=VALUE`. `None` selects all containers.
        of: Option<String>,
        /// The ascending boundaries of a chart's bars. The answer has the run time of each bar.
        #[serde(default)]
        bounds: Vec<Time>,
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
    /// The cost of a period under the viewer's tariffs.
    Cost {
        /// The days whose total cost is wanted.
        period: Days,
        /// The days of the chart.
        chart: Days,
        /// The current time.
        now: Time,
    },
    /// The cost of one container under the viewer's tariffs.
    ContainerCost {
        /// The container's full id.
        id: String,
    },
    /// The viewer's customers and newest bills, if it has many.
    Customers {
        /// How many of the largest bills to list.
        listed: usize,
        /// The current time.
        now: Time,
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

/// The answer to a [`Question`]. In JSON it is the variant's content alone.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum Answer {
    /// Answers [`Question::Runs`].
    Runs(Runs),
    /// Answers [`Question::Usage`].
    Usage(Box<Usage>),
    /// Answers [`Question::Running`].
    Running(Running),
    /// Answers [`Question::Latest`].
    Latest(Vec<EventRecord>),
    /// Answers [`Question::Evidence`].
    Evidence(Vec<Evidence>),
    /// Answers [`Question::Transaction`].
    Transaction(IncludedTransaction),
    /// Answers [`Question::History`].
    History(History),
    /// Answers [`Question::Find`].
    Find(Found),
    /// Answers [`Question::Blocks`].
    Blocks(Blocks),
    /// Answers [`Question::Cost`].
    Cost(Costs<PeriodCost>),
    /// Answers [`Question::ContainerCost`].
    ContainerCost(Costs<ContainerCost>),
    /// Answers [`Question::Customers`].
    Customers(Option<Customers>),
    /// Answers [`Question::Tasks`].
    Tasks(Vec<Task>),
    /// Answers [`Question::Bills`] and [`Question::Tariff`].
    Bills(Tariffs),
    /// Answers [`Question::Statement`].
    Statement(Box<RecomputedStatement>),
    /// Answers [`Question::Network`].
    Network(Network),
}

/// An answer, and what it was verified against.
#[derive(Debug, Clone, Serialize)]
pub struct VerifiedAnswer {
    /// The answer.
    pub answer: Answer,
    /// What it was verified against.
    pub verified: Verified,
}

/// The oldest final block that a part of an answer was proven at.
#[derive(Debug, Clone, Serialize)]
pub struct Verified {
    /// The block's height.
    pub height: u64,
    /// The block's time.
    pub time: Time,
    /// The digest of its header.
    pub block: Digest,
    /// The actors who have signed it.
    pub endorsed_by: Vec<String>,
    /// How many actors vote at that height.
    pub voters: usize,
    /// The newest final height when the question was asked.
    pub newest: u64,
    /// The actor or collector to whose events the answer is limited, if any.
    pub recorded_by: Option<String>,
    /// The epoch of the current configuration.
    pub epoch: u64,
}

impl Question {
    /// Answers the question. Use a new verifier for each question: [`Verified`] describes the oldest block
    /// that the verifier has ever read at.
    ///
    /// # Errors
    /// [`QueryError::Request`] for a malformed key, filter or name, and the errors of the reader's method.
    pub async fn answer<S: Source>(self, reader: &Reader<'_, S>) -> QueryResult<VerifiedAnswer, S> {
        let newest = reader.newest_height().await?;
        let is_limited = matches!(
            self,
            Self::Runs { .. }
                | Self::Usage { .. }
                | Self::Running { .. }
                | Self::History { .. }
                | Self::Latest { .. }
                | Self::Find { .. }
        );
        let answer = self.dispatch(reader, newest).await?;
        let (anchor, oldest) = (reader.verifier.anchor(), reader.verifier.oldest_answer());
        let oldest = oldest.ok_or_else(|| QueryError::request("nothing was read", "ask again"))?;
        let block = oldest
            .verify(anchor)
            .map_err(|why| S::Error::from(Unproven::from(why)))?;
        let verified = Verified {
            height: block.header.height,
            time: Time(block.header.time_nano),
            block: block.header.digest(),
            endorsed_by: block.endorsed_by,
            voters: block.voters,
            newest,
            recorded_by: reader.recorded_by.filter(|_| is_limited).map(str::to_owned),
            epoch: anchor.newest().epoch,
        };
        Ok(VerifiedAnswer { answer, verified })
    }

    async fn dispatch<S: Source>(self, reader: &Reader<'_, S>, newest: u64) -> QueryResult<Answer, S> {
        let malformed = |what: String| QueryError::<S::Error>::request(what, "correct the question");
        let filter = |of: Option<String>| of.as_deref().map(Filter::parse).transpose().map_err(malformed);
        Ok(match self {
            Self::Runs { since, until, of } => {
                let (period, of) = (Interval::new(since.0, until.0), filter(of)?);
                Answer::Runs(reader.runs(period, of.as_ref()).await?)
            }
            Self::Usage {
                since,
                until,
                by,
                of,
                bounds,
            } => {
                let period = Interval::new(since.0, until.0);
                let (by, of) = (Key::parse(&by).map_err(malformed)?, filter(of)?);
                Answer::Usage(Box::new(reader.usage(period, &by, of.as_ref(), &bounds).await?))
            }
            Self::Running { count } => Answer::Running(reader.running(count).await?),
            Self::Latest { count } => Answer::Latest(reader.latest(count).await?),
            Self::Evidence => Answer::Evidence(reader.evidence().await?),
            Self::Transaction { id } => Answer::Transaction(reader.transaction(&id).await?),
            Self::History { id } => Answer::History(reader.history(&id).await?),
            Self::Find { text, in_all_names } => Answer::Find(reader.find(&text, in_all_names).await?),
            Self::Blocks { from, count } => Answer::Blocks(reader.blocks(from, count, newest).await?),
            Self::Cost { period, chart, now } => Answer::Cost(reader.cost(&period, &chart, now).await?),
            Self::ContainerCost { id } => Answer::ContainerCost(reader.container_cost(&id).await?),
            Self::Customers { listed, now } => Answer::Customers(reader.customers(listed, now).await?),
            Self::Tasks => Answer::Tasks(reader.tasks().await?),
            Self::Bills => Answer::Bills(reader.bills().await?),
            Self::Tariff { tariff } => {
                let name = tariff.parse().map_err(malformed)?;
                let tariff = reader.tariff(&name).await?;
                Answer::Bills(reader.listed(vec![ListedTariff::Read(tariff)]))
            }
            Self::Statement { tariff, number } => {
                let name = tariff.parse().map_err(malformed)?;
                Answer::Statement(Box::new(reader.statement(&name, number).await?))
            }
            Self::Network => Answer::Network(reader.network(newest).await?),
        })
    }
}
