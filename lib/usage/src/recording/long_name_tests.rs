//! Tests of long names. Code that copies a whole name for each container or run needs 200 GB here.

use super::container::Container;
use super::key::{Filter, Key};
use crate::collector::recorder::Recorder;
use crate::collector::watch::Watch;
use e2l_ledger::event::{Event, EventKind, Observation};

const MANY: usize = 200_000;

fn long(end: &str) -> String {
    "n".repeat(1 << 20) + end
}

fn event(kind: EventKind, action: &str, attributes: &[(&str, &str)]) -> Event {
    let attributes = attributes.iter();
    Event {
        kind,
        action: action.to_owned(),
        actor_id: "ab".repeat(32),
        attributes: attributes
            .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
            .collect(),
        scope: "local".to_owned(),
        time: 0,
        time_nano: 0,
        received_nano: 0,
        sequence: 1,
        observation: Observation::Observed,
        facts: None,
    }
}

/// Returns a container and its collector's reports, where both the container and the host have this name.
fn named(name: &str) -> (Container, Watch) {
    let recorder = Recorder {
        actor: "m".to_owned(),
        name: "liar".to_owned(),
    };
    let create = event(EventKind::Container, "create", &[("name", name)]);
    let mut container = Container::new(recorder, create.actor_id.clone(), &create, (0, 0));
    container.note(&create);
    let mut watch = Watch::default();
    let engine = event(
        EventKind::Collector,
        "engine",
        &[("host", name), ("swarm_node", name)],
    );
    watch.note(&engine, |_| true);
    (container, watch)
}

#[test]
fn long_names_of_a_host_and_a_container_are_copied_many_times() {
    let (container, watch) = named(&long("a"));
    assert!(watch.host().swarm_node.as_ref().unwrap().len() < 600);
    for key in [Key::Host, Key::Container] {
        let copies = (0..MANY).map(|_| key.of(&container, &watch).len());
        assert!(copies.sum::<usize>() < 600 * MANY);
    }
}

#[test]
fn long_names_stay_different_and_are_found_by_their_whole_text() {
    let ((one, watch), (other, others_watch)) = (named(&long("a")), named(&long("b")));
    for key in [Key::Host, Key::Container] {
        assert_ne!(key.of(&one, &watch), key.of(&other, &others_watch));
        let filter = Filter {
            key,
            value: long("a"),
        };
        assert!(filter.holds(&one, &watch) && !filter.holds(&other, &others_watch));
    }
}
