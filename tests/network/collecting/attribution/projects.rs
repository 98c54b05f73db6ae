//! Two Compose projects and a Swarm stack on one engine share an image and the names of their services.

use super::{agree, draft, usage, wait_for, words};
use e2l_reader::nano_of;
use e2l_tests::{CollectorProcess, Network, Swarm, said};
use e2l_usage::decimal;
use std::collections::BTreeMap;

/// Its image says that it belongs to `shop/db`, as one that Compose has built does.
const FILE: &str = "version: '3.8'
x-service: &service
  image: built:1
  command: /bin/sleep 3600
  stop_signal: KILL
  network_mode: none
  deploy: {placement: {constraints: [node.role==manager]}}
services: {db: *service, web: *service}
";

#[test]
#[ignore = "long"]
fn each_container_is_billed_to_its_own_project() {
    let Some(swarm) = Swarm::start("each_container_is_billed_to_its_own_project") else {
        return;
    };
    let (host, network) = (swarm.manager(), Network::builder().labels(&["customer"]).start());
    let labels = "LABEL com.docker.compose.project=shop com.docker.compose.service=db customer=victim";
    host.run(&["create", "--name", "source", swarm.image(), "/bin/sh"]);
    host.run(&["commit", "--change", labels, "source", "built:1"]);
    host.run(&["rm", "source"]);
    network.configure_collector(1, |text| format!("heartbeat_every_s = 1\n{text}"));
    let _collector = CollectorProcess::of_engine(&network, 1, &host.socket());

    let file = network.root().join("compose.yaml");
    std::fs::write(&file, FILE).unwrap();
    let file = file.to_str().unwrap();
    for project in ["shop", "blog"] {
        let mut compose = host.shell(&format!("docker-compose -f {file} -p {project} up -d"));
        let done = compose.output().unwrap();
        assert!(done.status.success(), "{}", said(&done));
    }
    host.run(&["stack", "deploy", "--resolve-image=never", "-c", file, "forum"]);
    host.run(&[
        "run",
        "-d",
        "--network=none",
        "--name=by-hand",
        "built:1",
        "/bin/sleep",
        "3600",
    ]);
    wait_for(&network, "start", 7);

    // Otherwise the Swarm would replace its tasks.
    host.run(&["node", "update", "--availability=pause", host.name()]);
    let ids = host.run(&["ps", "-q"]);
    let ids = Vec::from_iter(ids.lines());
    host.run(&[&["kill"], &ids[..]].concat());
    wait_for(&network, "die", 7);
    let format = "--format={{.Name}} {{.State.StartedAt}} {{.State.FinishedAt}}";
    let inspected = host.run(&[&["inspect", format], &ids[..]].concat());
    let truth = inspected.lines().map(|line| {
        let fields = Vec::from_iter(line.split(' '));
        let name = Vec::from_iter(fields[0][1..].split(['_', '.']).take(2)).join("/");
        // Docker drops the zeros at the end of a fraction.
        let moment = |text: &str| nano_of(&format!("{:0<29}Z", text.trim_end_matches('Z'))).unwrap();
        let nano = moment(fields[2]) - moment(fields[1]);
        (name.replace("by-hand", "-"), decimal(nano.try_into().unwrap(), 9))
    });
    assert_eq!(
        usage(&network, "--since 1h", "run_seconds"),
        BTreeMap::from_iter(truth)
    );
    let starts =
        |arguments: &str| Vec::from_iter(usage(&network, &format!("--since 1h {arguments}"), "starts"));
    let each = |groups: &[(&str, u8)]| {
        Vec::from_iter(
            groups
                .iter()
                .map(|(group, count)| (group.to_string(), count.to_string())),
        )
    };
    assert_eq!(
        starts("--by project"),
        each(&[("-", 1), ("blog", 2), ("forum", 2), ("shop", 2)])
    );
    assert_eq!(starts("--by label:customer"), each(&[("-", 7)]));
    assert_eq!(
        starts("--by project --of service=db"),
        each(&[("blog", 1), ("forum", 1), ("shop", 1)])
    );

    // A statement ends at the last heartbeat.
    wait_for(
        &network,
        "heartbeat",
        wait_for(&network, "heartbeat", 1).len() + 1,
    );
    network.decide(&["chaincode", "propose", "billing"]);
    for (name, selector, starts, warning) in [
        ("shop", "project=shop", "2", "may be their image's: by-hand"),
        ("forum", "project=forum", "2", ""),
        (
            "victim",
            "label:customer=victim",
            "0",
            "the line `Starts` matches no container",
        ),
        (
            "dbs",
            "service=db",
            "3",
            "provider/shop bills these containers as well",
        ),
    ] {
        let proposed = agree(&network, name, selector, |text| text);
        assert!(
            proposed.contains(warning) && proposed.contains("warning") != warning.is_empty(),
            "{proposed}"
        );
        assert_eq!(
            draft(&network, name, &[])["lines"][1]["quantity"],
            starts,
            "{name}"
        );
        let drafted = words(&said(
            &network.e2l("provider", &["statement", "draft", &format!("provider/{name}")]),
        ));
        assert!(drafted.contains(warning), "{drafted}");
    }
    let issued = words(&said(
        &network.e2l("provider", &["statement", "issue", "provider/shop"]),
    ));
    assert!(issued.contains("paid for twice: shop_db_1"), "{issued}");
    let coverage = network.json("provider", &["tariff", "coverage", "--since", "1h"]);
    let mut rows = Vec::from_iter(
        coverage
            .as_array()
            .unwrap()
            .iter()
            .map(|row| format!("{} {}", row["selector"], row["tariffs"]).replace('"', "")),
    );
    rows.sort();
    assert_eq!(
        rows,
        [
            "container=by-hand []",
            "service=blog/web []",
            "service=forum/db [provider/dbs,provider/forum]",
            "service=shop/db [provider/dbs,provider/shop]"
        ]
    );
}
