//! Reads the events of a tariff's containers, as the billed collectors and the witnesses have recorded them.

use super::Fetcher;
use crate::error::BillingError;
use crate::pricing::book::scopes;
use crate::pricing::evidence::{Recordings, private_since};
use crate::pricing::witnesses::{Witness, Witnesses};
use crate::statement::Rules;
use crate::tariff::label_days::LabelDays;
use crate::tariff::record::Record;
use crate::tariff::terms::Terms;
use billing_terms::{Exclusion, Unit};
use e2l_ledger::event::labels::OWNER;
use e2l_reader::{Source, actor_of};
use e2l_usage::{
    EVENTS_CONTRACT, Excluded, Filter, ForeignTimes, Gathered, Gatherer, Interval, Key, Question, Route,
    SharedHistories, label_days,
};
use std::collections::BTreeSet;

/// The part of the ledger that a computation reads: up to a height, and without excluded events. Times are
/// nanoseconds since the Unix epoch.
pub(super) struct LedgerView {
    /// The rules by which the containers are priced.
    pub rules: Rules,
    pub height: u64,
    pub excluded: BTreeSet<Exclusion>,
    /// Only containers that may have run at or after this time are read.
    pub since_nano: i64,
    /// Blocks after this time are ignored.
    pub closed_nano: i64,
    /// Containers that only blocks after this time list are not read.
    pub listed_nano: i64,
    /// Where the containers of projects are looked for; `None` for where the rules look.
    pub route: Option<Route>,
    /// For an account, when its owners are other customers'.
    pub foreign: Option<ForeignTimes>,
    /// The histories to read even if a file leaves their entries out of such an owner's log.
    pub required: SharedHistories,
}

impl LedgerView {
    /// Returns the view of the ledger at `height`, with the exclusions that were in force there.
    pub fn new(record: &Record, height: u64, since_nano: i64) -> Self {
        Self {
            rules: Rules::NEWEST,
            height,
            excluded: record.exclusions_at(height),
            since_nano,
            closed_nano: i64::MAX,
            listed_nano: i64::MAX,
            route: None,
            foreign: record.is_account().then(|| record.foreign_times_at(height)),
            required: SharedHistories::new(),
        }
    }
}

/// Converts the billing contract's exclusion to the type that [`Gatherer`] takes.
pub(super) fn excluded_events(exclusion: &Exclusion) -> Excluded {
    Excluded {
        recorded_by: exclusion.recorded_by.clone(),
        heights: exclusion.first..=exclusion.last,
    }
}

impl<'a, S: Source> Fetcher<'a, S> {
    /// Reads the customer's containers that may have run at or after `since_nano`, as of `record`'s height.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, or this release cannot compute one of the tariff's versions.
    pub async fn containers(
        &self,
        record: &Record,
        since_nano: i64,
    ) -> Result<Recordings, BillingError<S::Error>> {
        let view = LedgerView::new(record, record.height, since_nano);
        self.read(self.versions(record, u32::MAX)?, &view).await
    }

    /// Reads only the container with this full id, as of `record`'s height.
    ///
    /// # Errors
    /// As for [`containers`](Self::containers).
    pub async fn container(&self, record: &Record, id: &str) -> Result<Recordings, BillingError<S::Error>> {
        let (versions, view) = (
            self.versions(record, u32::MAX)?,
            LedgerView::new(record, record.height, 0),
        );
        let filter = Filter {
            key: Key::Container,
            value: id.to_owned(),
        };
        let actors = BTreeSet::from_iter(versions.iter().map(|terms| actor_of(&terms.tariff.recorded_by)));
        let selectors = actors.into_iter().map(|actor| (actor, &filter)).collect();
        let gathered = self.gather(selectors, 0, &view, false).await?;
        Ok(self.recordings(versions, gathered, &view))
    }

    /// Reads the containers that a proposed version selects, as of `height`. If the version begins after
    /// `now_nano`, these are the containers of the last days.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn containers_of_version(
        &self,
        terms: &Terms,
        height: u64,
        now_nano: i64,
    ) -> Result<Recordings, BillingError<S::Error>> {
        let view = LedgerView {
            rules: Rules::NEWEST,
            height,
            excluded: BTreeSet::new(),
            since_nano: terms.from.min(now_nano),
            closed_nano: i64::MAX,
            listed_nano: i64::MAX,
            route: Some(Route::Indexes),
            foreign: None,
            required: SharedHistories::new(),
        };
        self.read(vec![terms.clone()], &view).await
    }

    /// Reads all of the customer's containers twice: with and without the events that `exclusion` covers. All
    /// other exclusions in force apply to both results.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, or the customer has not agreed to the tariff.
    pub async fn with_and_without(
        &self,
        record: &Record,
        exclusion: &Exclusion,
    ) -> Result<[Recordings; 2], BillingError<S::Error>> {
        let versions = self.versions(record, u32::MAX)?;
        if versions.is_empty() {
            return Err(self.nobody_agreed(record));
        }
        let [mut with, mut without] = [(); 2].map(|()| LedgerView::new(record, record.height, 0));
        with.excluded.remove(exclusion);
        without.excluded.insert(exclusion.clone());
        Ok([
            self.read(versions.clone(), &with).await?,
            self.read(versions, &without).await?,
        ])
    }

    pub(super) fn gatherer(&self, view: &LedgerView) -> Gatherer<'a, S> {
        Gatherer::new(self.verifier, EVENTS_CONTRACT, None)
            .up_to(view.height)
            .closed_at(view.closed_nano)
            .listed_by(view.listed_nano)
            .sharing(view.foreign.clone().unwrap_or_default(), view.required.clone())
            .excluding(view.excluded.iter().map(excluded_events).collect())
    }

    /// Reads the containers and the readings that any of the `versions` selects, unless it was replaced before the time that is read.
    pub(super) async fn read(
        &self,
        versions: Vec<Terms>,
        view: &LedgerView,
    ) -> Result<Recordings, BillingError<S::Error>> {
        let each = versions
            .iter()
            .map(|terms| terms.reaches_back_to(view.since_nano));
        let opened = versions.first().filter(|first| first.subscription.is_some());
        let since = each
            .fold(view.since_nano, i64::min)
            .max(opened.map_or(i64::MIN, |first| first.from));
        let (mut selectors, mut owners) = (Vec::new(), BTreeSet::new());
        for (at, terms) in versions.iter().enumerate() {
            self.check_recorder(terms)?;
            if view.rules != Rules::V1 && versions.get(at + 1).is_some_and(|next| next.from <= since) {
                continue;
            }
            for filter in &terms.containers {
                let selector = (actor_of(&terms.tariff.recorded_by), filter);
                selectors.extend((!selectors.contains(&selector)).then_some(selector));
            }
            if terms.has_readings() {
                let actor = actor_of(&terms.tariff.recorded_by);
                owners.extend(terms.owners().into_iter().map(|owner| (actor, owner)));
            }
        }
        let mut lines = versions.iter().flat_map(|terms| &terms.lines);
        let counts_containers = lines.any(|line| line.rate.per == Unit::Container);
        let gathered = self.gather(selectors, since, view, counts_containers).await?;
        let (gatherer, mut readings) = (self.gatherer(view), Vec::new());
        for (actor, owner) in owners {
            let read = gatherer.readings(actor, &owner, since).await;
            readings.extend(read.map_err(BillingError::Source)?);
        }
        Ok(Recordings {
            readings,
            ..self.recordings(versions, gathered, view)
        })
    }

    /// Reads what the witnesses of each version that applies within `time` have recorded.
    pub(super) async fn read_witnesses(
        &self,
        versions: &[Terms],
        time: Interval,
        view: &LedgerView,
    ) -> Result<Witnesses, BillingError<S::Error>> {
        let mut witnesses = Vec::new();
        for scope in scopes(versions, time) {
            for witness in &scope.terms.tariff.witnesses {
                let selectors = Vec::from_iter(
                    scope
                        .terms
                        .containers
                        .iter()
                        .map(|filter| (witness.as_str(), filter)),
                );
                let gathered = self.gather(selectors, scope.time.from, view, false).await?;
                let collectors = self
                    .gatherer(view)
                    .watches_of(witness, private_since(&gathered, scope.time.from))
                    .await;
                witnesses.push(Witness {
                    version: scope.terms.tariff.version,
                    gathered,
                    collectors: collectors.map_err(BillingError::Source)?,
                });
            }
        }
        Ok(Witnesses {
            each: witnesses,
            covers_corrections: false,
        })
    }

    fn recordings(&self, versions: Vec<Terms>, gathered: Vec<Gathered>, view: &LedgerView) -> Recordings {
        Recordings {
            rules: view.rules,
            labels: LabelDays::of(&versions, self.verifier.anchor(), view.height),
            versions,
            gathered,
            readings: Vec::new(),
        }
    }

    /// Reads the containers that may have run at or after `since_nano`, once for each selector. Each selector
    /// pairs the actor or collector whose events are read with a filter on containers.
    async fn gather(
        &self,
        selectors: Vec<(&str, &Filter)>,
        since_nano: i64,
        view: &LedgerView,
        counts_containers: bool,
    ) -> Result<Vec<Gathered>, BillingError<S::Error>> {
        // A container with the owners' label is not in its project's log, but a tariff between actors bills it.
        let is_by_owner =
            view.foreign.is_some() || label_days(self.verifier.anchor(), OWNER, view.height).is_empty();
        let has_owners = view.rules != Rules::V1
            && is_by_owner
            && selectors.iter().all(|(_, filter)| filter.owner().is_some());
        let route = match has_owners {
            true => view.route.unwrap_or(Route::Owners { counts_containers }),
            false => Route::Indexes,
        };
        let (gatherer, memory, mut read) =
            (self.gatherer(view).by(route), self.verifier.memory(), Vec::new());
        for (recorded_by, filter) in selectors {
            let question = Question {
                period: Interval::new(since_nano, i64::MAX),
                of: Some(filter),
                recorded_by: Some(recorded_by),
                sum_by: None,
            };
            let gathered = gatherer.gather(question).await.map_err(BillingError::Source)?;
            memory
                .charge(gathered.size())
                .map_err(|error| BillingError::Source(error.into()))?;
            read.push(gathered);
        }
        Ok(read)
    }
}
