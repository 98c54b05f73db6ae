//! A proposer tries to get an approval for something that the approver has not seen.

use super::steps::{propose_with_components, refused, text};
use e2l_identity::read_certificate;
use e2l_ledger::governance::{
    Change, GovernanceProposal, NewActor, ProposalRecord, ProposalStatus, ProposedChange,
};
use e2l_ledger::{Canonical, ChaincodeDefinition, Domain, Policy, Role, Signer, SigningKey};
use e2l_tests::{LyingPeer, Members, Network, Newcomer, TIMEOUT, said, wait_until};
use std::path::PathBuf;
use std::sync::Arc;

fn authority_file(network: &Network, actor: &str) -> PathBuf {
    network.root().join("actors").join(actor).join("ca/ca.pem")
}

/// What the user's admin sees of a proposal.
fn shown(network: &Network, id: &str) -> String {
    wait_until("the user's peer has the proposal", TIMEOUT, || {
        let shown = network.e2l("user", &["proposal", "show", id]);
        shown.status.success().then(|| said(&shown))
    })
}

fn approvers(network: &Network, id: &str) -> serde_json::Value {
    network.json("user", &["proposal", "show", id])["approved_by"].clone()
}

async fn propose_unchecked(members: &Members, changes: &[Change]) -> String {
    propose_with_components(members, changes, Vec::new()).await.0
}

/// Two proposals whose ids share 12 digits are found in a minute, so these digits do not say which one was read.
#[test]
fn the_start_of_an_id_shows_a_proposal_and_approves_none() {
    let network = Network::start(1);
    let id = network.run("provider", &["proposal", "create", "labels", "team"]);
    let start = &id[..12];
    let shown = shown(&network, start);
    let command = shown.split_once("to approve").unwrap().1;
    assert!(command.contains(&id), "{shown}");
    let output = network.e2l("user", &["proposal", "approve", start]);
    assert_eq!(output.status.code(), Some(2), "{}", said(&output));
    assert!(said(&output).contains("64 digits"), "{}", said(&output));
    assert_eq!(approvers(&network, &id), serde_json::json!(["provider"]));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_proposer_cannot_slip_its_own_authority_to_another_actor() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let foreign_file = authority_file(&network, "provider");
    let foreign = read_certificate(&foreign_file).unwrap();
    let foreign_digest = Domain::Certificate.hash(&foreign).to_string();

    let newcomer = Newcomer::of(&network, "fourth", &[]);
    let mut actor = newcomer.actor();
    actor.authorities.push(foreign);
    newcomer.set_actor(&actor);
    let why = refused(&network, "developer", &["peer", "join", &newcomer.file()]);
    assert!(why.contains("more than one"), "{why}");
    let joining = propose_unchecked(&members, &[Change::AddActor(actor)]).await;

    let own_file = authority_file(&network, "user");
    let create = ["proposal", "create", "authorities", "user"];
    let files = [text(&own_file), text(&foreign_file)];
    let changing = network.run("provider", &[&create[..], &files[..]].concat());

    for id in [&joining, &changing] {
        let shown = shown(&network, id);
        assert!(shown.contains(&foreign_digest), "{shown}");
        let why = refused(&network, "user", &["proposal", "approve", id]);
        assert!(why.contains("authority"), "{why}");
        assert_eq!(approvers(&network, id), serde_json::json!(["provider"]));
    }

    let dropping = network.run("provider", &[&create[..], &files[1..]].concat());
    let shown = shown(&network, &dropping);
    assert!(shown.contains("authority that user LOSES"), "{shown}");

    // An observer cannot propose, so an actor must be able to vouch for an authority that another one proposes for it.
    let approve = ["proposal", "approve", &changing, "--authority"];
    refused(&network, "user", &[&approve[..], &files[..1]].concat());
    network.run("user", &[&approve[..], &files[1..]].concat());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_change_that_comes_with_another_one_is_not_approved() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let harmless = Change::Labels(["team".to_owned()].into());
    let hidden = Change::Policies {
        finality: Policy::Majority,
        lifecycle: Policy::Majority,
    };
    let id = propose_unchecked(&members, &[hidden, harmless]).await;
    network.wait_until_final(1);
    let why = refused(&network, "user", &["proposal", "approve", &id]);
    assert!(why.contains("has 2 changes"), "{why}");
    assert_eq!(approvers(&network, &id), serde_json::json!(["provider"]));
}

/// A certificate that names a collector of the provider, and holds the key of another actor's admin or peer.
fn certificate_with_anothers_key(members: &Members, actor: &str, member: &str) -> String {
    let key = std::fs::read_to_string(members.home(actor, member).join(format!("{member}.key"))).unwrap();
    let key = rcgen::KeyPair::from_pem(&key).unwrap();
    let id = format!("spiffe://{}/provider/collector/lost", members.config().network);
    let mut params = rcgen::CertificateParams::default();
    params.distinguished_name.push(rcgen::DnType::CommonName, "lost");
    params.subject_alt_names = vec![rcgen::SanType::URI(id.try_into().unwrap())];
    params.key_usages = vec![rcgen::KeyUsagePurpose::DigitalSignature];
    params.self_signed(&key).unwrap().pem()
}

#[test]
fn a_certificate_with_a_false_name_does_not_get_anothers_key_revoked() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    // The ledger knows a key's holder once the key has signed something.
    network.run("user", &["proposal", "create", "labels", "team"]);
    // At least one of these peers has not led. Its key is known from its TLS handshake.
    for (actor, member) in [("user", "admin"), ("user", "peer"), ("developer", "peer")] {
        let file = network.root().join("lost.pem");
        std::fs::write(&file, certificate_with_anothers_key(&members, actor, member)).unwrap();
        let why = refused(&network, "user", &["proposal", "create", "revoke", text(&file)]);
        assert!(why.contains("on the ledger its key is that of"), "{why}");
    }
    // The digest of an unknown certificate is not taken for a key's: that would revoke nothing.
    let digest = "ab".repeat(32);
    let why = refused(&network, "user", &["proposal", "create", "revoke", &digest]);
    assert!(why.contains("its key is unknown"), "{why}");
    network.run(
        "user",
        &["proposal", "create", "revoke", &format!("key:{digest}")],
    );
}

/// A leader could collect approvals in this way, and order its proposal with a harmful component before them.
#[test]
#[ignore = "long"]
fn a_contract_whose_component_nobody_shows_is_not_approved() {
    let mut network = Network::start(1);
    network.stop_peer("user");
    network.run("provider", &["proposal", "create", "labels", "team"]);
    let members = Members::of(&network).unwrap();
    let change = Change::Chaincode(ChaincodeDefinition {
        name: "report".to_owned(),
        version: "1.0.0".to_owned(),
        digest: Domain::Chaincode.hash(b"kept back"),
    });
    let proposal = GovernanceProposal {
        changes: vec![ProposedChange::of(members.config(), change)],
        expires_at: 1000,
        note: String::new(),
    };
    let id = proposal.id().to_string();
    let admin = members.identity("user", Role::Admin, "admin").unwrap();
    let record = ProposalRecord {
        proposal,
        proposer: admin.certificate().member().clone(),
        votes: Default::default(),
        outcome: ProposalStatus::Open,
    };
    let invent = move |value: &mut Vec<u8>| {
        if value.is_empty() {
            *value = record.encode();
        }
    };
    let _liar = LyingPeer::start(&members, "user", "provider", Arc::new(invent)).unwrap();
    let why = refused(&network, "provider", &["proposal", "approve", &id]);
    assert!(why.contains("cannot be checked"), "{why}");
}

#[test]
fn a_removed_actor_returns_only_with_a_new_peer_name() {
    let network = Network::start(1);
    let config = Members::of(&network).unwrap().config().clone();
    let removal = network.run("provider", &["peer", "remove", "developer"]);
    network.run("user", &["proposal", "approve", &removal]);
    let file = network.root().join("actor.json");
    let name_peer = |name: &str| {
        let actor = NewActor {
            name: "developer".to_owned(),
            authorities: config.actor("developer").unwrap().authorities.to_vec(),
            peer: Some(e2l_ledger::NewPeer {
                name: name.to_owned(),
                address: "127.0.0.1:1".to_owned(),
                signing_key: SigningKey::from_seed(&[7; 32]).public_key(),
            }),
            votes: true,
        };
        let json =
            serde_json::json!({ "version": 1, "network": config.network, "prepared": 0, "actor": actor });
        std::fs::write(&file, json.to_string()).unwrap();
    };
    let join = ["peer", "join", text(&file)];
    name_peer("peer");
    let why = said(&network.e2l("user", &join));
    assert!(why.contains("has or had a peer named"), "{why}");
    name_peer("peer-2");
    let id = network.run("user", &join);
    // The second approval finds the name in use, by this very proposal.
    for _ in 0..2 {
        network.run("provider", &["proposal", "approve", &id]);
    }
}

/// Every peer tries all authorities of an actor for each of its certificates.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn many_or_large_authorities_are_not_approved() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let authority = |padding| {
        let mut params = rcgen::CertificateParams::new(vec!["a".repeat(60); padding]).unwrap();
        params.is_ca = rcgen::IsCa::Ca(rcgen::BasicConstraints::Unconstrained);
        params
            .self_signed(&rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256).unwrap())
            .unwrap()
            .der()
            .to_vec()
    };
    let known = members.config().actor("provider").unwrap().authorities.to_vec();
    let cases = [
        (vec![authority(0), authority(0), authority(0)], false),
        (vec![authority(40)], false),
        (vec![known[0].clone(); 3], false),
        (vec![authority(0), authority(10)], true),
    ];
    for (added, is_approved) in cases {
        let authorities = [known.clone(), added].concat();
        let change = Change::Authorities {
            actor: "provider".to_owned(),
            authorities,
        };
        let id = propose_unchecked(&members, &[change]).await;
        let output = network.e2l("user", &["proposal", "approve", &id]);
        assert_eq!(output.status.success(), is_approved, "{}", said(&output));
        assert!(
            is_approved || said(&output).contains("at most"),
            "{}",
            said(&output)
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proposal_whose_id_was_used_up_gets_another_one() {
    let network = Network::start(0);
    let removal = [Change::RemoveChaincode("eventdb".to_owned())];
    let used = propose_unchecked(&Members::of(&network).unwrap(), &removal).await;
    network.run("provider", &["proposal", "reject", &used]);
    let height = network.view("provider").unwrap().final_height;
    network.wait_until_final(height);
    let lifetime = format!("--expires-in={}", 1000 - height);
    let id = network.run(
        "user",
        &["proposal", "create", "remove-chaincode", "eventdb", &lifetime],
    );
    assert_ne!(id, used);
}

/// A preparation deletes the keys under the version that the proposal names.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "long"]
async fn a_false_or_used_version_is_not_approved() {
    let network = Network::start(0);
    let file = e2l_tests::next_component();
    let propose = ["chaincode", "propose", text(file)];
    let id = network.run("provider", &propose);
    let renamed = Change::Chaincode(ChaincodeDefinition {
        name: "eventdb".to_owned(),
        version: "9.9.9".to_owned(),
        digest: Domain::Chaincode.hash(&std::fs::read(file).unwrap()),
    });
    let renamed = propose_unchecked(&Members::of(&network).unwrap(), &[renamed]).await;
    let why = refused(&network, "user", &["proposal", "approve", &renamed]);
    assert!(why.contains("its component has version"), "{why}");

    network.approve(&["developer", "user"], &id);
    super::steps::wait_until_active(&network, &id);
    network.decide(&["proposal", "create", "remove-chaincode", "eventdb"]);
    let again = network.run("user", &[&propose[..], &["--allow=reused-version"]].concat());
    let shown = network.run("developer", &["proposal", "show", &again]);
    assert!(shown.contains("--allow reused-version"), "{shown}");
    for command in [propose, ["proposal", "approve", &again]] {
        let why = refused(&network, "developer", &command);
        assert!(why.contains("--allow reused-version"), "{why}");
    }
    network.run(
        "developer",
        &["proposal", "approve", &again, "--allow=reused-version"],
    );
}
