//! Heartbeats: periodic events that let every actor tell an idle host from one that is no longer watched.

use crate::base::stats::Stats;
use e2l_ledger::event::report::Heartbeat;
use e2l_transport::Backoff;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

/// How long an alarm must last before a heartbeat reports it. A restart of the container engine is shorter.
const MIN_ALARM_AGE: Duration = Duration::from_secs(10);
/// Shortest and longest pause between two extra heartbeats, which are sent when an alarm begins or ends. The
/// pause keeps a flapping alarm from causing a flood of them.
const EXTRA_PAUSES: (Duration, Duration) = (Duration::from_secs(10), Duration::from_secs(600));

/// The schedule of heartbeats, and the fields that are the same in all of them.
#[derive(Debug)]
pub struct Heartbeats {
    every: Option<Duration>,
    next: Option<Instant>,
    constant: Heartbeat,
    alarms: ReportedAlarms,
}

impl Heartbeats {
    /// Schedules a heartbeat at the start, and then one per interval `every`. With `None`, the first
    /// heartbeat is the only regular one, and says so.
    ///
    /// `source` is the source's name. `started` is the collector's start, by the monotonic clock and in
    /// nanoseconds since the Unix epoch.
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
            alarms: ReportedAlarms::new(started.0),
        }
    }

    /// Returns the time until the next heartbeat, or `None` if none is scheduled. If an alarm begins or ends,
    /// a heartbeat is due earlier.
    pub fn left(&mut self, stats: &Stats, now: Instant) -> Option<Duration> {
        let news = self.alarms.update(&stats.alarms, now);
        let next = self.next.into_iter().chain(news).min();
        Some(next?.saturating_duration_since(now))
    }

    /// Makes the next heartbeat due now.
    pub fn make_due(&mut self, now: Instant) {
        self.next = Some(now);
    }

    /// Builds the heartbeat that is due. If a busy or suspended host has missed heartbeats, they are skipped.
    pub fn beat(&mut self, stats: &Stats, (now, now_nano): (Instant, i64)) -> Heartbeat {
        let is_regular = self.next.is_some_and(|next| next <= now);
        if is_regular {
            self.next = self.every.and_then(|every| now.checked_add(every));
        }
        // The certificate's expiry is reported only once its renewal is due.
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
            alarms: Some(self.alarms.report(now, is_regular)).filter(|reported| !reported.is_empty()),
            certificate_expires: due.then_some(stats.certificate_expires),
            ..self.constant.clone()
        }
    }
}

/// Tracks which alarms the last heartbeat reported, and when a change needs another heartbeat. The alarms'
/// details stay off the ledger, because their text comes from the container engine.
#[derive(Debug)]
struct ReportedAlarms {
    /// The active alarms, and when each began.
    since: BTreeMap<String, Instant>,
    reported: BTreeSet<String>,
    pauses: Backoff,
    /// The earliest time of the next extra heartbeat.
    rests: Instant,
}

impl ReportedAlarms {
    fn new(now: Instant) -> Self {
        Self {
            since: BTreeMap::new(),
            reported: BTreeSet::new(),
            pauses: Backoff::new(EXTRA_PAUSES.0, EXTRA_PAUSES.1),
            rests: now,
        }
    }

    /// Updates the active alarms. Returns when a heartbeat must report a change, or `None` if the ledger is
    /// up to date.
    fn update(&mut self, alarms: &BTreeMap<String, String>, now: Instant) -> Option<Instant> {
        self.since.retain(|what, _| alarms.contains_key(what));
        for what in alarms.keys() {
            self.since.entry(what.clone()).or_insert(now);
        }
        let come = self
            .since
            .iter()
            .filter(|(what, _)| !self.reported.contains(*what));
        let come = come.map(|(_, since)| *since + MIN_ALARM_AGE);
        let has_gone = self.reported.iter().any(|what| !self.since.contains_key(what));
        let due = come.chain(has_gone.then_some(now)).min();
        due.map(|due| due.max(self.rests))
    }

    /// Returns the alarms that have lasted long enough, joined by semicolons, and marks them as reported.
    fn report(&mut self, now: Instant, is_regular: bool) -> String {
        if is_regular {
            self.pauses.reset();
        } else {
            self.rests = now + self.pauses.fail();
        }
        let lasting = self
            .since
            .iter()
            .filter(|(_, since)| **since + MIN_ALARM_AGE <= now);
        self.reported = lasting.map(|(what, _)| what.clone()).collect();
        self.reported
            .iter()
            .map(String::as_str)
            .collect::<Vec<_>>()
            .join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stats(alarms: &[&str]) -> Stats {
        let alarms = alarms.iter().map(|what| ((*what).to_owned(), "why".to_owned()));
        Stats {
            spooled: 7,
            oldest_unfinal_nano: 42 - 3_000_000,
            engine_ahead_ms: -3,
            component: "built in".to_owned(),
            alarms: alarms.collect(),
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
        let reported = heartbeat.beat(&stats, (after(1900), 42));
        let left = heartbeat.left(&stats, after(2000)).unwrap();
        assert_eq!(left, Duration::from_secs(500), "missed ones are not made up for");
        assert_eq!((reported.every_s, reported.started_nano), (Some(600), Some(5)));
        assert_eq!(
            (reported.spooled, reported.engine_ahead_ms, reported.lag_ms),
            (Some(7), Some(-3), Some(3))
        );
        assert_eq!(reported.component.as_deref(), Some("built in"));
        assert_eq!((reported.alarms, reported.certificate_expires), (None, None));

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
    fn a_lasting_alarm_is_reported_soon_and_so_is_its_end() {
        let start = Instant::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let left = |seconds| Some(Duration::from_secs(seconds));
        let mut heartbeat = Heartbeats::new(left(600), "docker", (start, 5));
        let (well, ill) = (stats(&[]), stats(&["the engine hangs", "the disk is full"]));
        let reported = |heartbeat: &mut Heartbeats, stats: &Stats, at: Instant| {
            heartbeat.beat(stats, (at, 42)).alarms.unwrap_or_default()
        };
        heartbeat.left(&ill, start);
        assert_eq!(
            reported(&mut heartbeat, &ill, start),
            "",
            "a start raises no alarm"
        );
        assert_eq!(heartbeat.left(&ill, after(1)), left(9));
        assert_eq!(heartbeat.left(&well, after(5)), left(595), "it was over soon");
        assert_eq!(heartbeat.left(&ill, after(20)), left(10));
        assert_eq!(heartbeat.left(&ill, after(30)), left(0));
        let both = "the disk is full; the engine hangs";
        assert_eq!(reported(&mut heartbeat, &ill, after(30)), both);
        assert_eq!(heartbeat.left(&ill, after(31)), left(569), "once");
        assert_eq!(heartbeat.left(&well, after(32)), left(8), "not at once again");
        assert_eq!(reported(&mut heartbeat, &well, after(40)), "");
        // One that comes and goes is reported more and more seldom, until the next regular one.
        heartbeat.left(&ill, after(41));
        assert_eq!(heartbeat.left(&ill, after(55)), left(5));
        assert_eq!(reported(&mut heartbeat, &ill, after(60)), both);
        assert_eq!(heartbeat.left(&well, after(61)), left(39));
        assert_eq!(reported(&mut heartbeat, &well, after(600)), "");
        assert_eq!(heartbeat.left(&well, after(600)), left(600));
    }
}
