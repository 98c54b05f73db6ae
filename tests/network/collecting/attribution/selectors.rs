//! Two networks on one host learn nothing of each other's containers.

use super::{usage, wait_for};
use e2l_tests::{CollectorProcess, Network, PrivateEngine, TestEngine, said};
use std::process::Command;

const CUSTOMERS: [&str; 2] = ["aardvark", "zebrafish"];

/// Whether any of a network's files, or any of its events, has a text. The ledger's files may be compressed.
fn has(network: &Network, events: &str, text: &str) -> (bool, bool) {
    let grep = Command::new("grep")
        .args(["-rqF", text])
        .arg(network.root())
        .status();
    (grep.unwrap().success(), events.contains(text))
}

#[test]
#[ignore = "long"]
fn no_disk_of_one_network_has_a_name_id_or_label_of_the_others_containers() {
    let Some(engine) =
        PrivateEngine::start("no_disk_of_one_network_has_a_name_id_or_label_of_the_others_containers")
    else {
        return;
    };
    let networks = CUSTOMERS.map(|customer| {
        let network = Network::builder().labels(&["customer", "note"]).start();
        let settings = format!(
            "containers = [\"label:customer={customer}\"]\nheartbeat_every_s = 1\ntesting.inventory_every_s = 1\n"
        );
        network.configure_collector(1, |text| settings + &text);
        network
    });
    let start_collectors = || {
        networks
            .each_ref()
            .map(|network| CollectorProcess::of_engine(network, 1, &engine.socket()))
    };
    let run = |name: &str| {
        CUSTOMERS.map(|customer| {
            let options = [
                format!("--name={customer}-{name}"),
                format!("--label=customer={customer}"),
                format!("--label=note={customer}-note"),
            ];
            let options = options.each_ref().map(String::as_str);
            engine.run(
                &[
                    &["run", "-d", "--network=none"],
                    &options[..],
                    &[engine.image(), "/bin/sleep", "3600"],
                ]
                .concat(),
            )
        })
    };
    let wait = |action, count| {
        networks
            .iter()
            .for_each(|network| drop(wait_for(network, action, count)))
    };

    // Containers that run already, that are watched, and that change while nobody watches.
    let early = run("early");
    let collectors = start_collectors();
    wait("start", 1);
    let watched = run("watched");
    for id in &watched {
        engine.exec(id, 0);
        engine.pause(id);
    }
    wait("pause", 1);
    collectors.into_iter().for_each(CollectorProcess::kill);
    for id in &early {
        engine.run(&["rm", "--force", id]);
    }
    let missed = run("missed");
    // The engine forgets its events, so the collectors record gaps.
    engine.kill();
    engine.restart();
    let last = run("last");
    let collectors = start_collectors();
    wait("destroy", 1);
    wait("start", 3);
    wait("gap", 1);
    wait("inventory", 3);

    for (own, (network, collector)) in networks.iter().zip(collectors).enumerate() {
        collector.stop(network);
        let events = serde_json::json!(network.events("user")).to_string();
        for (customer, expected) in [(own, true), (1 - own, false)] {
            let ids = [&early, &watched, &missed, &last].map(|ids| &ids[customer][..12]);
            for text in ids.into_iter().chain([CUSTOMERS[customer]]) {
                assert_eq!(
                    has(network, &events, text),
                    (expected, expected),
                    "{text} in the network of {}",
                    CUSTOMERS[own]
                );
            }
        }
        assert_eq!(
            Vec::from_iter(usage(network, "--since 1h --by label:customer", "starts").into_keys()),
            [CUSTOMERS[own]]
        );
        for command in [&["status", "collectors"][..], &["usage", "--since", "1h"]] {
            let shown = said(&network.e2l("user", command));
            assert!(
                shown.contains(&format!("label:customer={}", CUSTOMERS[own])),
                "{shown}"
            );
        }
    }
}
