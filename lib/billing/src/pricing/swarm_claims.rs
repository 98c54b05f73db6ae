//! Finds the billed containers that claim to be tasks of a Swarm service.
//!
//! Tariffs select a service by a label, so any container could claim to belong to the service by setting that
//! label.

use super::lines::run_parts::parts;
use super::statement::Pricing;
use e2l_usage::{Container, Gathered, Key};
use std::collections::{BTreeMap, BTreeSet};

/// Containers by their recording actor and the Swarm service that they claim.
pub type SwarmClaims<'a> = BTreeMap<(&'a str, &'a str), Vec<&'a Container>>;

impl<'a> Pricing<'a> {
    /// Returns the containers that the statement bills as tasks of a Swarm service which it selects.
    pub fn swarm_claims(&self) -> SwarmClaims<'a> {
        let selectors = self.scopes.iter().flat_map(|scope| &scope.terms.containers);
        let services = selectors.filter(|filter| filter.key == Key::Service);
        let services = BTreeSet::from_iter(services.map(|filter| filter.value.as_str()));
        let mut claims = SwarmClaims::new();
        if services.is_empty() {
            return claims;
        }
        let parts = parts(&self.scopes, &self.book);
        let billed = BTreeSet::from_iter(parts.iter().flatten().map(|part| &part.container));
        for (container, _) in self
            .evidence
            .recordings
            .gathered
            .iter()
            .flat_map(Gathered::recordings)
        {
            let placement = container.placement();
            if let Some(service) = placement.swarm_service
                && services.iter().any(|name| placement.is_service(name))
                && billed.contains(&container.id)
            {
                claims
                    .entry((&container.recorder.actor, service))
                    .or_default()
                    .push(container);
            }
        }
        claims
    }
}
