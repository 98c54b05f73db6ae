//! What a container's labels claim of tasks, and what the manager says.

use super::fixture::{RecordedSwarm, SERVICE, TIMEOUT};
use e2l_tests::wait_until;
use serde_json::Value;

/// What `e2l history` says of a container's claim, once all its events say the same; none while it is not on the ledger.
fn claim_of(fixture: &RecordedSwarm, container: &str) -> Option<(String, String)> {
    let history = fixture.network.e2l("user", &["history", container, "-o", "json"]);
    let history: Value = serde_json::from_slice(&history.stdout).ok()?;
    let of_container = history.as_array()?.iter();
    let said: Vec<(&str, &str)> = of_container
        .filter(|event| event["type"] == "container")
        .filter_map(|event| Some((event["swarm"].as_str()?, event["swarm_why"].as_str()?)))
        .collect();
    let first = *said.first()?;
    assert!(
        said.iter().all(|one| *one == first),
        "one container has one verdict: {said:?}"
    );
    Some((first.0.to_owned(), first.1.to_owned()))
}

fn wait_for_claim(fixture: &RecordedSwarm, container: &str, verdict: &str) -> String {
    wait_until(&format!("{container} is {verdict}"), TIMEOUT, || {
        claim_of(fixture, container).and_then(|(found, why)| (found == verdict).then_some(why))
    })
}

#[test]
#[ignore = "long"]
fn a_container_is_the_task_that_its_labels_claim_if_the_manager_says_so() {
    let test = "a_container_is_the_task_that_its_labels_claim_if_the_manager_says_so";
    let Some(mut fixture) = RecordedSwarm::unwatched(test) else {
        return;
    };
    for number in 1..=3 {
        fixture.network.configure_collector(number, |text| {
            format!("testing.tasks_every_s = 1\ntesting.inventory_every_s = 10\ntesting.reconcile_every_s = 5\n{text}")
        });
    }
    // The workers' collectors alone: nobody knows what the manager would say.
    fixture.start_collector(1);
    fixture.start_collector(2);
    fixture.service(&[
        "create",
        "--no-resolve-image",
        "--name",
        SERVICE,
        "--mode",
        "global",
        "--stop-signal",
        "KILL",
        fixture.swarm.image(),
        "/bin/sleep",
        "3600",
    ]);
    let worker = &fixture.swarm.all()[1];
    let honest = worker.run(&[
        "ps",
        "-q",
        "--no-trunc",
        "--filter",
        "label=com.docker.swarm.task.id",
    ]);
    let label = |name: &str| {
        let format = format!("{{{{index .Config.Labels \"com.docker.swarm.{name}\"}}}}");
        let value = worker.run(&["inspect", "--format", &format, &honest]);
        format!("com.docker.swarm.{name}={value}")
    };
    let labels = [label("task.id"), label("service.id"), label("node.id")];
    let run = |labels: &[&str]| {
        let image = fixture.swarm.image();
        let mut arguments = vec!["run", "-d", "--network", "none"];
        labels
            .iter()
            .for_each(|label| arguments.extend(["--label", *label]));
        arguments.extend([image, "/bin/sleep", "3600"]);
        worker.run(&arguments)
    };
    let forged = run(&[&labels[0], &labels[1], &labels[2]]);
    let invented = run(&["com.docker.swarm.task.id=neverheardof", &labels[1], &labels[2]]);
    let by_name = run(&[&label("service.name")]);
    let plain = run(&[]);
    for container in [&honest, &forged, &invented] {
        wait_for_claim(&fixture, container, "unconfirmed");
    }

    fixture.start_collector(0);
    let why = wait_for_claim(&fixture, &honest, "confirmed");
    assert_eq!(why, "provider/collector-1 says the same");
    let why = wait_for_claim(&fixture, &forged, "contradicted");
    assert!(why.ends_with(&format!("has container {honest}")), "{why}");
    // The manager goes on naming all tasks of the service, and this is none of them.
    let why = wait_for_claim(&fixture, &invented, "contradicted");
    assert!(why.ends_with("the service has no task neverheardof"), "{why}");

    // The stream says the same, verified or not, and of a container that claims nothing it says nothing.
    for arguments in [
        &["events", "--limit", "1000"][..],
        &["events", "--limit", "1000", "--no-verify"],
    ] {
        let events = fixture.network.json("developer", arguments);
        let of = |container: &str| {
            let matching = events.as_array().unwrap().iter();
            let mut found: Vec<Value> = matching
                .filter(|event| event["actor_id"] == container && event["type"] == "container")
                .map(|event| event["swarm"].clone())
                .collect();
            found.dedup();
            found
        };
        assert_eq!(of(&honest), ["confirmed"]);
        assert_eq!(of(&forged), ["contradicted"]);
        assert_eq!(of(&invented), ["contradicted"]);
        assert_eq!(of(&plain), [Value::Null]);
    }
    let table = fixture.network.e2l("user", &["events", "--container", &forged]);
    let table = String::from_utf8_lossy(&table.stdout).into_owned();
    assert!(table.contains("CONFLICT swarm contradicted"), "{table}");
    a_statement_names_the_forgery(&fixture, &by_name);
    fixture.swarm.all()[1].run(&["rm", "-f", &by_name, &forged, &invented, &plain]);
    fixture.service(&["rm", SERVICE]);
}

/// Bills the service, whose name the container `forged` has in its label.
fn a_statement_names_the_forgery(fixture: &RecordedSwarm, forged: &str) {
    let network = &fixture.network;
    network.decide(&["chaincode", "propose", "billing"]);
    let file = network.root().join("tariff.toml");
    let tariff = crate::billing::statements::TARIFF.replace("project=shop", &format!("service={SERVICE}"));
    std::fs::write(&file, tariff).unwrap();
    network.run("provider", &["tariff", "propose", file.to_str().unwrap()]);
    network.run("user", &["tariff", "agree", "provider/shop"]);
    network.run("provider", &["statement", "issue"]);
    for command in ["show", "accept"] {
        let output = network.e2l("user", &["statement", command, "provider/shop/1"]);
        let text = e2l_tests::said(&output);
        assert_eq!(text.matches("NOT CONFIRMED").count(), 1, "{text}");
        assert!(text.contains(&forged[..12]), "{text}");
        assert!(
            !output.status.success() && text.contains("--allow unconfirmed"),
            "{text}"
        );
    }
    network.run(
        "user",
        &["statement", "accept", "provider/shop/1", "--allow=unconfirmed"],
    );
}
