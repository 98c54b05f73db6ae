//! Members that call what their role may not.

use super::caller::{Caller, Reply};
use super::fixture::{Target, valid};
use e2l_identity::Identity;
use e2l_ledger::{Role, Signer};
use e2l_tests::{Network, TestCollector, event};
use e2l_transport::wire;
use e2l_transport::wire::refusal::Reason;
use tonic::Code;

const EVERY_ROLE: [Role; 6] = [
    Role::Peer,
    Role::Collector,
    Role::Admin,
    Role::Finance,
    Role::Client,
    Role::Auditor,
];
const READERS: &str = "only clients, admins, finance, auditors and peers may read the ledger";
const READING_ROLES: [Role; 5] = [
    Role::Client,
    Role::Admin,
    Role::Finance,
    Role::Auditor,
    Role::Peer,
];
const PEERS: &str = "only the network's peers may call this";

/// Method, roles that may call it, what the others are told.
const METHODS: [(&str, &[Role], &str); 12] = [
    (
        "Ledger/Submit",
        &[Role::Collector, Role::Admin, Role::Finance],
        "only collectors, admins and finance may submit",
    ),
    ("Ledger/SenderHead", &EVERY_ROLE, ""),
    ("Ledger/Status", &EVERY_ROLE, ""),
    ("Ledger/Events", &READING_ROLES, READERS),
    ("Ledger/Query", &READING_ROLES, READERS),
    ("Ledger/GetBlock", &READING_ROLES, READERS),
    ("Ledger/Chaincodes", &READING_ROLES, READERS),
    ("Ledger/GetState", &READING_ROLES, READERS),
    ("Peering/Raft", &[Role::Peer], PEERS),
    ("Peering/Forward", &[Role::Peer], PEERS),
    ("Peering/Announce", &[Role::Peer], PEERS),
    ("Peering/FetchBlocks", &[Role::Peer], PEERS),
];

fn forbidden(reply: &Reply) -> bool {
    reply.reason() == Some(Reason::Forbidden)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_role_reaches_what_it_may_not() {
    let mut fixture = Target::start().await;
    for role in EVERY_ROLE {
        // The provider's own, so that its certificate is as good as any.
        let identity = match role {
            Role::Peer => fixture.issue("provider", role, "peer", valid()),
            _ => fixture.issue("provider", role, "someone", valid()),
        };
        let caller = fixture.caller(&identity, "developer").await;
        for (method, roles, says) in METHODS {
            let what = format!("{method} by a {role}");
            // An empty message: every field has its default.
            let reply = caller.call(method, &()).await.unwrap();
            if roles.contains(&role) {
                assert!(!forbidden(&reply), "{what}: {reply:?}");
                continue;
            }
            let who = identity.certificate().member().to_string();
            reply.is(&what, Code::PermissionDenied, says);
            reply.is(&what, Code::PermissionDenied, &who);
            reply.is(&what, Code::PermissionDenied, "use an identity with such a role");
            assert!(forbidden(&reply), "{what}: {reply:?}");
        }
    }
    fixture.is_unmoved("calls of every role").await;
    fixture.goes_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn votes_and_envelopes_of_those_who_may_not_bring_them_are_not_looked_at() {
    let mut fixture = Target::start().await;
    let mut collector = fixture.members.collector(2, "provider").unwrap();
    let envelope = TestCollector::encode(collector.batch(vec![event("smuggled", "start")]));
    let forward = wire::ForwardRequest {
        envelopes: vec![wire::ForwardedEnvelope {
            envelope: envelope.clone(),
            certificate: collector.identity.certificate().der().to_vec().into(),
            ..Default::default()
        }],
    };
    // A good batch of a good collector, through a door that is not the sender's.
    let identities: [Identity; 3] = [
        fixture.issue("provider", Role::Client, "mallory", valid()),
        fixture.issue("provider", Role::Auditor, "mallory", valid()),
        // A certificate for a peer that the configuration does not know.
        fixture.issue("provider", Role::Peer, "peer-2", valid()),
    ];
    for identity in identities {
        for actor in Network::actors() {
            let caller: Caller = fixture.caller(&identity, actor).await;
            let what = format!("{} at {actor}", identity.certificate().member());
            let is_peer = identity.certificate().member().role == Role::Peer;
            let says = if is_peer {
                "is not the peer that actor `provider` runs"
            } else {
                PEERS
            };
            let reply = caller.call("Peering/Forward", &forward).await.unwrap();
            reply.is(&what, Code::PermissionDenied, says);
            assert!(forbidden(&reply), "{what}");
            let submit = wire::SubmitRequest {
                tag: 1,
                envelope: envelope.clone(),
                ..Default::default()
            };
            let reply = caller.call("Ledger/Submit", &submit).await.unwrap();
            reply.is(
                &what,
                Code::PermissionDenied,
                "only collectors, admins and finance may submit",
            );
            fixture.is_unmoved(&what).await;
        }
    }
    // The batch itself was good.
    collector.client.submit(envelope).await.unwrap();
    fixture.goes_on(1).await;
}
