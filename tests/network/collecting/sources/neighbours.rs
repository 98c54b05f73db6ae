//! One container, or one fault of the engine, must not keep other containers on a bill.

use super::fixture::EngineFixture;
use e2l_event::Event;
use e2l_tests::{ContainerdEngine, PodmanEngine, PrivateEngine, TestEngine, now_nano};
use e2l_usage::{Life, Uncertainty, Watch};

fn recorded(fixture: &EngineFixture<'_>, id: &str, action: &str) -> Event {
    fixture.wait_for(action, |ledger| {
        ledger.of(id).find(|event| event.action == action).cloned()
    })
}

/// Starts a container, and stops the collector once that is recorded.
fn running_unwatched(fixture: &mut EngineFixture<'_>) -> String {
    let id = fixture.create_and_start();
    recorded(fixture, &id, "start");
    fixture.kill_collector();
    id
}

#[test]
#[ignore = "long"]
fn a_namesake_does_not_answer_for_a_removed_container() {
    let Some(engine) = PrivateEngine::start("a_namesake_does_not_answer_for_a_removed_container") else {
        return;
    };
    let mut fixture = EngineFixture::new(&engine);
    let id = running_unwatched(&mut fixture);
    engine.run(&["rm", "--force", &id]);
    let namesake = fixture.create_and_start();
    // Docker forgets the removal.
    engine.rename_again_and_again(&namesake, 260);
    engine.run(&["rename", &namesake, &id]);
    fixture.start_collector();
    recorded(&fixture, &id, "destroy");
    assert_eq!(
        fixture
            .ledger()
            .of(&id)
            .filter(|event| event.action == "start")
            .count(),
        1
    );
}

#[test]
#[ignore = "long"]
fn an_oversized_container_of_containerd_hides_no_other() {
    let Some(engine) = ContainerdEngine::start("an_oversized_container_of_containerd_hides_no_other") else {
        return;
    };
    let mut fixture = EngineFixture::new(&engine);
    let id = running_unwatched(&mut fixture);
    fixture.end(&id);
    fixture.remove(&id);
    let new = fixture.create_and_start();
    engine.create_oversized();
    fixture.start_collector();
    recorded(&fixture, &id, "destroy");
    recorded(&fixture, &new, "start");
}

#[test]
#[ignore = "long"]
fn a_run_is_in_doubt_while_its_engine_is_away_and_a_pause_keeps_inventories_routine() {
    let Some(engine) = ContainerdEngine::start("a_run_is_in_doubt_while_its_engine_is_away") else {
        return;
    };
    let mut fixture = EngineFixture::new(&engine);
    let id = fixture.create_and_start();
    recorded(&fixture, &id, "start");
    let doubt = |ledger: &super::ledger::Ledger| {
        let mut watch = Watch::default();
        ledger.events.iter().for_each(|event| watch.note(event, |_| true));
        let mut unknown = Life::of(&id, ledger.of(&id), &watch).unknown.into_iter();
        unknown.find(|unknown| unknown.why == Uncertainty::Unconfirmed)
    };
    engine.kill();
    let killed = now_nano();
    assert!(fixture.wait_for("the run is in doubt", doubt).time.from < killed);
    engine.restart();
    fixture.wait_for("the run is confirmed", |ledger| {
        doubt(ledger).is_none().then_some(())
    });

    fixture.pause(&id);
    let inventory = fixture.wait_for("an inventory names the pause", |ledger| {
        let mut inventories = ledger.statements("inventory");
        inventories
            .find(|event| event.attributes.values().any(|ids| *ids == id))
            .cloned()
    });
    fixture.unpause(&id);
    assert!(
        e2l_event::EventRef::of(&inventory.encode())
            .unwrap()
            .unwrap()
            .is_routine()
    );
}

#[test]
#[ignore = "long"]
fn a_torn_log_and_a_broken_namesake_hide_no_removal() {
    let Some(engine) = PodmanEngine::start("a_torn_log_and_a_broken_namesake_hide_no_removal") else {
        return;
    };
    let mut fixture = EngineFixture::new(&engine);
    let id = running_unwatched(&mut fixture);
    engine.tear_log();
    fixture.end(&id);
    fixture.remove(&id);
    engine.create_uninspectable(&id);
    fixture.start_collector();
    // Podman 5 skips the torn line.
    if recorded(&fixture, &id, "destroy").observation == e2l_ledger::event::Observation::Observed {
        return;
    }
    fixture.wait_for("a gap names the log", |ledger| {
        ledger
            .gaps()
            .find(|gap| gap.attributes["reason"].contains("cannot be read to its end"))
            .cloned()
    });
}

#[test]
#[ignore = "long"]
fn a_hanging_workload_hides_no_events_of_podman() {
    let Some(engine) = PodmanEngine::start("a_hanging_workload_hides_no_events_of_podman") else {
        return;
    };
    let mut fixture = EngineFixture::new(&engine);
    fixture.kill_collector();
    engine.start_hanging_workload();
    let id = fixture.create_and_start();
    fixture.start_collector();
    assert!(recorded(&fixture, &id, "start").facts.is_some());
    fixture.end(&id);
    assert!(recorded(&fixture, &id, "die").facts.is_some());
}
