//! However an actor fills a reader's memory, it alone is left out, and the others' usage stays what it was.

use super::*;
use e2l_reader::{Budget, ReadLimit};
use futures::executor::block_on;
use std::collections::BTreeSet;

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

/// Reads within a limit. Also returns who has reached it.
fn within<T>(
    ledger: &Ledger,
    shelf: &Memory,
    limit: ReadLimit,
    read: impl AsyncFnOnce(Gatherer<'_, &Ledger>) -> Result<T, Unproven>,
) -> (T, Vec<String>) {
    let (verifier, budget) = (verifier(ledger), Arc::new(Budget::new(limit)));
    let gatherer = Gatherer::new(&verifier, "eventdb", Some(shelf), &|_, _, _| {});
    let answer = block_on(read(gatherer.within(Arc::clone(&budget)))).unwrap();
    (answer, Vec::from_iter(budget.exceeded()))
}

fn usage(
    ledger: &Ledger,
    shelf: &Memory,
    limit: ReadLimit,
    question: Question<'_>,
) -> (Vec<Line>, Vec<String>) {
    within(ledger, shelf, limit, async |gatherer| {
        Ok(gatherer.gather(question).await?.usage(&Key::Service).lines())
    })
}

fn limit() -> ReadLimit {
    ReadLimit::NONE.usually(LIMIT)
}

/// Asks in each way twice, so that the second answer comes from the shelf.
#[track_caller]
fn only_the_liar_is_left_out(ledger: &Ledger) {
    let (honest, shelf) = (lines(&honest_ledger(), None, asked(0, None)).0, Memory::default());
    for sum_by in [None, None, Some(&Key::Service), Some(&Key::Service)] {
        let question = asked(0, sum_by);
        assert_eq!(
            usage(ledger, &shelf, limit(), question),
            (honest.clone(), vec![LIAR.to_owned()])
        );
        assert_eq!(
            usage(ledger, &shelf, limit().with(LIAR, 0), question),
            (honest.clone(), vec![])
        );
        // What the shelf has kept without the liar is not used for a reader that allows more.
        let everything = lines(ledger, None, question).0;
        assert_eq!(
            usage(ledger, &shelf, limit().trusting(LIAR), question),
            (everything, vec![])
        );
    }
}

#[test]
fn a_day_of_padded_containers() {
    let padding = "x".repeat(100_000);
    only_the_liar_is_left_out(&with_events(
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
    only_the_liar_is_left_out(&with_events((0..200).flat_map(own_group)));
}

#[test]
fn an_inventory_of_made_up_ids() {
    let ids = Vec::from_iter((0..2000).map(|id| format!("a/{id}")));
    only_the_liar_is_left_out(&with_events([own_word(
        "liar",
        "inventory",
        &[("containers", &ids.join(" "))],
    )]));
}

#[test]
fn many_collectors() {
    let mut ledger = with_events([]);
    for name in (0..10).map(|number| format!("made-up-{number}")) {
        ledger.record_as((LIAR, &name), &own_word(&name, "heartbeat", &[]));
    }
    only_the_liar_is_left_out(&ledger);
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
    only_the_liar_is_left_out(&with_events(gaps(300)));
}

#[test]
fn a_long_history_before_the_period() {
    let start = made_up(0, -20, ("note", &"x".repeat(50_000))).remove(1);
    let inventory = own_word("liar", "inventory", &[("containers", &start.actor_id)]);
    let mut events = vec![start; 4];
    // The last day before the period is read too, so it must be another one.
    events.extend([made_up(1, -1, ("note", "")), vec![inventory]].concat());
    only_the_liar_is_left_out(&with_events(events));
}

#[test]
fn the_old_days_of_a_silent_collector_cost_only_its_own_actor() {
    let mut ledger = honest_ledger();
    let padding = "x".repeat(100_000);
    for event in (0..3).flat_map(|number| made_up(number, -20, ("note", &padding))) {
        ledger.record("c1", &event);
    }
    ledger.record("c1", &statement("c1", BEGINNING - DAY));
    let backdated = Event {
        time_nano: BEGINNING - 20 * DAY,
        ..own_word("liar", "heartbeat", &[])
    };
    ledger.record_as((LIAR, "liar"), &backdated);
    for number in 0..3 {
        ledger.record_as((LIAR, "liar"), &made_up(number, -20, ("note", ""))[0]);
    }
    let honest = lines(&honest_ledger(), None, asked(0, None)).0;
    assert_eq!(
        usage(&ledger, &Memory::default(), limit(), asked(0, None)),
        (honest, vec![])
    );
}

#[test]
fn lives_that_a_liar_makes_up_for_running_containers_cost_their_actor_nothing() {
    let mut ledger = Ledger::default();
    let running = Vec::from_iter((0..40).map(|number| made_up(number, -20, ("note", ""))));
    for event in running.iter().flat_map(|life| &life[..2]) {
        ledger.record("c1", event);
    }
    ledger.record("c1", &statement("c1", BEGINNING - DAY));
    let ids = Vec::from_iter(running.iter().map(|life| life[0].actor_id.as_str()));
    let inventory = Event {
        actor_id: format!("{ACTOR}/collector/c1"),
        ..own_word("c1", "inventory", &[("containers", &ids.join(" "))])
    };
    ledger.record("c1", &inventory);
    for event in (0..40).flat_map(|number| made_up(number, 1, ("note", ""))) {
        ledger.record_as((LIAR, "liar"), &event);
    }
    let (_, exceeded) = usage(
        &ledger,
        &Memory::default(),
        limit(),
        asked(0, Some(&Key::Service)),
    );
    assert!(exceeded.is_empty(), "{exceeded:?}");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn a_limit_changes_nothing_but_who_is_left_out(
        lives in prop::collection::vec(life(), 1..16),
        last_words in prop::array::uniform2(0..4_i64),
        from in 0..4 * 86_400_i64,
        bytes in (32_u64 << 10)..(96 << 10),
    ) {
        let mut ledger = Ledger::default();
        for (actor, day) in [ACTOR, LIAR].into_iter().zip(last_words) {
            let word = Event { actor_id: format!("{actor}/collector/c1"), ..statement("c1", BEGINNING + day * DAY) };
            ledger.record_as((actor, "c1"), &word);
        }
        for life in &lives {
            let actor = if life.collector == "c1" { ACTOR } else { LIAR };
            events(life).iter().for_each(|event| ledger.record_as((actor, "c1"), event));
        }
        let shelf = Memory::default();
        for sum_by in [None, Some(&Key::Service), Some(&Key::Service)] {
            let (found, exceeded) = usage(&ledger, &shelf, ReadLimit::NONE.usually(bytes), asked(from, sum_by));
            let without = exceeded.iter().fold(ReadLimit::NONE, |limit, actor| limit.with(actor, 0));
            prop_assert_eq!(found, usage(&ledger, &Memory::default(), without, asked(from, sum_by)).0);
        }
    }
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
    let (found, exceeded) = usage(
        &ledger,
        &Memory::default(),
        ReadLimit::NONE,
        asked(0, Some(&Key::Service)),
    );
    assert_eq!(
        (found[0].measured.run.least, exceeded),
        (2000 * SECOND as u128, vec![])
    );

    let mut ledger = Ledger::default();
    life[2].facts.as_mut().unwrap().finished_nano = Some(BEGINNING + 3001 * SECOND);
    life[3].time_nano = BEGINNING + 3002 * SECOND;
    for event in life[..2].iter().chain(&probes).chain(&life[2..]) {
        ledger.record("c1", event);
    }
    let (found, exceeded) = usage(
        &ledger,
        &Memory::default(),
        limit(),
        asked(0, Some(&Key::Service)),
    );
    assert_eq!(
        (found[0].measured.run.least, exceeded),
        (3001 * SECOND as u128, vec![])
    );
}

#[test]
fn a_late_start_of_an_actor_that_is_not_read_is_ignored() {
    let mut ledger = honest_ledger();
    let life = made_up(0, 1, ("note", ""));
    life.iter().for_each(|event| ledger.record("c1", event));
    let question = asked(0, Some(&Key::Service));
    let honest = lines(&ledger, None, question).0;
    let late = Event {
        time_nano: question.period.to,
        ..life[1].clone()
    };
    ledger.record_as((LIAR, "liar"), &late);
    for limit in [limit().with(LIAR, 0), limit().only(ACTOR)] {
        assert_eq!(
            usage(&ledger, &Memory::default(), limit, question),
            (honest.clone(), vec![])
        );
    }
}

#[test]
fn gaps_that_span_many_days_are_not_kept_with_each_day() {
    let until = (BEGINNING + 4 * DAY).to_string();
    let spanning = gaps(300).map(|mut gap| {
        gap.attributes.insert("to".to_owned(), until.clone());
        gap
    });
    let (ledger, shelf) = (with_events(spanning), Memory::default());
    usage(&ledger, &shelf, ReadLimit::NONE, asked(0, Some(&Key::Service)));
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
fn a_search_keeps_a_few_gaps_and_leaves_out_who_has_too_many_matches() {
    let search = |ledger: &Ledger| {
        within(ledger, &Memory::default(), limit(), async |gatherer| {
            gatherer.search("web", None).await
        })
    };
    let (objects, exceeded) = search(&with_events(gaps(1000)));
    assert_eq!(
        (objects.gaps.into_vec().len(), exceeded),
        (e2l_reader::GAPS_OF_ACTOR, vec![])
    );

    let namesakes = (0..800).map(|number| made_up(number, number as i64 % 4, ("note", "")).remove(0));
    let (objects, exceeded) = search(&with_events(namesakes));
    let actors = BTreeSet::from_iter(objects.found.keys().map(|object| object.recorder.actor.as_str()));
    assert_eq!(
        (objects.found.len(), actors, exceeded),
        (4, [ACTOR].into(), vec![LIAR.to_owned()])
    );
}

#[test]
fn what_runs_now_is_read_without_an_inventory_of_made_up_ids() {
    let inventory = |collector: &str, ids: &str| own_word(collector, "inventory", &[("containers", ids)]);
    let mut ledger = Ledger::default();
    let honest = Event {
        actor_id: format!("{ACTOR}/collector/c1"),
        ..inventory("c1", &made_up_id("web"))
    };
    ledger.record("c1", &honest);
    let ids = Vec::from_iter((0..2000).map(|id| format!("a/{id}")));
    ledger.record_as((LIAR, "liar"), &inventory("liar", &ids.join(" ")));
    let (now, exceeded) = within(&ledger, &Memory::default(), limit(), async |gatherer| {
        gatherer.running(0).await
    });
    assert_eq!(
        (now.count(), now.overdue.len(), exceeded),
        (1, 0, vec![LIAR.to_owned()])
    );
}
