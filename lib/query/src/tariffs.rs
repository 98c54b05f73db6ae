//! Answers which tariffs there are, and lists their statements and messages.

use crate::error::{QueryError, QueryResult};
use crate::json::{self, Time};
use crate::reader::Reader;
use e2l_billing::contract::{Exchange, Exclusion, TariffAction, logs};
use e2l_billing::{CHAINCODE, Record, State, TariffMessage, TariffName, Terms};
use e2l_ledger::Digest;
use e2l_reader::{Source, actors_of};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

/// Size limit for the list of tariffs: an agreed tariff is read only if the issuer's and the customer's
/// messages each have at most this many bytes. That is enough for 400 ordinary statements.
const LISTED_BYTES: u32 = 256 << 10;
/// Like [`LISTED_BYTES`], for a tariff without an agreed version. This limit is lower because any actor can
/// propose many tariffs.
const LISTED_BYTES_UNAGREED: u32 = 8 << 10;

/// A list of tariffs.
#[derive(Debug, Clone, Serialize)]
pub struct Tariffs {
    /// The tariffs, ordered by name.
    pub tariffs: Vec<ListedTariff>,
    /// `true` if the billing contract is deployed.
    pub is_deployed: bool,
    /// The actor who has asked; `None` if the contract is not deployed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub viewer: Option<String>,
}

/// An entry in a list of tariffs.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum ListedTariff {
    /// A tariff with its statements.
    Read(Tariff),
    /// A tariff that [`Reader::tariff`] reads on request.
    Unread(UnreadTariff),
}

/// A tariff with its statements and messages.
#[derive(Debug, Clone, Serialize)]
pub struct Tariff {
    /// The tariff's name.
    #[serde(serialize_with = "json::text")]
    pub tariff: TariffName,
    /// The actor who bills.
    pub issuer: String,
    /// The actor who pays.
    pub customer: String,
    /// The currency of all amounts.
    pub currency: String,
    /// The newest agreed version.
    pub agreed: Option<u32>,
    /// The version that awaits the customer's answer.
    pub open: Option<usize>,
    /// That version's differences from the previous version, as text.
    pub changes: Vec<String>,
    /// When the tariff ends, if it does.
    pub until: Option<Time>,
    /// All statements, including cancelled ones.
    pub statements: Vec<ListedStatement>,
    /// The exclusions that both sides have agreed on.
    pub excluded: Vec<Exclusion>,
    /// The exclusions that one side has requested, each with the actor whose decision it awaits.
    pub requested: Vec<(Exclusion, String)>,
    /// All messages, oldest first.
    pub said: Vec<Message>,
}

/// A statement as its issuer has signed it. [`Reader::statement`] checks it.
#[derive(Debug, Clone, Serialize)]
pub struct ListedStatement {
    /// The statement's number, from 1.
    pub number: u32,
    /// The signed total.
    pub total: String,
    /// End of the billed period, exclusive.
    pub until: Time,
    /// When it was issued.
    pub issued: Time,
    /// The statement's state, such as accepted, disputed or cancelled.
    #[serde(serialize_with = "json::optional_text")]
    pub state: Option<State>,
    /// The later statement that corrects it.
    pub corrected_by: Option<u32>,
}

/// A message of the issuer or the customer about a tariff or a statement.
#[derive(Debug, Clone, Serialize)]
pub struct Message {
    /// The message's content.
    pub deed: TariffAction,
    /// The content in words.
    pub words: String,
    /// The actor who has signed it.
    pub by: String,
    /// The time of its block.
    pub time: Time,
    /// Its transaction.
    pub tx_id: Digest,
}

/// A tariff that is listed without being read.
#[derive(Debug, Clone, Serialize)]
pub struct UnreadTariff {
    /// The tariff's name.
    #[serde(serialize_with = "json::text")]
    pub tariff: TariffName,
    /// The actor who bills.
    pub issuer: String,
    /// The actor who pays; `None` with [`Unread::SelfBilled`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub customer: Option<String>,
    /// Why it was not read.
    pub unread: Unread,
}

/// Why a listed tariff was not read.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum Unread {
    /// The issuer bills itself. That needs nobody's consent, so it can create thousands of such tariffs.
    SelfBilled {},
    /// One side's messages are too large.
    TooLarge {
        /// That side's actor.
        actor: String,
        /// The size of its messages.
        bytes: u32,
    },
}

/// The tariffs that the viewer issues or pays.
#[derive(Default)]
pub(crate) struct OwnTariffs {
    /// The agreed tariffs, each with its newest agreed version.
    pub agreed: Vec<(Record, Terms)>,
    /// The tariffs without an agreed version. Any actor can propose a very large tariff, so we read only the
    /// billing contract's short summary of each.
    pub proposed: Vec<(TariffName, Exchange)>,
}

impl<S: Source> Reader<'_, S> {
    /// Lists every tariff with its statements. The list is empty if the billing contract is not deployed.
    pub async fn bills(&self) -> QueryResult<Tariffs, S> {
        if !self.has_billing() {
            return Ok(Tariffs {
                tariffs: Vec::new(),
                is_deployed: false,
                viewer: None,
            });
        }
        let mut tariffs = Vec::new();
        for (name, has_customer) in self.names().await? {
            tariffs.push(match self.unread(&name, has_customer).await? {
                Some(unread) => ListedTariff::Unread(unread),
                None => ListedTariff::Read(self.tariff(&name).await?),
            });
        }
        Ok(self.listed(tariffs))
    }

    /// Returns one tariff with its statements, regardless of the size of its messages.
    ///
    /// # Errors
    /// [`QueryError::Tariff`]: there is no such tariff.
    pub async fn tariff(&self, name: &TariffName) -> QueryResult<Tariff, S> {
        Ok(tariff(&self.fetcher(name).record().await?))
    }

    pub(crate) fn listed(&self, tariffs: Vec<ListedTariff>) -> Tariffs {
        Tariffs {
            tariffs,
            is_deployed: true,
            viewer: Some(self.viewer.to_owned()),
        }
    }

    pub(crate) async fn own_tariffs(&self) -> QueryResult<OwnTariffs, S> {
        let mut own = OwnTariffs::default();
        if !self.has_billing() {
            return Ok(own);
        }
        for name in self.names_of(self.viewer).await? {
            let fetcher = self.fetcher(&name);
            if let Some(summary) = fetcher
                .summary()
                .await?
                .filter(|summary| summary.agreed_version().is_none())
            {
                own.proposed.push((name, summary));
                continue;
            }
            let record = fetcher.record().await?;
            let newest = record.agreed(u32::MAX).map_err(QueryError::Unsupported)?.pop();
            own.agreed.extend(newest.map(|terms| (record, terms)));
        }
        Ok(own)
    }

    /// Returns the names of all tariffs, each with whether its customer differs from its issuer.
    async fn names(&self) -> QueryResult<BTreeMap<TariffName, bool>, S> {
        let mut names = BTreeMap::new();
        for actor in actors_of(self.verifier.anchor()) {
            for name in self.names_of(&actor).await? {
                let is_customer = name.issuer != actor;
                *names.entry(name).or_default() |= is_customer;
            }
        }
        Ok(names)
    }

    /// Returns the names of the tariffs that an actor issues or pays.
    pub(crate) async fn names_of(&self, actor: &str) -> QueryResult<BTreeSet<TariffName>, S> {
        let read = self
            .verifier
            .cached_log(CHAINCODE, &logs::tariffs(actor), None)
            .await?;
        Ok(read
            .entries
            .iter()
            .filter_map(|entry| std::str::from_utf8(&entry.value).ok()?.parse().ok())
            .collect())
    }

    /// Returns the entry of a tariff that the list of tariffs does not read; `None` if it does read it.
    async fn unread(&self, name: &TariffName, has_customer: bool) -> QueryResult<Option<UnreadTariff>, S> {
        let entry = |customer, unread| UnreadTariff {
            tariff: name.clone(),
            issuer: name.issuer.clone(),
            customer,
            unread,
        };
        if !has_customer {
            return Ok(Some(entry(None, Unread::SelfBilled {})));
        }
        let fetcher = self.fetcher(name);
        let Some(summary) = fetcher.summary().await? else {
            return Ok(None);
        };
        let most = summary
            .agreed_version()
            .map_or(LISTED_BYTES_UNAGREED, |_| LISTED_BYTES);
        for actor in [&name.issuer, &summary.customer] {
            let bytes = fetcher.message_bytes_of(actor).await?;
            if bytes > most {
                let unread = Unread::TooLarge {
                    actor: actor.clone(),
                    bytes,
                };
                return Ok(Some(entry(Some(summary.customer.clone()), unread)));
            }
        }
        Ok(None)
    }
}

fn tariff(record: &Record) -> Tariff {
    let exchange = &record.exchange;
    let statements = (1..).map_while(|number| {
        let (issued, message) = record.issued(number)?;
        Some(ListedStatement {
            number,
            total: issued.total.clone(),
            until: Time(issued.until_nano),
            issued: Time(message.time_nano),
            state: record.state_of(number),
            corrected_by: record.corrected_by(number),
        })
    });
    let requested = record.requested_exclusions();
    let changes = open_version(exchange).and_then(|_| record.newest_changes());
    Tariff {
        tariff: record.name.clone(),
        issuer: record.name.issuer.clone(),
        customer: exchange.customer.clone(),
        currency: exchange.currency.clone(),
        agreed: exchange.agreed_version(),
        open: open_version(exchange),
        changes: Vec::from_iter(changes.iter().flat_map(|(_, all)| all).map(ToString::to_string)),
        until: exchange.until_nano.map(Time),
        statements: statements.collect(),
        excluded: exchange.exclusions.in_force().cloned().collect(),
        requested: Vec::from_iter(requested.map(|(one, awaited)| (one.clone(), awaited.to_owned()))),
        said: record.said.iter().map(Message::from).collect(),
    }
}

/// Returns the number of the tariff version that awaits the customer's answer, if any.
pub(crate) fn open_version(exchange: &Exchange) -> Option<usize> {
    let newest = exchange.versions.last()?;
    (!newest.is_agreed && !newest.is_declined && !newest.is_retracted).then_some(exchange.versions.len())
}

impl From<&TariffMessage> for Message {
    fn from(message: &TariffMessage) -> Self {
        Self {
            deed: message.deed.clone(),
            words: message.in_words(),
            by: message.by.actor.clone(),
            time: Time(message.time_nano),
            tx_id: message.transaction,
        }
    }
}
