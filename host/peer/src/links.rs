//! Connections to the other actors' peers.

pub use crate::link::{BLOCK_TIMEOUT, Fetch, Link};

use crate::alarms::Cause;
use crate::downloads::Downloads;
use crate::node::Node;
use crate::options::MovedPeer;
use bytes::Bytes;
use e2l_client::wire::RaftRequest;
use e2l_client::{Target, connect};
use e2l_consensus::{MESSAGE_FORMAT, MessageKind, Transport, TransportError};
use e2l_core::Group;
use e2l_ledger::{ActorConfig, Member, PeerConfig};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::ClientConfig;

/// Longest attempt to call a peer that waits for its vote. That peer waits 10 s for the answer.
const STAGING_TIMEOUT: Duration = Duration::from_secs(7);

/// Links to the voting peers of the other actors. They follow the configuration.
pub struct Links {
    /// Each fetch of blocks holds a clone.
    fetches: Arc<()>,
    downloads: Arc<Downloads>,
    node: Arc<Node>,
    tls: Arc<ClientConfig>,
    moved: Vec<MovedPeer>,
    peers: RwLock<Peers>,
}

#[derive(Clone, Default)]
struct Peers {
    /// By Raft id.
    links: BTreeMap<u64, Arc<Link>>,
    /// How many other peers have no link, for example because their addresses cannot be used.
    without_link: usize,
    /// The actors whose links go where the operator has said, and not where the ledger says.
    moved: BTreeSet<String>,
}

impl Links {
    /// Prepares a link to every other voting peer of the configuration; each connects when it is first used.
    pub fn new(node: &Arc<Node>, tls: &Arc<ClientConfig>, moved: &[MovedPeer]) -> Arc<Self> {
        let links = Self {
            node: node.clone(),
            tls: tls.clone(),
            moved: moved.to_vec(),
            peers: RwLock::default(),
            fetches: Arc::default(),
            downloads: Arc::default(),
        };
        links.follow_configuration();
        Arc::new(links)
    }

    /// Links to the peers that vote. Those that stay where they are
    /// are kept. One whose address cannot be used is as good as away: an alarm says so, and everything else goes on.
    pub fn follow_configuration(&self) {
        let (mut links, mut unusable) = (BTreeMap::new(), BTreeMap::new());
        let old = self.peers.read().clone();
        let moves = self.unexecuted_moves();
        let config = self.node.config();
        let proven = self.node.anchor.newest();
        let voters = || config.voters();
        // While `moved` applies, also link to voters that joined after this peer's newest block. The earlier voters may all have left.
        let later = proven
            .voters()
            .filter(|(actor, _)| !moves.is_empty() && voters().all(|(known, _)| known.name != actor.name));
        // A named actor may have had no vote at this peer's height. Until this peer takes part, it fetches blocks from that one too.
        let named = proven
            .actors
            .iter()
            .filter(|actor| self.node.me.raft_id().is_none() && moves.contains_key(&actor.name))
            .filter_map(|actor| Some((actor, actor.peer.as_ref()?)));
        for (actor, peer) in named.chain(voters()).chain(later) {
            if actor.name == self.node.me.member().actor {
                continue;
            }
            let moved = moves.get(&actor.name).copied();
            let stays = |link: &&Arc<Link>| {
                link.is_to(actor, peer) && old.moved.contains(&actor.name) == moved.is_some()
            };
            let kept = old.links.get(&peer.raft_id).filter(stays);
            match kept.map_or_else(|| self.link(actor, peer, moved), |kept| Ok(kept.clone())) {
                Ok(link) => {
                    links.insert(peer.raft_id, link);
                }
                Err(error) => {
                    unusable.insert(peer.raft_id, error);
                }
            }
        }
        // A named peer is tried twice.
        unusable.retain(|raft_id, _| !links.contains_key(raft_id));
        if unusable.is_empty() {
            self.node.alarms.clear(&Cause::UnusableAddress);
        } else {
            let named: Vec<String> = unusable.values().cloned().collect();
            self.node.alarms.raise(Cause::UnusableAddress, named.join(". "));
        }
        *self.peers.write() = Peers {
            links,
            without_link: unusable.len(),
            moved: moves.into_keys().collect(),
        };
    }

    /// The error is a sentence for the alarm.
    fn link(
        &self,
        actor: &ActorConfig,
        peer: &PeerConfig,
        moved: Option<&MovedPeer>,
    ) -> Result<Arc<Link>, String> {
        let cannot = |why: String| format!("the peer of {} cannot be called, because {why}", actor.name);
        let (name, address) = match moved {
            Some(moved) => (&moved.name, &moved.address),
            None => (&peer.name, &peer.address),
        };
        let target = Target::new(address, self.tls.clone()).map_err(|error| {
            cannot(format!(
                "the configuration has no usable address of it: {error}; its actor corrects that with `e2l peer move`"
            ))
        })?;
        let target = target
            .expecting(Member::peer(&actor.name, name))
            .following(self.node.clone());
        Link::to(actor, peer, target, self.downloads.clone()).map(Arc::new).map_err(|error| {
            cannot(format!(
                "the system gives no thread for it: {error}; raise this process's limits of threads and open files"
            ))
        })
    }

    /// Checks that a peer which waits for its vote can be called. A voter with a wrong address could stop the ledger.
    /// Returns `Ok` for all other members.
    ///
    /// # Errors
    /// A sentence for that peer's log.
    pub async fn check_staging(&self, member: &Member) -> Result<(), String> {
        let config = self.node.config();
        let Some((_, peer)) = config.peer_of(member).filter(|_| config.is_staging_peer(member)) else {
            return Ok(());
        };
        let called =
            async { connect(&Target::new(&peer.address, self.tls.clone())?.expecting(member.clone())).await };
        let why = match tokio::time::timeout(STAGING_TIMEOUT, called).await {
            Ok(Ok(_)) => return Ok(()),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("nothing answers at {}", peer.address),
        };
        Err(format!(
            "{member} gets no vote until it can be called: {why}. Check `listen` and the firewall, and restart it. If the address is \
             wrong, have the actor removed, and join again"
        ))
    }

    /// Where the operator says that peers are, while this peer's ledger is too old to know. By actor.
    fn unexecuted_moves(&self) -> BTreeMap<String, &MovedPeer> {
        let height = self.node.newest().header.height;
        let moves = self.moved.iter().filter(|moved| height < moved.until_height);
        moves.map(|moved| (moved.actor.clone(), moved)).collect()
    }

    /// The peers that the operator has named, and whose actors vote in no known configuration.
    pub fn unknown_peers(&self) -> Vec<&MovedPeer> {
        let (mut named, versions) = (self.unexecuted_moves(), self.node.anchor.versions());
        for (actor, _) in versions.iter().flat_map(|version| version.config.voters()) {
            named.remove(&actor.name);
        }
        named.into_values().collect()
    }

    /// Whether a link goes where the operator has said. A later block ends that.
    pub fn follows_operator(&self) -> bool {
        !self.peers.read().moved.is_empty()
    }

    /// The link to a Raft id.
    pub fn get(&self, raft_id: u64) -> Option<Arc<Link>> {
        self.peers.read().links.get(&raft_id).cloned()
    }

    /// The link to an actor's newest peer.
    pub fn of_actor(&self, actor: &str) -> Option<Arc<Link>> {
        self.all().into_iter().rfind(|link| link.actor == actor)
    }

    /// Moves every link to a new connection, each as soon as the other side takes one.
    pub fn renew(&self) {
        for link in self.all() {
            link.renew();
        }
    }

    /// Every link.
    pub fn all(&self) -> Vec<Arc<Link>> {
        self.peers.read().links.values().cloned().collect()
    }

    /// Every link, those last that were slow lately.
    pub fn quickest_first(&self) -> Vec<Arc<Link>> {
        let mut links = self.all();
        links.sort_by_key(|link| link.is_slow());
        links
    }

    /// The final height that each answering peer claims, by actor.
    pub fn claimed_heights(&self) -> BTreeMap<String, u64> {
        let claim = |link: Arc<Link>| {
            let heard = self
                .node
                .heard_peers
                .get(&link.actor)
                .filter(|heard| heard.linked)?;
            Some((link.actor.clone(), heard.final_height))
        };
        self.all().into_iter().filter_map(claim).collect()
    }

    /// Waits until another peer should be asked for a block that has not come: for [`BLOCK_TIMEOUT`], or longer on a busy line.
    pub async fn pause_before_another_copy(&self) {
        self.downloads.pause_before_another_copy(BLOCK_TIMEOUT).await;
    }

    /// Notes that blocks are being fetched, until the result is dropped.
    pub fn begin_fetch(&self) -> Arc<()> {
        self.fetches.clone()
    }

    /// Whether blocks are being fetched.
    pub fn is_fetching(&self) -> bool {
        Arc::strong_count(&self.fetches) > 1
    }

    /// How many other peers there are, those among them that cannot be called.
    pub fn count(&self) -> usize {
        let peers = self.peers.read();
        peers.links.len() + peers.without_link
    }
}

/// Carries the messages of one Raft group.
pub struct GroupTransport {
    /// To the group's other voters.
    pub links: Arc<Links>,
    /// Each message names it.
    pub group: Group,
}

impl Transport for GroupTransport {
    fn call(
        &self,
        target: u64,
        kind: MessageKind,
        body: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        let request = RaftRequest {
            sender: self.links.node.me.raft_id().unwrap_or_default(),
            target,
            kind: kind.into(),
            body,
            format: MESSAGE_FORMAT,
            group: self.group.opened_by.digest.0.to_vec().into(),
        };
        async move {
            let Some(link) = self.links.get(target) else {
                return Err(TransportError::Unreachable(format!(
                    "no peer has Raft id {target}"
                )));
            };
            match link.raft(request, timeout).await {
                Ok(reply) => Ok(reply.body),
                Err(status) if status.code() == tonic::Code::FailedPrecondition => {
                    Err(TransportError::Refused(status.message().to_owned()))
                }
                Err(status) => Err(TransportError::Unreachable(format!(
                    "{}: {}",
                    link.peer.address,
                    status.message()
                ))),
            }
        }
        .boxed()
    }
}
