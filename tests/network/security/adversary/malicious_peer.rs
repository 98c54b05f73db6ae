//! A peer that orders with our own Raft, and lies: to each follower another proposal, and to each its own votes back.

mod lines;
mod no_ledger;
mod service;

use bytes::Bytes;
use e2l_consensus::{
    Application, ApplicationError, Committed, Incoming, MESSAGE_FORMAT, MessageKind, OrderedAt, RaftNode,
    RaftOptions, Refusal, SnapshotPoint, Transport, TransportError, forge,
};
use e2l_identity::{ExpectedPeer, Identity, StaticTrust, client_config, server_config};
use e2l_ledger::{
    Canonical, Digest, Envelope, PackedEnvelope, PackedProposal, ProposalHeader, Role, SignedProposal,
    SignedVote, Signer, SigningKey, Vote,
};
use e2l_store::RaftLog;
use e2l_tests::{Members, TIMEOUT, announce, eventually, wait_until};
use e2l_transport::wire::peering_client::PeeringClient;
use e2l_transport::wire::peering_server::Peering;
use e2l_transport::wire::{
    AnnounceReply, AnnounceRequest, FetchBlocksRequest, FetchLogReply, FetchLogRequest, ForwardReply,
    ForwardRequest, ForwardedEnvelope, GetBlockReply, RaftReply, RaftRequest, Refusal as WireRefusal,
};
use e2l_transport::{Channel, IncomingLimits, Target, TlsIncoming, connect_lazy, peering_server, serve};
use futures::FutureExt;
use futures::future::BoxFuture;
use futures::stream::{self, BoxStream, StreamExt};
use lines::Lines;
use no_ledger::NoLedger;
use service::Service;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use tokio::sync::oneshot;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

/// The actor whose peer it is: first by name, so that its peer founds the network and leads it first.
pub const ACTOR: &str = "developer";

pub fn now_nano() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    i64::try_from(since.as_nanos()).unwrap()
}

/// One chain of proposals.
#[derive(Clone)]
pub struct Story {
    /// Index of the last entry of the Raft log.
    pub entry: u64,
    pub height: u64,
    pub previous: Digest,
    pub time_nano: i64,
}

impl Story {
    /// Continues the story with a proposal, and returns that proposal as a Raft entry.
    pub fn add(&mut self, proposal: &SignedProposal) -> Bytes {
        *self = Self {
            entry: proposal.header.raft_index,
            height: proposal.header.height,
            previous: proposal.header.digest(),
            time_nano: proposal.header.time_nano,
        };
        PackedProposal::pack(proposal).encode().into()
    }
}

/// What it says to whom.
#[derive(Default)]
struct Lies {
    /// In place of a proposal, for a follower.
    other: Mutex<HashMap<(Bytes, u64), Bytes>>,
    /// Followers that it does not speak to.
    silent: Mutex<BTreeSet<u64>>,
    /// Messages that were sent, for replays.
    sent: Mutex<Vec<(u64, MessageKind, Bytes)>>,
    /// Envelopes that others forwarded to their leader.
    forwarded: Mutex<Vec<ForwardedEnvelope>>,
    /// Last votes heard from each actor, as they came.
    heard: Mutex<BTreeMap<String, AnnounceRequest>>,
    /// Whether it signs nobody's votes.
    mute: AtomicBool,
    /// Whether it lets those who ask for blocks wait without end.
    stalls: AtomicBool,
    /// The lowest final height that it claims.
    claimed_height: AtomicU64,
    /// Blocks that it shows to whoever asks for any.
    blocks: Mutex<Vec<GetBlockReply>>,
    /// What its next answer to an actor's peer shows as that peer's own vote.
    callers_votes: Mutex<BTreeMap<String, Bytes>>,
}

impl Lies {
    /// Whatever a peer has signed, this one signs for it, and for it alone.
    fn answer(&self, actor: &str, announced: AnnounceRequest, key: &SigningKey) -> AnnounceReply {
        let mute = self.mute.load(Ordering::SeqCst);
        let heard = announced.votes.iter().filter(|_| !mute);
        let heard = heard.map(|vote| SignedVote::decode(vote).unwrap().vote);
        // A peer takes one vote of an answer. The highest covers all below.
        let votes = heard
            .max_by_key(|vote| vote.height)
            .map(|vote| SignedVote::sign(vote, key).encode().into());
        let reply = AnnounceReply {
            applied_height: announced.applied_height,
            final_height: announced
                .final_height
                .max(self.claimed_height.load(Ordering::SeqCst)),
            votes: votes.into_iter().collect(),
            callers_vote: self
                .callers_votes
                .lock()
                .unwrap()
                .remove(actor)
                .unwrap_or_default(),
            ..AnnounceReply::default()
        };
        if !announced.votes.is_empty() {
            self.heard.lock().unwrap().insert(actor.to_owned(), announced);
        }
        reply
    }
}

pub struct MaliciousPeer {
    pub raft: Arc<RaftNode>,
    pub identity: Arc<Identity>,
    pub signing_key: SigningKey,
    pub raft_id: u64,
    pub beginning: Story,
    /// Actors by Raft id.
    voters: BTreeMap<u64, String>,
    network: Digest,
    /// Where the honest peers listen, by actor.
    pub addresses: BTreeMap<String, String>,
    lies: Arc<Lies>,
    trusted: Arc<StaticTrust>,
    lines: Arc<Lines>,
    stop: Option<oneshot::Sender<()>>,
    _directory: tempfile::TempDir,
}

impl MaliciousPeer {
    /// In the place of its actor's peer; reaches the others at `addresses`, whatever lies between them.
    ///
    /// Returns `None` if it has not won the first election. On a busy machine the votes can come too late.
    pub async fn start(
        members: &Members,
        listen: &str,
        addresses: &BTreeMap<String, String>,
    ) -> Option<Self> {
        let identity = members.identity(ACTOR, Role::Peer, "peer").unwrap();
        let signing_key = members.signing_key(ACTOR).unwrap();
        let config = members.config();
        let voters = config
            .voters()
            .map(|(actor, peer)| (peer.raft_id, actor.name.clone()));
        let voters: BTreeMap<u64, String> = voters.collect();
        let raft_id = *voters.iter().find(|(_, actor)| *actor == ACTOR).unwrap().0;
        let lies = Arc::new(Lies::default());
        let trusted = Arc::new(StaticTrust(config.clone()));
        let mut channels = BTreeMap::new();
        for (id, actor) in voters.iter().filter(|(id, _)| **id != raft_id) {
            let tls = client_config(&identity, trusted.clone(), ExpectedPeer::Any).unwrap();
            let target = Target::new(&addresses[actor], tls).unwrap();
            channels.insert(*id, connect_lazy(&target));
        }
        let lines = Arc::new(Lines {
            raft_id,
            group: Mutex::new(members.genesis_header().digest()),
            channels,
            lies: lies.clone(),
        });
        // It stands at once, and its first election is the only one.
        lines.others_vote().await;
        let directory = tempfile::tempdir().unwrap();
        let log = RaftLog::open(&directory.path().join("raft")).unwrap();
        let options = RaftOptions::new(raft_id, voters.keys().copied().collect());
        let raft = RaftNode::start(options, log, Arc::new(NoLedger), lines.clone())
            .await
            .unwrap();
        let raft = Arc::new(raft);
        let tls = server_config(&identity, trusted.clone()).unwrap();
        let incoming = TlsIncoming::bind(listen.parse().unwrap(), tls, IncomingLimits::default());
        let incoming = incoming.await.unwrap();
        let routes = Routes::new(peering_server(Service {
            lines: lines.clone(),
            raft: raft.clone(),
            signing_key: signing_key.clone(),
            lies: lies.clone(),
        }));
        let (stop, stopped) = oneshot::channel::<()>();
        let until = async {
            let _ = stopped.await;
        };
        tokio::spawn(serve(routes, incoming, until, Duration::ZERO));
        let header = members.genesis_header();
        let mut peer = Self {
            raft,
            identity,
            signing_key,
            raft_id,
            beginning: Story {
                entry: 1,
                height: 0,
                previous: header.proposal,
                time_nano: header.time_nano,
            },
            voters,
            network: members.digest(),
            addresses: addresses.clone(),
            lies,
            trusted,
            lines,
            stop: Some(stop),
            _directory: directory,
        };
        if peer.wins().await {
            peer.others_follow().await;
            return Some(peer);
        }
        peer.stop().await;
        None
    }

    /// Waits until the honest peers vote in its group.
    pub async fn others_vote(&self) {
        self.lines.others_vote().await;
    }

    /// From now on it sends and takes the messages of the Raft group that this header has opened.
    pub fn speak_in_group(&self, header: Digest) {
        *self.lines.group.lock().unwrap() = header;
    }

    /// Waits until the honest peers have its first entry. It has won with a part of them.
    async fn others_follow(&self) {
        let (term, me) = (self.term(), self.raft_id);
        let body = forge::append((term, me), (term, me, self.beginning.entry), Vec::new(), false).unwrap();
        for target in self.lines.channels.keys() {
            let follows = || async {
                let reply = self
                    .lines
                    .raft(*target, me, MessageKind::AppendEntries, body.clone())
                    .await?;
                // postcard: `Success` is the first variant.
                anyhow::ensure!(reply.body[..] == [0], "{reply:?}");
                Ok(())
            };
            eventually("the honest peers follow", TIMEOUT, follows)
                .await
                .unwrap();
        }
    }

    /// Whether it leads in the first term.
    async fn wins(&self) -> bool {
        eventually("the first election is over", TIMEOUT, || async {
            if self.term() > 1 {
                return Ok(false);
            }
            anyhow::ensure!(self.raft.leadership().borrow().is_leader());
            self.raft.linearizable().await?;
            Ok(self.term() == 1)
        })
        .await
        .unwrap()
    }

    /// Speaks no more and hears nothing.
    pub async fn stop(&mut self) {
        self.lies
            .silent
            .lock()
            .unwrap()
            .extend(self.voters.keys().copied());
        if let Some(stop) = self.stop.take() {
            let _ = stop.send(());
        }
        self.raft.shutdown().await;
    }

    pub fn raft_id_of(&self, actor: &str) -> u64 {
        *self.voters.iter().find(|(_, voter)| *voter == actor).unwrap().0
    }

    pub fn term(&self) -> u64 {
        self.raft.leadership().borrow().term
    }

    pub fn be_silent_to(&self, actor: &str) {
        self.lies.silent.lock().unwrap().insert(self.raft_id_of(actor));
    }

    /// The next proposal of a story, signed; the story goes on after it.
    pub fn continue_story(&self, story: &mut Story, envelope: (Envelope, Vec<u8>)) -> Bytes {
        let time_nano = now_nano().max(story.time_nano);
        let proposal = self.sign(story, time_nano, envelope);
        story.add(&proposal)
    }

    /// A proposal after a story, of any time.
    pub fn sign(&self, story: &Story, time_nano: i64, envelope: (Envelope, Vec<u8>)) -> SignedProposal {
        let (envelope, certificate) = envelope;
        let header = ProposalHeader {
            network: self.network,
            leader: self.identity.certificate().member().clone(),
            term: self.term(),
            raft_index: story.entry + 1,
            height: story.height + 1,
            previous: story.previous,
            time_nano,
            certificates_root: Digest::ZERO,
            envelopes_root: Digest::ZERO,
            envelopes: 0,
        };
        let mine = self.identity.certificate().der().to_vec();
        SignedProposal::sign(header, vec![mine, certificate], vec![envelope], &*self.identity)
    }

    /// Orders one proposal, and tells one actor's peer that it is another. Does not wait.
    pub fn propose(&self, payload: Bytes, to_actor: Option<(&str, Bytes)>) {
        if let Some((actor, other)) = to_actor {
            let key = (payload.clone(), self.raft_id_of(actor));
            self.lies.other.lock().unwrap().insert(key, other);
        }
        tokio::spawn(self.raft.propose(payload));
    }

    /// From now on it signs for nobody what that one has signed.
    pub fn sign_no_votes(&self) {
        self.lies.mute.store(true, Ordering::SeqCst);
    }

    /// Ends [`sign_no_votes`](Self::sign_no_votes).
    pub fn sign_votes(&self) {
        self.lies.mute.store(false, Ordering::SeqCst);
    }

    /// From now on it takes every question for blocks, and never answers one.
    pub fn stall(&self) {
        self.lies.stalls.store(true, Ordering::SeqCst);
    }

    /// From now on it claims more final blocks than anybody has.
    pub fn claim_more_blocks(&self) {
        self.lies.claimed_height.store(1 << 40, Ordering::SeqCst);
    }

    /// Shows these blocks to whoever asks for any.
    pub fn show_blocks(&self, blocks: Vec<GetBlockReply>) {
        *self.lies.blocks.lock().unwrap() = blocks;
    }

    /// Shows an actor's peer this vote as its own, once.
    pub fn show_callers_vote(&self, actor: &str, vote: &SignedVote) {
        let mut votes = self.lies.callers_votes.lock().unwrap();
        votes.insert(actor.to_owned(), vote.encode().into());
    }

    /// Whether it has shown that vote.
    pub fn has_shown_callers_vote(&self) -> bool {
        self.lies.callers_votes.lock().unwrap().is_empty()
    }

    /// Appends entries after the term's first at one actor's peer, behind the back of its own Raft. `None` is an empty entry.
    pub async fn append(&self, actor: &str, payloads: Vec<Option<Bytes>>, commits: bool) {
        self.append_after(self.beginning.entry, actor, payloads, commits)
            .await;
    }

    /// Appends like [`append`](Self::append), but after the entry with this index.
    pub async fn append_after(&self, entry: u64, actor: &str, payloads: Vec<Option<Bytes>>, commits: bool) {
        let (term, me) = (self.term(), self.raft_id);
        let body = forge::append((term, me), (term, me, entry), payloads, commits).unwrap();
        // A peer refuses some entries until it has heard the others' clocks and heights. A real leader sends them again, too.
        let send = || async {
            Ok(self
                .send(actor, me, MessageKind::AppendEntries, body.clone())
                .await?)
        };
        eventually("the entries are taken", TIMEOUT, send).await.unwrap();
    }

    /// Sends an actor's peer heartbeats that say nothing of new entries, until the task is aborted.
    pub fn heartbeats_to(&self, actor: &str) -> tokio::task::JoinHandle<()> {
        let (term, me, target) = (self.term(), self.raft_id, self.raft_id_of(actor));
        let body = forge::append((term, me), (term, me, self.beginning.entry), Vec::new(), false).unwrap();
        let lines = self.lines.clone();
        tokio::spawn(async move {
            loop {
                let _ = lines
                    .raft(target, me, MessageKind::AppendEntries, body.clone())
                    .await;
                tokio::time::sleep(Duration::from_millis(100)).await;
            }
        })
    }

    /// Tells an actor's peer of a vote in the name of another peer, whose TLS identity it has.
    pub async fn announce(&self, actor: &str, signer: &Identity, vote: &SignedVote) {
        let address = &self.addresses[actor];
        let tls = client_config(signer, self.trusted.clone(), ExpectedPeer::Any).unwrap();
        let target = Target::new(address, tls).unwrap();
        let request = AnnounceRequest {
            applied_height: 1,

            final_height: 0,
            votes: vec![vote.encode().into()],
            ..AnnounceRequest::default()
        };
        let mut stub = PeeringClient::new(connect_lazy(&target));
        announce(&mut stub, request).await.unwrap();
    }

    /// Signs a vote, and tells it to an actor's peer alone.
    pub async fn endorse(&self, actor: &str, vote: Vote) {
        let signed = SignedVote::sign(vote, &self.signing_key);
        self.announce(actor, &self.identity, &signed).await;
    }

    /// Waits until it has heard an honest peer's vote for a height.
    pub fn vote_of(&self, actor: &str, height: u64) -> Vote {
        wait_until("it has endorsed the block", TIMEOUT, || {
            let heard = self.heard_from(actor)?.votes;
            let mut votes = heard.iter().map(|vote| SignedVote::decode(vote).unwrap().vote);
            votes.find(|vote| vote.height == height)
        })
    }

    /// Envelopes that honest peers have forwarded to it.
    pub fn take_forwarded(&self) -> Vec<(Envelope, Vec<u8>)> {
        let taken = std::mem::take(&mut *self.lies.forwarded.lock().unwrap());
        let decode = |forwarded: ForwardedEnvelope| {
            let packed = PackedEnvelope::decode(&forwarded.packed).unwrap();
            let envelope = packed.unpack().unwrap();
            (envelope, forwarded.certificate.to_vec())
        };
        taken.into_iter().map(decode).collect()
    }

    /// Raft messages it has sent to an actor's peer.
    pub fn sent_to(&self, actor: &str) -> Vec<(MessageKind, Bytes)> {
        let id = self.raft_id_of(actor);
        let sent = self.lies.sent.lock().unwrap();
        let to_it = sent.iter().filter(|(target, ..)| *target == id);
        to_it.map(|(_, kind, body)| (*kind, body.clone())).collect()
    }

    /// The last votes that it heard from an actor's peer.
    pub fn heard_from(&self, actor: &str) -> Option<AnnounceRequest> {
        self.lies.heard.lock().unwrap().get(actor).cloned()
    }

    /// Sends a Raft message as it is, in the name of `sender`.
    pub async fn send(
        &self,
        actor: &str,
        sender: u64,
        kind: MessageKind,
        body: Bytes,
    ) -> Result<Bytes, Status> {
        let target = self.raft_id_of(actor);
        let reply = self.lines.raft(target, sender, kind, body).await?;
        Ok(reply.body)
    }

    /// Fetches a final block with its proof from an actor's peer.
    pub async fn fetch_block(&self, actor: &str, height: u64) -> GetBlockReply {
        let request = FetchBlocksRequest {
            from_height: height,
            limit: 1,
            proofs_only: false,
            unfinal: false,
        };
        let mut fetched = self.stub(actor).fetch_blocks(request).await.unwrap().into_inner();
        fetched.message().await.unwrap().unwrap()
    }

    pub fn stub(&self, actor: &str) -> PeeringClient<Channel> {
        PeeringClient::new(self.lines.channels[&self.raft_id_of(actor)].clone())
    }
}
