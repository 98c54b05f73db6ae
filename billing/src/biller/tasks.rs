//! Compares billed containers with the tasks that Swarm managers have recorded. Tariffs select a service by a label, which any container can set.

use super::Biller;
use crate::error::BillingError;
use crate::lines::{Book, parts, scopes};
use crate::record::Record;
use crate::statement::{Statement, metering_of};
use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::{Index, Recording};
use e2l_reader::{Gathered, Interval, Key, ReadLimit, Source, actor_of};
use std::collections::{BTreeMap, BTreeSet};

impl<S: Source> Biller<'_, S> {
    /// Finds the containers that a statement's lines bill as tasks of a service, and that no manager has named as its tasks.
    /// Returns their ids, each with the service's name. A service is checked only if a manager's collector has reported on it.
    ///
    /// # Errors
    /// As for [`record`](Self::record).
    pub async fn unconfirmed_tasks(
        &self,
        record: &Record,
        statement: &Statement,
    ) -> Result<BTreeMap<String, String>, BillingError<S::Error>> {
        let versions = self.versions(record, statement.number)?;
        let scopes = scopes(&versions, statement.time().unwrap_or(Interval::new(0, 0)));
        let mut tasks = BTreeMap::new();
        for terms in scopes.iter().map(|scope| scope.terms) {
            for filter in terms
                .containers
                .iter()
                .filter(|filter| filter.key == Key::Service)
            {
                let service = (actor_of(&terms.tariff.recorded_by), filter.value.as_str());
                let named = self.tasks_of(service).await.map_err(BillingError::Source)?;
                tasks.extend(named.map(|named| (service, named)));
            }
        }
        if tasks.is_empty() {
            return Ok(BTreeMap::new());
        }
        let rules = statement.rules;
        let read = self
            .read(&versions, statement.height, rules, metering_of(rules))
            .await?;
        let parts = parts(&scopes, &Book::of(&versions, &read));
        let billed = BTreeSet::from_iter(parts.iter().flatten().map(|part| &part.container));
        let recordings = read.iter().flat_map(Gathered::recordings);
        let unconfirmed = recordings.filter_map(|(container, watch)| {
            let (id, service) = (&container.id, Key::Service.value(container, watch)?);
            let named = tasks.get(&(container.recorder.actor.as_str(), service))?;
            (billed.contains(id) && !named.contains(id)).then(|| (id.clone(), service.to_owned()))
        });
        Ok(unconfirmed.collect())
    }

    /// The containers of all services of this name, as an actor's managers have named them. `None` if no manager has reported on such a service.
    async fn tasks_of(&self, (actor, name): (&str, &str)) -> Result<Option<BTreeSet<String>>, S::Error> {
        let listed = self
            .verifier
            .log(self.events, &Index::Name(name).log(actor))
            .await?;
        let ids = listed
            .entries
            .iter()
            .filter_map(|entry| std::str::from_utf8(&entry.value).ok());
        let mut containers: Option<BTreeSet<String>> = None;
        for id in BTreeSet::from_iter(ids) {
            // The list also has containers of that name.
            let Some(service @ Subject::Service(_)) = Subject::of(id) else {
                continue;
            };
            let log = Recording::by(actor, "", service).log();
            let tasks = self
                .verifier
                .swarm_log(self.events, &log, &ReadLimit::NONE, None)
                .await?
                .tasks(actor);
            if tasks.has_statements() {
                containers
                    .get_or_insert_default()
                    .extend(tasks.containers().cloned());
            }
        }
        Ok(containers)
    }
}
