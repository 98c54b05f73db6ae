//! Reads the tasks that Swarm managers have recorded.

use super::Fetcher;
use super::containers::excluded_events;
use crate::pricing::swarm_claims::SwarmClaims;
use crate::tariff::record::Record;
use e2l_ledger::event::Subject;
use e2l_ledger::event::labels::SWARM_SERVICE_ID;
use e2l_ledger::event::logs::{Index, Recording};
use e2l_reader::Source;
use e2l_usage::{Container, EVENTS_CONTRACT, Excluded};
use std::collections::{BTreeMap, BTreeSet};

impl<S: Source> Fetcher<'_, S> {
    /// Finds the containers that claim to be tasks of a Swarm service, but that no manager has listed as
    /// such. Returns their ids, each with the service's name.
    ///
    /// A service is checked only if a manager's collector has reported on it.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn unconfirmed_tasks(
        &self,
        record: &Record,
        claims: SwarmClaims<'_>,
    ) -> Result<BTreeMap<String, String>, S::Error> {
        // The managers' task lists are read as of now, so the current exclusions apply.
        let excluded = Vec::from_iter(record.exchange.exclusions.in_force().map(excluded_events));
        let mut unconfirmed = BTreeMap::new();
        for ((actor, service), containers) in claims {
            let tasks = self.tasks_of((actor, service), &containers, &excluded).await?;
            let Some(tasks) = tasks else { continue };
            let others = containers
                .iter()
                .filter(|container| !tasks.contains(&container.id));
            unconfirmed.extend(others.map(|container| (container.id.clone(), service.to_owned())));
        }
        Ok(unconfirmed)
    }

    /// Returns the containers that an actor's Swarm managers have listed as tasks of the services called
    /// `name`. `None` if no manager has reported on any of these services.
    ///
    /// If a service was created before the collectors began recording, the name index lacks it. In that case
    /// we take the service ids from the labels of `claimants`, the containers that claim the service, and do
    /// not check the name.
    async fn tasks_of(
        &self,
        (actor, name): (&str, &str),
        claimants: &[&Container],
        excluded: &[Excluded],
    ) -> Result<Option<BTreeSet<String>>, S::Error> {
        let listed = self
            .verifier
            .log(EVENTS_CONTRACT, &Index::Name(name).log(actor))
            .await?;
        let by_name = listed
            .entries
            .iter()
            .filter(|entry| !excluded.iter().any(|one| one.covers(&entry.provenance)))
            .filter_map(|entry| std::str::from_utf8(&entry.value).ok());
        let is_listed = by_name
            .clone()
            .any(|id| matches!(Subject::of(id), Some(Subject::Service(_))));
        let claimed = claimants
            .iter()
            .filter(|_| !is_listed)
            .filter_map(|container| container.attribute(SWARM_SERVICE_ID));
        // Keep only service ids: the name index also has containers, and a label can hold any text.
        let ids = BTreeSet::from_iter(by_name.chain(claimed)).into_iter();
        let services = ids
            .filter_map(Subject::of)
            .filter(|subject| matches!(subject, Subject::Service(_)));
        let logs = Vec::from_iter(services.map(|service| Recording::by(actor, "", service).log()));
        let mut containers: Option<BTreeSet<String>> = None;
        for read in e2l_usage::SwarmLog::read_all(self.verifier, EVENTS_CONTRACT, &logs, excluded).await? {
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
