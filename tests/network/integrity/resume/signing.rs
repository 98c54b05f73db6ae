//! What a resume ends: the signers' keys, and the requests of the old epoch.

use super::{containers, record_everywhere, wait_for_endorsers};
use e2l_ledger::governance::{Decision, GOVERNANCE, function};
use e2l_ledger::{Call, Canonical, Digest, Envelope, Role, SignedRequest};
use e2l_tests::{Members, Network, ResumeFiles, TIMEOUT, event, record, said, wait_until};

/// A network whose peers have the same block, and are stopped.
fn stopped_network() -> Network {
    let mut network = Network::start(1);
    record_everywhere(&network, "first");
    stop_all(&mut network);
    network
}

fn stop_all(network: &mut Network) {
    for actor in Network::actors() {
        network.stop_peer(actor);
    }
}

#[test]
#[ignore = "long"]
fn a_report_is_not_signed_after_its_peer_has_gone_on() {
    let mut network = stopped_network();
    let files = ResumeFiles::report(&network, &Network::actors());
    network.start_peers();
    record_everywhere(&network, "second");
    stop_all(&mut network);
    let refused = files.sign(&network, "provider", &[]);
    let why = said(&refused);
    assert!(
        !refused.status.success() && why.contains("since its report"),
        "{why}"
    );

    network.resume(&Network::actors(), &[]);
    assert_eq!(containers(&network.events("provider")), ["first", "second"]);
}

#[test]
#[ignore = "long"]
fn a_retired_peer_signs_nothing_until_a_resume_is_finished() {
    let mut network = stopped_network();
    let signer_file = network.root().join("actors/user/peer/data/signer");
    let signed = ResumeFiles::report(&network, &Network::actors()).sign(&network, "user", &[]);
    assert!(signed.status.success(), "{}", said(&signed));
    let retired = std::fs::read(&signer_file).unwrap();
    network.start_peers();
    wait_until("it says what to do", TIMEOUT, || {
        let status = network.json("user", &["status", "peer"]).to_string();
        status.contains("e2l network resume finish").then_some(())
    });
    record(&network, 1, "eventdb", event("second", "start"));
    wait_for_endorsers(&network, &["developer", "provider"]);
    stop_all(&mut network);
    // A peer writes this file before it signs a block.
    assert_eq!(std::fs::read(&signer_file).unwrap(), retired);

    // The two others have gone on, so that resume cannot be finished. Another one takes the retired peer in.
    network.resume(&Network::actors(), &[]);
    record_everywhere(&network, "third");
    wait_for_endorsers(&network, &["developer", "provider", "user"]);
    assert_eq!(containers(&network.events("user")), ["first", "second", "third"]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn a_request_of_the_old_epoch_is_refused() {
    let mut network = stopped_network();
    network.resume(&Network::actors(), &[]);
    let members = Members::of(&network).unwrap();
    let admin = members.identity("provider", Role::Admin, "admin").unwrap();
    let request = |epoch| {
        let call = Call {
            chaincode: GOVERNANCE.to_owned(),
            function: function::REJECT.to_owned(),
            argument: Decision {
                proposal: Digest::ZERO,
            }
            .encode(),
        };
        let request = SignedRequest::sign(members.digest(), epoch, [7; 16], 100, call, &*admin);
        Envelope::Request(request).encode()
    };
    let client = members.client(&admin, "provider").unwrap();
    let refused = client.submit(request(0).into()).await.unwrap_err();
    assert!(refused.to_string().contains("signed for epoch 0"), "{refused}");
    client.submit(request(1).into()).await.unwrap();
}
