//! Two honest peers as processes, the malicious one, and the network between the two.

use super::malicious_peer::{ACTOR, MaliciousPeer, Story};
use crate::security::hostile_input::issue;
use e2l_client::{ClientOptions, LedgerClient, PeerAddress};
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::{Envelope, Member, Role, Signer};
use e2l_tests::{
    HostClock, LedgerCopy, Line, Members, Network, Relay, TestCollector, event, free_ports, wait_until,
};
use e2l_transport::wire;
use serde_json::Value;
use std::collections::BTreeMap;
use std::time::Duration;

pub const HONEST: [&str; 2] = ["provider", "user"];

/// No heights.
pub const NONE: [u64; 0] = [];

/// Evidence must come soon; a busy machine needs its time.
const FOUND_WITHIN: Duration = Duration::from_secs(30);

pub struct Attack {
    pub network: Network,
    pub members: Members,
    pub liar: MaliciousPeer,
    pub collectors: [TestCollector; 2],
    between: Vec<Relay>,
    /// They reach the honest peers also while those are cut apart.
    pub readers: Vec<LedgerClient>,
}

/// Where the two honest peers stand.
#[derive(Debug, PartialEq, Eq)]
pub struct Outcome {
    pub finals: [u64; 2],
    pub sealed: [u64; 2],
    /// Heights at which the two have made another block final.
    pub conflicting_finals: Vec<u64>,
    /// The same for sealed blocks.
    pub conflicting_sealed: Vec<u64>,
}

impl Attack {
    /// The malicious peer leads, and nothing is on the ledgers yet.
    pub async fn start(finality: &str) -> Self {
        Self::start_with(&["--finality", finality]).await
    }

    /// Like [`start`](Self::start), but passes these arguments to `e2l network init`.
    pub async fn start_with(arguments: &[&str]) -> Self {
        Self::start_among(&[], arguments).await
    }

    /// Like [`start_with`](Self::start_with), but with further honest actors.
    pub async fn start_among(further: &[&str], arguments: &[&str]) -> Self {
        Self::start_on(None, further, arguments).await
    }

    /// Like [`start_among`](Self::start_among), but the honest peers can have this clock.
    pub async fn start_on(clock: Option<&HostClock>, further: &[&str], arguments: &[&str]) -> Self {
        for _ in 0..3 {
            if let Some(fixture) = Self::try_start(clock, further, arguments).await {
                return fixture;
            }
        }
        panic!("the malicious peer has lost the first election of three networks");
    }

    async fn try_start(clock: Option<&HostClock>, further: &[&str], arguments: &[&str]) -> Option<Self> {
        let ports: [u16; 3] = free_ports();
        let [listen, one, other] = ports.map(|port| format!("127.0.0.1:{port}"));
        let between = [&one, &other].map(|address| Relay::to(address.clone(), Line::SHORT));
        let between: Vec<Relay> = futures::future::join_all(between).await;
        let named = [
            between[0].address.clone(),
            listen.clone(),
            between[1].address.clone(),
        ];
        let mut behind: BTreeMap<String, String> =
            HONEST.map(str::to_owned).into_iter().zip([one, other]).collect();
        for actor in further {
            behind.insert((*actor).to_owned(), format!("127.0.0.1:{}", free_ports::<1>()[0]));
        }
        let further = further
            .iter()
            .flat_map(|actor| ["--actors", actor, "--addresses", &behind[*actor]]);
        let arguments: Vec<&str> = further.chain(arguments.iter().copied()).collect();
        let mut network = Network::builder()
            .addresses(&named)
            .collectors(2)
            .arguments(&arguments)
            .create();
        for (actor, address) in &behind {
            network.listen_at(actor, address);
            match clock {
                Some(clock) => network.start_peer_with_clock(actor, clock),
                None => network.start_peer(actor),
            }
        }
        let members = Members::of(&network).unwrap();
        let liar = MaliciousPeer::start(&members, &listen, &behind).await?;
        let readers = HONEST.map(|actor| reader(&members, actor, &behind[actor])).into();
        let collectors = [1, 2].map(|number| members.collector(number, HONEST[0]).unwrap());
        Some(Self {
            network,
            members,
            liar,
            collectors,
            between,
            readers,
        })
    }

    /// Cuts the two honest peers apart, or lets them meet again.
    pub fn cut(&self, cut: bool) {
        self.between.iter().for_each(|between| between.cut(cut));
    }

    /// The next batch of a collector, and its certificate: what a collector has given to the leader.
    pub fn batch(&mut self, collector: usize) -> (Envelope, Vec<u8>) {
        let collector = &mut self.collectors[collector];
        let batch = collector.batch(vec![event("web", "start")]);
        (
            Envelope::Batch(batch),
            collector.identity.certificate().der().to_vec(),
        )
    }

    /// The leader orders so many more blocks, and waits until each is committed.
    pub async fn order(&mut self, story: &mut Story, blocks: u64) {
        for _ in 0..blocks {
            let batch = self.batch(0);
            let payload = self.liar.continue_story(story, batch);
            let committed = tokio::time::timeout(e2l_tests::TIMEOUT, self.liar.raft.propose(payload));
            committed.await.expect("it is committed in time").unwrap();
        }
    }

    /// Waits until both honest peers have logged these words.
    pub fn both_log(&self, words: &str) {
        for actor in HONEST {
            wait_until(&format!("{actor} logs `{words}`"), e2l_tests::TIMEOUT, || {
                self.network.peer_log(actor).contains(words).then_some(())
            });
        }
    }

    pub async fn status(&self, honest: usize) -> wire::StatusReply {
        self.readers[honest].status().await.unwrap()
    }

    /// Looks until the two honest peers' statuses are as expected.
    pub async fn until(&self, what: &str, within: Duration, holds: impl Fn(&[wire::StatusReply; 2]) -> bool) {
        let began = std::time::Instant::now();
        loop {
            let now = [self.status(0).await, self.status(1).await];
            if holds(&now) {
                return;
            }
            assert!(began.elapsed() < within, "not within {within:?}: {what}: {now:?}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Looks until one honest peer's status is as expected. The other one may be down.
    pub async fn until_one(&self, honest: usize, what: &str, holds: impl Fn(&wire::StatusReply) -> bool) {
        let look = || async {
            let status = self.readers[honest].status().await?;
            anyhow::ensure!(holds(&status), "{status:?}");
            Ok(())
        };
        e2l_tests::eventually(what, e2l_tests::TIMEOUT, look)
            .await
            .unwrap();
    }

    /// Another key and certificate for an actor's peer.
    pub fn peer_identity(&self, actor: &str, validity: Validity) -> Identity {
        self.another_identity(Member::peer(actor, "peer"), validity)
    }

    /// Another key and certificate for a member.
    pub fn another_identity(&self, member: Member, validity: Validity) -> Identity {
        let network = &self.members.config().network;
        issue(&self.authority(&member.actor), network, member, validity)
    }

    fn authority(&self, actor: &str) -> Authority {
        Authority::load(actor, &self.members.home(actor, "ca")).unwrap()
    }

    pub fn genesis_header(&self) -> e2l_ledger::Header {
        let genesis = std::fs::read(self.network.root().join("genesis.json")).unwrap();
        let genesis: e2l_ledger::GenesisFile = serde_json::from_slice(&genesis).unwrap();
        genesis.genesis.header()
    }

    /// Compares what the honest peers have made final.
    pub async fn outcome(&self) -> Outcome {
        let statuses = [self.status(0).await, self.status(1).await];
        let finals = [0, 1].map(|honest: usize| statuses[honest].final_height);
        let sealed = [0, 1].map(|honest: usize| statuses[honest].sealed_height);
        let genesis = self.genesis_header().digest();
        let mut ledgers = Vec::new();
        for (reader, height) in self.readers.iter().zip(finals) {
            ledgers.push(LedgerCopy::read(reader, genesis, height).await.unwrap());
        }
        let blocks = ledgers[0].blocks.iter().zip(&ledgers[1].blocks);
        let conflicting_finals: Vec<u64> = blocks
            .filter(|(one, other)| one.header != other.header)
            .map(|(one, _)| one.header.height)
            .collect();
        let conflicting_sealed = conflicting_finals.iter().copied();
        Outcome {
            finals,
            sealed,
            conflicting_sealed: conflicting_sealed
                .filter(|height| sealed.iter().all(|sealed| sealed >= height))
                .collect(),
            conflicting_finals,
        }
    }

    /// Every honest peer has evidence, names the malicious peer alone, and proves it to anyone who has the genesis.
    pub fn only_the_guilty_is_convicted(&self, by: &[&str]) -> Vec<String> {
        let mut all = Vec::new();
        for actor in by {
            let found = wait_until(&format!("{actor} has evidence"), FOUND_WITHIN, || {
                let list = self.network.json(actor, &["status", "evidence"]);
                let found = list.as_array().unwrap().clone();
                (!found.is_empty()).then_some(found)
            });
            for piece in &found {
                assert_eq!(
                    piece["guilty"],
                    Value::from(format!("{ACTOR}/peer/peer")),
                    "{found:?}"
                );
                all.push(piece["what"].as_str().unwrap().to_owned());
            }
            self.verify_offline(actor);
        }
        all
    }

    fn verify_offline(&self, actor: &str) {
        let directory = self.network.root().join(format!("evidence-of-{actor}"));
        // `e2l` overwrites no file of an earlier look.
        let _ = std::fs::remove_dir_all(&directory);
        let written = self.network.e2l(
            actor,
            &["status", "evidence", "--out", directory.to_str().unwrap()],
        );
        assert!(written.status.success());
        let files: Vec<_> = std::fs::read_dir(&directory).unwrap().collect();
        assert!(!files.is_empty());
        for file in files {
            let output = std::process::Command::new(e2l_tests::binary("e2l"))
                .arg("verify")
                .arg(file.unwrap().path())
                .arg("--genesis")
                .arg(self.network.root().join("genesis.json"))
                .output()
                .unwrap();
            let said = String::from_utf8_lossy(&output.stdout).into_owned();
            let names = said.starts_with("valid: ") && said.contains(&format!("{ACTOR}/peer/peer"));
            assert!(output.status.success() && names, "{said}");
        }
    }

    /// Nobody is told on.
    pub fn nobody_is_convicted(&self) {
        for actor in HONEST {
            let found = self.network.json(actor, &["status", "evidence"]);
            assert_eq!(found.as_array().unwrap().len(), 0, "{actor}: {found}");
        }
    }

    /// Both honest peers run, and have not panicked.
    pub fn the_honest_live(&mut self) {
        for actor in HONEST {
            let log = self.network.peer_log(actor);
            assert!(!log.contains("panicked"), "{actor}'s peer panicked:\n{log}");
            assert!(self.network.is_running(actor), "{actor}'s peer has ended:\n{log}");
        }
    }

    /// With the malicious peer gone, the two order what a collector submits, and agree.
    pub async fn the_honest_go_on(&mut self, collector: usize) {
        self.liar.stop().await;
        let submitted = self.collectors[collector].submit(vec![event("web", "die")]).await;
        self.both_have(submitted.unwrap().height).await;
    }

    /// With the malicious peer gone, the two order what an administrator submits, and agree. It does not matter which of the
    /// collectors' batches are on the ledger.
    pub async fn the_honest_order_a_request(&mut self) {
        self.liar.stop().await;
        self.network.run(
            HONEST[1],
            &["--timeout", "60s", "proposal", "create", "labels", "team"],
        );
        self.both_have(self.status(1).await.applied_height).await;
    }

    /// Waits until this is the final height of both honest peers.
    pub async fn both_finalize(&self, height: u64) {
        let heights = |all: &[wire::StatusReply; 2]| all.iter().all(|one| one.final_height == height);
        self.until("both have it", e2l_tests::TIMEOUT, heights).await;
    }

    /// Waits until this is the newest block of both honest peers.
    pub async fn both_execute(&self, height: u64) {
        let heights = |all: &[wire::StatusReply; 2]| all.iter().all(|one| one.applied_height == height);
        self.until("both have executed it", e2l_tests::TIMEOUT, heights)
            .await;
    }

    /// Both honest peers execute up to this height, and no further.
    pub async fn both_stop_at(&self, height: u64) {
        self.both_execute(height).await;
        // Time to execute what Raft has committed.
        tokio::time::sleep(Duration::from_secs(2)).await;
        for honest in 0..HONEST.len() {
            assert_eq!(self.status(honest).await.applied_height, height);
        }
    }

    async fn both_have(&mut self, height: u64) {
        self.both_finalize(height).await;
        let outcome = self.outcome().await;
        assert_eq!(outcome.conflicting_finals, NONE, "{outcome:?}");
        self.the_honest_live();
    }
}

fn reader(members: &Members, actor: &str, address: &str) -> LedgerClient {
    let identity = members.identity(actor, Role::Client, "client").unwrap();
    let peers = PeerAddress::voters(members.config(), Some(actor));
    let peer = PeerAddress {
        address: address.to_owned(),
        ..peers[0].clone()
    };
    let tls = members.tls(&identity).unwrap();
    LedgerClient::new(vec![peer], &tls, ClientOptions::default()).unwrap()
}
