//! How many must agree.

use e2l_tests::{Load, Members, Network, PATIENCE, said, wait_until};
use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// Batches of one event each: more than a load has under way, so that some were submitted after what was done before.
const MORE: usize = 30;

/// How long finality must not move before it stands still. Of a peer that is away the others know after a second; they wait
/// no longer for it if they need not.
const STILL: Duration = Duration::from_secs(5);

/// How far a peer has come.
#[derive(Debug, Clone, Copy)]
struct Heights {
    executed: u64,
    last_final: u64,
}

impl Heights {
    /// Those of all peers but one.
    fn without(away: &str, network: &Network) -> Vec<Self> {
        let there = Network::actors().into_iter().filter(|actor| *actor != away);
        let asked = there.map(|actor| {
            let status = network.json(actor, &["peer", "status"]);
            let status = status.get(0).unwrap_or(&status);
            Self {
                executed: status["applied_height"].as_u64().unwrap(),
                last_final: status["final_height"].as_u64().unwrap(),
            }
        });
        asked.collect()
    }
}

/// Kills a peer that does not lead, and that collectors do not submit to. Returns whose it is.
fn lose_one(network: &mut Network) -> &'static str {
    let leader = network.wait_for_leader();
    let away = if leader == "user" { "developer" } else { "user" };
    network.kill_peer(away);
    away
}

/// Starts a peer again, and waits until it has what was final without it.
fn bring_back(network: &mut Network, away: &str) {
    let without_it = Heights::without(away, network);
    network.start_peer(away);
    let reached = without_it.iter().map(|peer| peer.last_final).max();
    wait_until("the peer that was away has caught up", PATIENCE, || {
        let view = network.view(away)?;
        (Some(view.final_height) >= reached).then_some(())
    });
}

/// All actors change how many make a block final; returns the height from which on it is so.
pub fn set_finality(network: &Network, policy: &str) -> u64 {
    let created = ["proposal", "create", "policies", "--finality", policy];
    let id = network.run("provider", &created);
    network.approve(&["developer", "user"], &id);
    let shown = network.json("user", &["proposal", "show", &id]);
    assert_eq!(shown["outcome"]["status"], "active", "{shown}");
    shown["outcome"]["from_height"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "long"]
async fn finality_waits_for_all_when_the_actors_say_so_and_for_a_majority_again_afterwards() {
    let mut network = Network::start(2);
    let members = Members::of(&network).unwrap();
    let [one, other] = [1, 2].map(|number| members.collector(number, "provider").unwrap());
    let mut load = Load::start(one, 1, usize::MAX);
    load.progress(MORE).await.unwrap();
    // The genesis says majority.
    let away = lose_one(&mut network);
    load.progress(MORE).await.unwrap();
    bring_back(&mut network, away);

    let from = set_finality(&network, "all");
    load.progress(MORE).await.unwrap();
    let away = lose_one(&mut network);
    // The load goes on, as far as it can without an answer.
    let (mut seen, mut since) = (Heights::without(away, &network), Instant::now());
    let stuck = wait_until("finality stands still, and execution is ahead", PATIENCE, || {
        let now = Heights::without(away, &network);
        let moved = now
            .iter()
            .zip(&seen)
            .any(|(now, seen)| now.last_final != seen.last_final);
        if moved {
            (seen, since) = (now.clone(), Instant::now());
        }
        // One may have heard the last of the peer that is away, and the other not.
        let ahead = now.iter().any(|peer| peer.executed > peer.last_final);
        (ahead && since.elapsed() >= STILL).then_some(now)
    });
    println!("the policy is in force from {from}, and without {away} the others stand at {stuck:?}");
    let last_final = stuck.iter().map(|peer| peer.last_final).max().unwrap();
    assert!(last_final >= from, "it stands still under another policy");
    let is_stuck = |now: &[Heights]| now.iter().all(|peer| peer.last_final <= last_final);
    // What another collector brings is ordered and executed by both, and not final.
    let mut second = Load::start(other, 1, usize::MAX);
    wait_until("more is executed", PATIENCE, || {
        let now = Heights::without(away, &network);
        assert!(is_stuck(&now), "{now:?}");
        let further = now
            .iter()
            .zip(&stuck)
            .all(|(now, then)| now.executed > then.executed);
        further.then_some(())
    });
    let acknowledged = timeout(STILL, second.progress(1)).await;
    assert!(
        acknowledged.is_err(),
        "not final, and acknowledged: {acknowledged:?}"
    );
    let now = Heights::without(away, &network);
    assert!(is_stuck(&now), "{now:?}");
    bring_back(&mut network, away);
    load.progress(MORE).await.unwrap();
    second.progress(MORE).await.unwrap();

    set_finality(&network, "majority");
    let away = lose_one(&mut network);
    load.progress(MORE).await.unwrap();
    second.progress(MORE).await.unwrap();
    bring_back(&mut network, away);

    let (_, of_one) = load.stop().await.unwrap();
    let (_, of_other) = second.stop().await.unwrap();
    let receipts = [of_one, of_other].concat();
    let ledger = members.same_ledgers(&Network::actors(), 1).await.unwrap();
    ledger.check_receipts(&receipts).unwrap();
    // And the two changes: each a proposal and two approvals.
    let transactions = ledger.transactions().unwrap().len();
    assert_eq!(transactions, receipts.len() + 2 * 3, "lost or doubled");
    // Who knows only the genesis follows all of it.
    let output = network.e2l("user", &["audit", "--replay"]);
    assert!(output.status.success(), "{}", said(&output));
}

/// Starts `e2l peer remove`. Returns the process, which waits for finality, and the proposal's id.
pub fn propose_removal(network: &Network, proposer: &str, removed: &str) -> (Child, String) {
    let mut command = network.e2l_command(proposer, &["peer", "remove", removed]);
    let mut proposing = command
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let said = BufReader::new(proposing.stderr.take().unwrap());
    let mut lines = said.lines().map(Result::unwrap);
    let id = lines.find_map(|line| line.strip_prefix("proposal ").map(str::to_owned));
    // What follows is read too: `e2l` would wait for a full pipe.
    std::thread::spawn(move || lines.for_each(drop));
    (proposing, id.unwrap())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_actor_that_is_gone_for_good_is_removed_where_all_must_endorse() {
    let mut network = Network::start(1);
    let most = 1;
    let limit = format!("max_unfinal_blocks={most}");
    network.decide(&["proposal", "create", "limits", &limit]);
    set_finality(&network, "all");
    let members = Members::of(&network).unwrap();
    let mut load = Load::start(members.collector(1, "provider").unwrap(), 1, usize::MAX);
    load.progress(MORE).await.unwrap();
    let gone = lose_one(&mut network);
    wait_until("the leader orders no more events", PATIENCE, || {
        let now = Heights::without(gone, &network);
        // The lost peer's last endorsement may have reached only one of the two.
        let last_final = now.iter().map(|peer| peer.last_final).min()?;
        now.iter()
            .all(|peer| peer.executed >= last_final + most)
            .then_some(())
    });
    let others: Vec<&str> = Network::actors()
        .into_iter()
        .filter(|actor| *actor != gone)
        .collect();
    let (mut proposing, id) = propose_removal(&network, others[0], gone);
    let shown = wait_until("the proposal is on the ledger", PATIENCE, || {
        let shown = network.e2l(others[1], &["proposal", "show", &id]);
        shown.status.success().then(|| said(&shown))
    });
    assert!(shown.contains("NOT FINAL") && shown.contains(gone), "{shown}");
    assert_eq!(network.run(others[1], &["proposal", "approve", &id]), id);
    assert!(proposing.wait().unwrap().success());
    load.progress(MORE).await.unwrap();
    let (_, receipts) = load.stop().await.unwrap();
    wait_until(
        "nobody says any more that the ledger stands still",
        PATIENCE,
        || {
            let said = others.iter().map(|actor| network.run(actor, &["peer", "status"]));
            said.into_iter()
                .all(|said| !said.contains("stands still"))
                .then_some(())
        },
    );
    let ledger = members.same_ledgers(&others, 1).await.unwrap();
    ledger.check_receipts(&receipts).unwrap();
    // Who knows only the genesis follows all of it.
    let output = network.e2l(others[1], &["audit", "--replay"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lost_peer_is_replaced_where_all_must_endorse() {
    let mut network = Network::start(1);
    set_finality(&network, "all");
    let members = Members::of(&network).unwrap();
    let mut load = Load::start(members.collector(1, "provider").unwrap(), 1, usize::MAX);
    load.progress(MORE).await.unwrap();
    let lost = lose_one(&mut network);
    let config = members.config().clone();
    let address = &config.actor(lost).unwrap().peer.as_ref().unwrap().address;
    network.replace_peer_files(lost, "peer-2");
    // Neither the replacement nor the blocks before it wait for the lost peer.
    network.run(
        lost,
        &["peer", "replace", "--name", "peer-2", "--address", address],
    );
    network.start_peer(lost);
    load.progress(MORE).await.unwrap();
    let (_, receipts) = load.stop().await.unwrap();
    // `members` has the peers of the genesis, so it cannot ask the new one.
    let staying = Network::actors().into_iter().filter(|actor| *actor != lost);
    let ledger = members
        .same_ledgers(&staying.collect::<Vec<_>>(), 1)
        .await
        .unwrap();
    ledger.check_receipts(&receipts).unwrap();
    let output = network.e2l("provider", &["audit", "--replay"]);
    assert!(output.status.success(), "{}", said(&output));
}

#[test]
#[ignore = "long"]
fn an_actor_is_removed_while_a_shorter_request_lifetime_is_not_final() {
    let mut network = Network::start(1);
    set_finality(&network, "all");
    let id = network.run(
        "user",
        &["proposal", "create", "limits", "request_lifetime_blocks=20000"],
    );
    network.approve(&["provider"], &id);
    wait_until("both know that the approval is final", PATIENCE, || {
        let heights = Heights::without("user", &network);
        let newest = heights.iter().map(|peer| peer.executed).max()?;
        heights.iter().all(|peer| peer.last_final == newest).then_some(())
    });
    network.stop_peer("user");
    network.wait_for_leader();
    let mut approving = network
        .e2l_command("developer", &["proposal", "approve", &id])
        .spawn()
        .unwrap();
    wait_until("the change is executed", PATIENCE, || {
        let heights = Heights::without("user", &network);
        heights
            .iter()
            .all(|peer| peer.executed > peer.last_final)
            .then_some(())
    });
    let (mut proposing, id) = propose_removal(&network, "provider", "user");
    wait_until("the removal is on the ledger", PATIENCE, || {
        network
            .e2l("developer", &["proposal", "show", &id])
            .status
            .success()
            .then_some(())
    });
    network.run("developer", &["proposal", "approve", &id]);
    assert!(proposing.wait().unwrap().success());
    approving.wait().unwrap();
}

#[test]
fn a_vote_that_ordering_needs_is_not_taken_away() {
    let mut network = Network::start(1);
    let gone = lose_one(&mut network);
    let other = if gone == "user" { "developer" } else { "user" };
    let take_vote = ["proposal", "create", "vote", other, "no"];
    let id = network.run("provider", &[&take_vote[..], &["--allow-absent"]].concat());
    for command in [
        &take_vote[..],
        &["peer", "remove", other],
        &["proposal", "approve", &id],
    ] {
        let refused = said(&network.e2l(other, command));
        assert!(refused.contains(&format!("do not answer: {gone}")), "{refused}");
    }
    network.run("provider", &["proposal", "create", "vote", gone, "no"]);
}
