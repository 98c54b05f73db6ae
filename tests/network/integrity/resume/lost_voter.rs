//! Every voter must sign each block, and one is gone for good.

use super::{containers, record_everywhere, wait_for_endorsers};
use e2l_tests::{Members, Network, ResumeFiles, TIMEOUT, assert_python_audit, event, eventually, said};

const LEFT: [&str; 2] = ["provider", "user"];

/// The developer is gone. The two others are stopped, and have the unfinal blocks 2 and 3. No collector will send these again.
async fn stuck_network() -> Network {
    let mut network = Network::builder().arguments(&["--finality", "all"]).start();
    record_everywhere(&network, "final");
    network.kill_peer("developer");
    let members = Members::of(&network).unwrap();
    let mut collector = members.collector(1, "provider").unwrap().resumed().await.unwrap();
    let readers = LEFT.map(|actor| members.reader(actor).unwrap());
    for (height, container) in [(2, "unfinal"), (3, "base")] {
        let executed = eventually("both execute the block", TIMEOUT, || async {
            for reader in &readers {
                let status = reader.status().await?;
                anyhow::ensure!(
                    (status.final_height, status.applied_height) == (1, height),
                    "{status:?}"
                );
            }
            Ok(())
        });
        tokio::select! {
            answer = collector.submit(vec![event(container, "start")]) => panic!("it is answered: {answer:?}"),
            executed = executed => executed.unwrap(),
        }
    }
    for actor in LEFT {
        network.stop_peer(actor);
    }
    network
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_others_drop_it_and_their_unfinal_blocks_become_final() {
    let mut network = stuck_network().await;
    let files = ResumeFiles::report(&network, &LEFT);
    let signer_file = network.root().join("actors/provider/peer/data/signer");
    let unretired = std::fs::read(&signer_file).unwrap();
    let refused = files.sign(&network, "provider", &[]);
    let why = said(&refused);
    let advises = why.contains("could make no block final") && why.contains("--drop");
    assert!(!refused.status.success() && advises, "{why}");
    assert_eq!(std::fs::read(&signer_file).unwrap(), unretired);

    files.complete(&mut network, &["--drop", "developer"]);
    network.wait_until_final(4);
    for actor in LEFT {
        assert_eq!(containers(&network.events(actor)), ["final", "unfinal", "base"]);
    }
    record_everywhere(&network, "new");
    wait_for_endorsers(&network, &LEFT);
    assert_eq!(
        containers(&network.events("user")),
        ["final", "unfinal", "base", "new"]
    );
    network.run("user", &["peer", "audit"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn the_python_auditor_follows_a_resume() {
    let mut network = stuck_network().await;
    network.resume(&LEFT, &["--drop", "developer"]);
    record_everywhere(&network, "new");
    assert_python_audit(&network);
}
