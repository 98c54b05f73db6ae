//! Random lives of containers, recorded through outages, lost spools, hangs and clock steps, and read as bills read them.
//! The collector's inference and the reader are the real ones.

mod collector;
mod engine;
#[path = "../../lib/usage/tests/gather/ledger.rs"]
mod ledger;

use collector::Collector;
use e2l_usage::{Gatherer, Interval, Question, Range};
use engine::{Engine, Kind};
use ledger::{BEGINNING, SECOND};
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};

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

struct World {
    random: StdRng,
    engine: Engine,
    collector: Collector,
    faults: Vec<Fault>,
    /// The times in which events were lost, by the steady clock.
    unwatched: Vec<Interval>,
    was_set_back: bool,
}

impl World {
    fn new(seed: u64) -> Self {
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
            collector: Collector::new(&engine),
            random,
            engine,
            faults,
            unwatched: Vec::new(),
            was_set_back: false,
        }
    }

    /// Lets time pass, in which containers do something, and perhaps the clock is set.
    fn live(&mut self, is_read: bool, mut may_step: bool) {
        for _ in 0..self.random.random_range(0..6) {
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
        let verifier = ledger::verifier(&self.collector.ledger);
        let gatherer = Gatherer::new(&verifier, "eventdb", None, &|_, _, _| {});
        let period = Interval::new(BEGINNING - ledger::DAY, BEGINNING + ledger::DAY);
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
}

#[test]
fn the_true_run_time_is_exact_or_within_the_range() {
    for seed in 0..SEEDS {
        let mut world = World::new(seed);
        world.play();
        world.check(seed);
    }
}
