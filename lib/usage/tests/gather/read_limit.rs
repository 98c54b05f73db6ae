//! However an actor fills a reader's memory, the reading fails with an error. A question about another actor reads none of it.

use super::*;
use futures::executor::block_on;

const LIAR: &str = "actor-b";
const LIMIT: u64 = 256 << 10;

fn honest_ledger() -> Ledger {
    let mut ledger = Ledger::default();
    ledger.record("c1", &statement("c1", BEGINNING));
    for number in 0..4 {
        let life = minute(number, i64::from(number) * 86_400);
        life.iter().for_each(|event| ledger.record("c1", event));
    }
    ledger.record("c1", &statement("c1", BEGINNING + 4 * DAY));
    ledger
}

/// What the liar's collector says about itself on the first day.
fn own_word(collector: &str, action: &str, attributes: &[(&str, &str)]) -> Event {
    let attributes = attributes
        .iter()
        .map(|(name, value)| (name.to_string(), value.to_string()));
    Event {
        actor_id: format!("{LIAR}/collector/{collector}"),
        action: action.to_owned(),
        attributes: attributes.collect(),
        ..statement(collector, BEGINNING)
    }
}

/// The whole life of a made-up container on a day, with one more label.
fn made_up(number: usize, day: i64, (label, value): (&str, &str)) -> Vec<Event> {
    let life = Life {
        number: 0,
        collector: "liar",
        begun: day * 86_400,
        runs: 60,
        is_removed: true,
    };
    let mut events = events(&life);
    for event in &mut events {
        event.actor_id = format!("{:016x}{}", number + 1, "0".repeat(48));
        event.attributes.insert(label.to_owned(), value.to_owned());
    }
    events
}

fn with_events(events: impl IntoIterator<Item = Event>) -> Ledger {
    let mut ledger = honest_ledger();
    ledger.record_as((LIAR, "liar"), &own_word("liar", "heartbeat", &[]));
    for event in events {
        ledger.record_as((LIAR, "liar"), &event);
    }
    ledger
}

/// Reads within a limit, bytes.
fn usage(ledger: &Ledger, shelf: &Memory, limit: u64, question: Question<'_>) -> Result<Vec<Line>, Unproven> {
    let verifier = verifier(ledger).within(limit);
    let gatherer = Gatherer::new(&verifier, "eventdb", Some(shelf));
    Ok(block_on(gatherer.gather(question))?.usage(&Key::Service).lines())
}

#[track_caller]
fn is_too_large_and_harms_no_other_actor(ledger: &Ledger) {
    let (honest, shelf) = (lines(&honest_ledger(), None, asked(0, None)).0, Memory::default());
    for sum_by in [None, Some(&Key::Service)] {
        let all = usage(ledger, &shelf, LIMIT, asked(0, sum_by));
        assert!(matches!(all, Err(Unproven::TooLarge(LIMIT))), "{all:?}");
        ledger.asked.lock().unwrap().clear();
        let question = Question {
            recorded_by: Some(ACTOR),
            ..asked(0, sum_by)
        };
        assert_eq!(usage(ledger, &shelf, LIMIT, question).unwrap(), honest);
        let asked = ledger.asked.lock().unwrap();
        assert!(asked.iter().all(|(log, _)| !log.contains(LIAR)), "{asked:?}");
    }
}

#[test]
fn a_day_of_padded_containers() {
    let padding = "x".repeat(100_000);
    is_too_large_and_harms_no_other_actor(&with_events(
        (0..3).flat_map(|number| made_up(number, 1, ("note", &padding))),
    ));
}

#[test]
fn groups_that_fit_each_day_but_not_all_days() {
    let own_group = |number: usize| {
        made_up(
            number,
            number as i64 % 4,
            ("com.docker.swarm.service.name", &number.to_string()),
        )
    };
    is_too_large_and_harms_no_other_actor(&with_events((0..800).flat_map(own_group)));
}

#[test]
fn an_inventory_of_made_up_ids() {
    let ids = Vec::from_iter((0..2000).map(|id| format!("a/{id}")));
    is_too_large_and_harms_no_other_actor(&with_events([own_word(
        "liar",
        "inventory",
        &[("containers", &ids.join(" "))],
    )]));
}

fn gaps(count: usize) -> impl Iterator<Item = Event> {
    let gap = Event {
        observation: Observation::Gap,
        ..own_word(
            "liar",
            "gap",
            &[("from", "1"), ("to", "2"), ("reason", &"r".repeat(500))],
        )
    };
    std::iter::repeat_n(gap, count)
}

#[test]
fn many_gaps() {
    is_too_large_and_harms_no_other_actor(&with_events(gaps(600)));
}

#[test]
fn a_long_history_before_the_period() {
    let start = made_up(0, -20, ("note", &"x".repeat(50_000))).remove(1);
    let inventory = own_word("liar", "inventory", &[("containers", &start.actor_id)]);
    let mut events = vec![start; 4];
    // The last day before the period is read too, so it must be another one.
    events.extend([made_up(1, -1, ("note", "")), vec![inventory]].concat());
    is_too_large_and_harms_no_other_actor(&with_events(events));
}

#[test]
fn health_checks_take_no_memory_and_still_show_until_when_a_lost_run_went_on() {
    let mut ledger = Ledger::default();
    let mut life = made_up(0, 0, ("note", ""));
    let probes = (1..=3000).map(|second| Event {
        action: "exec_start".to_owned(),
        time_nano: BEGINNING + second * SECOND,
        ..life[0].clone()
    });
    let probes = Vec::from_iter(probes);
    // The run's end is missing, and the container is removed in the middle of the probes' times.
    life[3].time_nano = BEGINNING + 2000 * SECOND + 1;
    for event in life[..2].iter().chain(&probes).chain(&life[3..]) {
        ledger.record("c1", event);
    }
    let found = usage(
        &ledger,
        &Memory::default(),
        u64::MAX,
        asked(0, Some(&Key::Service)),
    )
    .unwrap();
    assert_eq!(found[0].measured.run.least, 2000 * SECOND as u128);

    let mut ledger = Ledger::default();
    life[2].facts.as_mut().unwrap().finished_nano = Some(BEGINNING + 3001 * SECOND);
    life[3].time_nano = BEGINNING + 3002 * SECOND;
    for event in life[..2].iter().chain(&probes).chain(&life[2..]) {
        ledger.record("c1", event);
    }
    let found = usage(&ledger, &Memory::default(), LIMIT, asked(0, Some(&Key::Service))).unwrap();
    assert_eq!(found[0].measured.run.least, 3001 * SECOND as u128);
}

#[test]
fn gaps_that_span_many_days_are_not_kept_with_each_day() {
    let until = (BEGINNING + 4 * DAY).to_string();
    let spanning = gaps(300).map(|mut gap| {
        gap.attributes.insert("to".to_owned(), until.clone());
        gap
    });
    let (ledger, shelf) = (with_events(spanning), Memory::default());
    usage(&ledger, &shelf, u64::MAX, asked(0, Some(&Key::Service))).unwrap();
    assert!(shelf.0.lock().unwrap().values().map(Vec::len).sum::<usize>() < 30_000);
}

#[test]
fn a_long_name_of_a_group_is_shortened() {
    let name = "x".repeat(100_000);
    let ledger = with_events(made_up(0, 1, ("com.docker.swarm.service.name", &name)));
    let groups = lines(&ledger, None, asked(0, Some(&Key::Service))).0;
    assert!(groups.len() == 3 && groups.iter().all(|line| line.group.len() < 600));
}

#[test]
fn a_search_keeps_a_few_gaps_and_fails_with_too_many_matches() {
    let search = |ledger: &Ledger, recorded_by| {
        let verifier = verifier(ledger).within(LIMIT);
        block_on(Gatherer::new(&verifier, "eventdb", None).lookup("web", None, recorded_by))
    };
    let found = search(&with_events(gaps(1000)), None).unwrap();
    assert_eq!(found.searched.unwrap().len(), e2l_usage::GAPS_OF_ACTOR);

    let namesakes = (0..800).map(|number| made_up(number, number as i64 % 4, ("note", "")).remove(0));
    let ledger = with_events(namesakes);
    assert!(matches!(search(&ledger, None), Err(Unproven::TooLarge(_))));
    assert_eq!(search(&ledger, Some(ACTOR)).unwrap().by_name.len(), 4);
}

#[test]
fn what_runs_now_for_one_actor_is_read_without_anothers_inventory() {
    let inventory = |collector: &str, ids: &str| own_word(collector, "inventory", &[("containers", ids)]);
    let mut ledger = Ledger::default();
    let honest = Event {
        actor_id: format!("{ACTOR}/collector/c1"),
        ..inventory("c1", &made_up_id("web"))
    };
    ledger.record("c1", &honest);
    let ids = Vec::from_iter((0..2000).map(|id| format!("a/{id}")));
    ledger.record_as((LIAR, "liar"), &inventory("liar", &ids.join(" ")));
    let verifier = verifier(&ledger).within(LIMIT);
    let running = |by| block_on(Gatherer::new(&verifier, "eventdb", None).running(0, by));
    assert!(matches!(running(None), Err(Unproven::TooLarge(_))));
    assert_eq!(running(Some(ACTOR)).unwrap().count(), 1);
}
