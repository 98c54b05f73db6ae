//! A running network whose collectors record the events that a test invents.

use crate::collector::TestCollector;
use crate::events::{event, now_nano};
use crate::lying_peer::{Lie, LyingPeer};
use crate::members::Members;
use crate::network::Network;
use e2l_event::{Event, EventKind, Facts, Resources};
use tokio::runtime::Runtime;

const SECOND: i64 = 1_000_000_000;

/// A network with one simulated collector of the provider, and one of the user.
pub struct Scenario {
    /// The peers.
    pub network: Network,
    /// The Tokio runtime for the collectors' calls.
    pub runtime: Runtime,
    /// The provider's `collector-1`.
    pub provider: TestCollector,
    /// The user's collector `laptop`.
    pub user: TestCollector,
    /// Reference time of the invented events, nanoseconds since the Unix epoch.
    pub now: i64,
}

impl Scenario {
    /// Starts the default network. The provider's `collector-2` stays unused, so the test can run it.
    pub fn start() -> Self {
        Self::on(Network::start(2))
    }

    /// Uses a running network.
    pub fn on(network: Network) -> Self {
        let members = Members::of(&network).expect("members");
        Self {
            provider: members.collector(1, "provider").expect("a collector"),
            user: TestCollector::issued(&network, &members, "user", "laptop").expect("a certificate"),
            runtime: Runtime::new().expect("a runtime"),
            network,
            now: now_nano(),
        }
    }

    /// Builds an event that happened `ago` seconds ago. `run` is the container's start and end time as an
    /// inspection would report them, also in seconds ago.
    pub fn at(&self, container: &str, action: &str, ago: i64, run: (i64, Option<i64>)) -> Event {
        let nano = |ago: i64| self.now - ago * SECOND;
        Event {
            time: nano(ago) / SECOND,
            time_nano: nano(ago),
            facts: Some(Facts {
                started_nano: Some(nano(run.0)),
                finished_nano: run.1.map(nano),
                exit_code: run.1.map(|_| 0),
                ..Facts::default()
            }),
            ..event(container, action)
        }
    }

    /// Builds the `create`, `start` and `die` events of a container that is limited to half a CPU and 1 GiB.
    /// It ran from `from` seconds ago until `to` seconds ago.
    pub fn life(&self, container: &str, from: i64, to: i64, labels: &[(&str, &str)]) -> Vec<Event> {
        let mut events = vec![
            self.at(container, "create", from, (from, None)),
            self.at(container, "start", from, (from, None)),
            self.at(container, "die", to, (from, Some(to))),
        ];
        events[0].facts = None;
        events[1].facts.as_mut().expect("facts").resources = Some(Resources {
            nano_cpus: Some(SECOND / 2),
            memory: Some(1 << 30),
            ..Resources::default()
        });
        for event in &mut events {
            let labels = labels
                .iter()
                .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()));
            event.attributes.extend(labels);
        }
        events
    }

    /// Builds an event about the provider's collector itself, such as a heartbeat, dated `ago` seconds ago.
    pub fn report(&self, action: &str, ago: i64, attributes: &[(&str, &str)]) -> Event {
        Event {
            kind: EventKind::Collector,
            actor_id: self.provider.member().to_string(),
            facts: None,
            attributes: attributes
                .iter()
                .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
                .collect(),
            ..self.at("", action, ago, (0, None))
        }
    }

    /// Records events with the provider's collector, and waits until they are valid and final on all running peers.
    pub fn record(&mut self, events: &[Event]) {
        record(&self.network, &self.runtime, &mut self.provider, events);
    }

    /// Like [`record`](Self::record), with the user's collector.
    pub fn record_as_user(&mut self, events: &[Event]) {
        record(&self.network, &self.runtime, &mut self.user, events);
    }

    /// Replaces the user's peer by a [`LyingPeer`] that alters its answers with `lie`.
    pub fn with_liar(&mut self, lie: Lie) -> LyingPeer {
        if self.network.is_running("user") {
            self.network.stop_peer("user");
        }
        let members = Members::of(&self.network).expect("members");
        LyingPeer::start(&members, "user", "provider", lie).expect("it starts")
    }
}

fn record(network: &Network, runtime: &Runtime, collector: &mut TestCollector, events: &[Event]) {
    for batch in events.chunks(500) {
        let done = runtime
            .block_on(collector.submit(batch.to_vec()))
            .expect("a final batch");
        assert!(done.codes.iter().all(|code| *code == 0), "{:?}", done.codes);
        network.wait_until_final(done.height);
    }
}
