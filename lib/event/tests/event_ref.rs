//! `EventRef::of` accepts exactly the bytes that `Event::decode` and `Event::check` accept.
#![allow(clippy::unwrap_used)]

use e2l_event::{Event, EventError, EventKind, EventRef, Facts, Observation, Resources, made_up_id};

fn events() -> Vec<Event> {
    let event = Event {
        kind: EventKind::Container,
        action: "die".to_owned(),
        actor_id: made_up_id("web"),
        attributes: [("exitCode", "0"), ("image", "nginx"), ("näme", "wëb")]
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .into(),
        scope: "local".to_owned(),
        time: 1,
        time_nano: 1_000_000_000,
        received_nano: 1_000_000_001,
        sequence: 9,
        observation: Observation::Inferred,
        facts: Some(Facts {
            image_digest: Some("sha256:0".to_owned()),
            started_nano: Some(5),
            finished_nano: None,
            exit_code: Some(-1),
            oom_killed: Some(false),
            resources: Some(Resources {
                nano_cpus: Some(1_500_000_000),
                cpuset_cpus: Some("0-2".to_owned()),
                memory: Some(-1),
                requested_memory: Some(5),
                ..Resources::default()
            }),
        }),
    };
    let without = |change: fn(&mut Event)| {
        let mut event = event.clone();
        change(&mut event);
        event
    };
    vec![
        without(|event| event.facts = None),
        without(|event| event.facts = Some(Facts::default())),
        without(|event| event.attributes.clear()),
        without(|event| event.kind = EventKind::Collector),
        without(|event| event.kind = EventKind::Service),
        without(|event| event.actor_id = "default/web".to_owned()),
        without(|event| event.actor_id = "web".to_owned()),
        without(|event| {
            event.kind = EventKind::Collector;
            event.actor_id = "provider/collector/host-1".to_owned();
        }),
        without(|event| event.observation = Observation::Gap),
        without(|event| event.actor_id.clear()),
        without(|event| event.action = "a\nb".to_owned()),
        without(|event| event.action = "a".repeat(1025)),
        without(|event| event.action = "a\u{85}ä".to_owned()),
        without(|event| drop(event.attributes.insert("long".to_owned(), "ä".repeat(100)))),
        without(|event| event.sequence = 0),
        without(|event| event.time_nano = 0),
        without(|event| event.received_nano = -1),
        event,
    ]
}

fn decoded(bytes: &[u8]) -> Option<Result<String, EventError>> {
    let event = Event::decode(bytes).ok()?;
    Some(event.check().map(|()| event.actor_id))
}

fn glanced(bytes: &[u8]) -> Option<Result<String, EventError>> {
    let glance = EventRef::of(bytes)?;
    Some(glance.map(|glance| glance.actor_id.to_owned()))
}

#[test]
fn every_event_and_every_change_of_a_byte_is_judged_as_decoding_judges_it() {
    let mut refused = 0;
    for event in events() {
        let bytes = event.encode();
        assert_eq!(glanced(&bytes), decoded(&bytes));
        assert!(glanced(&bytes).is_some());
        for end in 0..bytes.len() {
            assert_eq!(glanced(&bytes[..end]), decoded(&bytes[..end]), "cut at {end}");
        }
        let longer = [bytes.as_slice(), &[0]].concat();
        assert_eq!(glanced(&longer), None);
        for place in 0..bytes.len() {
            for value in 0..=255 {
                let mut changed = bytes.clone();
                changed[place] = value;
                let glance = glanced(&changed);
                assert_eq!(glance, decoded(&changed), "byte {place} is {value}");
                refused += u32::from(glance.is_none());
            }
        }
    }
    assert!(refused > 10_000, "{refused}");
}

#[test]
fn the_id_is_found_in_the_encoding() {
    let mut found = 0;
    for event in events() {
        let bytes = event.encode();
        if let Some(Ok(glance)) = EventRef::of(&bytes) {
            assert_eq!(glance.to_event(|_| true), Event::decode(&bytes));
            let (from, length) = glance.id_span();
            let (from, length) = (from as usize, length as usize);
            assert_eq!(&bytes[from..from + length], event.actor_id.as_bytes());
            assert_eq!(glance.observation, event.observation);
            let attributes = event.attributes.iter();
            assert!(
                glance
                    .attributes()
                    .eq(attributes.map(|(name, value)| (name.as_str(), value.as_str())))
            );
            found += 1;
        }
    }
    assert!(found > 5, "{found}");
}

#[test]
fn attributes_stand_in_one_order_only() {
    let event = &events()[0];
    let bytes = event.encode();
    let place = |name: &[u8]| bytes.windows(name.len()).position(|found| found == name).unwrap();
    let mut swapped = bytes.clone();
    // Rename `exitCode` to `jxitCode`, which sorts after the next attribute, `image`.
    swapped[place(b"exitCode")] = b'j';
    assert_eq!(glanced(&swapped), None);
    assert_eq!(decoded(&swapped), None);
}
