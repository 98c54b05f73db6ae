//! A container tries to get onto another customer's bill.

use super::{Office, PROJECT, TARIFF};
use crate::usage::Scene;
use e2l_event::{Event, EventKind, Resources, made_up_id};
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

#[test]
fn neither_an_id_as_a_name_nor_limits_beyond_the_host_are_accepted_unseen() {
    let scene = Scene::set();
    let victim = made_up_id("victim");
    let limited = |name, cpus: i64, gib: i64| {
        let mut life = scene.life(name, 3600, 3599, &[PROJECT]);
        life[1].facts.as_mut().unwrap().resources = Some(Resources {
            cpu_quota: Some(cpus * 100_000),
            memory: Some(gib << 30),
            ..Resources::default()
        });
        life
    };
    let lives = [
        vec![scene.word("engine", 3700, &[("cpus", "2"), ("memory", "2147483648")])],
        scene.life("victim", 3600, 1800, &[]),
        scene.life("namesake", 3600, 1800, &[("name", &victim)]),
        limited("whole-host", 2, 2),
        limited("cpus", 3, 2),
        limited("memory", 2, 3),
    ];
    let office = Office::set(&lives, scene);
    office.agree_on(&TARIFF.replace(
        "containers = [",
        &format!("containers = [\"container={victim}\", "),
    ));
    office.does("provider", &["statement", "issue"]);
    let accept = ["statement", "accept", "provider/shop/1", "--allow-unconfirmed"];
    let refused = office.0.network.e2l("user", &accept[..3]);
    let said = e2l_tests::said(&refused);
    assert!(
        !refused.status.success() && said.matches("NOT CONFIRMED").count() == 3,
        "{said}"
    );
    for name in ["namesake", "cpus", "memory"] {
        assert!(said.contains(&made_up_id(name)[..12]), "{name}: {said}");
    }
    office.does("user", &accept);
}
