//! Connections to the other actors' peers.

mod downloads;
mod link;

pub use link::{Announcements, BLOCK_TIMEOUT, Fetch, Link};

use crate::base::{Cause, MovedPeer};
use crate::chain::Chain;
use downloads::Downloads;
use e2l_ledger::{ActorConfig, Member, PeerConfig};
use e2l_transport::Target;
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio_rustls::rustls::ClientConfig;

/// Timeout for calling back a peer that is about to become a voter. It must be below the 10 s for which that
/// peer waits for the result.
const STAGING_TIMEOUT: Duration = Duration::from_secs(7);

/// Links to the voting peers of the other actors. They follow the configuration.
pub struct Links {
    /// Counts the running fetches of blocks: each holds a clone.
    fetches: Arc<()>,
    downloads: Arc<Downloads>,
    chain: Arc<Chain>,
    tls: Arc<ClientConfig>,
    moved: Vec<MovedPeer>,
    table: RwLock<Table>,
}

#[derive(Clone, Default)]
struct Table {
    /// The links, by Raft id.
    links: BTreeMap<u64, Arc<Link>>,
    /// How many other peers have no link, for example because their addresses cannot be used.
    without_link: usize,
    /// The actors whose links use an address from the setting `moved`, instead of the ledger's.
    moved: BTreeSet<String>,
}

impl Links {
    /// Prepares a link to every other voting peer of the configuration; each connects when it is first used.
    pub fn new(chain: &Arc<Chain>, tls: &Arc<ClientConfig>, moved: &[MovedPeer]) -> Self {
        let links = Self {
            chain: chain.clone(),
            tls: tls.clone(),
            moved: moved.to_vec(),
            table: RwLock::default(),
            fetches: Arc::default(),
            downloads: Arc::default(),
        };
        links.follow_configuration();
        links
    }

    /// Updates the links to match the configuration's voters, and keeps those that are unchanged. A peer with
    /// an unusable address only raises an alarm, and counts as down.
    pub fn follow_configuration(&self) {
        let (mut links, mut unusable) = (BTreeMap::new(), BTreeMap::new());
        let old = self.table.read().clone();
        let moves = self.unexecuted_moves();
        let config = self.chain.config();
        let proven = self.chain.anchor.newest();
        let voters = || config.voters();
        // While an entry of the setting `moved` applies, also link to voters that joined after this peer's
        // newest block, because the earlier voters may all have left.
        let later = proven
            .voters()
            .filter(|(actor, _)| !moves.is_empty() && voters().all(|(known, _)| known.name != actor.name));
        // An actor that `moved` names may not be a voter yet at this peer's height. Until this peer is
        // admitted, link to that actor too, to fetch blocks from it.
        let named = proven
            .actors
            .iter()
            .filter(|actor| self.chain.me.raft_id().is_none() && moves.contains_key(&actor.name))
            .filter_map(|actor| Some((actor, actor.peer.as_ref()?)));
        for (actor, peer) in named.chain(voters()).chain(later) {
            if actor.name == self.chain.me.member().actor {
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
        // The loop may visit a peer from `moved` twice. If either attempt made a link, the peer is usable.
        unusable.retain(|raft_id, _| !links.contains_key(raft_id));
        if unusable.is_empty() {
            self.chain.process.alarms.clear(&Cause::UnusableAddress);
        } else {
            let named: Vec<String> = unusable.values().cloned().collect();
            self.chain
                .process
                .alarms
                .raise(Cause::UnusableAddress, named.join(". "));
        }
        *self.table.write() = Table {
            links,
            without_link: unusable.len(),
            moved: moves.into_keys().collect(),
        };
    }

    /// Creates a link to an actor's peer. The error is the message for the alarm.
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
            .following(self.chain.configs.clone());
        Link::to(actor, peer, target, self.downloads.clone(), self.chain.process.platform.clone()).map(Arc::new).map_err(|error| {
            cannot(format!(
                "no thread can be started for its link: {error}; raise this process's limits of threads and open files"
            ))
        })
    }

    /// If `member` is a peer that is about to become a voter, checks that it can be called, because a voter
    /// with a wrong address could stop the ledger. Returns `Ok` for all other members.
    ///
    /// # Errors
    /// A message for that peer's log.
    pub async fn check_staging(&self, member: &Member) -> Result<(), String> {
        let config = self.chain.config();
        let Some((_, peer)) = config.peer_of(member).filter(|_| config.is_staging_peer(member)) else {
            return Ok(());
        };
        let called = async {
            let target = Target::new(&peer.address, self.tls.clone()).map_err(|error| error.to_string())?;
            self.chain
                .process
                .platform
                .probe(target.expecting(member.clone()))
                .await
        };
        let why = match tokio::time::timeout(STAGING_TIMEOUT, called).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(why)) => why,
            Err(_) => format!("nothing answers at {}", peer.address),
        };
        Err(format!(
            "{member} gets no vote until it can be called: {why}. Check `listen` and the firewall, and restart it. If the address is \
             wrong, have the actor removed, and join again"
        ))
    }

    /// Returns, by actor, the entries of the setting `moved` that still apply at this peer's height.
    fn unexecuted_moves(&self) -> BTreeMap<String, &MovedPeer> {
        let height = self.chain.newest().header.height;
        let moves = self.moved.iter().filter(|moved| height < moved.until_height);
        moves.map(|moved| (moved.actor.clone(), moved)).collect()
    }

    /// Returns the entries of `moved` whose actors vote in no known configuration.
    pub fn unknown_peers(&self) -> Vec<&MovedPeer> {
        let (mut named, versions) = (self.unexecuted_moves(), self.chain.anchor.versions());
        for (actor, _) in versions.iter().flat_map(|version| version.config.voters()) {
            named.remove(&actor.name);
        }
        named.into_values().collect()
    }

    /// Returns whether any link uses an address from the setting `moved`. Each entry applies only below its
    /// `until_height`.
    pub fn follows_operator(&self) -> bool {
        !self.table.read().moved.is_empty()
    }

    /// Returns the link to the peer with `raft_id`.
    pub fn get(&self, raft_id: u64) -> Option<Arc<Link>> {
        self.table.read().links.get(&raft_id).cloned()
    }

    /// Returns the link to `actor`'s newest peer.
    pub fn of_actor(&self, actor: &str) -> Option<Arc<Link>> {
        self.all().into_iter().rfind(|link| link.actor == actor)
    }

    /// Reconnects every link with this peer's new certificate, as soon as the other peer accepts it.
    pub fn renew(&self) {
        for link in self.all() {
            link.renew();
        }
    }

    /// Returns all links.
    pub fn all(&self) -> Vec<Arc<Link>> {
        self.table.read().links.values().cloned().collect()
    }

    /// Returns all links, with the recently slow ones last.
    pub fn quickest_first(&self) -> Vec<Arc<Link>> {
        let mut links = self.all();
        links.sort_by_key(|link| link.is_slow());
        links
    }

    /// Waits until another peer should be asked for a missing block: for [`BLOCK_TIMEOUT`], or longer if the
    /// bandwidth is in use.
    pub async fn pause_before_another_copy(&self) {
        self.downloads.pause_before_another_copy(BLOCK_TIMEOUT).await;
    }

    /// Marks blocks as being fetched, until the result is dropped.
    pub fn begin_fetch(&self) -> Arc<()> {
        self.fetches.clone()
    }

    /// Returns whether blocks are being fetched.
    pub fn is_fetching(&self) -> bool {
        Arc::strong_count(&self.fetches) > 1
    }

    /// Returns the number of other peers, including those without a usable address.
    pub fn count(&self) -> usize {
        let table = self.table.read();
        table.links.len() + table.without_link
    }
}
