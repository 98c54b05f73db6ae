//! Checks the network's health every second, and raises alarms for unreachable peers, differing clocks and a
//! standstill.

use super::Monitor;
use super::network_health::{ALARM_DELAY, Leaderless, Observation};
use crate::base::Cause;
use crate::chain::Chain;
use crate::ordering::{check_ledger_time, compare_clocks, does_not_call};
use crate::sync::{Peers, reported_leader};
use e2l_identity::{EndsIn, Expiry, unix_now, watch_expiry};
use e2l_ledger::ActorConfig;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Observes the network and updates the alarms every second, until the peer stops.
pub async fn watch_network(monitor: Arc<Monitor>) {
    let mut stopping = monitor.process.shutdown.begun();
    loop {
        let now = Instant::now();
        monitor
            .network_health
            .lock()
            .observe(observation(&monitor, now), now);
        update_alarms(&monitor, now);
        compare_clocks(&monitor.peers);
        check_ledger_time(&monitor.chain);
        tokio::select! {
            () = monitor.process.tick() => {}
            _ = stopping.wait_for(|stopping| *stopping) => return,
        }
    }
}

fn observation(monitor: &Monitor, now: Instant) -> Observation {
    let chain = &monitor.chain;
    let config = chain.config();
    let me = &chain.me.member().actor;
    let (mut away, mut work_of_others) = (BTreeSet::new(), BTreeSet::new());
    for (actor, _) in config.voters().filter(|(actor, _)| actor.name != *me) {
        if !monitor.peers.contacts.is_linked(&actor.name) {
            away.insert(actor.name.clone());
        }
        if monitor
            .peers
            .contacts
            .outlook(&actor.name, now)
            .is_some_and(|said| said.has_work)
        {
            work_of_others.insert(actor.name.clone());
        }
    }
    let orders = chain.is_voter();
    let leaderless = orders.then(|| leaderless(monitor, &away, now)).flatten();
    Observation {
        final_height: chain.agreement.final_height(),
        block_timeout: Duration::from_millis(config.limits.block_timeout_ms),
        work: monitor.intake.has_work(),
        work_of_others,
        leaderless,
        away,
        awaited: chain.agreement.awaited(),
    }
}

/// Returns why this voter has no usable leader, or `None` if it has one.
fn leaderless(monitor: &Monitor, away: &BTreeSet<String>, now: Instant) -> Option<Leaderless> {
    let (config, me) = (monitor.chain.config(), &monitor.chain.me.member().actor);
    let leader = monitor.ordering.leadership().borrow().leader;
    let Some((leader, _)) = leader.and_then(|leader| config.actor_of_raft_id(leader)) else {
        return Some(reported_by_others(&monitor.peers, away, now));
    };
    if leader.name != *me {
        return away
            .contains(&leader.name)
            .then(|| Leaderless::OutOfReach(leader.name.clone()));
    }
    let voters = config.voters().count();
    (voters - away.len() <= voters / 2).then_some(Leaderless::Alone)
}

/// Determines the leader's state from the other peers' reports, when this peer's own Raft node knows no
/// leader.
fn reported_by_others(peers: &Peers, away: &BTreeSet<String>, now: Instant) -> Leaderless {
    let (config, me) = (peers.chain.config(), &peers.chain.me.member().actor);
    let Some(named) = reported_leader(peers, now) else {
        return Leaderless::Nobody;
    };
    match config.actor_of_raft_id(named.raft_id) {
        // The other peers still report this peer as the leader, but it has since lost the lead.
        Some((actor, _)) if actor.name == *me => Leaderless::Nobody,
        Some((actor, _)) if away.contains(&actor.name) => Leaderless::OutOfReach(actor.name.clone()),
        Some((actor, _)) => Leaderless::Unheard(actor.name.clone(), named),
        None => Leaderless::Nobody,
    }
}

/// Raises and clears the alarms about a standstill and about unreachable peers. Clears all alarms about
/// removed actors.
fn update_alarms(monitor: &Monitor, now: Instant) {
    let network_health = monitor.network_health.lock().clone();
    // If the leader cannot call this peer, the `NotReached` alarm already says so. Do not raise a second
    // alarm.
    let uncalled = network_health
        .unheard(ALARM_DELAY, now)
        .is_some_and(|(leader, _)| does_not_call(&monitor.peers, leader));
    let reported_alarm = || network_health.reported_alarm(now).filter(|_| !uncalled);
    // A halted peer gets no standstill alarm, because `Halted` is already raised.
    match network_health
        .local_alarm(now)
        .or_else(reported_alarm)
        .filter(|_| !monitor.chain.agreement.is_halted())
    {
        Some(alarm) => monitor.process.alarms.raise(Cause::Standstill, alarm),
        None => monitor.process.alarms.clear(&Cause::Standstill),
    }
    let away = network_health.away(now);
    let config = monitor.chain.config();
    monitor.process.alarms.clear_if(|cause| match cause {
        Cause::PeerAway(actor) => !away.contains(actor.as_str()),
        _ => cause.actor().is_some_and(|actor| config.actor(actor).is_none()),
    });
    let is_away = |actor: &ActorConfig| away.contains(actor.name.as_str());
    for (actor, peer) in config.voters().filter(|(actor, _)| is_away(actor)) {
        let why = why_away(&monitor.peers, &actor.name, &peer.address);
        let alarm = format!("the peer of {} is away: {why}", actor.name);
        monitor
            .process
            .alarms
            .raise(Cause::PeerAway(actor.name.clone()), alarm);
    }
}

/// Returns why this peer has no link to `actor`'s peer, and what to do.
fn why_away(peers: &Peers, actor: &str, address: &str) -> String {
    let link = peers.links.of_actor(actor);
    if let Some(why) = link.as_ref().and_then(|link| link.target().refusal()) {
        format!("it refuses this peer, and {why}")
    } else if link.is_some_and(|link| link.is_untrusted()) {
        format!(
            "the certificate shown at {address} is not trusted; if it is revoked or has expired, {actor} must renew it"
        )
    } else {
        format!("nobody answers at {address}; see whether it runs, and what is between it and this peer")
    }
}

/// Logs when this peer's certificate is due for renewal, and raises an alarm when it expires soon. Runs until
/// the process ends.
pub async fn watch_certificate(chain: Arc<Chain>) {
    let identity = chain.me.identity.clone();
    let tell = move |expiry: Expiry| {
        let (ends, now) = (expiry.ends, unix_now());
        if expiry.is_urgent(now) {
            let when = EndsIn { ends, now };
            let alarm = format!(
                "this peer's certificate {when}: renew it with `e2l network cert renew`, or the others hang up"
            );
            chain.process.alarms.raise(Cause::CertificateExpires, alarm);
        } else {
            chain.process.alarms.clear(&Cause::CertificateExpires);
        }
    };
    watch_expiry(identity, tell).await;
}
