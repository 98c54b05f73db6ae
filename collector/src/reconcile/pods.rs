//! Divides a pod's limits and requests among its running containers, so that they count once.
//!
//! If the containers' own limits add up to more than the pod's, each gets a part of the pod's, in proportion to what it
//! could use alone. What the pod requests beyond its containers' own requests is divided equally.

use super::{Inventory, Known, PodLimits, inferred};
use e2l_ledger::Action;
use e2l_ledger::attributes::POD_SHARE;
use e2l_ledger::event::{Event, EventKind, Facts, Observation, Resources};
use e2l_usage::{Meter, Share};
use std::collections::{BTreeMap, HashMap};

#[derive(Debug, Default)]
struct Member {
    name: String,
    own: Resources,
    is_running: bool,
    /// The time from which its last recorded limits apply, in nanoseconds since the Unix epoch.
    since_nano: i64,
}

#[derive(Debug, Default)]
struct Pod {
    resources: Resources,
    members: BTreeMap<String, Member>,
}

/// The pods of the recorded containers. It is not stored: the first snapshot restores it.
#[derive(Debug, Default)]
pub struct Pods {
    by_id: HashMap<String, Pod>,
    /// The id of each container's pod.
    of_container: HashMap<String, String>,
    /// Whether all containers have been inspected once, so that every member is known.
    is_complete: bool,
}

impl Pods {
    /// Learns the pods of a snapshot, and replaces each container's limits by its share. A share that differs from the
    /// record is then inferred like any other change of limits.
    ///
    /// Until every member is known, recorded ones are taken out of the snapshot. Returns their ids, for another inspection.
    pub fn divide_snapshot(&mut self, known: &Known, inventory: &mut Inventory) -> Vec<String> {
        for (id, seen) in inventory
            .containers
            .iter()
            .filter(|(id, _)| !known.changed_since(id, inventory.asked_at))
        {
            match seen {
                Some(seen) => {
                    if let Some((pod, own)) = seen.pod.as_ref().zip(seen.resources.as_ref()) {
                        let member = self.join(id, pod, own);
                        (member.name, member.is_running) = (seen.name.clone(), seen.phase.is_alive());
                    }
                }
                None => self.leave(id),
            }
        }
        self.is_complete |= inventory.listed.is_some();
        let is_early = |(id, _): &mut (String, _)| {
            let has_limits = self
                .pod_of(id)
                .is_some_and(|pod| pod.resources != Resources::default());
            !self.is_complete && has_limits && known.limits().get(id).is_some()
        };
        let early = Vec::from_iter(inventory.containers.extract_if(.., is_early).map(|(id, _)| id));
        for (id, seen) in &mut inventory.containers {
            if let Some((seen, share)) = seen.as_mut().zip(self.pod_of(id).and_then(|pod| pod.share(id))) {
                // The share of a container that does not run changes nothing.
                let recorded = known.limits().get(id).filter(|_| !seen.phase.is_alive());
                seen.resources = Some(recorded.cloned().unwrap_or(share));
            }
        }
        early
    }

    /// Adds the members that were recorded as running before this collector started. Until they are inspected, their
    /// shares stand for their own limits.
    fn recall(&mut self, known: &Known, pod: &PodLimits) {
        for (id, name) in &pod.members {
            let is_running = known.container(id).is_some_and(|entry| entry.phase.is_alive());
            if let Some(share) = known
                .limits()
                .get(id)
                .filter(|_| is_running && !self.of_container.contains_key(id))
            {
                let member = self.join(id, pod, share);
                (member.name, member.is_running) = (name.clone(), true);
            }
        }
    }

    /// Replaces the limits in an observed event by the container's share. Returns an `update` for each other container
    /// whose share changes with the event.
    pub fn divide(&mut self, known: &Known, event: &mut Event, pod: Option<&PodLimits>) -> Vec<Event> {
        if event.observation != Observation::Observed || event.kind != EventKind::Container {
            return Vec::new();
        }
        let (id, action) = (&event.actor_id, Action::of(&event.action));
        if let Some(pod) = pod.filter(|_| !self.is_complete) {
            self.recall(known, pod);
        }
        if let Some((pod, own)) = pod.zip(event.facts.as_ref().and_then(|facts| facts.resources.as_ref())) {
            self.join(id, pod, own).name = event.attributes.get("name").cloned().unwrap_or_default();
        }
        let Some(pod) = self.of_container.get(id).and_then(|pod| self.by_id.get_mut(pod)) else {
            return Vec::new();
        };
        let facts = event.facts.as_ref();
        let time_nano = facts
            .and_then(|facts| facts.finished_nano.or(facts.started_nano))
            .unwrap_or(event.time_nano);
        match (action, pod.members.get_mut(id)) {
            (Action::Start | Action::Die | Action::Destroy | Action::Update, Some(member)) => {
                member.is_running = action == Action::Start || action == Action::Update && member.is_running;
                member.since_nano = time_nano;
            }
            (Action::Create, _) => {}
            _ => return Vec::new(),
        }
        if let Some(resources) = event.facts.as_mut().and_then(|facts| facts.resources.as_mut())
            && let Some(share) = pod.share(id).filter(|share| share != resources)
        {
            *resources = share;
            event
                .attributes
                .insert(POD_SHARE.to_owned(), pod.sharing(id).count().to_string());
        }
        let updates = pod.updates(known, id, (time_nano, event.received_nano));
        if action == Action::Destroy {
            self.leave(id);
        }
        updates
    }

    fn pod_of(&self, id: &str) -> Option<&Pod> {
        self.by_id.get(self.of_container.get(id)?)
    }

    fn join(&mut self, id: &str, limits: &PodLimits, own: &Resources) -> &mut Member {
        self.of_container.insert(id.to_owned(), limits.id.clone());
        let pod = self.by_id.entry(limits.id.clone()).or_default();
        pod.resources.clone_from(&limits.resources);
        let member = pod.members.entry(id.to_owned()).or_default();
        member.own.clone_from(own);
        member
    }

    fn leave(&mut self, id: &str) {
        let Some(pod_id) = self.of_container.remove(id) else {
            return;
        };
        if let Some(pod) = self.by_id.get_mut(&pod_id) {
            pod.members.remove(id);
            if pod.members.is_empty() {
                self.by_id.remove(&pod_id);
            }
        }
    }
}

impl Pod {
    /// Returns the running members, and the member `id` in any case.
    fn sharing<'a>(&'a self, id: &'a str) -> impl Iterator<Item = &'a Member> {
        let sharing = self
            .members
            .iter()
            .filter(move |(other, member)| member.is_running || *other == id);
        sharing.map(|(_, member)| member)
    }

    /// Returns what the member `id` counts as while it runs.
    fn share(&self, id: &str) -> Option<Resources> {
        let own = &self.members.get(id)?.own;
        let amount = |resources: &Resources, meter| Share::of(resources).amount(meter).map(u128::from);
        let limit = |meter| {
            let whole = amount(&self.resources, meter)?;
            let alone = |resources| amount(resources, meter).map_or(whole, |own| own.min(whole));
            let all: u128 = self.sharing(id).map(|member| alone(&member.own)).sum();
            let share = (alone(own) * whole / all.max(whole)).max(1);
            i64::try_from(share)
                .ok()
                .filter(|_| amount(own, meter) != Some(share))
        };
        let request = |meter| {
            let all: u128 = self
                .sharing(id)
                .filter_map(|member| amount(&member.own, meter))
                .sum();
            let rest = amount(&self.resources, meter)?
                .checked_sub(all)
                .filter(|rest| *rest > 0)?;
            i64::try_from(amount(own, meter)? + rest / self.sharing(id).count() as u128).ok()
        };
        Some(Resources {
            nano_cpus: limit(Meter::Cpu).or(own.nano_cpus),
            memory: limit(Meter::Memory).or(own.memory),
            requested_nano_cpus: request(Meter::RequestedCpu).or(own.requested_nano_cpus),
            requested_memory: request(Meter::RequestedMemory).or(own.requested_memory),
            ..own.clone()
        })
    }

    /// Returns an `update` for each running member but `changed` whose share differs from the record.
    fn updates(&mut self, known: &Known, changed: &str, (time_nano, now_nano): (i64, i64)) -> Vec<Event> {
        if self.resources == Resources::default() {
            return Vec::new();
        }
        let running = self
            .members
            .iter()
            .filter(|(id, member)| member.is_running && *id != changed);
        let updates = running.filter_map(|(id, member)| {
            let share = self
                .share(id)
                .filter(|share| known.limits().get(id).is_some_and(|recorded| recorded != share))?;
            // Containers that start together can be reported in any order.
            let what = ("update", time_nano.max(member.since_nano));
            let attributes = [
                ("name", member.name.clone()),
                (POD_SHARE, self.sharing(id).count().to_string()),
            ];
            Some(Event {
                attributes: attributes.map(|(name, value)| (name.to_owned(), value)).into(),
                facts: Some(Facts {
                    resources: Some(share),
                    ..Facts::default()
                }),
                ..inferred::inferred(EventKind::Container, id, what, now_nano)
            })
        });
        let updates = Vec::from_iter(updates);
        for update in &updates {
            self.members
                .entry(update.actor_id.clone())
                .and_modify(|member| member.since_nano = update.time_nano);
        }
        updates
    }
}
