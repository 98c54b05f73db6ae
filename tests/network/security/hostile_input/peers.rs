//! A peer that lies to the others, with its good certificate.

use super::caller::Caller;
use super::fixture::{Target, issue, valid};
use bytes::Bytes;
use e2l_consensus::MESSAGE_FORMAT;
use e2l_identity::Authority;
use e2l_ledger::{
    Call, Canonical, Digest, Envelope, PackedEnvelope, Role, SignedRequest, SignedVote, Signer, SigningKey,
    StateKey, Vote,
};
use e2l_tests::{Network, TestCollector, event};
use e2l_transport::wire;
use e2l_transport::wire::refusal::Reason;
use prost::Message;
use std::sync::Arc;
use tonic::Code;

const APPEND: u32 = 1;
const VOTE: u32 = 2;
const SNAPSHOT: u32 = 3;

fn raft_id(fixture: &Target, actor: &str) -> u64 {
    let config = fixture.members.config();
    config.actor(actor).unwrap().peer.as_ref().unwrap().raft_id
}

/// One that follows, and so has no say in what the others append.
fn liar(fixture: &Target) -> &'static str {
    let leader = fixture.network.wait_for_leader();
    Network::actors()
        .into_iter()
        .find(|actor| *actor != leader)
        .unwrap()
}

/// postcard: numbers of up to seven bits are their own byte.
fn vote_request(term: &[u8], node: u64) -> Vec<u8> {
    [term, &[u8::try_from(node).unwrap(), 0, 0]].concat()
}

/// Claimed sender, target, kind and body; code and part of the answer.
type RaftCase<'a> = (u64, u64, u32, Vec<u8>, Code, &'a str);

#[tokio::test(flavor = "multi_thread")]
async fn raft_messages_in_anothers_name_or_without_sense_are_refused() {
    let mut fixture = Target::start().await;
    let liar = liar(&fixture);
    let identity = fixture.members.identity(liar, Role::Peer, "peer").unwrap();
    let me = raft_id(&fixture, liar);
    let group = Bytes::from(fixture.members.genesis_header().digest().0.to_vec());
    let huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01];
    for target_actor in Network::actors().into_iter().filter(|actor| *actor != liar) {
        let caller = fixture.caller(&identity, target_actor).await;
        let target = raft_id(&fixture, target_actor);
        let other = 6 - me - target;
        let spoof = format!("claims to be from node {other}, the certificate is that of node {me}");
        let spoof_self = format!("claims to be from node {target}, the certificate is that of node {me}");
        let stands = format!("node {me} speaks for node {other}");
        let not_me = format!("this peer has Raft id {target}, the message is for {me}");
        let undecoded = "the message cannot be decoded";
        let refused = Code::FailedPrecondition;
        let cases: [RaftCase<'_>; 14] = [
            (other, target, APPEND, vote_request(&[1], other), refused, &spoof),
            (other, target, VOTE, vote_request(&[9], other), refused, &spoof),
            (other, target, SNAPSHOT, Vec::new(), refused, &spoof),
            (
                target,
                target,
                VOTE,
                vote_request(&[9], target),
                refused,
                &spoof_self,
            ),
            (me, me, VOTE, vote_request(&[9], me), refused, &not_me),
            (
                me,
                target,
                0,
                Vec::new(),
                Code::InvalidArgument,
                "0 is not a kind of Raft message",
            ),
            (
                me,
                target,
                99,
                Vec::new(),
                Code::InvalidArgument,
                "99 is not a kind of Raft message",
            ),
            (me, target, APPEND, Vec::new(), refused, undecoded),
            (me, target, APPEND, vec![0xff; 1000], refused, undecoded),
            (
                me,
                target,
                VOTE,
                [vote_request(&[9], me), vec![0]].concat(),
                refused,
                undecoded,
            ),
            (me, target, VOTE, vec![0xff; 1000], refused, undecoded),
            (me, target, SNAPSHOT, vec![0xff; 1000], refused, undecoded),
            // Stands for election for another, and for the end of all terms.
            (me, target, VOTE, vote_request(&[9], other), refused, &stands),
            (
                me,
                target,
                VOTE,
                vote_request(&huge, me),
                refused,
                "is too far ahead of term",
            ),
        ];
        for (sender, target, kind, body, code, says) in cases {
            let what = format!("kind {kind} from {sender} to {target} at {target_actor}");
            let body = body.into();
            let message = wire::RaftRequest {
                sender,
                target,
                kind,
                body,
                format: MESSAGE_FORMAT,
                group: group.clone(),
            };
            let reply = caller.call("Peering/Raft", &message).await.unwrap();
            reply.is(&what, code, says);
        }
        let later = wire::RaftRequest {
            sender: me,
            target,
            format: MESSAGE_FORMAT + 1,
            ..Default::default()
        };
        let reply = caller.call("Peering/Raft", &later).await.unwrap();
        reply.is("an unknown format", Code::FailedPrecondition, "of Raft messages");
        fixture.is_unmoved(target_actor).await;
    }
    fixture.goes_on(0).await;
}

/// Announces votes; what the peer says.
async fn announce(caller: &Caller, votes: Vec<Vec<u8>>) -> (Code, String) {
    let message = wire::AnnounceRequest {
        votes: votes.into_iter().map(Bytes::from).collect(),
        ..Default::default()
    };
    let status = caller.call("Peering/Announce", &message).await.unwrap().status;
    (status.code(), status.message().to_owned())
}

#[tokio::test(flavor = "multi_thread")]
async fn votes_that_are_not_the_callers_do_not_count() {
    let mut fixture = Target::start().await;
    let [liar, other, target] = Network::actors();
    let [mine, others] = [liar, other].map(|actor| fixture.members.signing_key(actor).unwrap());
    let identity = fixture.members.identity(liar, Role::Peer, "peer").unwrap();
    let caller = fixture.caller(&identity, target).await;
    let network = fixture.members.digest();
    // If it counted, it would contradict the true vote for this height.
    let vote = |network, key: &SigningKey| {
        let (height, header) = (1, Digest([7; 32]));
        SignedVote::sign(
            Vote {
                network,
                height,
                header,
            },
            key,
        )
    };
    // An unknown key is only ignored: the caller may know a newer configuration.
    let unknown = vote(network, &SigningKey::from_seed(&[7; 32]));
    let (code, text) = announce(&caller, vec![unknown.encode()]).await;
    assert_eq!(code, Code::Ok, "{text}");
    let mut flipped = vote(network, &mine);
    flipped.signature[3] ^= 1;
    let relabelled = SignedVote {
        key: others.public_key(),
        ..vote(network, &mine)
    };
    let mismatch = "the signature of the vote for height 1 does not match";
    let cases = [
        ("in another key's name", vec![relabelled.encode()], mismatch),
        ("altered", vec![flipped.encode()], mismatch),
        (
            "another network's",
            vec![vote(Digest::ZERO, &mine).encode()],
            "a vote is for network",
        ),
        (
            "garbage",
            vec![vec![1; 50]],
            "signed vote: not the canonical encoding",
        ),
        (
            "too many",
            vec![vec![1]; 1025],
            "1025 votes in one message, at most 1024 are accepted",
        ),
    ];
    for (what, votes, says) in cases {
        let (code, text) = announce(&caller, votes).await;
        assert_eq!(code, Code::InvalidArgument, "{what}: {text}");
        assert!(text.contains(says), "{what}: `{text}` does not say `{says}`");
        fixture.is_unmoved(what).await;
    }
    assert_eq!(
        fixture.network.json(target, &["status", "evidence"]),
        serde_json::json!([])
    );
    fixture.goes_on(0).await;
}

struct Forwarded {
    what: &'static str,
    envelope: Bytes,
    certificate: Vec<u8>,
    reason: Reason,
    says: &'static str,
}

/// What a peer brings in a collector's name without having got it from there.
fn forwarded(fixture: &Target) -> Vec<Forwarded> {
    use Reason::{Malformed, SequenceGap, Unauthentic};
    let mut collector = fixture.members.collector(2, "provider").unwrap();
    let calls = vec![collector.create_event(event("forged", "start"))];
    let header = collector.header(&calls);
    let good = TestCollector::encode(collector.sign(header.clone(), calls.clone()));
    let mut gap = header.clone();
    (gap.sequence, gap.previous) = (5, Digest([7; 32]));
    let gap = TestCollector::encode(collector.sign(gap, calls.clone()));
    let own = collector.identity.certificate().der().to_vec();
    // A network of the same names: its authority's collector-2 signs what it likes.
    let namesake = Authority::create("provider", valid()).unwrap();
    let name = &fixture.members.config().network;
    let namesake = issue(&namesake, name, collector.member(), valid());
    let mut forger = collector.clone();
    forger.identity = Arc::new(namesake);
    let forged = TestCollector::encode(forger.sign(header, calls));
    let honest = fixture.honest.identity.certificate().der().to_vec();
    let case = |what, envelope: &Bytes, certificate: &[u8], reason, says| Forwarded {
        what,
        envelope: envelope.clone(),
        certificate: certificate.to_vec(),
        reason,
        says,
    };
    let foreign = forger.identity.certificate().der().to_vec();
    vec![
        case(
            "garbage",
            &Bytes::from_static(b"garbage"),
            &own,
            Malformed,
            "envelope",
        ),
        case(
            "no certificate",
            &good,
            &[],
            Unauthentic,
            "not a member's X.509 certificate",
        ),
        case(
            "another's certificate",
            &good,
            &honest,
            Unauthentic,
            "as its sender",
        ),
        case(
            "a namesake's",
            &forged,
            &foreign,
            Unauthentic,
            "no certificate authority of actor `provider`",
        ),
        case(
            "forged",
            &forged,
            &own,
            Unauthentic,
            "the signature names certificate",
        ),
        case("a gap", &gap, &own, SequenceGap, "does not follow"),
    ]
}

#[tokio::test(flavor = "multi_thread")]
async fn a_peer_cannot_bring_what_no_collector_signed() {
    let mut fixture = Target::start().await;
    let leader = fixture.network.wait_for_leader();
    let liar = liar(&fixture);
    let identity = fixture.members.identity(liar, Role::Peer, "peer").unwrap();
    let cases = forwarded(&fixture);
    let message = wire::ForwardRequest {
        envelopes: cases
            .iter()
            .map(|case| wire::ForwardedEnvelope {
                envelope: case.envelope.clone(),
                certificate: case.certificate.clone().into(),
                ..Default::default()
            })
            .collect(),
    };
    let caller = fixture.caller(&identity, &leader).await;
    let reply = caller.call("Peering/Forward", &message).await.unwrap();
    let [answer] = reply.messages.as_slice() else {
        panic!("one answer is expected: {reply:?}");
    };
    let outcomes = wire::ForwardReply::decode(answer.clone()).unwrap().outcomes;
    assert_eq!(outcomes.len(), cases.len());
    for (case, refusal) in cases.iter().zip(outcomes) {
        assert_eq!(
            refusal.reason(),
            case.reason,
            "{}: {}",
            case.what,
            refusal.message
        );
        assert!(
            refusal.message.contains(case.says),
            "{}: {}",
            case.what,
            refusal.message
        );
    }
    fixture.is_unmoved("forwarded forgeries").await;

    // Who does not lead takes nothing from peers.
    let follower = Network::actors()
        .into_iter()
        .find(|actor| *actor != leader && *actor != liar)
        .unwrap();
    let caller = fixture.caller(&identity, follower).await;
    let reply = caller.call("Peering/Forward", &message).await.unwrap();
    reply.is(
        "forward to a follower",
        Code::Unavailable,
        "this peer does not lead",
    );
    fixture.goes_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn refused_envelopes_count_towards_the_size_of_a_forwarded_message() {
    let mut fixture = Target::start().await;
    let liar = liar(&fixture);
    let admin = fixture.issue(liar, Role::Admin, "forger", valid());
    let call = Call {
        chaincode: "governance".to_owned(),
        function: "propose".to_owned(),
        argument: vec![0; 4 << 20],
    };
    // It is signed for another network, and has 17 KB when it is packed.
    let request = Envelope::Request(SignedRequest::sign(Digest::ZERO, 0, [0; 16], 99, call, &admin));
    let envelope = wire::ForwardedEnvelope {
        packed: PackedEnvelope::pack(&request).encode().into(),
        certificate: admin.certificate().der().to_vec().into(),
        ..Default::default()
    };
    let message = wire::ForwardRequest {
        envelopes: vec![envelope; 20],
    };
    let identity = fixture.members.identity(liar, Role::Peer, "peer").unwrap();
    let caller = fixture
        .caller(&identity, &fixture.network.wait_for_leader())
        .await;
    let reply = caller.call("Peering/Forward", &message).await.unwrap();
    let outcomes = wire::ForwardReply::decode(reply.messages[0].clone())
        .unwrap()
        .outcomes;
    let checked = outcomes.iter().filter(|refusal| refusal.reason() != Reason::Busy);
    assert_eq!(checked.count(), 4, "16 MiB are checked");
    fixture.goes_on(0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_that_is_fetched_as_a_log_is_not_called_damaged() {
    let fixture = Target::start().await;
    let identity = fixture.members.identity("user", Role::Peer, "peer").unwrap();
    let message = wire::FetchLogRequest {
        log: StateKey::config().as_bytes().to_vec().into(),
        from: 0,
        limit: 1,
    };
    let caller = fixture.caller(&identity, "provider").await;
    let reply = caller.call("Peering/FetchLog", &message).await.unwrap();
    reply.is(
        "the configuration",
        Code::InvalidArgument,
        "not the state key of a log",
    );
}
