//! Comparisons after a gap of the whole collector.

use super::*;

fn time_of(gap: &Event) -> Option<std::ops::Range<i64>> {
    e2l_ledger::event::report::Gap::of(gap)?.time()
}

/// Like [`life`], with a gap of the whole collector after the events that were read.
fn life_with_gap(actions: &[&str], read: usize) -> (Known, Model) {
    let (mut known, model) = life(actions, read);
    known.note(&crate::events::gap::unproven(
        "a/collector/c",
        "lost",
        (900 * SECOND, 2000 * SECOND),
    ));
    (known, model)
}

/// The seconds that a gap before the last event covers.
fn hidden(known: &Known, model: &Model, is_inspected: bool) -> Option<Range<i64>> {
    let mut last = model.events.last().unwrap().clone();
    last.facts.take_if(|_| !is_inspected);
    let ended_runs = is_inspected.then(|| model.state.ended_runs());
    let time = time_of(before(known, &last, ended_runs, CONTEXT.now_nano).first()?)?;
    Some(time.start / SECOND..time.end / SECOND)
}

#[test]
fn a_start_or_end_before_the_comparison_hides_no_run_of_a_gap() {
    let actions = ["start", "die", "start", "die", "start"];
    for (steps, read, inspected, uninspected) in [
        (3, 0, Some(1000..1014), 900..1021),
        (3, 1, Some(1000..1014), 1000..1021),
        (5, 3, Some(1014..1028), 1014..1035),
        (4, 2, Some(1007..1021), 1007..1028),
        // Nothing was hidden, but only inspection can show that.
        (1, 1, None, 1000..1007),
        (2, 2, None, 1007..1014),
        (3, 3, None, 1014..1021),
    ] {
        let (known, model) = life_with_gap(&actions[..steps], read);
        assert_eq!(hidden(&known, &model, true), inspected, "{steps}, {read}");
        assert_eq!(
            hidden(&known, &model, false),
            Some(uninspected),
            "{steps}, {read}"
        );
    }
}

#[test]
fn a_removal_before_the_comparison_hides_no_run_of_a_gap() {
    let actions = ["start", "die", "start", "die", "destroy"];
    for (read, since) in [(1, 1000), (3, 1014)] {
        let (known, model) = life_with_gap(&actions, read);
        assert_eq!(hidden(&known, &model, false), Some(since..1035), "observed");
        let inferred = missed_by(&known, &model);
        assert_eq!(told(&inferred), [("gap", 2000), ("destroy", 10_000)]);
        assert_eq!(time_of(&inferred[0]).unwrap().start / SECOND, since);
    }
    let (known, model) = life_with_gap(&actions, 0);
    assert_eq!(
        hidden(&known, &model, false),
        Some(900..1035),
        "created in the gap"
    );
    let (known, model) = life(&actions, 5);
    assert_eq!(hidden(&known, &model, false), None, "no gap");
}

#[test]
fn an_unknown_container_may_have_had_earlier_runs_since_the_gap_began() {
    for (created, from) in [(50, 900), (1000, 1000)] {
        let (known, _) = life_with_gap(&[], 0);
        let mut model = Model::created(created * SECOND);
        model.now = 1000 * SECOND;
        model.steps(&["start", "die", "start", "die"]);
        let gap = missed_by(&known, &model).iter().find_map(time_of);
        assert_eq!(gap, Some(from * SECOND..1021 * SECOND));
    }
}

#[test]
fn a_gap_hides_no_run_after_the_containers_next_comparison_or_end() {
    let (mut compared, mut model) = life_with_gap(&["start"], 2);
    let mut ended = compared.clone();
    compared.note_comparison(&Inventory {
        read_nano: Some(1008 * SECOND),
        ..model.inventory()
    });
    model.step("die");
    assert_eq!(hidden(&compared, &model, false), None);
    ended.note(model.events.last().unwrap());
    model.step("start");
    assert_eq!(hidden(&ended, &model, false), None);
}

#[test]
fn a_clock_that_was_set_back_does_not_put_the_whole_past_in_doubt() {
    let from = |known: &Known, to: i64, now: i64| {
        let mut gap = crate::events::gap::unproven("a/collector/c", "lost", (100 * SECOND, to * SECOND));
        narrow_gap(known, &mut gap, now * SECOND);
        time_of(&gap).unwrap().start / SECOND
    };
    let (mut known, model) = life(&["start"], 2);
    assert_eq!(from(&known, 900, 900), 300, "behind the last event");
    known.note_comparison(&Inventory {
        read_nano: Some(5000 * SECOND),
        whole: true,
        ..model.inventory()
    });
    assert_eq!(from(&known, 4900, 4900), 4300, "behind the last comparison");
    assert_eq!(from(&known, 4900, 6000), 100, "it is only recorded late");
}

#[test]
fn a_run_within_a_gap_is_inferred_although_containers_were_forgotten() {
    let (mut known, model) = life_with_gap(&["start", "die"], 0);
    let mut old = Model::created(200 * SECOND);
    old.steps(&["start", "die"]);
    for number in 0..16_400 {
        known.note(&Event {
            actor_id: format!("{number:064}"),
            ..old.events[0].clone()
        });
    }
    assert_eq!(missed_by(&known, &old), []);
    assert_eq!(
        told(&missed_by(&known, &model)),
        [("create", 1000), ("gap", 1007), ("start", 1007), ("die", 1014)]
    );
}

#[test]
fn an_event_of_the_new_run_does_not_empty_the_gap_before_that_run() {
    let (mut known, mut model) = life(&["start", "die", "start", "die", "start"], 3);
    model.log("exec_die", None);
    known.note(model.events.last().unwrap());
    let gap = time_of(&missed_by(&known, &model)[0]);
    assert_eq!(gap, Some(1014 * SECOND..1035 * SECOND));
    model.step("die");
    assert_eq!(hidden(&known, &model, true), Some(1014..1035));
}

#[test]
fn a_run_is_unconfirmed_after_a_gap_after_a_restart_and_without_a_stream() {
    let since = |known: &Known, is_reading| {
        known
            .unconfirmed(is_reading)
            .next()
            .map(|(nano, _)| nano / SECOND)
    };
    let (mut known, model) = life(&["start"], 2);
    assert_eq!(since(&known, true), Some(1007), "only the spool has told of it");
    known.touch(&model.state.id, 1);
    assert_eq!(since(&known, true), None);

    known.note(&crate::events::gap::unproven(
        "a/collector/c",
        "lost",
        (1500 * SECOND, 2000 * SECOND),
    ));
    let comparison = |inventory| Inventory {
        read_nano: Some(3000 * SECOND),
        asked_at: 1,
        whole: true,
        ..inventory
    };
    known.note_comparison(&comparison(Inventory::default()));
    assert_eq!(since(&known, true), Some(1500), "its inspection has failed");
    known.note_comparison(&comparison(model.inventory()));
    assert_eq!([since(&known, true), since(&known, false)], [None, Some(3000)]);
}

#[test]
fn a_run_within_a_gap_is_inferred_although_the_spool_is_dated_ahead() {
    let (known, model) = life_with_gap(&["start", "die"], 0);
    let context = Context {
        opened_nano: 2 * CONTEXT.now_nano,
        ..CONTEXT
    };
    let events = plan(&known, &model.inventory(), &context).events;
    assert_eq!(
        told(&events),
        [("create", 1000), ("gap", 1007), ("start", 1007), ("die", 1014)]
    );
}

#[test]
fn the_late_report_of_a_start_is_no_sign_of_life() {
    let (known, model) = life(&["start"], 2);
    assert!(model.events[1].time_nano > 1007 * SECOND);
    assert_eq!(known.last_alive(&model.state.id), Some(1007 * SECOND));
}
