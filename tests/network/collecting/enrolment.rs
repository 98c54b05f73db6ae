//! Collectors get their certificates from their actor's peer, with tokens, and renew them.

use e2l_identity::{Authority, Identity, Token, Validity, certificate_pem, read_certificate};
use e2l_ledger::{Certificate, Role, Signer};
use e2l_tests::{Background, Members, Network, TIMEOUT, binary, said, wait_until};
use jiff::{SignedDuration, Timestamp};
use std::path::{Path, PathBuf};
use std::process::Command;

/// A host's directory with nothing but a token.
fn host(network: &Network, directory: &str, token: &str) -> PathBuf {
    let home = network.root().join(directory);
    std::fs::create_dir_all(&home).unwrap();
    std::fs::write(home.join("token"), token).unwrap();
    home
}

fn start(home: &Path, name: &str) -> Background {
    let mut command = Command::new(binary("e2l-collector"));
    Background::start(command.current_dir(home).envs([
        ("E2L_COLLECTOR_NAME", name),
        ("E2L_COLLECTOR_SOURCE", "synthetic"),
    ]))
}

fn create_token(network: &Network, arguments: &[&str]) -> String {
    network.run("provider", &[&["network", "token", "create"], arguments].concat())
}

fn certificate(home: &Path) -> Certificate {
    Certificate::parse(&read_certificate(&home.join("collector.pem")).unwrap()).unwrap()
}

/// Waits until the user's peer has more events of a collector than it has now.
fn wait_for_events(network: &Network, name: &str) {
    let count = || {
        network
            .events("user")
            .iter()
            .filter(|event| event["collector"] == format!("provider/{name}"))
            .count()
    };
    let before = count();
    wait_until("its events are final", TIMEOUT, || {
        (count() > before).then_some(())
    });
}

#[test]
fn a_token_enrols_within_its_limits_and_no_secret_reaches_the_peer() {
    let mut network = Network::start(1);
    let token = create_token(&network, &["--names", "node-*", "--uses", "2"]);
    let short = create_token(&network, &["--ttl", "1s"]);

    // The peer keeps its tokens, and a collector waits for it.
    network.stop_peer("provider");
    let first = host(&network, "first", &token);
    let mut collector = start(&first, "node-1");
    collector.wait_for("waiting for the peer");
    network.start_peer("provider");
    wait_for_events(&network, "node-1");
    let kept =
        std::fs::read_to_string(network.root().join("actors/provider/peer/data/enrolment.json")).unwrap();
    assert!(!kept.contains(&hex::encode(*token.parse::<Token>().unwrap().secret)));

    let refusal =
        |directory: &str, token: &str, name: &str| start(&host(&network, directory, token), name).failure();
    assert!(refusal("other", &token, "db").contains("enrols `node-*`, and not `db`"));
    assert!(refusal("other", &token, "node-1").contains("another collector is named `node-1`"));
    start(&host(&network, "second", &token), "node-2").wait_for("ready");
    assert!(refusal("other", &token, "node-3").contains("used up"));
    let mut wrong: Token = token.parse().unwrap();
    wrong.secret[0] ^= 1;
    let id = &wrong.id().unwrap().short();
    assert!(said(&network.e2l("provider", &["network", "token", "withdraw", id])).contains("0 tokens"));
    assert!(refusal("other", &token[1..], "node-3").contains("not a token"));
    let withdrawn = create_token(&network, &[]);
    network.run(
        "provider",
        &[
            "network",
            "token",
            "withdraw",
            &withdrawn.parse::<Token>().unwrap().id().unwrap().short(),
        ],
    );
    let listed = wait_until("the short token has expired", TIMEOUT, || {
        Some(network.json("provider", &["network", "token", "list"]))
            .filter(|listed| listed.as_array().unwrap().len() == 1)
    });
    assert_eq!(listed[0]["enrolled"], serde_json::json!(["node-1", "node-2"]));
    for token in [&wrong.to_string(), &short, &withdrawn] {
        let why = refusal("other", token, "node-3");
        assert!(
            why.ends_with("wrong, expired or withdrawn: make another with `e2l network token create`"),
            "{why}"
        );
    }
    let mut elsewhere: Token = create_token(&network, &[]).parse().unwrap();
    elsewhere.pin.0[0] ^= 1;
    assert!(refusal("other", &elsewhere.to_string(), "node-3").contains("another network"));
    assert!(!network.root().join("other/collector.pem").exists());

    // A reinstalled host gets its name back with a token for exactly that.
    drop(collector);
    let exact = create_token(&network, &["--names", "node-1"]);
    let mut reinstalled = start(&host(&network, "reinstalled", &exact), "node-1");
    reinstalled.wait_for("the spool is empty: it was lost");
    wait_for_events(&network, "node-1");
}

#[test]
fn a_collector_renews_with_its_key_and_follows_a_new_authority() {
    let network = Network::start(1);
    let token = create_token(&network, &[]);
    let home = host(&network, "host", &token);
    start(&home, "web").wait_for("ready");
    let (first, provider) = (certificate(&home), network.root().join("actors/provider"));
    let pem = provider.join("ca/enrolment.pem");
    let authority = Authority::among(
        "provider",
        &[read_certificate(&pem).unwrap()],
        &provider.join("peer/enrolment.key"),
    );
    let authority = authority.unwrap().unwrap();
    let age = |days_left: i64| {
        let not_after = Timestamp::now() + SignedDuration::from_hours(24 * days_left);
        let validity = Validity {
            not_before: not_after - SignedDuration::from_hours(24 * 365),
            not_after,
        };
        let der = authority
            .certify(
                first.key().try_into().unwrap(),
                first.network(),
                first.member(),
                validity,
            )
            .unwrap();
        std::fs::write(home.join("collector.pem"), certificate_pem(&der)).unwrap();
    };
    let assert_renewed = || {
        start(&home, "web").wait_for("this process has a new certificate");
        let new = certificate(&home);
        assert!(new.key() == first.key() && new.not_after() >= first.not_after());
    };
    // After its end it needs the token, which may be used up.
    age(-1);
    assert_renewed();
    std::fs::remove_file(home.join("token")).unwrap();
    age(100);
    assert_renewed();

    let new = network.root().join("new");
    let text = |path: &Path| path.to_str().unwrap().to_owned();
    network.run(
        "provider",
        &[
            "network",
            "cert",
            "authority",
            "--enrolment",
            "--out",
            &text(&new),
        ],
    );
    let propose = ["proposal", "create", "authorities", "provider"];
    network.decide(&[&propose[..], &[&text(&pem), &text(&new.join("enrolment.pem"))]].concat());
    let mut collector = start(&home, "web");
    wait_for_events(&network, "web");
    std::fs::rename(new.join("enrolment.key"), provider.join("peer/enrolment.key")).unwrap();
    collector.wait_for("ready");
    drop(collector);
    let mut collector = start(&home, "web");
    collector.wait_for("this process has a new certificate");
    network.decide(&[&propose[..], &[&text(&new.join("enrolment.pem"))]].concat());
    wait_for_events(&network, "web");
}

#[test]
#[ignore = "long"]
fn a_collector_enrols_again_when_its_peer_has_forgotten_it_and_its_authority_is_dropped() {
    let mut network = Network::start(1);
    let home = host(&network, "host", &create_token(&network, &[]));
    let collector = start(&home, "web");
    wait_for_events(&network, "web");
    drop(collector);

    // As after a theft of the peer's directory.
    network.replace_and_start("provider", "peer-2");
    let peer = network.root().join("actors/provider/peer");
    network.run(
        "provider",
        &[
            "network",
            "cert",
            "authority",
            "--enrolment",
            "--out",
            peer.to_str().unwrap(),
        ],
    );
    let report = || {
        said(
            &Command::new(binary("e2l-peer"))
                .arg("doctor")
                .current_dir(&peer)
                .output()
                .unwrap(),
        )
    };
    assert!(report().contains("warn  enrolment"), "{}", report());
    network.decide(&[
        "proposal",
        "create",
        "authorities",
        "provider",
        peer.join("enrolment.pem").to_str().unwrap(),
    ]);
    assert!(report().contains("ok    enrolment"), "{}", report());
    let _collector = start(&host(&network, "host", &create_token(&network, &[])), "web");
    wait_for_events(&network, "web");
}

#[test]
fn a_collector_is_revoked_by_its_name_and_its_host_enrols_again() {
    let network = Network::start(1);
    let home = host(&network, "host", &create_token(&network, &[]));
    let collector = start(&home, "web");
    wait_for_events(&network, "web");
    network.decide(&["proposal", "create", "revoke", "provider/web"]);
    let mut doctor = Command::new(binary("e2l-collector"));
    let report = said(&doctor.arg("doctor").current_dir(&home).output().unwrap());
    assert!(
        report.contains("FAIL  certificate") && report.contains("revoked") && !report.contains("quorum"),
        "{report}"
    );

    drop(collector);
    host(&network, "host", &create_token(&network, &["--names", "web"]));
    std::fs::remove_file(home.join("collector.pem")).unwrap();
    assert!(start(&home, "web").failure().contains("delete its key"));
    std::fs::remove_file(home.join("collector.key")).unwrap();
    let _collector = start(&home, "web");
    wait_for_events(&network, "web");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn only_the_own_actor_is_served_and_a_token_does_nothing_but_enrol() {
    let network = Network::start(1);
    let members = Members::of(&network).unwrap();
    let token: Token = create_token(&network, &[]).parse().unwrap();
    let client = |identity: &Identity| members.only(identity, "provider").unwrap();
    let peer = |identity: &Identity| {
        client(identity)
            .administration(members.config(), "provider")
            .unwrap()
    };

    let holder = token.identity("web").unwrap();
    assert!(client(&holder).status().await.is_err() && peer(&holder).backup().await.is_err());
    assert!(members.only(&holder, "user").unwrap().status().await.is_err());
    let others = [
        ("user", Role::Admin, "admin"),
        ("provider", Role::Collector, "collector-1"),
    ];
    for (actor, role, name) in others {
        let identity = members.identity(actor, role, name).unwrap();
        let peer = peer(&identity);
        assert!(
            peer.tokens().await.is_err() && peer.backup().await.is_err(),
            "{actor} {role}"
        );
        // That collector's certificate is from the main authority.
        assert!(
            peer.enrol(identity.certificate().key(), None).await.is_err(),
            "{actor} {role}"
        );
    }
    assert!(
        peer(&members.identity("provider", Role::Client, "client").unwrap())
            .tokens()
            .await
            .is_err()
    );
    // A name on the ledger is taken, whoever has issued its certificate.
    network.configure_synthetic(1, 0.0, 1);
    assert!(
        network
            .collector(1, &["--source", "synthetic"])
            .wait()
            .unwrap()
            .success()
    );
    let refused = peer(&token.identity("collector-1").unwrap())
        .enrol(&[9; 32], None)
        .await
        .unwrap_err();
    assert!(
        refused.to_string().contains("another collector is named"),
        "{refused}"
    );
    peer(&holder).enrol(&[9; 32], None).await.unwrap();
}
