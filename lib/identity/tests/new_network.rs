//! A new network's files: whole or not at all, secrets for their owner only, nothing ever overwritten.

use crate::support::{NETWORK, engine, files, identity, member, now, valid};
use e2l_identity::{
    ActorPlan, Authority, ChaincodePlan, Identity, IdentityError, SIGNING_KEY_FILE, Terms,
    create_signer_file, create_signing_key, read_signing_key,
};
use e2l_ledger::{Domain, GenesisFile, Limits, Policy, Role, Signer};
use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const ACTORS: [&str; 3] = ["provider", "developer", "user"];

struct NetworkPlan {
    terms: Terms,
    actors: Vec<ActorPlan>,
}

fn plan() -> NetworkPlan {
    let actor = |(port, name): (u16, &&str)| ActorPlan {
        name: (*name).to_owned(),
        peer_address: Some(format!("127.0.0.1:{port}")),
        votes: true,
        collectors: if *name == "provider" { 2 } else { 0 },
    };
    let terms = Terms {
        network: NETWORK.to_owned(),
        limits: Limits::default(),
        labels: Default::default(),
        finality: Policy::Majority,
        lifecycle: Policy::AtLeast(2),
        chaincodes: vec![ChaincodePlan {
            name: "eventdb".to_owned(),
            version: "1".to_owned(),
            component: b"component".to_vec(),
        }],
        engine: engine(),
    };
    let actors = (7001..).zip(&ACTORS).map(actor).collect();
    NetworkPlan { terms, actors }
}

fn create_network(directory: &Path, plan: &NetworkPlan) -> Result<GenesisFile, IdentityError> {
    e2l_identity::create_network(directory, &plan.terms, &plan.actors, now())
}

fn load(home: &Path, role: Role) -> Result<Identity, IdentityError> {
    Identity::load(
        &home.join(format!("{role}.pem")),
        &home.join(format!("{role}.key")),
    )
}

#[test]
fn every_actor_gets_an_authority_and_members_that_it_vouches_for() {
    let parent = tempfile::tempdir().unwrap();
    let root = parent.path().join("network");
    let made = create_network(&root, &plan()).unwrap();
    let config = &made.genesis.config;
    made.check().unwrap();
    let read: GenesisFile =
        serde_json::from_slice(&std::fs::read(root.join("genesis.json")).unwrap()).unwrap();
    assert_eq!(read.genesis, made.genesis);
    assert_eq!(
        (config.finality, config.lifecycle),
        (Policy::Majority, Policy::AtLeast(2))
    );

    let authorities = BTreeSet::from_iter(config.actors.iter().flat_map(|actor| actor.authorities.iter()));
    assert_eq!(authorities.len(), 6, "each actor has two of its own");
    let in_force = made.genesis.in_force();
    let at = i64::try_from(now().as_nanosecond()).unwrap();
    let mut ends = BTreeSet::new();
    for actor in ACTORS {
        let home = root.join("actors").join(actor);
        let authority = Authority::load(actor, &home.join("ca")).unwrap();
        let known = &config.actor(actor).unwrap().authorities;
        assert_eq!(known[0], authority.certificate_der());
        let enrolment = Authority::among(actor, known, &home.join("peer/enrolment.key"))
            .unwrap()
            .unwrap();
        for role in [
            Role::Collector,
            Role::Peer,
            Role::Admin,
            Role::Client,
            Role::Auditor,
        ] {
            let issued = enrolment
                .issue(NETWORK, &member(actor, role, "new"), valid(), &[])
                .unwrap();
            let is_good = identity(&issued).certificate().check(&in_force, at).is_ok();
            assert_eq!(is_good, role == Role::Collector, "{role}");
        }
        let mut members = vec![
            (Role::Peer, "peer"),
            (Role::Admin, "admin"),
            (Role::Client, "client"),
        ];
        if actor == "provider" {
            members.extend([(Role::Collector, "collector-1"), (Role::Collector, "collector-2")]);
        }
        for (role, name) in members {
            let identity = load(&home.join(name), role).unwrap();
            let certificate = identity.certificate();
            assert_eq!(*certificate.member(), member(actor, role, name));
            assert_eq!(certificate.network(), NETWORK);
            certificate.check(&in_force, at).unwrap();
            assert!(
                ends.insert(certificate.not_after()),
                "two certificates end at once"
            );
            let genesis = std::fs::read(home.join(name).join("genesis.json")).unwrap();
            assert_eq!(genesis, std::fs::read(root.join("genesis.json")).unwrap());
        }
        let key = read_signing_key(&home.join("peer").join(SIGNING_KEY_FILE)).unwrap();
        assert_eq!(config.voter_with(&key.public_key()).unwrap().name, actor);
        let digest = Domain::Chaincode.hash(b"component");
        let component = home.join("peer/chaincode").join(format!("{digest}.wasm"));
        assert_eq!(std::fs::read(component).unwrap(), b"component");
    }
}

#[test]
fn keys_are_for_their_owner_only_and_one_that_is_not_is_not_used() {
    let parent = tempfile::tempdir().unwrap();
    let root = parent.path().join("network");
    create_network(&root, &plan()).unwrap();
    let files = files(&root);
    let keys: Vec<_> = files
        .iter()
        .filter(|(path, ..)| path.extension().is_some_and(|end| end == "key"))
        .collect();
    // Six authorities, nine members, two collectors, three signing keys.
    assert_eq!(keys.len(), 20);
    for (path, mode, content) in &files {
        let secret = String::from_utf8_lossy(content).contains("PRIVATE KEY");
        let expected = if secret { 0o600 } else { 0o644 };
        assert_eq!(*mode, expected, "{}: {mode:o}", path.display());
        assert_eq!(
            secret,
            path.extension().is_some_and(|end| end == "key"),
            "{}",
            path.display()
        );
    }

    let home = root.join("actors/user/admin");
    let key = home.join("admin.key");
    std::fs::set_permissions(&key, std::fs::Permissions::from_mode(0o644)).unwrap();
    let error = load(&home, Role::Admin).err().unwrap();
    assert!(
        matches!(error, IdentityError::KeyIsPublic { mode: 0o644, .. }),
        "{error:?}"
    );
    let told = format!("run `chmod 600 {}`", key.display());
    assert!(error.to_string().contains(&told), "{error}");
}

#[test]
fn an_existing_directory_is_refused_and_untouched() {
    let parent = tempfile::tempdir().unwrap();
    let root = parent.path().join("network");
    create_network(&root, &plan()).unwrap();
    let before = files(parent.path());
    let error = create_network(&root, &plan()).unwrap_err();
    assert!(matches!(error, IdentityError::NotEmpty(_)), "{error:?}");
    assert!(error.to_string().contains("give a new directory"), "{error}");
    assert_eq!(files(parent.path()), before);

    // One file of somebody else's is enough. An empty directory is none.
    let other = parent.path().join("other");
    std::fs::create_dir(&other).unwrap();
    std::fs::write(other.join("mine"), "mine").unwrap();
    create_network(&other, &plan()).unwrap_err();
    assert_eq!(files(&other).len(), 1);
    std::fs::remove_file(other.join("mine")).unwrap();
    create_network(&other, &plan()).unwrap();
}

/// Makes a plan that cannot be carried out.
type Spoil = fn(&mut NetworkPlan);

#[test]
fn a_plan_that_cannot_be_carried_out_leaves_nothing_behind() {
    let bad_name = |plan: &mut NetworkPlan| plan.actors[1].name = "Developer".to_owned();
    let twice = |plan: &mut NetworkPlan| plan.actors[1].name = "provider".to_owned();
    let nobody = |plan: &mut NetworkPlan| plan.actors.clear();
    let policy = |plan: &mut NetworkPlan| plan.terms.finality = Policy::AtLeast(2);
    let lifecycle = |plan: &mut NetworkPlan| plan.terms.lifecycle = Policy::AtLeast(5);
    let limit = |plan: &mut NetworkPlan| plan.terms.limits.clock_drift_ms = 1;
    let cases: [(&str, Spoil); 6] = [
        ("`Developer` holds other characters", bad_name),
        ("provider", twice),
        ("needs 1 voting actors with a peer, there are 0", nobody),
        ("the finality policy cannot be a number", policy),
        ("the lifecycle policy needs 5 voting actors", lifecycle),
        ("limit `clock_drift_ms` is 1", limit),
    ];
    for (says, spoil) in cases {
        let parent = tempfile::tempdir().unwrap();
        let mut plan = plan();
        spoil(&mut plan);
        let error = create_network(&parent.path().join("network"), &plan).unwrap_err();
        assert!(error.to_string().contains(says), "{error} does not say {says}");
        assert_eq!(files(parent.path()), [], "{says}");
    }
}

#[test]
fn nothing_is_written_over_and_pairs_must_fit() {
    let home = tempfile::tempdir().unwrap();
    let authority = Authority::create("provider", valid()).unwrap();
    let issue = |name| {
        let member = member("provider", Role::Client, name);
        authority.issue(NETWORK, &member, valid(), &[]).unwrap()
    };
    issue("one").write(home.path(), "it").unwrap();
    let before = files(home.path());
    let error = issue("two").write(home.path(), "it").unwrap_err();
    assert!(matches!(error, IdentityError::Write { .. }), "{error:?}");
    assert_eq!(files(home.path()), before);

    issue("three").write(home.path(), "other").unwrap();
    let mixed = Identity::load(&home.path().join("it.pem"), &home.path().join("other.key"));
    let error = mixed.err().unwrap();
    assert!(
        error
            .to_string()
            .contains("use the pair that was issued together"),
        "{error}"
    );
    let garbled = home.path().join("garbled.pem");
    std::fs::write(
        &garbled,
        "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n",
    )
    .unwrap();
    let error = Identity::load(&garbled, &home.path().join("it.key"))
        .err()
        .unwrap();
    assert!(
        error
            .to_string()
            .contains("garbled.pem: not a member's X.509 certificate"),
        "{error}"
    );

    // An authority issues for its own actor alone.
    let error = authority
        .issue(NETWORK, &member("user", Role::Client, "mallory"), valid(), &[])
        .err()
        .unwrap();
    assert!(
        error
            .to_string()
            .contains("the authority is that of actor `provider`"),
        "{error}"
    );
}

#[test]
fn a_signing_key_is_never_written_over_and_must_be_a_secret_ed25519_key() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join(SIGNING_KEY_FILE);
    let refusal = || read_signing_key(&path).unwrap_err().to_string();
    assert!(refusal().starts_with("cannot read"), "{}", refusal());
    let public = create_signing_key(&path).unwrap();
    create_signing_key(&path).unwrap_err();
    assert_eq!(read_signing_key(&path).unwrap().public_key(), public);

    std::fs::write(&path, rcgen::KeyPair::generate().unwrap().serialize_pem()).unwrap();
    assert!(refusal().contains("is not an Ed25519 key"), "{}", refusal());
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
    assert!(refusal().contains("chmod 600"), "{}", refusal());
}

#[test]
fn a_certificate_names_its_member_once_and_signs_in_its_name() {
    let authority = Authority::create("provider", valid()).unwrap();
    let host = member("provider", Role::Collector, "host-1");
    let addresses = ["127.0.0.1".to_owned(), "host-1.example".to_owned()];
    let identity = identity(&authority.issue(NETWORK, &host, valid(), &addresses).unwrap());
    // Parsing demands exactly one URI, and a CommonName that is the URI's name.
    assert_eq!(*identity.certificate().member(), host);
    let digest = Domain::Value.hash(b"statement");
    let signature = identity.sign(&digest);
    signature.verify(&digest, identity.certificate()).unwrap();
    let other = Domain::Value.hash(b"another");
    signature.verify(&other, identity.certificate()).unwrap_err();
}

#[test]
fn a_new_key_does_not_take_over_a_used_signer_file() {
    let home = tempfile::tempdir().unwrap();
    let (data, file) = (home.path().join("data"), home.path().join("data/signer"));
    create_signer_file(&data).unwrap();
    assert_eq!(std::fs::read(&file).unwrap(), b"");
    std::fs::write(&file, "used").unwrap();
    create_signer_file(&data).unwrap_err();
    assert_eq!(std::fs::read(&file).unwrap(), b"used");
}
