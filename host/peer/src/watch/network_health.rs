//! Derives the network's health from one peer's observations: whether the ledger advances, which peers are
//! down, and who leads.
//!
//! This module is pure: observations and the time are arguments.

use crate::sync::ReportedLeader;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;
use tokio::time::Instant;

/// How long a condition must last before it raises an alarm. Elections, restarts and large blocks take less.
pub const ALARM_DELAY: Duration = Duration::from_secs(10);

/// Whether the ledger advances.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LedgerProgress {
    /// Blocks become final, or the next one will soon.
    Moves,
    /// No work is pending.
    Idle,
    /// For at least [`ALARM_DELAY`], there has been no leader, or work has been overdue and no block has
    /// become final.
    StandsStill,
}

impl fmt::Display for LedgerProgress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Moves => "moves",
            Self::Idle => "idle",
            Self::StandsStill => "stands still",
        })
    }
}

/// Why a peer has no leader that it can follow or forward envelopes to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Leaderless {
    /// No leader is known.
    Nobody,
    /// This peer leads, but too few of the others answer it.
    Alone,
    /// This actor's peer leads, but does not answer this peer.
    OutOfReach(String),
    /// The others report that this actor's peer leads. It answers this peer's calls, but this peer does not
    /// follow it in Raft. Envelopes are forwarded to it, and blocks are fetched from all peers.
    Unheard(String, ReportedLeader),
}

impl Leaderless {
    /// Returns whether no peer at all can order blocks in this state.
    fn stops_ledger(&self) -> bool {
        matches!(self, Self::Nobody | Self::Alone)
    }
}

impl fmt::Display for Leaderless {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Nobody => {
                f.write_str("no peer leads: a majority of the voting peers must run and reach each other")
            }
            Self::Alone => {
                f.write_str("this peer leads, and fewer than a majority of the voting peers answer it")
            }
            Self::OutOfReach(actor) => write!(
                f,
                "the peer of {actor} leads and cannot be reached from here: what this peer takes waits; check the address \
                 of {actor}'s peer, and what is between the two"
            ),
            Self::Unheard(actor, named) => {
                let by: Vec<&str> = named.by.iter().map(String::as_str).collect();
                write!(
                    f,
                    "the peer of {actor} leads, as the peers of {} say, and this peer does not follow it: blocks come here \
                     later, from the others; its log says what it refuses, and why",
                    by.join(", ")
                )
            }
        }
    }
}

/// A snapshot of the network's state, as this peer sees it.
#[derive(Debug, Clone, Default)]
pub struct Observation {
    /// Newest final height.
    pub final_height: u64,
    /// How long the leader may gather events before it proposes a block: the limit `block_timeout_ms`.
    pub block_timeout: Duration,
    /// Whether this peer has work that is not final.
    pub work: bool,
    /// Actors whose peers claim to have work that is not final.
    pub work_of_others: BTreeSet<String>,
    /// Why this peer has no usable leader; `None` if it has one or needs none.
    pub leaderless: Option<Leaderless>,
    /// Actors whose voting peers do not answer.
    pub away: BTreeSet<String>,
    /// Actors that have not endorsed the next block, if it lacks endorsements.
    pub awaited: BTreeSet<String>,
}

/// The latest observation, and since when each of its conditions has held.
#[derive(Debug, Clone, Default)]
pub struct NetworkHealth {
    now: Observation,
    /// Since when this peer's work has waited without a block becoming final.
    work: Option<Instant>,
    work_of_others: BTreeMap<String, Instant>,
    leaderless: Option<Instant>,
    away: BTreeMap<String, Instant>,
}

impl NetworkHealth {
    /// Records a new observation.
    pub fn observe(&mut self, observation: Observation, now: Instant) {
        if observation.final_height != self.now.final_height {
            self.work = None;
            self.work_of_others.clear();
            // A new final block shows that some peer leads, even if this peer knows no leader.
            if observation
                .leaderless
                .as_ref()
                .is_some_and(Leaderless::stops_ledger)
            {
                self.leaderless = None;
            }
        }
        since(&mut self.work, observation.work, now);
        since(&mut self.leaderless, observation.leaderless.is_some(), now);
        since_each(&mut self.work_of_others, &observation.work_of_others, now);
        since_each(&mut self.away, &observation.away, now);
        self.now = observation;
    }

    /// Returns whether the ledger advances.
    pub fn progress(&self, now: Instant) -> LedgerProgress {
        let stopped = self.now.leaderless.as_ref().is_some_and(Leaderless::stops_ledger);
        let cannot_move = stopped && lasts(self.leaderless, now);
        if cannot_move || self.waits(now) >= ALARM_DELAY {
            LedgerProgress::StandsStill
        } else if self.now.work || !self.now.work_of_others.is_empty() {
            LedgerProgress::Moves
        } else {
            LedgerProgress::Idle
        }
    }

    /// Returns by how much the oldest pending work, here or as other peers report it, has exceeded the block
    /// timeout. Zero if no work is overdue.
    pub fn waits(&self, now: Instant) -> Duration {
        let since = self.work_of_others.values().copied().chain(self.work).min();
        self.overdue(since, now)
    }

    fn overdue(&self, since: Option<Instant>, now: Instant) -> Duration {
        let waits = since.map_or(Duration::ZERO, |since| now.saturating_duration_since(since));
        waits.saturating_sub(self.now.block_timeout)
    }

    /// Returns an alarm message if this peer cannot get work onto the ledger. It relies only on this peer's
    /// own observations.
    pub fn local_alarm(&self, now: Instant) -> Option<String> {
        match &self.now.leaderless {
            Some(why) if !matches!(why, Leaderless::Unheard(..)) && lasts(self.leaderless, now) => {
                Some(why.to_string())
            }
            _ if self.overdue(self.work, now) >= ALARM_DELAY => Some(format!(
                "the ledger stands still: this peer has work that waits, and no block becomes final; {}",
                self.advice()
            )),
            _ => None,
        }
    }

    /// Returns advice on where to look when the ledger stands still.
    fn advice(&self) -> String {
        if self.now.awaited.is_empty() {
            return "see the alarms and logs of all peers, the leader's first".to_owned();
        }
        let actors: Vec<&str> = self.now.awaited.iter().map(String::as_str).collect();
        format!(
            "block {} is not endorsed by {}; if an actor is gone for good, see docs/how-to/recovery.md",
            self.now.final_height + 1,
            actors.join(", ")
        )
    }

    /// Returns the leader that the others report, if this peer has not followed any leader for `least`.
    pub fn unheard(&self, least: Duration, now: Instant) -> Option<(&str, &ReportedLeader)> {
        match &self.now.leaderless {
            Some(Leaderless::Unheard(actor, named)) if lasts_for(least, self.leaderless, now) => {
                Some((actor, named))
            }
            _ => None,
        }
    }

    /// Returns an alarm message that rests only on other peers' claims: that there is a leader which this
    /// peer does not follow, or that the ledger stands still. A liar can claim either at any time, so use the
    /// result only as a message.
    pub fn reported_alarm(&self, now: Instant) -> Option<String> {
        if let Some(why) = self
            .now
            .leaderless
            .as_ref()
            .filter(|_| self.unheard(ALARM_DELAY, now).is_some())
        {
            return Some(why.to_string());
        }
        let mut waiting = self.work_of_others.iter();
        let (actor, _) = waiting.find(|(_, since)| self.overdue(Some(**since), now) >= ALARM_DELAY)?;
        Some(format!(
            "the ledger stands still: the peer of {actor} says that it has work that waits, and no block becomes final"
        ))
    }

    /// Returns the actors whose voting peers have not answered for [`ALARM_DELAY`].
    pub fn away(&self, now: Instant) -> BTreeSet<&str> {
        let away = self.away.iter().filter(|(_, since)| lasts(Some(**since), now));
        away.map(|(actor, _)| actor.as_str()).collect()
    }
}

fn lasts(since: Option<Instant>, now: Instant) -> bool {
    lasts_for(ALARM_DELAY, since, now)
}

fn lasts_for(least: Duration, since: Option<Instant>, now: Instant) -> bool {
    since.is_some_and(|since| now.saturating_duration_since(since) >= least)
}

fn since(known: &mut Option<Instant>, holds: bool, now: Instant) {
    *known = holds.then(|| known.unwrap_or(now));
}

fn since_each(known: &mut BTreeMap<String, Instant>, hold: &BTreeSet<String>, now: Instant) {
    known.retain(|actor, _| hold.contains(actor));
    for actor in hold {
        known.entry(actor.clone()).or_insert(now);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn actors<const N: usize>(names: [&str; N]) -> BTreeSet<String> {
        names.map(str::to_owned).into()
    }

    /// A situation, and moments after its beginning.
    fn begin() -> (NetworkHealth, impl Fn(u64) -> Instant) {
        let start = Instant::now();
        (NetworkHealth::default(), move |seconds| {
            start + Duration::from_secs(seconds)
        })
    }

    fn working(final_height: u64) -> Observation {
        Observation {
            final_height,
            work: true,
            ..Observation::default()
        }
    }

    #[test]
    fn a_standstill_names_the_actor_whose_endorsement_is_missing() {
        let (mut network_health, at) = begin();
        let observation = Observation {
            awaited: actors(["user"]),
            ..working(6)
        };
        network_health.observe(observation, at(0));
        let alarm = network_health.local_alarm(at(10)).unwrap();
        assert!(alarm.contains("block 7 is not endorsed by user"), "{alarm}");
    }

    #[test]
    fn a_standstill_raises_an_alarm_only_with_pending_work() {
        let (mut network_health, at) = begin();
        network_health.observe(Observation::default(), at(0));
        assert_eq!(network_health.progress(at(1000)), LedgerProgress::Idle);
        assert_eq!(network_health.local_alarm(at(1000)), None);

        network_health.observe(working(0), at(1000));
        assert_eq!(
            network_health.progress(at(1009)),
            LedgerProgress::Moves,
            "a block may take a while"
        );
        network_health.observe(working(0), at(1010));
        assert_eq!(network_health.progress(at(1010)), LedgerProgress::StandsStill);
        assert!(
            network_health
                .local_alarm(at(1010))
                .unwrap()
                .contains("stands still")
        );
        assert_eq!(network_health.waits(at(1010)), Duration::from_secs(10));

        // There is always work, and blocks become final.
        for height in 1..100 {
            let now = at(1010 + 9 * height);
            network_health.observe(working(height), now);
            assert_eq!(
                (network_health.progress(now), network_health.local_alarm(now)),
                (LedgerProgress::Moves, None)
            );
        }
        network_health.observe(Observation::default(), at(3000));
        assert_eq!(network_health.progress(at(4000)), LedgerProgress::Idle);
        assert_eq!(network_health.waits(at(4000)), Duration::ZERO);
    }

    #[test]
    fn what_waits_as_the_actors_have_agreed_is_no_standstill() {
        let (mut network_health, at) = begin();
        let observation = Observation {
            block_timeout: Duration::from_secs(60),
            work_of_others: actors(["provider"]),
            ..working(0)
        };
        network_health.observe(observation, at(0));
        assert_eq!(network_health.progress(at(69)), LedgerProgress::Moves);
        assert_eq!(
            (
                network_health.local_alarm(at(69)),
                network_health.reported_alarm(at(69))
            ),
            (None, None)
        );
        assert_eq!(network_health.waits(at(69)), Duration::from_secs(9));
        assert_eq!(network_health.progress(at(70)), LedgerProgress::StandsStill);
        assert!(
            network_health.local_alarm(at(70)).is_some() && network_health.reported_alarm(at(70)).is_some()
        );
    }

    #[test]
    fn an_idle_ledger_without_a_leader_stands_still() {
        for (why, progress) in [
            (Leaderless::Nobody, LedgerProgress::StandsStill),
            (Leaderless::Alone, LedgerProgress::StandsStill),
            // Others may reach it.
            (Leaderless::OutOfReach("user".to_owned()), LedgerProgress::Idle),
        ] {
            let (mut network_health, at) = begin();
            let observation = Observation {
                leaderless: Some(why.clone()),
                ..Observation::default()
            };
            network_health.observe(observation.clone(), at(0));
            assert_eq!(
                network_health.local_alarm(at(9)),
                None,
                "an election raises no alarm"
            );
            network_health.observe(observation, at(9));
            assert_eq!(network_health.local_alarm(at(10)), Some(why.to_string()));
            assert_eq!(network_health.progress(at(10)), progress);
            network_health.observe(Observation::default(), at(11));
            assert_eq!(network_health.local_alarm(at(100)), None);
        }
    }

    #[test]
    fn a_ledger_whose_blocks_become_final_moves_whatever_this_peer_hears() {
        for why in [Leaderless::Nobody, Leaderless::Alone] {
            let (mut network_health, at) = begin();
            for height in 1..10 {
                let now = at(4 * height);
                let observation = Observation {
                    leaderless: Some(why.clone()),
                    ..working(height)
                };
                network_health.observe(observation, now);
                assert_eq!(
                    (network_health.progress(now), network_health.local_alarm(now)),
                    (LedgerProgress::Moves, None)
                );
            }
        }
        // Where it takes its own work is another matter.
        let (mut network_health, at) = begin();
        for height in 1..10 {
            let observation = Observation {
                leaderless: Some(Leaderless::OutOfReach("user".to_owned())),
                ..working(height)
            };
            network_health.observe(observation, at(4 * height));
        }
        assert_eq!(network_health.progress(at(36)), LedgerProgress::Moves);
        assert!(
            network_health
                .local_alarm(at(36))
                .unwrap()
                .contains("cannot be reached")
        );
    }

    #[test]
    fn a_leader_that_only_others_hear_is_named_and_raises_no_alarm() {
        let (mut network_health, at) = begin();
        let named = ReportedLeader {
            raft_id: 3,
            term: 7,
            by: actors(["developer", "user"]),
        };
        let observation = Observation {
            leaderless: Some(Leaderless::Unheard("user".to_owned(), named.clone())),
            ..Observation::default()
        };
        network_health.observe(observation.clone(), at(0));
        assert_eq!(
            network_health.unheard(ALARM_DELAY, at(9)),
            None,
            "it may be an election"
        );
        network_health.observe(observation, at(10));
        assert_eq!(
            network_health.unheard(ALARM_DELAY, at(10)),
            Some(("user", &named))
        );
        assert_eq!(
            (
                network_health.progress(at(10)),
                network_health.local_alarm(at(10))
            ),
            (LedgerProgress::Idle, None)
        );
        let said = network_health.reported_alarm(at(10)).unwrap();
        assert!(
            said.contains("the peer of user leads, as the peers of developer, user say"),
            "{said}"
        );
        // If the other peers report a leader falsely, envelopes stay pending here, which raises an alarm.
        let observation = Observation {
            leaderless: Some(Leaderless::Unheard("user".to_owned(), named)),
            ..working(0)
        };
        network_health.observe(observation, at(20));
        assert!(
            network_health
                .local_alarm(at(30))
                .unwrap()
                .contains("stands still")
        );
        assert_eq!(network_health.progress(at(30)), LedgerProgress::StandsStill);
    }

    #[test]
    fn pending_work_of_other_peers_is_reported_and_raises_no_local_alarm() {
        let (mut network_health, at) = begin();
        let observation = Observation {
            work_of_others: actors(["provider"]),
            ..Observation::default()
        };
        network_health.observe(observation, at(0));
        assert_eq!(network_health.reported_alarm(at(9)), None);
        assert_eq!(network_health.progress(at(10)), LedgerProgress::StandsStill);
        assert_eq!(network_health.local_alarm(at(10)), None);
        let said = network_health.reported_alarm(at(10)).unwrap();
        assert!(said.contains("the peer of provider says"), "{said}");
    }

    #[test]
    fn who_does_not_answer_for_a_while_is_away_until_it_does() {
        let (mut network_health, at) = begin();
        let away = |names| Observation {
            away: names,
            ..Observation::default()
        };
        network_health.observe(away(actors(["developer", "user"])), at(0));
        network_health.observe(away(actors(["user"])), at(5));
        network_health.observe(away(actors(["developer", "user"])), at(6));
        assert_eq!(network_health.away(at(9)), BTreeSet::new());
        assert_eq!(network_health.away(at(10)), BTreeSet::from(["user"]));
        assert_eq!(network_health.away(at(16)), BTreeSet::from(["developer", "user"]));
        network_health.observe(away(actors([])), at(17));
        assert_eq!(network_health.away(at(100)), BTreeSet::new());
    }
}
