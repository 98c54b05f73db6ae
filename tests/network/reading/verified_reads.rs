//! What the command line shows is proven against the genesis alone: a peer that lies is refused, and proofs hold
//! where there is neither peer nor network.

use e2l_event::logs::Index;
use e2l_ledger::proof::{LogPageProof, Receipt};
use e2l_ledger::{Block, Canonical, Envelope};
use e2l_tests::{Lie, LyingPeer, Members, Network, event, log_of, made_up_id, run_python};
use e2l_transport::wire;
use std::path::Path;
use std::process::Output;
use std::sync::Arc;

const ACTIONS: [&str; 4] = ["create", "start", "die", "destroy"];

/// A network with one container's life, in blocks of their own, and another's.
fn network() -> (Network, Members) {
    let network = Network::start(2);
    let members = Members::of(&network).unwrap();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let mut collector = members.collector(1, "provider").unwrap();
        for action in ACTIONS {
            let events = vec![event("web", action), event("db", action)];
            collector.submit(events).await.unwrap();
        }
        members.settled(&Network::actors(), 4).await.unwrap();
    });
    (network, members)
}

fn text(output: &Output) -> String {
    format!(
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    )
}

fn verify(network: &Network, file: &Path) -> (Option<i32>, String) {
    let genesis = network.root().join("genesis.json");
    let output = std::process::Command::new(e2l_tests::binary("e2l"))
        .arg("verify")
        .arg(file)
        .arg("--genesis")
        .arg(&genesis)
        .output()
        .unwrap();
    let (code, said) = (output.status.code(), text(&output));
    let (other, why) = run_python("proof_file.py", &[file, &genesis]);
    assert_eq!(
        code, other,
        "a verifier that was written from the documents says otherwise: {said}\n{why}"
    );
    (code, said)
}

#[test]
fn proofs_hold_without_any_peer_and_no_altered_one_does() {
    let (mut network, _members) = network();
    let history = network.root().join("history.json");
    let receipt = network.root().join("receipt.json");
    let absent = network.root().join("absent.json");
    let shown = network.e2l("user", &["history", "web", "--out", history.to_str().unwrap()]);
    assert!(shown.status.success(), "{}", text(&shown));
    let events = network.json("user", &["history", "web"]);
    let id = events[2]["tx_id"].as_str().unwrap().to_owned();
    let shown = network.e2l(
        "developer",
        &[
            "history",
            "--transaction",
            &id,
            "--out",
            receipt.to_str().unwrap(),
        ],
    );
    assert!(shown.status.success(), "{}", text(&shown));
    let (web, nobody) = (made_up_id("web"), made_up_id("nobody"));
    let shown = network.e2l(
        "provider",
        &["history", &nobody, "--out", absent.to_str().unwrap()],
    );
    assert!(shown.status.success(), "{}", text(&shown));

    for actor in Network::actors() {
        network.stop_peer(actor);
    }
    let exactly = format!(
        "of container {web} provider/collector-1 has recorded exactly these 4 events in contract eventdb"
    );
    let none = format!("of container {nobody} nobody has recorded anything in contract eventdb");
    for (file, says) in [
        (&history, exactly.as_str()),
        (&receipt, "is on the ledger at height 3"),
        (&absent, none.as_str()),
    ] {
        let (code, said) = verify(&network, file);
        assert_eq!(code, Some(0), "{said}");
        assert!(said.contains(says), "{said}");
    }
    // The words and the bytes, each altered.
    let forged = network.root().join("forged.json");
    for (file, from, to) in [
        (&receipt, "\"height\": 3", "\"height\": 2"),
        (&receipt, "\"action\": \"die\"", "\"action\": \"oom\""),
        (
            &receipt,
            "provider/collector/collector-1",
            "provider/collector/collector-2",
        ),
        (&history, "\"action\": \"die\"", "\"action\": \"oom\""),
        (&history, &format!("\"id\": \"{web}\""), "\"id\": \"db\""),
        (&history, "\"kind\": \"container\"", "\"kind\": \"service\""),
        (
            &history,
            "\"collector\": \"provider/collector-1\"",
            "\"collector\": \"user/collector-1\"",
        ),
        (&absent, &nobody, &web),
        (&receipt, "\"kind\": \"receipt\"", "\"kind\": \"evidence\""),
    ] {
        let original = std::fs::read_to_string(file).unwrap();
        let altered = original.replacen(from, to, 1);
        assert_ne!(original, altered, "{from} is not in {}", file.display());
        std::fs::write(&forged, altered).unwrap();
        let (code, said) = verify(&network, &forged);
        assert_eq!(code, Some(1), "{from} -> {to}: {said}");
        assert!(said.contains("NOT valid"), "{said}");
    }
    std::fs::write(&forged, "{}").unwrap();
    assert_eq!(verify(&network, &forged).0, Some(2));

    // One endorsement alone: well-formed, and not enough to decide.
    let text = std::fs::read_to_string(&receipt).unwrap();
    let mut file: serde_json::Value = serde_json::from_str(&text).unwrap();
    let proof = hex::decode(file["proofs"][0].as_str().unwrap()).unwrap();
    let mut proof = Receipt::decode(&proof).unwrap();
    proof.finality.signatures = proof.finality.signatures.into_iter().take(1).collect();
    file["proofs"][0] = hex::encode(proof.encode()).into();
    std::fs::write(&forged, file.to_string()).unwrap();
    let (code, said) = verify(&network, &forged);
    assert_eq!(code, Some(3), "{said}");
    assert!(
        said.contains("is not proven: 1 of 3 actors have endorsed"),
        "{said}"
    );
}

#[test]
fn a_peer_that_lies_is_refused() {
    let (mut network, members) = network();
    let id = network.json("user", &["history", "web"])[2]["tx_id"]
        .as_str()
        .unwrap()
        .to_owned();
    network.stop_peer("user");
    let hide_last: Lie = Arc::new(|bytes| {
        if let Ok(mut page) = LogPageProof::decode(bytes)
            && page.entries.pop().is_some()
        {
            page.head.length -= 1;
            *bytes = page.encode();
        }
    });
    let alter_event: Lie = Arc::new(|bytes| {
        if let Ok(mut page) = LogPageProof::decode(bytes)
            && let Some(first) = page.entries.first_mut()
        {
            first.value[10] ^= 1;
            *bytes = page.encode();
        }
    });
    let alter_block: Lie = Arc::new(|bytes| {
        if let Ok(mut block) = Block::decode(bytes) {
            if let Envelope::Batch(batch) = Arc::make_mut(&mut block.proposal.envelopes[0]) {
                batch.calls[0].argument[10] ^= 1;
            }
            *bytes = block.encode();
        }
    });
    let hide_call: Lie = Arc::new(|bytes| {
        if let Ok(mut block) = Block::decode(bytes) {
            if let Envelope::Batch(batch) = Arc::make_mut(&mut block.proposal.envelopes[0]) {
                batch.calls.pop();
            }
            block.results.pop();
            *bytes = block.encode();
        }
    });
    let garble: Lie = Arc::new(|bytes| {
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
    });
    let honest: Lie = Arc::new(|_| {});
    let cases: [(&str, &Lie, &[&str], bool); 11] = [
        ("honest", &honest, &["history", "web"], true),
        ("honest", &honest, &["events"], true),
        ("honest", &honest, &["usage"], true),
        ("the last event hidden", &hide_last, &["usage"], false),
        (
            "an event altered",
            &alter_event,
            &["usage", "--of", "container=web"],
            false,
        ),
        ("the last event hidden", &hide_last, &["history", "web"], false),
        ("an event altered", &alter_event, &["history", "web"], false),
        ("an event of a block altered", &alter_block, &["events"], false),
        (
            "an event of a block hidden",
            &hide_call,
            &["events", "-n", "3"],
            false,
        ),
        ("a bit of a block", &garble, &["events"], false),
        (
            "a bit of a receipt",
            &garble,
            &["history", "--transaction", &id],
            false,
        ),
    ];
    for (what, lie, command, accepted) in cases {
        let liar = LyingPeer::start(&members, "user", "provider", lie.clone()).unwrap();
        let output = network.e2l("user", command);
        let said = text(&output);
        assert_eq!(output.status.success(), accepted, "{what}: {said}");
        if accepted {
            assert!(said.contains("verified"), "{said}");
        } else {
            assert_eq!(output.status.code(), Some(1), "{what}: {said}");
            assert!(said.contains("do not rely on that peer"), "{what}: {said}");
            let shown = String::from_utf8_lossy(&output.stdout);
            assert!(!shown.contains("destroy"), "a lie was shown: {shown}");
        }
        drop(liar);
    }
}

/// A page of the life of `web` as the provider's peer has it now.
fn page_now(members: &Members, from: u64, limit: u32) -> LogPageProof {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let request = wire::GetLogPageRequest {
        chaincode: "eventdb".to_owned(),
        log: log_of("web").into(),
        from,
        limit,
        more_logs: Vec::new(),
    };
    let reply = runtime.block_on(async { members.reader("provider").unwrap().log_page(request).await });
    LogPageProof::decode(&reply.unwrap().proof).unwrap()
}

#[test]
fn a_history_that_is_old_after_its_first_page_is_refused() {
    let (mut network, members) = network();
    let old_rest = page_now(&members, 1, 100);
    assert_eq!(old_rest.head.length, 4);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let collector = members.collector(1, "provider").unwrap().resumed().await;
        collector
            .unwrap()
            .submit(vec![event("web", "oom")])
            .await
            .unwrap();
        members.settled(&Network::actors(), 5).await.unwrap();
    });
    let new_start = page_now(&members, 0, 1);
    assert_eq!((new_start.head.length, new_start.entries.len()), (5, 1));
    network.stop_peer("user");
    let life = log_of("web");
    let mixed: Lie = Arc::new(move |bytes| {
        if let Ok(page) = LogPageProof::decode(bytes)
            && page.log == life
        {
            let shown = if page.from == 0 { &new_start } else { &old_rest };
            *bytes = shown.encode();
        }
    });
    let liar = LyingPeer::start(&members, "user", "provider", mixed).unwrap();
    let output = network.e2l("user", &["history", "web"]);
    let said = text(&output);
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(
        said.contains("what was appended in between would be missing"),
        "{said}"
    );
    assert!(output.stdout.is_empty(), "{said}");
    drop(liar);
}

#[test]
fn the_peer_does_not_choose_what_a_name_stands_for() {
    let (mut network, members) = network();
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let mut named = event("web", "rename");
        named.attributes.insert("name".to_owned(), "front".to_owned());
        let collector = members.collector(1, "provider").unwrap().resumed().await;
        collector.unwrap().submit(vec![named]).await.unwrap();
        members.settled(&Network::actors(), 5).await.unwrap();
    });
    network.stop_peer("user");
    let (web, db) = (made_up_id("web"), made_up_id("db"));
    let front = Index::Name("front").log("provider");
    let another: Lie = Arc::new(move |bytes| {
        if let Ok(mut page) = LogPageProof::decode(bytes)
            && page.log == front
        {
            page.entries[0].value = made_up_id("db").into_bytes();
            *bytes = page.encode();
        }
    });
    let liar = LyingPeer::start(&members, "user", "provider", another).unwrap();
    let output = network.e2l("user", &["history", "front"]);
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(!said.contains(&db), "{said}");
    let output = network.e2l("user", &["history", "front", "--no-verify"]);
    let said = text(&output);
    assert!(
        said.contains(&format!("`front` is {db}")) && said.contains("as the peer says"),
        "{said}"
    );
    let output = network.e2l("provider", &["history", "front"]);
    let said = text(&output);
    assert!(output.status.success(), "{said}");
    assert!(
        said.contains(&format!("`front` is {web}, as of height 5")),
        "{said}"
    );
    assert!(said.contains(&format!("{web}: all 5 events")), "{said}");

    let output = network.e2l("user", &["history", "nobody"]);
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("proven: every event up to there was verified"),
        "{said}"
    );
    let said = text(&network.e2l("user", &["history", "nobody", "--no-verify"]));
    assert!(said.contains("complete: unproven"), "{said}");
    drop(liar);
}

/// How many events `e2l events` shows with these arguments, verified and on the peer's word alike.
fn shown(network: &Network, arguments: &[&str]) -> usize {
    let count = |more: &[&str]| {
        let events = network.json("user", &[&["events"][..], arguments, more].concat());
        events.as_array().unwrap().len()
    };
    let found = count(&[]);
    assert_eq!(found, count(&["--no-verify"]), "{arguments:?}");
    found
}

#[test]
fn a_text_stands_for_the_same_in_every_command() {
    let (network, members) = network();
    let start_of = |id: &str, name: &str| {
        let mut started = event(name, "start");
        started.actor_id = format!("{id:0<64}");
        started
    };
    // Its id begins with another's name; then two that begin alike.
    let mut events = vec![
        start_of("db", "api"),
        start_of("5eea", "one"),
        start_of("5eeb", "two"),
    ];
    let mut renamed = event("web", "rename");
    renamed.attributes.insert("name".to_owned(), "web-old".to_owned());
    renamed.attributes.insert("oldName".to_owned(), "/web".to_owned());
    // What is inferred of one that is gone has no name.
    let mut gone = event("web", "die");
    gone.attributes.clear();
    events.extend([renamed, gone]);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let collector = members.collector(1, "provider").unwrap().resumed().await;
        collector.unwrap().submit(events).await.unwrap();
        members.settled(&Network::actors(), 5).await.unwrap();
    });
    let web = made_up_id("web");
    for (text, count) in [
        ("db", 4),
        ("web", 6),
        ("web-old", 6),
        (web.as_str(), 6),
        ("api", 1),
        ("db0", 1),
        ("5eea", 1),
        ("nobody", 0),
    ] {
        assert_eq!(shown(&network, &["--container", text]), count, "{text}");
        if count > 0 {
            let history = network.json("user", &["history", text]);
            assert_eq!(history.as_array().unwrap().len(), count, "{text}");
        }
    }
    for command in [["events", "--container", "5ee"].as_slice(), &["history", "5ee"]] {
        let output = network.e2l("user", command);
        let said = text(&output);
        assert_eq!(output.status.code(), Some(1), "{said}");
        assert!(said.contains("stands for") && output.stdout.is_empty(), "{said}");
    }
    let all = shown(&network, &[]);
    for (image, count) in [
        ("alpine", all - 1),
        ("docker.io/library/alpine:3.20", all - 1),
        ("alpine:3.19", 0),
    ] {
        assert_eq!(shown(&network, &["--image", image]), count, "{image}");
    }
}

#[test]
fn a_stream_ends_when_its_last_moment_has_passed() {
    let (network, _members) = network();
    for more in [[].as_slice(), &["-n", "1"], &["--no-verify"]] {
        let mut command = std::process::Command::new("timeout");
        command.arg("60").arg(e2l_tests::binary("e2l"));
        command.args(["events", "--follow", "--until", "5m", "--network"]);
        let output = command.arg(network.root()).args(more).output().unwrap();
        assert!(output.status.success(), "{more:?}: {}", text(&output));
    }
}

#[test]
fn queries_are_answered_by_as_many_actors_as_make_a_block_final() {
    let (mut network, members) = network();
    network.stop_peer("user");
    let argument = format!(r#"{{"id": "{}"}}"#, made_up_id("web"));
    let query = ["chaincode", "query", "getHistory", &argument];
    let honest: Lie = Arc::new(|_| {});
    let alter: Lie = Arc::new(|bytes| {
        if let Ok(text) = std::str::from_utf8(bytes) {
            *bytes = text.replace("destroy", "restart").into_bytes();
        }
    });
    let liar = LyingPeer::start(&members, "user", "provider", honest).unwrap();
    let output = network.e2l("user", &query);
    let said = text(&output);
    assert!(output.status.success(), "{said}");
    assert!(
        said.contains("agreed by user, ") && said.contains("2 of 3 actors"),
        "{said}"
    );
    drop(liar);

    let liar = LyingPeer::start(&members, "user", "provider", alter).unwrap();
    let output = network.e2l("user", &query);
    let said = text(&output);
    assert_eq!(output.status.code(), Some(1), "{said}");
    assert!(
        said.contains("do not agree") && said.contains("user says"),
        "{said}"
    );
    assert!(output.stdout.is_empty(), "{said}");
    let word = network.e2l("user", &[&query[..], &["--no-verify"]].concat());
    let said = text(&word);
    assert!(
        word.status.success() && said.contains("one peer's word"),
        "{said}"
    );
    drop(liar);

    network.stop_peer("developer");
    let output = network.e2l("user", &query);
    let said = text(&output);
    assert_eq!(output.status.code(), Some(3), "{said}");
    assert!(said.contains("1 of 2 peers that must agree"), "{said}");
    assert!(output.stdout.is_empty(), "{said}");
}
