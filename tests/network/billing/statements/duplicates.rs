//! Events that a restored spool has recorded again.

use super::{Office, PROJECT, TARIFF};
use e2l_event::{Event, Observation};
use e2l_tests::Scenario;

/// Records the events, and expects that they cost as much as two runs of 400 s in all.
fn bills_two_runs(events: &[Vec<Event>], scenario: Scenario) {
    let office = Office::set(events, scenario);
    office.agree_on(TARIFF);
    let network = &office.0.network;
    assert_eq!(office.total(), "4.21");
    let usage = network.json("user", &["usage", "--since", "3h", "--by", "project"]);
    assert_eq!(usage[0]["run_seconds"], "400", "{usage}");
}

#[test]
#[ignore = "long"]
fn a_removed_container_of_containerd_is_billed_once() {
    let scenario = Scenario::start();
    let lives = [(4000, 3900), (900, 600)].map(|(from, to)| {
        let mut life = scenario.life("web", from, to, &[PROJECT]);
        life.push(scenario.at("web", "destroy", to, (from, Some(to))));
        life.iter_mut()
            .for_each(|event| event.actor_id = "default/web".to_owned());
        life
    });
    bills_two_runs(&[lives.concat(), lives.concat()], scenario);
}

#[test]
#[ignore = "long"]
fn an_old_end_that_docker_reports_again_does_not_close_a_later_run() {
    let scenario = Scenario::start();
    let mut first = scenario.life("web", 4000, 3900, &[PROJECT]);
    first.push(scenario.at("web", "start", 900, (900, None)));
    let mut again = first.clone();
    first[2].observation = Observation::Inferred;
    (again[2].facts, again[2].received_nano) = (None, scenario.now);
    let end = vec![scenario.at("web", "die", 600, (900, Some(600)))];
    bills_two_runs(&[first, again, end], scenario);
}

#[test]
#[ignore = "long"]
fn a_restart_that_is_inferred_again_is_billed_once() {
    let scenario = Scenario::start();
    let mut first = scenario.life("web", 1001, 901, &[PROJECT]);
    first.push(scenario.at("web", "start", 900, (900, None)));
    let mut again = first[1..].to_vec();
    for event in &mut again[1..] {
        (event.observation, event.received_nano) = (Observation::Inferred, scenario.now);
    }
    again[1].facts.as_mut().unwrap().started_nano = None;
    let end = vec![scenario.at("web", "die", 600, (900, Some(600)))];
    bills_two_runs(&[first, again, end], scenario);
}
