//! Finds billed containers that may belong to somebody else. Tariffs select by labels and names, which any container can set.

use super::Biller;
use crate::error::BillingError;
use crate::lines::{Book, parts, scopes};
use crate::record::Record;
use crate::statement::{Statement, metering_of};
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Index, Recording};
use e2l_ledger::swarm::SERVICE_ID;
use e2l_reader::{
    Container, Filter, Gathered, Interval, Key, ReadLimit, SHORT_ID, Share, Source, SwarmLog, Watch,
};
use std::collections::{BTreeMap, BTreeSet};

/// Why a billed container is suspect.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Suspicion {
    /// No Swarm manager has named it as a task of this service.
    NoTaskOf(String),
    /// The tariff selects an id, and this container only has that id as its name.
    NamedLikeId,
    /// Its limits exceed the CPUs or the memory of its host, so its amount needs no real usage.
    LargerThanHost,
}

impl<S: Source> Biller<'_, S> {
    /// The suspect containers of a statement's lines, by id. A service's tasks are checked only if a manager's collector has reported on it.
    ///
    /// # Errors
    /// As for [`record`](Self::record).
    pub async fn suspects(
        &self,
        record: &Record,
        statement: &Statement,
    ) -> Result<BTreeMap<String, Suspicion>, BillingError<S::Error>> {
        let versions = self.versions(record, statement.number)?;
        let scopes = scopes(&versions, statement.time().unwrap_or(Interval::new(0, 0)));
        let selectors = Vec::from_iter(scopes.iter().flat_map(|scope| &scope.terms.containers));
        let rules = statement.rules;
        let read = self
            .read(&versions, statement.height, rules, metering_of(rules))
            .await?;
        let parts = parts(&scopes, &Book::of(&versions, &read));
        let billed = BTreeSet::from_iter(parts.iter().flatten().map(|part| &part.container));
        let mut claimants: BTreeMap<_, Vec<&Container>> = BTreeMap::new();
        let mut suspects = BTreeMap::new();
        let recordings = read.iter().flat_map(Gathered::recordings);
        for (container, watch) in recordings.filter(|(container, _)| billed.contains(&container.id)) {
            if selectors.iter().any(|filter| is_named_like_id(container, filter)) {
                suspects.insert(container.id.clone(), Suspicion::NamedLikeId);
            } else if is_larger_than_host(container, watch) {
                suspects.insert(container.id.clone(), Suspicion::LargerThanHost);
            } else if let Some(service) = Key::Service.value(container, watch)
                && selectors
                    .iter()
                    .any(|filter| filter.key == Key::Service && filter.value == service)
            {
                claimants
                    .entry((container.recorder.actor.as_str(), service))
                    .or_default()
                    .push(container);
            }
        }
        for ((actor, service), containers) in claimants {
            let tasks = self
                .tasks_of((actor, service), &containers)
                .await
                .map_err(BillingError::Source)?;
            let Some(tasks) = tasks else { continue };
            let others = containers
                .iter()
                .filter(|container| !tasks.contains(&container.id));
            suspects.extend(
                others.map(|container| (container.id.clone(), Suspicion::NoTaskOf(service.to_owned()))),
            );
        }
        Ok(suspects)
    }

    /// The containers that an actor's managers have named as tasks: of the services with this name, or else of those that the `claimants` name by id.
    /// A service that is older than its collectors is found only by id. The name of such a service is not checked (409 in THREAT_MODEL.md).
    /// Returns `None` if no manager has reported on any of these services.
    async fn tasks_of(
        &self,
        (actor, name): (&str, &str),
        claimants: &[&Container],
    ) -> Result<Option<BTreeSet<String>>, S::Error> {
        let listed = self
            .verifier
            .log(self.events, &Index::Name(name).log(actor))
            .await?;
        let by_name = listed
            .entries
            .iter()
            .filter_map(|entry| std::str::from_utf8(&entry.value).ok());
        let is_listed = by_name
            .clone()
            .any(|id| matches!(Subject::of(id), Some(Subject::Service(_))));
        let claimed = claimants
            .iter()
            .filter(|_| !is_listed)
            .filter_map(|container| container.attribute(SERVICE_ID));
        // The list also has containers of that name, and a label can hold any text.
        let ids = BTreeSet::from_iter(by_name.chain(claimed)).into_iter();
        let services = ids
            .filter_map(Subject::of)
            .filter(|subject| matches!(subject, Subject::Service(_)));
        let logs = Vec::from_iter(services.map(|service| Recording::by(actor, "", service).log()));
        // A made-up id must not cost a request of its own.
        let short = self.verifier.short_logs(self.events, &logs).await?;
        let mut containers: Option<BTreeSet<String>> = None;
        for (log, short) in logs.iter().zip(short) {
            let read = match short.and_then(SwarmLog::of) {
                Some(read) => read,
                None => {
                    self.verifier
                        .swarm_log(self.events, log, &ReadLimit::NONE, None)
                        .await?
                }
            };
            let tasks = read.tasks(actor);
            if tasks.has_statements() {
                containers
                    .get_or_insert_default()
                    .extend(tasks.containers().cloned());
            }
        }
        Ok(containers)
    }
}

fn is_named_like_id(container: &Container, Filter { key, value }: &Filter) -> bool {
    let is_id = value.len() >= SHORT_ID && value.bytes().all(|byte| byte.is_ascii_hexdigit());
    // An id of containerd starts with its namespace.
    *key == Key::Container && is_id && container.is_called(value) && !container.id.contains(value)
}

fn is_larger_than_host(container: &Container, watch: &Watch) -> bool {
    // 0 means that the host's size is unknown.
    let exceeds = |limit: u64, size: u64| size > 0 && limit > size;
    container.life(watch).resources.iter().any(|(since, limits)| {
        let host = Share::of(None, watch.host_at(*since));
        limits.is_some_and(|own| exceeds(own.nano_cpus, host.nano_cpus) || exceeds(own.memory, host.memory))
    })
}
