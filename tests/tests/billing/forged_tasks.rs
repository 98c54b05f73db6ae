//! A container claims to be a task of another customer's service.

use super::{Office, TARIFF};
use crate::usage::Scene;
use e2l_event::{Event, EventKind, made_up_id};
use e2l_ledger::swarm::TASKS_ACTION;

/// A manager's report of a service with one task, and the run of that task's container. The container's label names the service `shop`.
fn service(scene: &Scene, name: &str, container: &str) -> Vec<Event> {
    let (id, task) = (format!("{name:0<25}"), format!("t@n@1@{}", made_up_id(container)));
    let created = Event {
        kind: EventKind::Service,
        actor_id: id.clone(),
        ..scene.word("create", 3700, &[("name", name)])
    };
    let tasks = Event {
        actor_id: id.clone(),
        ..scene.word(TASKS_ACTION, 3600, &[("tasks", &task), ("whole", "true")])
    };
    let labels = [
        ("com.docker.swarm.service.name", "shop"),
        ("com.docker.swarm.service.id", &id),
    ];
    [vec![created, tasks], scene.life(container, 3600, 1800, &labels)].concat()
}

#[test]
fn a_true_task_of_another_service_is_not_confirmed() {
    let scene = Scene::set();
    let lives = [
        service(&scene, "shop", "honest"),
        service(&scene, "other", "forged"),
    ];
    let office = Office::set(&lives, scene);
    office.agree_on(&TARIFF.replace("project=", "service="));
    let draft = office.does("provider", &["statement", "draft"]);
    assert_eq!(draft.matches("NOT CONFIRMED").count(), 1, "{draft}");
    assert!(
        draft.contains(&format!("names {}", &made_up_id("forged")[..12])),
        "{draft}"
    );
}
