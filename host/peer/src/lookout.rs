//! Looks all the time how the network stands, and raises an alarm when somebody is away, clocks differ or the ledger stands still.

use crate::alarms::Cause;
use crate::block_time::{check_ledger_time, compare_clocks};
use crate::links::Links;
use crate::node::Node;
use crate::ordering::Ordering;
use crate::outlook::named_by_others;
use crate::reach;
use crate::situation::{Leaderless, PATIENCE, Sight};
use e2l_ledger::ActorConfig;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Between two looks.
const LOOK: Duration = Duration::from_millis(500);

/// Runs until the peer stops.
pub async fn look_out(node: Arc<Node>, ordering: Arc<Ordering>, links: Arc<Links>) {
    let mut stopping = node.stopping.begun();
    loop {
        let now = Instant::now();
        node.situation.lock().see(sight(&node, &ordering, now), now);
        update_alarms(&node, &links, now);
        compare_clocks(&node);
        check_ledger_time(&node);
        tokio::select! {
            () = tokio::time::sleep(LOOK) => {}
            _ = stopping.wait_for(|stopping| *stopping) => return,
        }
    }
}

fn sight(node: &Node, ordering: &Ordering, now: Instant) -> Sight {
    let config = node.config();
    let me = &node.me.member().actor;
    let (mut away, mut work_of_others) = (BTreeSet::new(), BTreeSet::new());
    for (actor, _) in config.voters().filter(|(actor, _)| actor.name != *me) {
        if !node.heard_peers.is_linked(&actor.name) {
            away.insert(actor.name.clone());
        }
        if node
            .heard_peers
            .outlook(&actor.name, now)
            .is_some_and(|said| said.has_work)
        {
            work_of_others.insert(actor.name.clone());
        }
    }
    let orders = node.is_voter();
    let leaderless = orders.then(|| leaderless(node, ordering, &away, now)).flatten();
    Sight {
        final_height: node.agreement.final_height(),
        block_timeout: Duration::from_millis(config.limits.block_timeout_ms),
        work: node.has_work(),
        work_of_others,
        leaderless,
        away,
        awaited: node.agreement.awaited(),
    }
}

/// Why this peer, which takes part in ordering, has no leader that it could follow, or that could take its work.
fn leaderless(node: &Node, ordering: &Ordering, away: &BTreeSet<String>, now: Instant) -> Option<Leaderless> {
    let (config, me) = (node.config(), &node.me.member().actor);
    let leader = ordering.leadership().borrow().leader;
    let Some((leader, _)) = leader.and_then(|leader| config.actor_of_raft_id(leader)) else {
        return Some(as_others_say(node, away, now));
    };
    if leader.name != *me {
        return away
            .contains(&leader.name)
            .then(|| Leaderless::OutOfReach(leader.name.clone()));
    }
    let voters = config.voters().count();
    (voters - away.len() <= voters / 2).then_some(Leaderless::Alone)
}

/// Who leads is what the others say when this peer does not hear it.
fn as_others_say(node: &Node, away: &BTreeSet<String>, now: Instant) -> Leaderless {
    let (config, me) = (node.config(), &node.me.member().actor);
    let Some(named) = named_by_others(node, now) else {
        return Leaderless::Nobody;
    };
    match config.actor_of_raft_id(named.raft_id) {
        // It does so no more: they have not heard it yet.
        Some((actor, _)) if actor.name == *me => Leaderless::Nobody,
        Some((actor, _)) if away.contains(&actor.name) => Leaderless::OutOfReach(actor.name.clone()),
        Some((actor, _)) => Leaderless::Unheard(actor.name.clone(), named),
        None => Leaderless::Nobody,
    }
}

/// Raises and ends the alarms about a standstill and about peers that are away. Ends all alarms about removed actors.
fn update_alarms(node: &Node, links: &Links, now: Instant) {
    let situation = node.situation.lock().clone();
    // A leader that cannot call this peer is told of there.
    let uncalled = situation
        .unheard(PATIENCE, now)
        .is_some_and(|(leader, _)| reach::does_not_call(node, leader));
    let rumour = || situation.rumour(now).filter(|_| !uncalled);
    // What stops finality for good has an alarm of its own.
    match situation
        .trouble(now)
        .or_else(rumour)
        .filter(|_| !node.agreement.is_halted())
    {
        Some(trouble) => node.alarms.raise(Cause::Standstill, trouble),
        None => node.alarms.clear(&Cause::Standstill),
    }
    let away = situation.away(now);
    let config = node.config();
    node.alarms.clear_if(|cause| match cause {
        Cause::PeerAway(actor) => !away.contains(actor.as_str()),
        _ => cause.actor().is_some_and(|actor| config.actor(actor).is_none()),
    });
    let is_away = |actor: &ActorConfig| away.contains(actor.name.as_str());
    for (actor, peer) in config.voters().filter(|(actor, _)| is_away(actor)) {
        let why = why_away(links, &actor.name, &peer.address);
        let alarm = format!("the peer of {} is away: {why}", actor.name);
        node.alarms.raise(Cause::PeerAway(actor.name.clone()), alarm);
    }
}

/// Why this peer has no link to an actor's peer, and what to do.
fn why_away(links: &Links, actor: &str, address: &str) -> String {
    let link = links.of_actor(actor);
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
