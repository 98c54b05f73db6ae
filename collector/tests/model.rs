//! Random lives of containers, recorded through outages, lost spools, hangs and clock steps, and read as bills read them.
//! The collector's inference, the contract and the reader are the real ones.

mod collector;
mod contract;
mod engine;
#[allow(dead_code)]
#[path = "../../lib/usage/tests/gather/ledger.rs"]
mod ledger;

use collector::Collector;
use contract::Contract;
use e2l_usage::{Filter, Gatherer, Interval, Measured, Question, Range, Route};
use engine::{Engine, Kind};
use ledger::{ACTOR, BEGINNING, DAY, SECOND};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

const SEEDS: u64 = 3000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fault {
    /// The container engine's events are lost.
    Outage,
    /// The collector is stopped, and started again.
    Restart,
    LostSpool,
    /// The container engine's events wait.
    Hang,
    /// The container engine's clock is set, and with it the collector's if they are on one host.
    Step,
}

struct World<'a> {
    random: StdRng,
    engine: Engine,
    collector: Collector<'a>,
    faults: Vec<Fault>,
    /// The times in which events were lost, by the steady clock.
    unwatched: Vec<Interval>,
    was_set_back: bool,
    /// Whether days pass between events.
    is_slow: bool,
}

impl<'a> World<'a> {
    fn new(seed: u64, contract: &'a mut Contract) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let kind = *[Kind::Docker, Kind::Containerd, Kind::Kubernetes]
            .choose(&mut random)
            .unwrap();
        let all = [
            Fault::Outage,
            Fault::Restart,
            Fault::LostSpool,
            Fault::Hang,
            Fault::Step,
        ];
        let mut faults = Vec::from_iter(all.into_iter().filter(|_| random.random_bool(0.4)));
        // A lost spool takes the clock's steps with it (docs/reference/limitations.md).
        if faults.contains(&Fault::LostSpool) && faults.contains(&Fault::Step) {
            let dropped = *[Fault::LostSpool, Fault::Step].choose(&mut random).unwrap();
            faults.retain(|fault| *fault != dropped);
        }
        let engine = Engine::new(kind, kind == Kind::Docker && random.random());
        Self {
            collector: Collector::new(&engine, contract),
            random,
            engine,
            faults,
            unwatched: Vec::new(),
            was_set_back: false,
            is_slow: false,
        }
    }

    /// Lets time pass, in which containers do something, and perhaps the clock is set.
    fn live(&mut self, is_read: bool, mut may_step: bool) {
        for _ in 0..self.random.random_range(0..6) {
            while self.is_slow && self.random.random_bool(0.55) {
                if is_read {
                    self.collector.compare(&self.engine);
                }
                self.engine.steady += self.random.random_range(DAY / 2..DAY);
            }
            self.engine.steady += self.random.random_range(12..90) * SECOND;
            if may_step && self.faults.contains(&Fault::Step) && self.random.random_bool(0.2) {
                let by = [-3600, -100, -5, 5, 100, 3600].choose(&mut self.random).unwrap() * SECOND;
                self.engine.ahead += by;
                self.was_set_back |= by < 0;
                // Of several steps in one unread time, only their sum can be known.
                may_step = is_read;
                self.engine.steady += SECOND;
            }
            self.engine.act(&mut self.random);
            if is_read {
                self.collector.read(&mut self.engine);
            }
        }
        self.engine.steady += 12 * SECOND;
    }

    fn suffer(&mut self, fault: Fault) {
        // A step is found only while the collector runs.
        self.collector.compare(&self.engine);
        let from = self.engine.steady;
        match fault {
            Fault::Step => return,
            Fault::Hang => {
                self.live(false, true);
                self.collector.beat(&self.engine, false);
                return self.collector.read(&mut self.engine);
            }
            Fault::Outage => self.live(false, true),
            Fault::Restart | Fault::LostSpool => self.live(false, false),
        }
        self.engine.events.clear();
        self.unwatched.push(Interval::new(from, self.engine.steady));
        match fault {
            Fault::LostSpool => self.collector.lose_spool(&self.engine),
            _ => self.collector.reconnect(&self.engine, fault == Fault::Restart),
        }
    }

    fn play(&mut self) {
        for _ in 0..self.random.random_range(1..8) {
            self.live(true, true);
            if let Some(fault) = self.faults.choose(&mut self.random).copied() {
                self.suffer(fault);
                // Events can overtake the comparison.
                if fault != Fault::LostSpool {
                    self.live(true, false);
                }
            }
            self.collector.compare(&self.engine);
        }
        // An open run counts up to the collector's clock, which need not be the container engine's.
        if self.faults.contains(&Fault::Step) {
            self.engine.end_all();
            self.collector.read(&mut self.engine);
        }
        self.collector.beat(&self.engine, true);
    }

    fn check(&self, seed: u64) {
        let verifier = ledger::verifier(&self.collector.state.ledger);
        let gatherer = Gatherer::new(&verifier, "eventdb", None);
        let period = Interval::new(BEGINNING - DAY, BEGINNING + self.engine.steady + DAY);
        let question = Question {
            period,
            of: None,
            recorded_by: None,
            sum_by: None,
        };
        let gathered = futures::executor::block_on(gatherer.gather(question)).unwrap();
        for container in &self.engine.containers {
            let (mut run, mut starts) = (Range::default(), 0);
            for recorded in gathered
                .containers
                .iter()
                .filter(|recorded| recorded.id == container.id)
            {
                let measured = gathered.life(recorded).measure(period, gathered.watch(recorded));
                run += measured.run;
                starts += measured.starts;
            }
            let runs = Vec::from_iter(
                container
                    .runs
                    .iter()
                    .map(|run| Interval::new(run.from, run.to.unwrap_or(self.engine.steady))),
            );
            let length = |run: &Interval| u128::from(run.length());
            let truth: u128 = runs.iter().map(length).sum();
            // What ran within a gap of the whole collector may leave no other trace.
            let leaves_trace = self.engine.kind != Kind::Containerd
                && !self.faults.contains(&Fault::LostSpool)
                && !container.is_removed;
            let unwatched = runs.iter().flat_map(|run| run.common_with(&self.unwatched));
            let traceless: u128 = unwatched
                .filter(|_| !leaves_trace)
                .map(|time| length(&time))
                .sum();
            let said = || {
                format!(
                    "seed {seed}, {:?}, {:?}: {run:?} for {truth}\n{}",
                    self.engine.kind,
                    self.faults,
                    self.collector.told(&container.id)
                )
            };
            assert!(run.least <= truth && truth - traceless <= run.most, "{}", said());
            assert!(starts <= runs.len() as u64, "{starts} starts in {}", said());
            if self.faults.is_empty() || self.faults == [Fault::Step] && !self.was_set_back {
                assert_eq!(
                    (run.least, run.most, starts),
                    (truth, truth, runs.len() as u64),
                    "{}",
                    said()
                );
            }
        }
    }

    /// Measures the project's usage from `since` on. `route` reads the ledger from `read_since` on.
    fn measured(&self, route: Route, read_since: i64, since: i64) -> Measured {
        let ledger = &self.collector.state.ledger;
        let (verifier, shop) = (ledger::verifier(ledger), Filter::parse("project=shop").unwrap());
        let gatherer = Gatherer::new(&verifier, "eventdb", None)
            .up_to(ledger.height)
            .by(route);
        let question = Question {
            period: Interval::new(read_since, i64::MAX),
            of: Some(&shop),
            recorded_by: Some(ACTOR),
            sum_by: None,
        };
        let gathered = futures::executor::block_on(gatherer.gather(question)).unwrap();
        assert!(route == Route::Indexes || gathered.private_since.is_some());
        let mut sum = Measured::default();
        for container in &gathered.containers {
            sum += &gathered
                .life(container)
                .measure(Interval::new(since, i64::MAX), gathered.watch(container));
        }
        sum
    }

    /// What a bill reads of a random period gives the same usage as the whole ledger.
    fn check_period(&mut self, seed: u64) {
        let since = BEGINNING + self.random.random_range(0..self.engine.steady);
        let owners = Route::Owners {
            counts_containers: self.random.random(),
        };
        let [billed, whole] = [(owners, since), (Route::Indexes, 0)].map(|(route, read_since)| {
            let Measured {
                run,
                paused,
                metered,
                starts,
                ..
            } = self.measured(route, read_since, since);
            (run, paused, metered, starts)
        });
        // A range lacks a run that was lost with the spool days before it, which can only lower the highest value.
        let is_lower = self.faults.contains(&Fault::LostSpool)
            && (billed.0.least, billed.3) == (whole.0.least, whole.3)
            && billed.0.most < whole.0.most;
        let told = || {
            String::from_iter(
                self.engine
                    .containers
                    .iter()
                    .map(|one| self.collector.told(&one.id) + "\n"),
            )
        };
        assert!(
            billed == whole || is_lower,
            "seed {seed}, {:?}, {:?}, since {}:\n{billed:?}\n{whole:?}\n{}",
            self.engine.kind,
            self.faults,
            (since - BEGINNING) / SECOND,
            told()
        );
    }
}

/// Runs a test for each seed, on a stack that is deep enough for the contract.
fn for_seeds(seeds: u64, test: fn(u64, World<'_>)) {
    let thread = std::thread::Builder::new().stack_size(e2l_runtime::REQUIRED_STACK_BYTES);
    let all = move || {
        let mut contract = contract::contract();
        (0..seeds).for_each(|seed| test(seed, World::new(seed, &mut contract)));
    };
    thread.spawn(all).unwrap().join().unwrap();
}

#[test]
fn the_true_run_time_is_exact_or_within_the_range() {
    for_seeds(SEEDS, |seed, mut world| {
        world.is_slow = seed % 3 == 0;
        world.play();
        world.check(seed);
    });
}

#[test]
fn a_range_of_the_owners_log_gives_the_usage_of_the_whole_ledger() {
    for_seeds(SEEDS / 3, |seed, mut world| {
        (world.is_slow, world.engine.has_updates) = (true, true);
        world.play();
        world.check_period(seed);
    });
}
