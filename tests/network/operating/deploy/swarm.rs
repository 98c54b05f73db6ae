//! `deploy/swarm`, with the scenario of the thesis (Marques, "Event2ledger", UDESC 2021).

use super::{ACTORS, Artefacts, VERSION, wait_for_first_event};
use e2l_tests::{Background, EngineHost, Recording, Swarm, succeed, wait_until};
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

const TIMEOUT: Duration = Duration::from_secs(180);
const TEST: &str = "the_thesis_scenario_runs_from_the_images";

struct Cluster {
    swarm: Swarm,
    fixture: Artefacts,
}

impl Cluster {
    /// Runs a script where an actor has run its screen.
    fn run(&self, actor: &str, script: &str) -> String {
        let host = &self.swarm.all()[ACTORS.iter().position(|name| *name == actor).unwrap()];
        succeed(&mut self.shell(host, &format!("cd {actor}; export E2L_NETWORK=acme\n{script}")))
    }

    fn shell(&self, host: &EngineHost, script: &str) -> std::process::Command {
        let work = self.fixture.work.path().display();
        host.shell(&format!(
            "cd {work}; export PATH={work}/bin:$PATH XDG_CACHE_HOME={work}\n{script}"
        ))
    }

    fn ledger(&self, actor: &str) -> Vec<Value> {
        serde_json::from_str(&self.run(actor, "e2l events --limit 1000000 -o json")).unwrap()
    }

    /// Waits until each node's collector is on the ledger under its host's name.
    fn wait_for_collectors(&self) {
        wait_until("every node is watched", TIMEOUT, || {
            let listed = self.run("user", "e2l status collectors");
            self.swarm
                .all()
                .iter()
                .all(|host| listed.contains(&format!("provider/collector/{} ", host.name())))
                .then_some(())
        });
    }

    /// Checks that each ledger has each event of the workload's containers once, from the collector of their host. Only a gap of that
    /// collector excuses a missing one. Returns how many events there were, and how many of them are missing.
    fn check(&self, recordings: &[Recording]) -> (usize, usize) {
        let mut emitted = BTreeMap::new();
        for (host, recording) in self.swarm.all().iter().zip(recordings) {
            let events = recording.events().into_iter();
            for event in events.filter(|event| {
                event["Type"] == "container" && event["Actor"]["Attributes"]["image"] == self.swarm.image()
            }) {
                let key = (
                    event["timeNano"].as_i64().unwrap(),
                    event["Actor"]["ID"].to_string(),
                    event["Action"].to_string(),
                );
                emitted.insert(key, format!("provider/{}", host.name()));
            }
        }
        let missing = ACTORS.map(|actor| {
            wait_until("the ledger has every event, or a gap for it", TIMEOUT, || {
                let (ledger, mut missing) = (self.ledger(actor), 0);
                for ((time, id, action), collector) in &emitted {
                    let own = || ledger.iter().filter(|event| event["collector"] == **collector);
                    let copies = own().filter(|event| {
                        event["time_nano"] == *time
                            && (&event["actor_id"].to_string(), &event["action"].to_string()) == (id, action)
                    });
                    let bound =
                        |gap: &Value, name: &str| gap["attributes"][name].as_str()?.parse::<i64>().ok();
                    let covers = |gap: &Value| {
                        bound(gap, "from")
                            .zip(bound(gap, "to"))
                            .is_some_and(|(from, to)| (from..=to).contains(time))
                    };
                    match copies.count() {
                        0 if own().any(|event| event["action"] == "gap" && covers(event)) => missing += 1,
                        0 => return None,
                        count => assert_eq!(count, 1, "{action} of {id} on the ledger of {actor}"),
                    }
                }
                Some(missing)
            })
        });
        (emitted.len(), missing.into_iter().max().unwrap())
    }
}

#[test]
#[ignore = "long"]
fn the_thesis_scenario_runs_from_the_images() {
    let Some(fixture) = Artefacts::start(TEST) else {
        return;
    };
    let Some(swarm) = Swarm::start(TEST) else { return };
    let mut cluster = Cluster { swarm, fixture };
    let (images, image) = (cluster.fixture.images(), cluster.swarm.image().to_owned());
    let load = |host: &EngineHost| {
        succeed(&mut host.shell(&format!(
            "docker load -i {images}; docker tag e2l-collector:{VERSION} e2l-collector:next"
        )));
    };
    for host in cluster.swarm.all() {
        load(host);
        cluster.swarm.manager().run(&["node", "promote", host.name()]);
    }
    let unpack = format!(
        "tar --strip-components=1 -xf {}/*-linux-*.tar.gz",
        cluster.fixture.dist.display()
    );
    succeed(&mut cluster.shell(cluster.swarm.manager(), &unpack));
    let mut screens = Vec::from_iter(ACTORS.iter().zip(cluster.swarm.all()).map(|(actor, host)| {
        Background::start(&mut cluster.shell(host, &cluster.fixture.screen("swarm", actor, host.address())))
    }));
    // This image is not the workload's, because the collectors may not watch yet.
    cluster.swarm.manager().run(&["tag", &image, "early"]);
    wait_for_first_event(&mut screens, |name| {
        cluster.swarm.manager().run(&[
            "run",
            "--rm",
            "--network",
            "none",
            "--name",
            name,
            "early",
            "sleep",
            "0",
        ]);
    });
    cluster.wait_for_collectors();
    let mut recordings = Vec::from_iter(cluster.swarm.all().iter().map(EngineHost::record));

    cluster.run(
        "provider",
        &format!(
            "set -e
            docker service create -q --no-resolve-image --name web --stop-grace-period 0s --replicas-max-per-node 1 {image} sleep 600
            docker service scale web=3
            task=$(docker ps -q --filter label=com.docker.swarm.service.name=web)
            docker pause $task; docker unpause $task; docker kill $task
            docker service rm web"
        ),
    );
    for host in cluster.swarm.all() {
        wait_until("the service's containers are gone", TIMEOUT, || {
            host.run(&["ps", "-aq", "--filter", "name=web"])
                .is_empty()
                .then_some(())
        });
    }
    assert_eq!(cluster.check(&recordings).1, 0);
    for actor in ACTORS {
        let ledger = cluster.ledger(actor);
        let of_web = Vec::from_iter(ledger.iter().filter(|event| {
            event["attributes"]["name"]
                .as_str()
                .is_some_and(|name| name.starts_with("web"))
        }));
        let count = |kind: &str, action: &str| {
            of_web
                .iter()
                .filter(|event| event["type"] == kind && event["action"] == action)
                .count()
        };
        assert!(
            count("service", "create") >= 1
                && count("service", "remove") >= 1
                && count("container", "start") >= 3
        );
        assert!(count("container", "pause") == 1 && count("container", "kill") >= 1);
        assert!(
            of_web
                .iter()
                .any(|event| event["attributes"]["replicas.new"] == "3")
        );
    }

    cluster.swarm.grow(load);
    cluster.wait_for_collectors();
    recordings.push(cluster.swarm.all()[3].record());
    let churn = format!(
        "until [ -e enough ]; do docker run --rm --network none {image} sleep 0.5 || exit; done; echo stopped"
    );
    let mut loads = Vec::from_iter(
        cluster
            .swarm
            .all()
            .iter()
            .map(|host| Background::start(&mut cluster.shell(host, &churn))),
    );
    cluster.run(
        "provider",
        "E2L_TIMEOUT=1m e2l network token create --uses 7 | docker secret create e2l-token-2 -
        docker service update --no-resolve-image --image e2l-collector:next --secret-rm e2l-token \
            --secret-add source=e2l-token-2,target=token,gid=65532,mode=0440 e2l_collector",
    );
    for host in cluster.swarm.all() {
        wait_until("its collector is updated", TIMEOUT, || {
            (host.run(&["ps", "--filter", "name=e2l_collector", "--format", "{{.Image}}"])
                == "e2l-collector:next")
                .then_some(())
        });
    }
    std::fs::write(cluster.fixture.work.path().join("enough"), "").unwrap();
    loads.iter_mut().for_each(|load| load.wait_for("stopped"));
    let (events, missing) = cluster.check(&recordings);
    println!("{events} events of the workload; {missing} of them are in gaps");
    assert!(events > 100);
    assert_eq!(
        cluster.run(
            "provider",
            "e2l network token list -o csv | grep -c -e ,96, -e ,7,"
        ),
        "2",
        "the update has enrolled nobody"
    );
    cluster.run("user", "e2l peer audit");
}
