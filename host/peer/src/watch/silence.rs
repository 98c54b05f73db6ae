//! Detects collectors whose heartbeats have stopped. Events on their hosts are not being recorded.

use super::Monitor;
use crate::base::Cause;
use crate::chain::{Chain, Executed};
use crate::reading::{Heads, MAX_SENDERS, chaincodes, heads, heartbeat, interval};
use e2l_ledger::{Certificate, Digest, Member, SenderHead, StateKey};
use e2l_store::{StoreError, View};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// How often the collectors are checked.
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// Most collectors that an alarm names.
const NAMED: usize = 3;

/// The collectors that are currently silent.
#[derive(Debug, Default)]
pub struct SilentCollectors(Mutex<BTreeSet<Member>>);

impl SilentCollectors {
    /// Returns whether `member` is silent.
    pub fn contains(&self, member: &Member) -> bool {
        self.0.lock().contains(member)
    }
}

/// One collector's last activity, as observed since this peer's start.
#[derive(Debug)]
struct Activity {
    head: SenderHead,
    at: Instant,
    every: Option<Duration>,
    /// Digest of the key that has signed the collector's last batch, once it was looked up.
    key: Option<Digest>,
}

impl Activity {
    /// Returns whether the collector has sent nothing for two and a half heartbeat intervals.
    fn is_silent(&self, now: Instant) -> bool {
        let timeout = self.every.map(|every| every.saturating_mul(5) / 2);
        timeout.is_some_and(|timeout| now.saturating_duration_since(self.at) > timeout)
    }
}

/// The last activity of every known collector.
#[derive(Debug, Default)]
struct Activities(BTreeMap<Member, Activity>);

impl Activities {
    /// Records which collectors have new batches since the last check. Times come from this peer's monotonic
    /// clock, so that neither a leader's wrong clock nor this peer's downtime makes a collector look silent.
    fn update(&mut self, chain: &Chain, at: &Executed, now: Instant) -> Result<(), StoreError> {
        let names = chaincodes(chain);
        let Heads { collectors, cut } = heads(&at.view)?;
        cut.iter().for_each(|actor| report_unwatched(chain, actor));
        let heads = BTreeMap::from_iter(collectors);
        self.0.retain(|member, _| heads.contains_key(member));
        for (member, head) in heads {
            if self.0.get(&member).is_some_and(|activity| activity.head == head) {
                continue;
            }
            let newest = heartbeat(&at.view, &names, &member)?;
            let activity = Activity {
                head,
                at: now,
                every: newest.and_then(|(event, _)| interval(&event)),
                key: None,
            };
            self.0.insert(member, activity);
        }
        Ok(())
    }

    /// Restarts the timers of the collectors that are not silent yet. Used during a standstill, when no
    /// collector can get a batch onto the ledger.
    fn reset_timers(&mut self, now: Instant) {
        for activity in self.0.values_mut().filter(|activity| !activity.is_silent(now)) {
            activity.at = now;
        }
    }

    /// Returns the silent collectors, except those with a revoked key or a removed actor.
    fn silent(&mut self, chain: &Chain, at: &Executed, now: Instant) -> Result<BTreeSet<Member>, StoreError> {
        let config = chain.config();
        let all = self.0.iter_mut();
        let mut silent: Vec<_> = all
            .filter(|(member, activity)| activity.is_silent(now) && config.actor(&member.actor).is_some())
            .collect();
        find_keys(&at.view, &mut silent)?;
        silent.retain(|(_, activity)| activity.key.is_none_or(|key| !config.revokes_key(&key)));
        Ok(silent.into_iter().map(|(member, _)| member.clone()).collect())
    }
}

/// Looks up the keys that have signed these collectors' last batches. The lookups are sorted by height,
/// because one block may hold a thousand of these batches.
fn find_keys(view: &View, collectors: &mut [(&Member, &mut Activity)]) -> Result<(), StoreError> {
    let mut places = Vec::new();
    for (member, activity) in collectors
        .iter_mut()
        .filter(|(_, activity)| activity.key.is_none())
    {
        let place = view.batch(member, activity.head.incarnation, activity.head.sequence)?;
        places.extend(place.map(|place| (place, &mut activity.key)));
    }
    places.sort_by_key(|(place, _)| place.height);
    for (place, key) in places {
        if let Some(digest) = view.batch_certificate(&place)? {
            let der = view.get(&StateKey::certificate(&digest))?;
            *key = der.and_then(|der| Some(Certificate::parse(&der).ok()?.key_digest()));
        }
    }
    Ok(())
}

/// Raises an alarm for each actor with silent collectors, and clears it when they are heard again. Runs until
/// the peer stops.
pub async fn watch_silence(monitor: Arc<Monitor>) {
    let mut stopping = monitor.process.shutdown.begun();
    let mut watch = Activities::default();
    loop {
        tokio::select! {
            () = tokio::time::sleep(POLL_INTERVAL) => {}
            _ = stopping.wait_for(|stopping| *stopping) => return,
        }
        let Some(finalized) = monitor.chain.finalized() else {
            continue;
        };
        let owned = monitor.clone();
        let found = monitor.process.blocking(move || {
            let now = Instant::now();
            if owned.network_health.lock().local_alarm(now).is_some() {
                watch.reset_timers(now);
            }
            let silent = watch.update(&owned.chain, &finalized.at, now);
            let silent = silent.and_then(|()| watch.silent(&owned.chain, &finalized.at, now));
            (watch, silent)
        });
        let Ok((watched, silent)) = found.await else {
            return;
        };
        watch = watched;
        match silent {
            Ok(silent) => {
                update_alarms(&monitor.chain, &silent);
                *monitor.silent.0.lock() = silent;
            }
            // Only log the error: if it is damage, the `integrity` module reports it.
            Err(error) => tracing::debug!(%error, "cannot determine which collectors are silent"),
        }
    }
}

/// Raises an alarm for an actor that has too many senders. Senders are never deleted, so the alarm ends only
/// when the actor is removed.
fn report_unwatched(chain: &Chain, actor: &str) {
    if chain.config().actor(actor).is_some() {
        let alarm = format!(
            "unwatched collectors of {actor}: only its first {MAX_SENDERS} senders by name are watched, and shown by e2l status collectors"
        );
        chain
            .process
            .alarms
            .raise(Cause::UnwatchedCollectors(actor.to_owned()), alarm);
    }
}

/// Raises one alarm for each actor with silent collectors, and clears the others.
fn update_alarms(chain: &Chain, silent: &BTreeSet<Member>) {
    let mut of_actor: BTreeMap<&str, Vec<&Member>> = BTreeMap::new();
    for member in silent {
        of_actor.entry(&member.actor).or_default().push(member);
    }
    chain.process.alarms.clear_if(
        |cause| matches!(cause, Cause::SilentCollectors(actor) if !of_actor.contains_key(actor.as_str())),
    );
    for (actor, members) in of_actor {
        chain.process.alarms.raise(
            Cause::SilentCollectors(actor.to_owned()),
            alarm_message(actor, &members),
        );
    }
}

fn alarm_message(actor: &str, members: &[&Member]) -> String {
    let named: Vec<String> = members.iter().take(NAMED).map(ToString::to_string).collect();
    let others = match members.len().saturating_sub(NAMED) {
        0 => String::new(),
        others => format!(" and {others} more"),
    };
    format!(
        "silent collectors of {actor}: {}{others}; what happens on their hosts is not recorded, see e2l status collectors",
        named.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_promised_heartbeats_and_brings_nothing_is_silent() {
        let start = Instant::now();
        let after = |millis| start + Duration::from_millis(millis);
        let activity = |every| Activity {
            head: SenderHead::default(),
            at: start,
            every,
            key: None,
        };
        let ten = activity(Some(Duration::from_secs(10)));
        assert!(!ten.is_silent(start), "it was heard just now");
        assert!(!ten.is_silent(after(25_000)), "one may come late");
        assert!(ten.is_silent(after(25_001)));
        assert!(
            !activity(None).is_silent(after(u64::from(u32::MAX))),
            "it promised none"
        );
        assert!(!activity(Some(Duration::MAX)).is_silent(after(u64::from(u32::MAX))));
    }

    #[test]
    fn nobody_becomes_silent_while_nothing_gets_onto_the_ledger() {
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let activity = |at| Activity {
            head: SenderHead::default(),
            at,
            every: Some(Duration::from_secs(10)),
            key: None,
        };
        let member = |name: &str| name.parse::<Member>().expect("a member");
        let (silent, other) = (member("a/collector/silent"), member("a/collector/other"));
        let mut watch = Activities(
            [
                (silent.clone(), activity(start)),
                (other.clone(), activity(after(20))),
            ]
            .into(),
        );
        watch.reset_timers(after(40));
        assert!(watch.0[&silent].is_silent(after(40)), "it was before");
        assert!(
            !watch.0[&other].is_silent(after(60)),
            "it can be heard again since 40 s"
        );
        assert!(watch.0[&other].is_silent(after(66)));
    }

    #[test]
    fn an_alarm_names_few() {
        let members: Vec<Member> = (0..5)
            .map(|number| format!("a/collector/c{number}").parse().expect("a member"))
            .collect();
        let members: Vec<&Member> = members.iter().collect();
        let text = alarm_message("a", &members);
        assert!(
            text.starts_with(
                "silent collectors of a: a/collector/c0, a/collector/c1, a/collector/c2 and 2 more;"
            ),
            "{text}"
        );
        assert!(alarm_message("a", &members[..1]).contains("of a: a/collector/c0; what"));
    }
}
