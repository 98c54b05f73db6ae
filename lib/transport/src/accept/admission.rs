//! Limits on established connections: in total, for each member, and for each [`Group`] (one actor's peers,
//! collectors or readers).

use crate::accept::limits::IncomingLimits;
use crate::grpc::quota::{CallerQuotas, Group, Kind, Quota};
use e2l_ledger::Member;
use std::collections::HashMap;
use std::hash::Hash;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// One in this many connection slots is reserved. The reserved slots are divided equally among all
/// [`Group`]s.
const KEPT: usize = 4;

/// The connection count and quota of one member or [`Group`]. The entry outlives the last connection while
/// any call still uses the quota.
#[derive(Debug)]
struct Usage {
    connections: usize,
    quota: Weak<Quota>,
}

#[derive(Debug, Default)]
struct Counts {
    all: usize,
    members: HashMap<Option<Member>, Usage>,
    groups: HashMap<Group, Usage>,
}

/// Counts and limits established connections.
///
/// A member that opens too many connections locks out only itself. An actor that issues itself many
/// certificates cannot take the slots reserved for the other actors' peers, collectors and readers.
#[derive(Debug, Clone)]
pub(crate) struct Admission {
    limits: IncomingLimits,
    counts: Arc<Mutex<Counts>>,
}

/// The slot of one admitted connection. Dropping it frees the slot.
#[derive(Debug)]
pub(crate) struct Admitted {
    admission: Admission,
    member: Option<Member>,
    group: Group,
    share: CallerQuotas,
}

impl Admitted {
    /// Returns the quotas for calls on this connection.
    pub(crate) fn share(&self) -> CallerQuotas {
        self.share.clone()
    }
}

impl Admission {
    pub(crate) fn new(limits: IncomingLimits) -> Self {
        Self {
            limits,
            counts: Arc::default(),
        }
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the number of established connections.
    pub(crate) fn count(&self) -> usize {
        self.counts().all
    }

    /// Admits a connection, or returns why there is no slot for it. `actors` are the network's actors, each
    /// of which has reserved slots.
    pub(crate) fn admit<'a>(
        &self,
        member: Option<Member>,
        actors: impl Iterator<Item = &'a str>,
    ) -> Result<Admitted, String> {
        let group = Group::of(member.as_ref());
        let mut counts = self.counts();
        let own = connections(&counts.members, &member);
        if own >= self.limits.connections_per_member {
            return Err(format!(
                "it has {own} connections already, the limit for one member"
            ));
        }
        self.find_place(&counts, &group, actors)?;
        let share = CallerQuotas::new(
            count_one(&mut counts.members, &member, Quota::of_member),
            count_one(&mut counts.groups, &group, || Quota::of_group(group.kind)),
        );
        counts.all += 1;
        Ok(Admitted {
            admission: self.clone(),
            member,
            group,
            share,
        })
    }

    /// Checks that a connection slot is free for `group`. A quarter of all slots is reserved, in equal shares
    /// for every [`Group`]. Beyond its share, a group can take only unreserved slots.
    fn find_place<'a>(
        &self,
        counts: &Counts,
        group: &Group,
        actors: impl Iterator<Item = &'a str>,
    ) -> Result<(), String> {
        let groups: Vec<Group> = actors
            .flat_map(|actor| {
                Kind::ALL.map(|kind| Group {
                    actor: actor.to_owned(),
                    kind,
                })
            })
            .collect();
        let kept = self.limits.connections / (KEPT * groups.len().max(1));
        let own = connections(&counts.groups, group);
        if groups.contains(group) && own < kept {
            return Ok(());
        }
        let others = groups.iter().filter(|other| *other != group);
        let free = others.map(|other| kept.saturating_sub(connections(&counts.groups, other)));
        let kept_free: usize = free.sum();
        if counts.all + kept_free < self.limits.connections {
            return Ok(());
        }
        Err(format!(
            "there are {} connections already, {own} from the caller's actor in this role, and the other {kept_free} are reserved for \
             others: see `connections.total`",
            counts.all
        ))
    }
}

fn connections<K: Hash + Eq>(usage: &HashMap<K, Usage>, who: &K) -> usize {
    usage.get(who).map_or(0, |usage| usage.connections)
}

/// Counts a new connection of `who`, and returns the quota for its calls. If calls from an earlier connection
/// are still running, the new connection shares their quota.
fn count_one<K: Hash + Eq + Clone>(
    usage: &mut HashMap<K, Usage>,
    who: &K,
    quota: impl FnOnce() -> Arc<Quota>,
) -> Arc<Quota> {
    usage.retain(|_, usage| usage.connections > 0 || usage.quota.strong_count() > 0);
    let known = usage.get(who).and_then(|usage| usage.quota.upgrade());
    let quota = known.unwrap_or_else(quota);
    let usage = usage.entry(who.clone()).or_insert(Usage {
        connections: 0,
        quota: Weak::new(),
    });
    usage.connections += 1;
    usage.quota = Arc::downgrade(&quota);
    quota
}

fn forget_one<K: Hash + Eq>(usage: &mut HashMap<K, Usage>, who: &K) {
    if let Some(usage) = usage.get_mut(who) {
        usage.connections = usage.connections.saturating_sub(1);
    }
}

impl Drop for Admitted {
    fn drop(&mut self) {
        let mut counts = self.admission.counts();
        counts.all -= 1;
        forget_one(&mut counts.members, &self.member);
        forget_one(&mut counts.groups, &self.group);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Role;

    const ACTORS: [&str; 3] = ["provider", "developer", "user"];

    fn admission(connections: usize) -> Admission {
        Admission::new(IncomingLimits {
            connections,
            connections_per_member: 4,
            ..IncomingLimits::default()
        })
    }

    /// As many connections as an actor gets with ever new members of a role.
    fn flood(admission: &Admission, actor: &str, role: Role) -> Vec<Admitted> {
        let members = (0..).map(|number| Member {
            actor: actor.to_owned(),
            role,
            name: format!("m{number}"),
        });
        members
            .map_while(|member| admission.admit(Some(member), ACTORS.into_iter()).ok())
            .collect()
    }

    #[test]
    fn an_actor_that_issues_itself_members_without_end_shuts_out_nobody() {
        let admission = admission(360);
        let roles = [
            Role::Client,
            Role::Admin,
            Role::Auditor,
            Role::Collector,
            Role::Peer,
        ];
        let greedy: Vec<Admitted> = ["provider", "developer"]
            .into_iter()
            .flat_map(|actor| roles.map(|role| flood(&admission, actor, role)))
            .flatten()
            .collect();
        // What is kept for nobody, and for six of nine groups.
        assert_eq!(greedy.len(), 270 + 60);
        for role in [Role::Peer, Role::Collector, Role::Client] {
            assert_eq!(flood(&admission, "user", role).len(), 10, "{role:?}");
        }
    }

    #[test]
    fn readers_of_all_actors_leave_places_for_peers_and_collectors() {
        let admission = admission(360);
        let readers: Vec<Admitted> = ACTORS
            .into_iter()
            .flat_map(|actor| flood(&admission, actor, Role::Client))
            .collect();
        assert_eq!(readers.len(), 270 + 30);
        let mut others = Vec::new();
        for actor in ACTORS {
            others.push(flood(&admission, actor, Role::Peer));
            others.push(flood(&admission, actor, Role::Collector));
        }
        assert!(others.iter().all(|places| places.len() == 10));
        assert_eq!(admission.count(), 360);
        drop((readers, others));
        assert_eq!(admission.count(), 0);
        assert_eq!(flood(&admission, "user", Role::Collector).len(), 280);
    }

    #[test]
    fn who_comes_back_finds_the_quota_that_his_calls_still_take_from() {
        let admission = admission(10);
        let admit = || admission.admit(None, ACTORS.into_iter()).unwrap();
        let first = admit();
        let places: Vec<_> = std::iter::from_fn(|| first.share().stream()).collect();
        drop(first);
        assert!(admit().share().stream().is_none());
        drop(places);
        assert!(admit().share().stream().is_some());
    }
}
