//! What several of these tests do.

use e2l_ledger::governance::{Change, GOVERNANCE, GovernanceProposal, ProposedChange, Proposing, function};
use e2l_ledger::{Call, Canonical, Digest, Domain, Envelope, Role, SignedRequest};
use e2l_tests::{Members, Network, TIMEOUT, component, event, made_up_id, said, wait_until};
use e2l_transport::wire::Final;
use serde_json::Value;
use std::path::Path;
use std::process::Child;

/// What the collector invents.
pub const EVENTS: u64 = 6000;

/// How fast: events a second.
const RATE: f64 = 1000.0;

/// Digest of the events contract.
pub fn digest_of_events_contract() -> Digest {
    Domain::Chaincode.hash(&std::fs::read(component()).unwrap())
}

/// Runs what must fail with exit code 1, and returns all it says.
pub fn refused(network: &Network, actor: &str, arguments: &[&str]) -> String {
    let output = network.e2l(actor, arguments);
    assert_eq!(output.status.code(), Some(1), "{}", said(&output));
    said(&output)
}

/// The provider proposes changes without the checks of `e2l`. Returns the proposal's id and the ledger's answer.
pub async fn propose_with_components(
    members: &Members,
    changes: &[Change],
    components: Vec<Vec<u8>>,
) -> (String, Final) {
    let proposed = |change: &Change| ProposedChange::of(members.config(), change.clone());
    let proposal = GovernanceProposal {
        changes: changes.iter().map(proposed).collect(),
        expires_at: 1000,
        note: String::new(),
    };
    let id = proposal.id().to_string();
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function::PROPOSE.to_owned(),
        argument: Proposing { proposal, components }.encode(),
    };
    let admin = members.identity("provider", Role::Admin, "admin").unwrap();
    let nonce = fastrand::u128(..).to_le_bytes();
    let request = SignedRequest::sign(members.digest(), 0, nonce, 1000, call, &*admin);
    let client = members.client(&admin, "provider").unwrap();
    let envelope = Envelope::Request(request).encode();
    (id, client.submit(envelope.into()).await.unwrap())
}

pub fn text(path: &Path) -> &str {
    path.to_str().unwrap()
}

/// Whether an actor's peer knows no contract but that of events.
pub fn has_no_other_contract(network: &Network, actor: &str) -> bool {
    let listed = network.json(actor, &["chaincode", "list"]);
    let mut listed = listed.as_array().unwrap().iter();
    listed.all(|one| one["chaincode"] == "eventdb")
}

/// Records an event of a service's container with a contract, as the second collector.
pub fn record(network: &Network, chaincode: &str, container: &str, action: &str) {
    let mut event = event(container, action);
    (event.time, event.time_nano) = (1_800_000_000, 1_800_000_000_000_000_000);
    let service = ("com.docker.swarm.service.name".to_owned(), "web".to_owned());
    event.attributes.extend([service]);
    e2l_tests::record(network, 2, chaincode, event);
}

/// How the second version of the events contract names a container that [`record`] has recorded.
pub fn recorded(container: &str) -> String {
    format!("provider/collector-2/{}", made_up_id(container))
}

pub fn start_collector(network: &Network) -> Child {
    start_collector_of(network, EVENTS)
}

pub fn start_collector_of(network: &Network, events: u64) -> Child {
    network.configure_synthetic(1, RATE, events);
    network.collector(1, &["--source", "synthetic"])
}

/// Every event that the collector invented is on the ledger once, in its order.
pub fn is_complete(events: &[Value], count: u64) {
    let invented = events.iter().filter(|event| event["sender"] == "collector-1");
    let sequences: Vec<Option<u64>> = invented.map(|event| event["sequence"].as_u64()).collect();
    assert_eq!(sequences.len() as u64, count, "lost or doubled");
    assert!(sequences.into_iter().eq((1..=count).map(Some)), "out of order");
    assert!(events.iter().all(|event| event["validation_code"] == "VALID"));
}

/// Waits until a proposal's contract is prepared and active; returns how many steps were seen at the most.
pub fn wait_until_active(network: &Network, id: &str) -> u64 {
    let mut steps = 0;
    wait_until("the new version is active", 2 * TIMEOUT, || {
        let shown = network.json("user", &["proposal", "show", id]);
        let outcome = &shown["outcome"];
        steps = steps.max(outcome["steps"].as_u64().unwrap_or(0));
        assert!(
            matches!(outcome["status"].as_str().unwrap(), "preparing" | "active"),
            "{shown}"
        );
        (outcome["status"] == "active").then_some(())
    });
    steps
}
