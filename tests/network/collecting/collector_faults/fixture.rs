//! An engine, a ledger, a collector between them, and containers that live and die.

use super::check::Ledger;
use super::truth::{Life, Limits, Truth};
use super::usage;
use e2l_event::{Event, EventKind, Observation};
use e2l_tests::{CollectorProcess, HostClock, Members, Network, PrivateEngine, SmallDisk, wait_until};
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::runtime::Runtime;

/// How long two busy cores may take for what takes free ones seconds.
const TIMEOUT: Duration = Duration::from_secs(90);
/// The collector, as gaps name it.
pub const COLLECTOR: &str = "provider/collector/collector-1";
/// Most containers at the same time.
const MOST: usize = 6;
/// Fails, and is started again by the engine, as often as that may.
const CRASHES: [&str; 3] = ["/bin/sh", "-c", "/bin/sleep 0.3; exit 3"];
/// Takes memory until there is none.
const TAKES_ALL: [&str; 3] = ["/bin/sh", "-c", "x=aaaaaaaaaaaaaaaa; while :; do x=$x$x; done"];
/// Memory of such a one, bytes.
const LITTLE: u64 = 8 << 20;

/// See the module.
pub struct FaultyHost {
    // In the order in which they must go.
    pub collector: Option<CollectorProcess>,
    _spool: SmallDisk,
    pub network: Network,
    pub engine: PrivateEngine,
    members: Members,
    runtime: Runtime,
    pub truth: Truth,
    pub random: fastrand::Rng,
    events: usize,
    inferred: usize,
    pub known: usage::Known,
    /// How often what was asserted was on the ledger.
    counted: BTreeMap<String, usize>,
}

impl FaultyHost {
    /// `None` after counting `test` as skipped.
    pub fn new(test: &str, seed: u64) -> Option<Self> {
        let engine = PrivateEngine::start(test)?;
        let network = Network::start(1);
        let home = network.collector_home(1);
        // Often, so that a comparison that finds what is not so is found.
        network.configure_collector(1, |text| format!("testing.reconcile_every_s = 2\n{text}"));
        let spool = SmallDisk::mount(&home.join("spool")).expect("a small disk");
        let mut fixture = Self {
            collector: None,
            _spool: spool,
            members: Members::of(&network).unwrap(),
            network,
            engine,
            runtime: Runtime::new().unwrap(),
            truth: Truth::default(),
            random: fastrand::Rng::with_seed(seed),
            events: 0,
            inferred: 0,
            known: usage::Known::default(),
            counted: BTreeMap::new(),
        };
        fixture.start_collector();
        Some(fixture)
    }

    pub fn start_collector(&mut self) {
        let socket = self.engine.socket();
        self.collector = Some(CollectorProcess::of_engine(&self.network, 1, &socket));
    }

    /// On a host whose clock is this one.
    pub fn start_collector_with(&mut self, clock: &HostClock) {
        let socket = self.engine.socket();
        self.collector = Some(CollectorProcess::with_clock(&self.network, 1, &socket, clock));
    }

    pub fn kill_collector(&mut self) {
        self.collector.take().expect("it runs").kill();
    }

    /// The disk of the spool.
    pub fn spool(&self) -> PathBuf {
        self.network.collector_home(1).join("spool")
    }

    /// Containers are created, started, killed, paused and removed.
    pub fn churn(&mut self, steps: usize) {
        for _ in 0..steps {
            self.step();
        }
    }

    fn step(&mut self) {
        let there = self.truth.there();
        let alive = there.iter().filter(|(_, runs)| *runs).count();
        if there.len() < 2 || (there.len() < MOST && self.random.bool()) {
            let limits = self.any_limits();
            if alive < 2 || self.random.bool() {
                self.create_with(&[], &["/bin/sleep", "3600"], limits, None);
                return;
            }
            // Odd lives take longer: long runs have them.
            let kinds = if is_long() { 0..8 } else { 3..7 };
            match self.random.u8(kinds) {
                0 => drop(self.create_with(&["--restart", "on-failure:2"], &CRASHES, limits, Some(3))),
                1 => {
                    let limits = Limits {
                        memory: LITTLE,
                        ..limits
                    };
                    drop(self.create_with(&[], &TAKES_ALL, limits, Some(137)));
                }
                2 => self.live_and_vanish(limits),
                code => {
                    let code = i64::from(code) - 3;
                    self.create_with(
                        &[],
                        &["/bin/sh", "-c", &format!("exit {code}")],
                        limits,
                        Some(code),
                    );
                }
            }
            return;
        }
        let (id, runs) = there[self.random.usize(0..there.len())].clone();
        match (runs, self.random.u8(0..if is_long() { 6 } else { 4 })) {
            (true, 0) => self.pause(&id),
            (true, 4) => self.update(&id),
            (true, 5) => self.kill_while_paused(&id),
            (true, 1) => drop(self.engine.run(&["restart", "-t", "0", &id])),
            (true, _) => drop(self.engine.run(&["kill", &id])),
            (false, 0..=2) => self.start(&id),
            (false, _) => return self.remove(&id),
        }
        self.settle(&id);
    }

    /// One container from its creation to its removal. Ten kinds of lives take turns by `number`.
    pub fn whole_life(&mut self, number: u8) {
        let limits = self.any_limits();
        let id = match number % 10 {
            0 => return self.live_and_vanish(limits),
            1 => self.create_with(&["--restart", "on-failure:2"], &CRASHES, limits, Some(3)),
            2 => self.create_with(
                &[],
                &TAKES_ALL,
                Limits {
                    memory: LITTLE,
                    ..limits
                },
                Some(137),
            ),
            3 => self.create_with(&[], &["/bin/sh", "-c", "exit 0"], limits, Some(0)),
            _ => self.create_with(&[], &["/bin/sleep", "3600"], limits, None),
        };
        match number % 10 {
            4 => self.pause(&id),
            5 => self.update(&id),
            6 => self.kill_while_paused(&id),
            7 => drop(self.engine.run(&["restart", "-t", "0", &id])),
            _ => {}
        }
        self.settle(&id);
        if self.alive().contains(&id) {
            self.engine.run(&["kill", &id]);
            self.settle(&id);
        }
        self.remove(&id);
    }

    /// Creates and starts a container.
    pub fn create(&mut self, command: &[&str]) -> String {
        self.create_with(&[], command, Limits::default(), None)
    }

    fn any_limits(&mut self) -> Limits {
        match self.random.u8(0..3) {
            0 => Limits::default(),
            _ => Limits {
                nano_cpus: self.random.u64(1..=4) * 500_000_000 / 2,
                memory: self.random.u64(1..=4) * (32 << 20),
            },
        }
    }

    /// Creates and starts a container with labels that lie, and with options. `code` is that with which its command ends by itself.
    fn create_with(
        &mut self,
        options: &[&str],
        command: &[&str],
        limits: Limits,
        code: Option<i64>,
    ) -> String {
        let before = now_nano();
        let fixed = [
            "create",
            "--network",
            "none",
            "--stop-signal",
            "KILL",
            "--label",
            "exitCode=99",
        ];
        let limited = options_of(limits);
        let limited: Vec<&str> = limited.iter().map(String::as_str).collect();
        let all = [&fixed[..], options, &limited, &[self.engine.image()], command].concat();
        let id = self.engine.run(&all);
        let created = (before, now_nano());
        let life = Life {
            created,
            own_code: code,
            limits: vec![(created, limits)],
            ..Life::default()
        };
        self.truth.lives.insert(id.clone(), life);
        self.start(&id);
        self.settle(&id);
        id
    }

    /// Starts a container, and waits for its end where that comes by itself: who kills it a moment later does not know which
    /// of both has ended it.
    fn start(&mut self, id: &str) {
        self.engine.run(&["start", id]);
        if self.truth.lives[id].own_code.is_none() {
            return;
        }
        wait_until("a container ends", TIMEOUT, || {
            let state = self.state(id);
            // The engine may start it again: each run is noted while it is the last.
            self.truth.note(id, &state);
            (state["Status"] == "exited").then_some(())
        });
    }

    /// One that the engine removes as soon as it ends.
    fn live_and_vanish(&mut self, limits: Limits) {
        let id = self.create_with(&["--rm"], &["/bin/sleep", "3600"], limits, None);
        let before = now_nano();
        self.engine.run(&["kill", &id]);
        wait_until("a container is gone", TIMEOUT, || {
            self.engine.inspect(&id).is_none().then_some(())
        });
        let life = self.truth.lives.get_mut(&id).unwrap();
        life.ended_within = Some((before, now_nano()));
        life.removed = life.ended_within;
    }

    fn update(&mut self, id: &str) {
        let limits = Limits {
            nano_cpus: self.random.u64(1..=4) * 500_000_000 / 2,
            memory: self.random.u64(5..=8) * (32 << 20),
        };
        let options = options_of(limits);
        let options: Vec<&str> = options.iter().map(String::as_str).collect();
        let before = now_nano();
        self.engine.run(&[&["update"], &options[..], &[id]].concat());
        let life = self.truth.lives.get_mut(id).unwrap();
        life.limits.push(((before, now_nano()), limits));
    }

    fn kill_while_paused(&mut self, id: &str) {
        let before = now_nano();
        self.engine.run(&["pause", id]);
        let life = self.truth.lives.get_mut(id).unwrap();
        life.pauses.push(("pause", before, now_nano()));
        self.engine.run(&["kill", id]);
    }

    pub fn remove(&mut self, id: &str) {
        let before = now_nano();
        self.engine.run(&["rm", id]);
        self.truth.lives.get_mut(id).unwrap().removed = Some((before, now_nano()));
    }

    fn pause(&mut self, id: &str) {
        for action in ["pause", "unpause"] {
            let before = now_nano();
            self.engine.run(&[action, id]);
            let life = self.truth.lives.get_mut(id).unwrap();
            life.pauses.push((action, before, now_nano()));
        }
    }

    /// What its command has done is done: the engine answers a command before it has noted an end.
    fn settle(&mut self, id: &str) {
        let state = wait_until("a container's state is clear", TIMEOUT, || {
            let state = self.state(id);
            let clear = ["running", "exited", "created"].map(Value::from);
            clear.contains(&state["Status"]).then_some(state)
        });
        self.truth.note(id, &state);
    }

    pub fn state(&self, id: &str) -> Value {
        self.engine.inspect(id).expect("the container is there")
    }

    /// Notes what became of every container.
    pub fn settle_all(&mut self) {
        for (id, _) in self.truth.there() {
            self.settle(&id);
        }
    }

    /// Ids of the containers that run.
    pub fn alive(&self) -> Vec<String> {
        let there = self.truth.there().into_iter();
        there.filter_map(|(id, runs)| runs.then_some(id)).collect()
    }

    /// Makes sure that one runs, and returns it.
    pub fn one_alive(&mut self) -> String {
        match self.alive().first() {
            Some(id) => id.clone(),
            None => self.create(&["/bin/sleep", "3600"]),
        }
    }

    /// Every event on the ledger, in its order.
    pub fn ledger(&self) -> Vec<Event> {
        let sent = self.runtime.block_on(self.members.events("developer")).unwrap();
        sent.iter()
            .map(|sent| Event::decode(&sent.event).unwrap())
            .collect()
    }

    /// Checks the ledger once it has an event that came after everything else.
    pub fn check(&mut self, round: &str) {
        self.settle_all();
        let last = self
            .engine
            .run(&["create", self.engine.image(), "/bin/sleep", "1"]);
        self.engine.run(&["rm", &last]);
        let truth = &self.truth;
        let mut missing = Vec::new();
        let events = wait_until(&format!("{round}: everything is on the ledger"), TIMEOUT, || {
            let events = self.ledger();
            let ledger = Ledger {
                events: &events,
                collector: COLLECTOR,
            };
            let removed = |event: &Event| event.actor_id == last && event.action == "destroy";
            let now_missing = ledger.missing(truth);
            let done = events.iter().any(removed) && now_missing.is_empty();
            if !done && now_missing != missing {
                println!("{round}: waiting for {now_missing:?}");
                missing = now_missing;
            }
            done.then_some(events)
        });
        let ledger = Ledger {
            events: &events,
            collector: COLLECTOR,
        };
        let wrong = ledger.wrong(truth);
        assert!(wrong.is_empty(), "{round}: {}", wrong.join("\n"));
        let host = self.engine.run(&["info", "--format", "{{.NCPU}} {{.MemTotal}}"]);
        let host: Vec<u64> = host.split(' ').map(|number| number.parse().unwrap()).collect();
        let host = Limits {
            nano_cpus: host[0] * 1_000_000_000,
            memory: host[1],
        };
        self.known = usage::check(&events, truth, host, round);
        let of_containers = |event: &&Event| event.kind == EventKind::Container;
        let inferred = |event: &&Event| event.observation == Observation::Inferred;
        self.events = events.iter().filter(of_containers).count();
        self.inferred = events.iter().filter(inferred).count();
    }

    /// Asserts that one more gap with this reason was recorded.
    pub fn assert_gap(&mut self, reason: &str) {
        self.assert_more(&format!("gap: {reason}"), 1, |ledger| ledger.count_of(reason));
    }

    /// Asserts that so many more steps of the host's clock by about so many seconds were recorded.
    pub fn assert_clock_stepped(&mut self, seconds: i64, times: usize) {
        self.assert_more(&format!("step of {seconds} s"), times, |ledger| {
            ledger.count_of_steps(seconds)
        });
    }

    /// Asserts that something is on the ledger so many times more than when it was asked for last.
    fn assert_more(&mut self, what: &str, times: usize, count: impl Fn(&Ledger<'_>) -> usize) {
        let before = self.counted.get(what).copied().unwrap_or_default();
        let now = wait_until(&format!("{times} more {what}, of {before}"), TIMEOUT, || {
            let events = self.ledger();
            let ledger = Ledger {
                events: &events,
                collector: COLLECTOR,
            };
            Some(count(&ledger)).filter(|now| *now >= before + times)
        });
        self.counted.insert(what.to_owned(), now);
    }

    pub fn summary(&self) -> String {
        let resident = self.collector.as_ref().map_or(0, CollectorProcess::resident_kib);
        let (containers, known) = (self.truth.lives.len(), &self.known);
        format!(
            "{containers} containers, {} events of them on the ledger, {} of these inferred; {} of {} runs are exact, and all but {} of {} outside \
             gaps ({}); the collector holds {resident} KiB",
            self.events,
            self.inferred,
            known.exact,
            known.runs,
            known.inexact_outside.len(),
            known.outside,
            known.inexact_outside.join("; ")
        )
    }
}

/// Whether somebody has asked for a number of rounds, as `make test-long` does.
fn is_long() -> bool {
    std::env::var_os("E2L_ROUNDS").is_some()
}

/// Limits as `docker` takes them; none for what has no limit.
fn options_of(limits: Limits) -> Vec<String> {
    let cpus = (limits.nano_cpus > 0).then(|| {
        let (whole, rest) = (limits.nano_cpus / 1_000_000_000, limits.nano_cpus % 1_000_000_000);
        format!("--cpus={whole}.{rest:09}")
    });
    let memory = (limits.memory > 0).then(|| {
        let bytes = limits.memory;
        // Without room to swap.
        [format!("--memory={bytes}"), format!("--memory-swap={bytes}")]
    });
    cpus.into_iter().chain(memory.into_iter().flatten()).collect()
}

/// Nanoseconds since the Unix epoch.
pub fn now_nano() -> i64 {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    i64::try_from(now.as_nanos()).unwrap()
}
