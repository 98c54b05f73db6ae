//! The stage that gives the containers of Podman's pods their pod's labels and limits. It leaves out each pod's infra
//! container, which only holds the namespaces.

use super::api::endpoint::Endpoint;
use super::api::libpod::Pod;
use crate::events::inheritance::add_pod_labels;
use crate::events::labels::Labels;
use crate::reconcile::PodLimits;
use crate::source::common::health::{EngineHealth, RequestKind};
use crate::source::common::outflow::Stage;
use crate::source::interface::{LeftOut, SourceItem};
use e2l_ledger::attributes::MISSING;
use e2l_ledger::event::EventKind;
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::{Instant, timeout};

/// Longest wait for a pod's inspection. All events wait meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);
/// How long a pod is not inspected again after a failure.
const PAUSE: Duration = Duration::from_secs(30);
/// Most cached pods. A full cache is cleared.
const MOST: usize = 4096;

/// The stage, with a cache of the pods, whose labels and limits never change.
pub struct PodmanPods {
    engine: Endpoint,
    health: EngineHealth,
    /// Each pod by its id, or else the time of the next try.
    known: HashMap<String, Result<Pod, Instant>>,
    /// The id of each known pod, by that of its infra container.
    pod_of_infra: HashMap<String, String>,
}

impl PodmanPods {
    /// Creates the stage with an empty cache.
    pub fn new(engine: Endpoint, health: EngineHealth) -> Self {
        Self {
            engine,
            health,
            known: HashMap::new(),
            pod_of_infra: HashMap::new(),
        }
    }

    async fn pod(&mut self, id: &str) -> Option<&Pod> {
        if self
            .known
            .get(id)
            .is_none_or(|known| known.as_ref().is_err_and(|retry| *retry <= Instant::now()))
        {
            let answer = timeout(TIMEOUT, Pod::inspect(&self.engine, id)).await;
            let answer = answer
                .map_err(|late| late.to_string())
                .and_then(|pod| pod.map_err(|error| error.to_string()));
            match &answer {
                Ok(_) => self.health.mark_working(RequestKind::Pods),
                Err(why) => self
                    .health
                    .mark_failing(RequestKind::Pods, format!("cannot inspect the pod {id}: {why}")),
            }
            if self.known.len() >= MOST {
                self.known.clear();
                self.pod_of_infra.clear();
            }
            self.pod_of_infra
                .extend(answer.iter().map(|pod| (pod.infra.clone(), id.to_owned())));
            self.known
                .insert(id.to_owned(), answer.map_err(|_| Instant::now() + PAUSE));
        }
        self.known.get(id)?.as_ref().ok()
    }

    /// Adds the pod's labels to a container's. Returns the pod's limits, and whether the container is its infra container.
    async fn join(
        &mut self,
        pod_id: String,
        container: &str,
        labels: &mut Labels,
    ) -> (Option<PodLimits>, bool) {
        let Some(pod) = self.pod(&pod_id).await else {
            labels.insert(MISSING.to_owned(), "the pod's limits and labels".to_owned());
            return (None, false);
        };
        pod.labels
            .iter()
            .for_each(|of_pod| add_pod_labels(labels, of_pod));
        (
            Some(PodLimits {
                id: pod_id,
                resources: pod.resources(),
                members: pod
                    .containers
                    .iter()
                    .flatten()
                    .map(|one| (one.id.clone(), one.name.clone()))
                    .collect(),
            }),
            pod.infra == container,
        )
    }
}

impl Stage for PodmanPods {
    async fn apply(&mut self, given: &mut SourceItem) {
        match given {
            SourceItem::Event(sourced) if sourced.event.kind == EventKind::Container => {
                let (event, inspected) = (&mut sourced.event, sourced.pod.take());
                // With Docker, `podId` can only be a label. It counts for the pods that an inspection has named.
                let named = event
                    .attributes
                    .get("podId")
                    .filter(|id| self.known.contains_key(*id));
                // An infra container's `die` can follow its removal, and then names no pod.
                let of_infra = || self.pod_of_infra.get(&event.actor_id).cloned();
                let Some(id) = inspected.map(|pod| pod.id).or(named.cloned()).or_else(of_infra) else {
                    return;
                };
                match self.join(id, &event.actor_id, &mut event.attributes).await {
                    (_, true) => *given = SourceItem::LeftOut(LeftOut::of(sourced.print)),
                    (pod, false) => {
                        // A container's own limits would count in place of its share.
                        event
                            .facts
                            .iter_mut()
                            .filter(|_| pod.is_none())
                            .for_each(|facts| facts.resources = None);
                        sourced.pod = pod.map(Box::new);
                    }
                }
            }
            SourceItem::Inventory(state) => {
                for (id, found) in &mut state.inventory.containers {
                    let Some((pod, seen)) = found.as_mut().and_then(|seen| Some((seen.pod.take()?, seen)))
                    else {
                        continue;
                    };
                    match self.join(pod.id, id, &mut seen.labels).await {
                        (_, true) => *found = None,
                        (pod, false) => {
                            seen.resources.take_if(|_| pod.is_none());
                            seen.pod = pod;
                        }
                    }
                }
            }
            _ => {}
        }
    }
}
