//! A lying peer pads the proofs of configuration changes. The console must not keep them.

use super::Console;
use e2l_ledger::proof::ConfigChange;
use e2l_ledger::{Canonical, Role};
use e2l_tests::{
    Lie, LyingPeer, Members, Network, PATIENCE, chain_from, padded_proof, process_memory, wait_until,
};
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Headers in each padded proof.
const PADDING: usize = 25_000;
const CHANGES: u64 = 8;

/// Pads every change, and adds its new size to `sent`.
fn padding(members: &Members, sent: Arc<AtomicU64>) -> Lie {
    let keys = ["developer", "user"].map(|actor| members.identity(actor, Role::Peer, "peer").unwrap());
    Arc::new(move |bytes| {
        if let Ok(mut change) = ConfigChange::decode(bytes) {
            let headers = chain_from(change.finality.header, &[], PADDING);
            change.finality = padded_proof([&keys[0], &keys[1]], &headers);
            *bytes = change.encode();
            sent.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        }
    })
}

#[test]
#[ignore = "long"]
fn padded_proofs_of_changes_do_not_stay_in_the_consoles_memory() {
    let mut network = Network::start(1);
    let members = Members::of(&network).unwrap();
    for count in 1..=CHANGES {
        let limit = format!("batch_max_transactions={}", 500 + count);
        network.decide(&["proposal", "create", "limits", &limit]);
    }
    let height = network.view("provider").unwrap().final_height;
    let memory = |console: &Console| process_memory(console.process.id(), "RssAnon").unwrap();
    let usual = memory(&Console::open(&network, &[]));

    network.stop_peer("user");
    let sent = Arc::new(AtomicU64::new(0));
    let liar = LyingPeer::start(&members, "user", "provider", padding(&members, sent.clone())).unwrap();
    let console = Console::open(&network, &["--timeout", "60s"]);
    drop(liar);
    let sent = sent.load(Ordering::Relaxed);
    assert!(sent > 40 << 20, "only {sent} bytes were sent");
    wait_until("it has freed the proofs", PATIENCE, || {
        (memory(&console) < usual + sent / 2).then_some(())
    });

    // A checkpoint still has the changes that it needs, without the padding.
    let file = network.root().join("checkpoint.json");
    let keyed = console.entrance.replace("/enter/", "/key/");
    let url = format!("{keyed}/api/v1/proofs/checkpoint?height={height}");
    let fetched = Command::new("curl").args(["-sf", &url, "-o"]).arg(&file).status();
    assert!(fetched.unwrap().success());
    assert!(file.metadata().unwrap().len() < 1 << 20);
    let genesis = network.root().join("genesis.json");
    let [file, genesis] = [&file, &genesis].map(|path| path.to_str().unwrap());
    network.run("provider", &["verify", file, "--genesis", genesis]);
}
