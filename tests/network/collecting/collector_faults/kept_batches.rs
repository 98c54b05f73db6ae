//! A collector keeps its final batches until they are sealed and seven days old.

use e2l_collector::spool::{Directory, Owner, Rewound, Spool};
use e2l_ledger::{Member, Role, SenderHead};
use e2l_tests::{Members, Network, TIMEOUT, wait_until};
use std::fs::File;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

/// Runs the collector until so many more events are final.
fn collect(network: &Network, events: u64) {
    network.configure_synthetic(1, 0.0, events);
    let mut collector = network.collector(1, &["--source", "synthetic", "--exit-when-done"]);
    let ended = wait_until("the collector ends", TIMEOUT, || collector.try_wait().unwrap());
    assert!(ended.success(), "{ended}\n{}", network.collector_log(1));
}

fn kept(network: &Network) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(network.collector_home(1).join("spool")).unwrap();
    let mut files = Vec::from_iter(entries.map(|entry| entry.unwrap().path()));
    files.retain(|file| file.extension().is_some_and(|extension| extension == "kept"));
    files
}

/// Makes all kept segments eight days old, and returns them.
fn age(network: &Network) -> Vec<PathBuf> {
    let (files, then) = (
        kept(network),
        SystemTime::now() - Duration::from_secs(8 * 24 * 3600),
    );
    for file in &files {
        File::open(file).unwrap().set_modified(then).unwrap();
    }
    files
}

/// Makes all batches unfinal again.
fn rewind(network: &Network) {
    let owner = Owner {
        network: Members::of(network).unwrap().digest(),
        sender: Member {
            actor: "provider".to_owned(),
            role: Role::Collector,
            name: "collector-1".to_owned(),
        },
    };
    let directory = Directory::lock(&network.collector_home(1).join("spool")).unwrap();
    let mut spool = Spool::open(directory, &owner).unwrap().ok().unwrap();
    assert_eq!(spool.unfinal(), 0);
    assert_eq!(spool.rewind(&SenderHead::default()).unwrap(), Rewound::Whole);
}

#[test]
fn final_batches_outlast_restarts_until_they_are_sealed_and_old() {
    let mut network = Network::start(1);
    // Without this peer nothing is sealed.
    network.stop_peer("user");
    let mut invented = 0;
    while invented == 0 || kept(&network).is_empty() {
        assert!(invented < 100_000, "no final segment is kept");
        collect(&network, 5000);
        invented += 5000;
    }
    let files = age(&network);
    collect(&network, 1);
    assert!(
        files.iter().all(|file| file.exists()),
        "they are old, but not sealed"
    );

    // The spool has every batch of the ledger, and sending them again records none twice.
    rewind(&network);
    collect(&network, 1);
    let events = network.events("provider");
    let of_containers = events.iter().filter(|event| event["type"] == "container");
    assert_eq!(of_containers.count(), invented + 2);

    let files = age(&network);
    assert!(!files.is_empty(), "they are kept again");
    network.start_peer("user");
    // A collector asks for a seal when it starts.
    wait_until("sealed batches are deleted", TIMEOUT, || {
        collect(&network, 1);
        files.iter().all(|file| !file.exists()).then_some(())
    });
}
