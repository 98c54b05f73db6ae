//! A hosting company's ledger over months: real contracts and real proofs, in one process, with simulated block times.

use super::members::{CREATED, Members};
use super::peer::{Orderer, Peer, Shelf, executor, outcomes};
use super::{call, contracts, create_event, event};
use bytes::Bytes;
use e2l_billing::contract::{Calendar, Message, Tariff, TariffAction};
use e2l_billing::{Draft, Record, Statement, TariffName, Until};
use e2l_event::labels::{COMPOSE_PROJECT, RELABEL_ACTION, RELABEL_EVERY};
use e2l_event::{Event, EventKind, Facts, Observation, Resources};
use e2l_ledger::proof::{Anchor, FinalHeaderProof, LogPageProof, PageEntry, prove_range_with};
use e2l_ledger::{
    Canonical, ChaincodeDefinition, Digest, Domain, Envelope, Limits, SigningKey, StateKey, ValidationCode,
    Vote,
};
use e2l_query::{CheckedStatement, Reader};
use e2l_reader::{Source, Unproven, Verifier};
use e2l_usage::{DAY, EVENTS_CONTRACT};
use futures::executor::block_on;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub const HOUR: i64 = DAY / 24;
const BERLIN: &str = "CET-1CEST,M3.5.0,M10.5.0/3";
const BILLING: &[u8] = include_bytes!("../../../../chaincode/billing.wasm");

/// The guide's price list, from February 2027 on.
pub fn price_list() -> Tariff {
    let tariff = toml::from_str(include_str!("../../../../docs/tutorials/tariffs/hosting.toml")).unwrap();
    Tariff {
        from: "2027-02-01".to_owned(),
        time_zone_rule: Some(BERLIN.to_owned()),
        ..tariff
    }
}

/// The start of a month in Berlin. Month 0 is February 2027.
pub fn month(number: usize) -> i64 {
    let calendar = Calendar::of(Some(BERLIN)).unwrap();
    (0..number).fold(calendar.day("2027-02-01").unwrap(), |start, _| {
        calendar.month(start).end
    })
}

/// An event of a container of the project `shop`, which may use 1 GiB. `started` is the start of its run.
pub fn of_run(name: &str, action: &str, (started, time_nano): (i64, i64)) -> Event {
    let mut event = event(name, 1);
    event.attributes.extend(
        [("name", name), (COMPOSE_PROJECT, "shop")].map(|(key, value)| (key.to_owned(), value.to_owned())),
    );
    let facts = Facts {
        started_nano: Some(started),
        finished_nano: (action == "die").then_some(time_nano),
        resources: Some(Resources {
            memory: Some(1 << 30),
            ..Resources::default()
        }),
        ..Facts::default()
    };
    Event {
        action: action.to_owned(),
        time: time_nano / 1_000_000_000,
        time_nano,
        received_nano: time_nano,
        facts: matches!(action, "start" | "die").then_some(facts),
        ..event
    }
}

/// A container's whole life.
pub fn life(name: &str, from: i64, to: i64) -> Vec<Event> {
    [("create", from), ("start", from), ("die", to), ("destroy", to)]
        .map(|(action, time)| of_run(name, action, (from, time)))
        .into()
}

/// Who records events.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Host {
    /// The provider's first collector.
    First,
    /// Another one of the provider.
    Second,
    /// The customer's.
    Witness,
}

/// A provider, its customer `user`, and their ledger.
pub struct Hosting {
    members: Members,
    peer: Mutex<Peer>,
    /// The time of the next block.
    pub now: i64,
    /// How many messages the actors have sent.
    said: u8,
    /// Each collector's last batch.
    batches: BTreeMap<Host, (u64, Digest)>,
    /// The containers that run, each with the time of its last description.
    running: BTreeMap<String, i64>,
}

impl Hosting {
    /// The customer has agreed to a tariff, and the collector has reported once.
    pub fn with(tariff: Tariff) -> Self {
        let mut members = Members::new(Limits::default());
        let (billing, (_, events, events_code)) = (Domain::Chaincode.hash(BILLING), &contracts()[0]);
        let definition = |(name, digest): (&str, Digest)| ChaincodeDefinition {
            name: name.into(),
            version: "1.0.0".into(),
            digest,
        };
        members.genesis.config.chaincodes = [("billing", billing), (EVENTS_CONTRACT, *events)]
            .map(definition)
            .into_iter()
            .collect();
        let mut peer = Peer::new(&members);
        peer.executor = executor(Shelf(
            [(billing, BILLING.to_vec()), (*events, events_code.clone())].into(),
        ));
        let mut hosting = Self {
            members,
            peer: Mutex::new(peer),
            now: CREATED,
            said: 0,
            batches: BTreeMap::new(),
            running: BTreeMap::new(),
        };
        hosting
            .say("provider", TariffAction::Propose(Box::new(tariff)))
            .unwrap();
        let digest = hosting.record().exchange.proposed;
        hosting
            .say("user", TariffAction::Agree { version: 1, digest })
            .unwrap();
        hosting.report(Host::First, "engine", &[("host", "host-1")]);
        hosting
    }

    fn block(&mut self, envelope: Envelope) -> Result<(), String> {
        let (mut orderer, peer) = (Orderer::new(&self.members), self.peer.get_mut().unwrap());
        orderer.time_nano = self.now;
        let proposal = orderer.propose(peer, vec![envelope]);
        let failed = outcomes(&peer.apply(&proposal))
            .into_iter()
            .find(|(code, _)| *code != ValidationCode::Valid);
        failed.map_or(Ok(()), |(code, why)| Err(format!("{code}: {why}")))
    }

    pub fn height(&self) -> u64 {
        self.peer.lock().unwrap().store.view().height()
    }

    /// An actor says something about the tariff. The error is the contract's refusal.
    pub fn say(&mut self, actor: &str, deed: TariffAction) -> Result<(), String> {
        let message = Message {
            issuer: "provider".to_owned(),
            tariff: "hosting".to_owned(),
            deed,
        };
        self.said += 1;
        let admin = if actor == "provider" {
            &self.members.admin
        } else {
            &self.members.others[1]
        };
        let said = call("billing", "say", &serde_json::to_vec(&message).unwrap());
        self.block(Orderer::new(&self.members).request_by(admin, self.said, self.height() + 10, said))
    }

    /// A collector records events in one block.
    pub fn submit(&mut self, host: Host, events: &[Event]) {
        let collector = match host {
            Host::First => &self.members.collector,
            Host::Second => &self.members.second,
            Host::Witness => &self.members.foreign,
        };
        let (sequence, previous) = self.batches.get(&host).copied().unwrap_or((0, Digest::ZERO));
        let batch = Orderer::new(&self.members).batch_by(
            collector,
            sequence + 1,
            previous,
            events.iter().map(create_event).collect(),
        );
        self.batches.insert(host, (sequence + 1, batch.header.digest()));
        self.block(Envelope::Batch(batch)).unwrap();
    }

    /// A collector reports on itself, now.
    pub fn report(&mut self, host: Host, action: &str, attributes: &[(&str, &str)]) {
        let name = [
            "provider/collector/collector-1",
            "provider/collector/host-2",
            "user/collector/collector-1",
        ][host as usize];
        let report = Event {
            kind: EventKind::Collector,
            actor_id: name.to_owned(),
            attributes: attributes
                .iter()
                .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
                .collect(),
            ..of_run("", action, (0, self.now))
        };
        self.submit(host, &[report]);
    }

    /// Starts a container now, which then runs on.
    pub fn start(&mut self, name: &str) {
        self.submit(Host::First, &life(name, self.now, self.now)[..2]);
        self.running.insert(name.to_owned(), self.now);
    }

    /// Lets time pass up to a moment. The first collector does each day what a real one does: it reports, and describes what has run for a week.
    pub fn wait_until(&mut self, moment: i64) {
        while self.now < moment {
            self.now = moment.min(self.now + DAY);
            let due = self
                .running
                .iter_mut()
                .filter(|(_, described)| self.now - **described >= RELABEL_EVERY);
            let due = Vec::from_iter(due.map(|(name, described)| {
                *described = self.now;
                Event {
                    observation: Observation::Inferred,
                    ..of_run(name, RELABEL_ACTION, (0, self.now))
                }
            }));
            if !due.is_empty() {
                self.submit(Host::First, &due);
            }
            self.report(Host::First, "heartbeat", &[]);
        }
    }

    /// Lets a month pass in which so many containers run for an hour each day.
    pub fn busy_month(&mut self, number: usize, each_day: usize) {
        self.wait_until(month(number));
        while self.now < month(number + 1) {
            let from = self.now;
            self.wait_until(month(number + 1).min(from + DAY));
            let jobs =
                (0..each_day).flat_map(|job| life(&format!("{}-{job}", from / HOUR), from, from + HOUR));
            self.submit(Host::First, &Vec::from_iter(jobs));
        }
    }

    /// Verifies what a source proves of this ledger.
    pub fn verifier<S: Source>(&self, source: S) -> Verifier<S> {
        Verifier::new(source, Arc::new(Anchor::checked(&self.members.genesis)))
    }

    pub fn record(&self) -> Record {
        block_on(reader(&self.verifier(self)).fetcher(&tariff_name()).record()).unwrap()
    }

    /// The next statement up to a moment, as of a height.
    pub fn draft_at(&self, until: i64, height: u64) -> Statement {
        let record = self.record();
        let draft = Draft {
            height,
            ..Draft::new(&record, Until::Moment(until), Vec::new())
        };
        block_on(reader(&self.verifier(self)).draft(record, &draft))
            .unwrap()
            .statement
    }

    /// Issues the next statement, an hour after its end or later. Returns it as a reader computes it again.
    pub fn issue(&mut self, until: i64) -> Statement {
        self.wait_until(until + HOUR);
        let statement = self.draft_at(until, self.height());
        self.say("provider", TariffAction::Issue(statement.issued().unwrap()))
            .unwrap();
        assert_eq!(self.check(statement.number).statement, statement);
        statement
    }

    /// An issued statement with its verdict, as of the newest block.
    pub fn check(&self, number: u32) -> CheckedStatement {
        block_on(reader(&self.verifier(self)).check(&tariff_name(), number)).unwrap()
    }
}

pub fn tariff_name() -> TariffName {
    "provider/hosting".parse().unwrap()
}

/// The customer's reader.
pub fn reader<S: Source>(verifier: &Verifier<S>) -> Reader<'_, S> {
    Reader {
        verifier,
        cache: None,
        recorded_by: None,
        viewer: "user",
    }
}

impl Source for &Hosting {
    type Error = Unproven;

    async fn log_page(&self, chaincode: &str, log: &[u8], from: u64, limit: u32) -> Result<Bytes, Unproven> {
        let (peer, key) = (self.peer.lock().unwrap(), StateKey::log(chaincode, log));
        let (view, header) = (peer.store.view(), peer.store.tip().unwrap().header);
        let (head, entries) = (
            view.log_head(&key).unwrap(),
            view.log_read(&key, from, limit as usize).unwrap(),
        );
        let beside = prove_range_with(head.length, from..from + entries.len() as u64, |positions| {
            view.log_root(&key, positions)
        });
        let sign = |actor: &str| {
            (
                actor.to_owned(),
                SigningKey::from_seed(Domain::Value.hash(actor.as_bytes()).as_bytes())
                    .sign(&Vote::of(&header).digest()),
            )
        };
        let page = LogPageProof {
            chaincode: chaincode.to_owned(),
            log: log.to_vec(),
            head,
            head_proof: e2l_ledger::MerkleMap::prove(&peer.store.view(), &key.hash()).unwrap(),
            from,
            entries: entries
                .into_iter()
                .map(|entry| PageEntry {
                    provenance: entry.provenance,
                    value: entry.value,
                })
                .collect(),
            beside: beside.unwrap(),
            finality: FinalHeaderProof {
                signatures: ["provider", "user"].map(sign).into(),
                header,
                descendants: Vec::new(),
            },
        };
        Ok(page.encode().into())
    }

    async fn config_changes(&self, _: u64, _: u64) -> Result<Vec<Bytes>, Unproven> {
        Ok(Vec::new())
    }
}
