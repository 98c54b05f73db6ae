//! A container claims to be a task of another customer's service.

use super::{Office, TARIFF};
use e2l_event::{Event, EventKind, made_up_id};
use e2l_ledger::swarm::TASKS_ACTION;
use e2l_tests::Scenario;

/// A manager's report of a service with one task, and the run of that task's container. The container's label names the service `shop`.
fn service(scenario: &Scenario, name: &str, container: &str) -> Vec<Event> {
    let (id, task) = (format!("{name:0<25}"), format!("t@n@1@{}", made_up_id(container)));
    let created = Event {
        kind: EventKind::Service,
        actor_id: id.clone(),
        ..scenario.report("create", 3700, &[("name", name)])
    };
    let tasks = Event {
        actor_id: id.clone(),
        ..scenario.report(TASKS_ACTION, 3600, &[("tasks", &task), ("whole", "true")])
    };
    let labels = [
        ("com.docker.swarm.service.name", "shop"),
        ("com.docker.swarm.service.id", &id),
    ];
    [
        vec![created, tasks],
        scenario.life(container, 3600, 1800, &labels),
    ]
    .concat()
}

#[test]
#[ignore = "long"]
fn a_true_task_of_another_service_is_not_confirmed() {
    let scenario = Scenario::start();
    let lives = [
        service(&scenario, "shop", "honest"),
        service(&scenario, "other", "forged"),
    ];
    let office = Office::set(&lives, scenario);
    office.agree_on(&TARIFF.replace("project=", "service="));
    let draft = office.does("provider", &["statement", "draft"]);
    assert_eq!(draft.matches("NOT CONFIRMED").count(), 1, "{draft}");
    assert!(
        draft.contains(&format!("names {}", &made_up_id("forged")[..12])),
        "{draft}"
    );
}

#[test]
#[ignore = "long"]
fn an_excluded_list_of_tasks_confirms_nothing() {
    let scenario = Scenario::start();
    let lives = [
        service(&scenario, "shop", "honest"),
        service(&scenario, "other", "forged"),
    ];
    // A thief lists the forged container as a task of the true service.
    let false_list = service(&scenario, "shop", "forged").remove(1);
    let mut office = Office::set(&lives, scenario);
    office.agree_on(&TARIFF.replace("project=", "service="));
    // The first time the service's log is short, and then it is read page by page.
    for copies in [1, 20] {
        let first = office.height() + 1;
        office.record(vec![false_list.clone(); copies]);
        assert_eq!(unconfirmed(&office), 0);
        exclude_since(&office, first);
        assert_eq!(unconfirmed(&office), 1);
    }
}

#[test]
#[ignore = "long"]
fn an_excluded_service_does_not_cast_doubt_on_its_namesake() {
    let scenario = Scenario::start();
    // The true service is older than its collector, so it is known only by its id.
    let lives = [service(&scenario, "shop", "honest").split_off(1)];
    let mut invented = service(&scenario, "shop", "nobody");
    invented.truncate(2);
    invented
        .iter_mut()
        .for_each(|event| event.actor_id = "f".repeat(25));
    let mut office = Office::set(&lives, scenario);
    office.agree_on(&TARIFF.replace("project=", "service="));
    let first = office.height() + 1;
    office.record(invented);
    assert_eq!(unconfirmed(&office), 1);
    exclude_since(&office, first);
    assert_eq!(unconfirmed(&office), 0);
}

fn unconfirmed(office: &Office) -> usize {
    office
        .does("provider", &["statement", "draft"])
        .matches("NOT CONFIRMED")
        .count()
}

fn exclude_since(office: &Office, first: u64) {
    let heights = format!("{first}-{}", office.height());
    for actor in ["user", "provider"] {
        office.does(
            actor,
            &["tariff", "exclude", "provider/shop", "provider", &heights],
        );
    }
}
