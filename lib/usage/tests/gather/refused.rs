//! Usage is the same if the ledger refuses events at first, and later events overtake them.

use super::backdated::said;
use super::{BEGINNING, Ledger, Life, Memory, SECOND, asked, events, lines, minute};
use e2l_ledger::attributes::REFUSED_AT;
use e2l_ledger::event::{Event, Observation};
use e2l_usage::Key;
use proptest::prelude::*;

/// A collector's day, with each kind of event whose order matters.
fn day() -> Vec<Event> {
    let run = |number, hour: i64| {
        events(&Life {
            number,
            collector: "c1",
            begun: hour * 3600,
            runs: 60,
            is_removed: true,
        })
    };
    let mut events = vec![said("engine", 0, &[("cpus", "1")])];
    // Two services use one containerd id in turn.
    events.extend([run(0, 1), run(1, 2)].concat().into_iter().map(|event| Event {
        actor_id: "default/web".to_owned(),
        ..event
    }));
    // This container is gone before it is inspected.
    events.extend(run(2, 3).into_iter().map(|event| Event { facts: None, ..event }));
    // The loss of the spool ends the first of these runs. The second one goes on.
    events.extend(run(3, 4).into_iter().take(2));
    events.push(said("heartbeat", 5, &[]));
    events.push(Event {
        observation: Observation::Gap,
        ..said("gap", 6, &[("kind", "reset")])
    });
    events.extend(run(4, 7).into_iter().take(2));
    let unconfirmed = format!("{}:*", BEGINNING + 8 * 3600 * SECOND);
    events.extend([
        said("engine", 8, &[("cpus", "64")]),
        said("heartbeat", 9, &[("unconfirmed", &unconfirmed)]),
        said("heartbeat", 10, &[]),
    ]);
    events
}

/// Records the day. An event with a delay is refused, and is executed that many events later.
fn recorded(delays: &[u64]) -> Ledger {
    let mut events = Vec::new();
    for ((mut event, delay), number) in day().into_iter().zip(delays).zip(1_u64..) {
        let mut height = 100 * number;
        if *delay > 0 {
            event
                .attributes
                .insert(REFUSED_AT.to_owned(), format!("{height}:0"));
            height += 100 * delay + number;
        }
        events.push((height, event));
    }
    events.sort_by_key(|(height, _)| *height);
    let mut ledger = Ledger::default();
    for (height, event) in events {
        ledger.height = height - 1;
        ledger.record("c1", &event);
    }
    ledger
}

proptest! {
    #[test]
    fn overtaken_events_give_the_same_usage(delays in prop::collection::vec(prop_oneof![Just(0), 1..30_u64], day().len())) {
        let expected = lines(&recorded(&vec![0; delays.len()]), None, asked(0, None));
        let (ledger, shelf) = (recorded(&delays), Memory::default());
        // The last question finds its totals on the shelf.
        for sum_by in [None, Some(&Key::Service), Some(&Key::Service)] {
            let question = asked(0, sum_by);
            prop_assert_eq!(&lines(&ledger, Some(&shelf), question), &expected);
        }
    }
}

#[test]
fn a_false_place_does_not_make_a_recording_the_first() {
    let with_claim = |claim: Option<&str>| {
        let mut ledger = Ledger::default();
        minute(0, 60).iter().for_each(|event| ledger.record("c1", event));
        for mut event in minute(0, 600) {
            event
                .attributes
                .extend(claim.map(|claim| (REFUSED_AT.to_owned(), claim.to_owned())));
            ledger.record_as(("actor-b", "liar"), &event);
        }
        lines(&ledger, None, asked(0, None))
    };
    for claim in ["0:0", "18446744073709551615:0", "-1:", ""] {
        assert_eq!(with_claim(Some(claim)), with_claim(None), "{claim}");
    }
}
