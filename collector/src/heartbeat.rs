//! What a collector says of itself at intervals, on the ledger: so that every actor can tell a host where nothing happens
//! from one that nobody watches any more.

use crate::stats::Stats;
use e2l_ledger::event::report::Heartbeat;
use e2l_transport::Backoff;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// A trouble is said on the ledger once it has lasted for so long: an engine that is started again is none.
const LASTING: Duration = Duration::from_secs(10);
/// Least and longest time between two heartbeats that only say that a trouble has come or gone: it may do so again and again.
const APART: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(600));

/// When the next one is due, and what does not change.
#[derive(Debug)]
pub struct Heartbeats {
    every: Option<Duration>,
    next: Option<Instant>,
    constant: Heartbeat,
    troubles: Troubles,
}

impl Heartbeats {
    /// The first one at the start, then after each `every`; with `None` only the first, which says that no other is promised.
    /// `source` is where events come from, `started` when the collector was started: by the steady clock, and in nanoseconds
    /// since the Unix epoch.
    pub fn new(every: Option<Duration>, source: &str, started: (Instant, i64)) -> Self {
        Self {
            every,
            next: Some(started.0),
            constant: Heartbeat {
                every_s: Some(every.unwrap_or_default().as_secs()),
                source: Some(source.to_owned()),
                started_nano: Some(started.1),
                version: Some(env!("CARGO_PKG_VERSION").to_owned()),
                ..Heartbeat::default()
            },
            troubles: Troubles::new(started.0),
        }
    }

    /// How long it is until the next one; `None` if there is none. One comes earlier when a trouble is to be said, or its end.
    pub fn left(&mut self, stats: &Stats, now: Instant) -> Option<Duration> {
        let news = self.troubles.look(&stats.troubles, now);
        let next = self.next.into_iter().chain(news).min();
        Some(next?.saturating_duration_since(now))
    }

    /// Makes the next heartbeat due now.
    pub fn make_due(&mut self, now: Instant) {
        self.next = Some(now);
    }

    /// The one that is due. None is made up for those that a busy or sleeping host has missed.
    pub fn beat(&mut self, stats: &Stats, (now, now_nano): (Instant, i64)) -> Heartbeat {
        let is_regular = self.next.is_some_and(|next| next <= now);
        if is_regular {
            self.next = self.every.and_then(|every| now.checked_add(every));
        }
        // Said only when it is to be replaced: nobody needs it before.
        let due = stats.certificate_due > 0 && stats.certificate_due <= now_nano / 1_000_000_000;
        Heartbeat {
            component: Some(stats.component.clone()),
            executable: Some(stats.executable.clone()),
            engine_ahead_ms: Some(stats.engine_ahead_ms),
            gaps: Some(stats.gaps),
            inferred: Some(stats.inferred),
            lag_ms: Some(stats.lag_nano(now_nano) / 1_000_000),
            peers_ahead_ms: Some(stats.peers_ahead_ms),
            spooled: Some(stats.spooled),
            troubles: Some(self.troubles.say(now, is_regular)).filter(|said| !said.is_empty()),
            certificate_expires: due.then_some(stats.certificate_expires),
            ..self.constant.clone()
        }
    }
}

/// What of the troubles is on the ledger, and when that is to be corrected. Their reasons are not put there: an engine words them.
#[derive(Debug)]
struct Troubles {
    /// Those that are there, and since when.
    since: BTreeMap<String, Instant>,
    said: BTreeSet<String>,
    pauses: Backoff,
    /// Not before this moment.
    rests: Instant,
}

impl Troubles {
    fn new(now: Instant) -> Self {
        Self {
            since: BTreeMap::new(),
            said: BTreeSet::new(),
            pauses: Backoff::new(APART.0, APART.1),
            rests: now,
        }
    }

    /// Notes which are there. When the ledger is to be told; `None` if what it has is right, and stays so.
    fn look(&mut self, troubles: &BTreeMap<String, String>, now: Instant) -> Option<Instant> {
        self.since.retain(|what, _| troubles.contains_key(what));
        for what in troubles.keys() {
            self.since.entry(what.clone()).or_insert(now);
        }
        let come = self.since.iter().filter(|(what, _)| !self.said.contains(*what));
        let come = come.map(|(_, since)| *since + LASTING);
        let has_gone = self.said.iter().any(|what| !self.since.contains_key(what));
        let due = come.chain(has_gone.then_some(now)).min();
        due.map(|due| due.max(self.rests))
    }

    /// Those that last, as the ledger has them from now on.
    fn say(&mut self, now: Instant, is_regular: bool) -> String {
        if is_regular {
            self.pauses.reset();
        } else {
            self.rests = now + self.pauses.fail();
        }
        let lasting = self.since.iter().filter(|(_, since)| **since + LASTING <= now);
        self.said = lasting.map(|(what, _)| what.clone()).collect();
        self.said
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>()
            .join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(troubles: &[&str]) -> Stats {
        let troubles = troubles.iter().map(|what| ((*what).to_owned(), "why".to_owned()));
        Stats {
            spooled: 7,
            oldest_unfinal_nano: 42 - 3_000_000,
            engine_ahead_ms: -3,
            component: "built in".to_owned(),
            troubles: troubles.collect(),
            ..Stats::default()
        }
    }

    #[test]
    fn it_is_due_after_each_interval_and_says_how_things_stand() {
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let every = Some(Duration::from_secs(600));
        let mut heartbeat = Heartbeats::new(every, "docker at unix:///x", (start, 5));
        let stats = stats(&[]);
        assert_eq!(heartbeat.left(&stats, after(1)), Some(Duration::ZERO), "at once");
        let said = heartbeat.beat(&stats, (after(1900), 42));
        let left = heartbeat.left(&stats, after(2000)).unwrap();
        assert_eq!(left, Duration::from_secs(500), "missed ones are not made up for");
        assert_eq!((said.every_s, said.started_nano), (Some(600), Some(5)));
        assert_eq!(
            (said.spooled, said.engine_ahead_ms, said.lag_ms),
            (Some(7), Some(-3), Some(3))
        );
        assert_eq!(said.component.as_deref(), Some("built in"));
        assert_eq!((said.troubles, said.certificate_expires), (None, None));

        let stats = Stats {
            certificate_expires: 1000,
            certificate_due: 500,
            ..stats
        };
        let beat = |heartbeat: &mut Heartbeats, second: i64| {
            heartbeat
                .beat(&stats, (start, second * 1_000_000_000))
                .certificate_expires
        };
        assert_eq!(beat(&mut heartbeat, 499), None, "it is not to be replaced yet");
        assert_eq!(beat(&mut heartbeat, 500), Some(1000));

        let mut last = Heartbeats::new(None, "docker", (start, 5));
        assert_eq!(last.beat(&stats, (start, 42)).every_s, Some(0));
        assert_eq!(last.left(&stats, after(2000)), None);
    }

    #[test]
    fn a_trouble_that_lasts_is_said_soon_and_so_is_its_end() {
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let left = |seconds| Some(Duration::from_secs(seconds));
        let mut heartbeat = Heartbeats::new(left(600), "docker", (start, 5));
        let (well, ill) = (stats(&[]), stats(&["the engine hangs", "the disk is full"]));
        let said = |heartbeat: &mut Heartbeats, stats: &Stats, at: Instant| {
            heartbeat.beat(stats, (at, 42)).troubles.unwrap_or_default()
        };
        heartbeat.left(&ill, start);
        assert_eq!(said(&mut heartbeat, &ill, start), "", "a start is no trouble");
        assert_eq!(heartbeat.left(&ill, after(1)), left(9));
        assert_eq!(heartbeat.left(&well, after(5)), left(595), "it was over soon");
        assert_eq!(heartbeat.left(&ill, after(20)), left(10));
        assert_eq!(heartbeat.left(&ill, after(30)), left(0));
        let both = "the disk is full; the engine hangs";
        assert_eq!(said(&mut heartbeat, &ill, after(30)), both);
        assert_eq!(heartbeat.left(&ill, after(31)), left(569), "once");
        assert_eq!(heartbeat.left(&well, after(32)), left(8), "not at once again");
        assert_eq!(said(&mut heartbeat, &well, after(40)), "");
        // One that comes and goes is said more and more seldom, until the next regular one.
        heartbeat.left(&ill, after(41));
        assert_eq!(heartbeat.left(&ill, after(55)), left(5));
        assert_eq!(said(&mut heartbeat, &ill, after(60)), both);
        assert_eq!(heartbeat.left(&well, after(61)), left(39));
        assert_eq!(said(&mut heartbeat, &well, after(600)), "");
        assert_eq!(heartbeat.left(&well, after(600)), left(600));
    }
}
