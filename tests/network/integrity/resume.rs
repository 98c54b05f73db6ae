//! Too few keys are left, or the chain has forked. The actors go on with `e2l network resume`.
//!
//! A resume after a leader's lie is in `adversary::equivocation`.

mod followers;
mod lost_disks;
mod lost_voter;
mod signing;

use e2l_ledger::proof::Anchor;
use e2l_reader::learn_changes;
use e2l_tests::{Members, Network, TIMEOUT, event, record, wait_until};
use serde_json::{Value, json};

/// Records an event of a container as the first collector, and waits until all running peers have it.
fn record_everywhere(network: &Network, container: &str) {
    record(network, 1, "eventdb", event(container, "start"));
    network.wait_until_final(network.view("provider").unwrap().final_height);
}

/// The names of the events' containers.
fn containers<'a>(events: impl IntoIterator<Item = &'a Value>) -> Vec<&'a str> {
    let name = |event: &'a Value| event["attributes"]["name"].as_str().unwrap_or_default();
    events.into_iter().map(name).collect()
}

/// Waits until exactly these actors have endorsed the newest event, as the first one's peer knows.
fn wait_for_endorsers(network: &Network, actors: &[&str]) {
    wait_until(&format!("{actors:?} endorse the newest event"), TIMEOUT, || {
        let newest = network.json(actors[0], &["events", "--limit", "1"]);
        (newest[0]["endorsed_by"] == json!(actors)).then_some(())
    });
}

/// An anchor that knows all changes which an actor's peer proves.
async fn anchor_from(network: &Network, actor: &str) -> Anchor {
    let members = Members::of(network).unwrap();
    let (anchor, reader) = (members.anchor(), members.reader(actor).unwrap());
    learn_changes(&reader, &anchor).await.unwrap();
    anchor
}

/// The user's peer is stopped. The two others lose their disks, and all three resume from what the user has.
fn resume_from_the_user(network: &mut Network) {
    for actor in ["provider", "developer"] {
        network.destroy_disk(actor);
    }
    network.resume(&["user", "provider", "developer"], &[]);
}
