//! A collector must begin a new incarnation before it has heard that the ledger refused some of its events.

use super::fixture::CollectorNetwork;
use e2l_client::Outcome;
use e2l_collector::spool::{Directory, Owner, Spool};
use e2l_ledger::attributes::REFUSED_AT;
use e2l_ledger::{Role, Signer};
use e2l_tests::{LyingPeer, Members, TIMEOUT, collector_component, component, wait_until};
use e2l_transport::wire::refusal::Reason;

/// Enough for three batches.
const EVENTS: u64 = 1100;

/// Submits one of the stopped collector's batches, like a leader that has held it back. Returns the number of its events.
fn release(fixture: &CollectorNetwork, index: usize) -> usize {
    fixture.block_on(async |members| {
        let identity = members
            .identity("provider", Role::Collector, "collector-1")
            .unwrap();
        let owner = Owner {
            network: *members.anchor().network(),
            sender: identity.certificate().member().clone(),
        };
        let directory = Directory::lock(&fixture.network.collector_home(1).join("spool")).unwrap();
        let mut spool = Spool::open(directory, &owner).unwrap().ok().unwrap();
        let batch = spool.unfinal_batches(&*identity).unwrap().remove(index);
        let mut stream = members
            .only(&identity, "provider")
            .unwrap()
            .submit_stream(1)
            .await
            .unwrap();
        stream.send_packed(batch.sequence, batch.packed).await.unwrap();
        assert!(matches!(stream.recv().await, Ok(Some((_, Outcome::Final(_))))));
        batch.since_nano.len()
    })
}

/// The ledger has executed the first batch, and refused the events of the second. Returns their number.
fn with_refused_batch() -> (CollectorNetwork, usize) {
    let fixture = CollectorNetwork::start(1);
    let decide = |change: &[&str]| fixture.network.decide(change);
    fixture.set_limit("collector_grace_ms=0");
    // This keeps the collector's batches in its spool.
    decide(&["proposal", "create", "executables", &"1".repeat(64)]);
    let mut collector = fixture.invents(0.0, EVENTS);
    wait_until("a backlog", TIMEOUT, || {
        (fixture.stats()["spooled"] == EVENTS).then_some(())
    });
    fixture.terminate(&mut collector);
    decide(&["proposal", "create", "executables"]);

    release(&fixture, 0);
    decide(&["proposal", "create", "remove-chaincode", "eventdb"]);
    // This is the last batch on the ledger, so the collector has no time to prove it before the next one is refused.
    let refused = release(&fixture, 1);
    decide(&["chaincode", "propose", component().to_str().unwrap()]);
    // Peers refuse the third batch from now on.
    fixture.deploy(collector_component());
    (fixture, refused)
}

fn repeats_only(fixture: &CollectorNetwork, refused: usize) {
    let mut collector = fixture.invents(0.0, 1);
    wait_until("everything is final", TIMEOUT, || collector.try_wait().unwrap());
    fixture.wait_for_log("recorded anew in another incarnation");
    let mut events = fixture.events();
    events.retain(|event| event["type"] == "container");
    let marked = events
        .iter()
        .filter(|event| event["attributes"][REFUSED_AT].is_string());
    assert_eq!((events.len() as u64, marked.count()), (EVENTS + 1, refused));
}

#[test]
#[ignore = "long"]
fn a_new_incarnation_repeats_only_the_refused_events_and_names_their_places() {
    let (fixture, refused) = with_refused_batch();
    repeats_only(&fixture, refused);
}

#[test]
#[ignore = "long"]
fn a_false_refusal_does_not_hide_the_batches_beyond_the_window() {
    let (mut fixture, refused) = with_refused_batch();
    // A later block proves that the old code has run out, so the collector acts on the first refusal.
    fixture.set_limit("block_timeout_ms=7");
    fixture.network.configure_collector(1, |text| {
        text.replace(
            "[testing.synthetic]",
            "[testing.batch]\nwindow = 1\n[testing.synthetic]",
        )
    });
    fixture.network.stop_peer("provider");
    fixture.network.wait_for_leader();
    let _liar = LyingPeer::refusing(
        &Members::of(&fixture.network).unwrap(),
        "provider",
        "user",
        Reason::OtherCode,
    )
    .unwrap();
    repeats_only(&fixture, refused);
}
