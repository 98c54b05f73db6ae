//! The peers that a client asks.
//!
//! A client starts with the peers that it was given, usually those of the genesis. If it follows the
//! configuration, the list changes with every proven change: peers move, are replaced, join and are removed.

use super::link::{Link, PeerAddress};
use e2l_identity::Trust;
use e2l_ledger::NetworkConfig;
use e2l_ledger::proof::Anchor;
use e2l_transport::ClientError;
use std::sync::{Arc, Mutex, PoisonError};
use tokio_rustls::rustls::ClientConfig;

/// A client's list of peers, shared by all clones of the client.
pub(crate) struct Roster {
    given: Arc<[Arc<Link>]>,
    following: Option<Following>,
}

struct Following {
    anchor: Arc<Anchor>,
    tls: Arc<ClientConfig>,
    /// Actors whose peers are asked first, in this order.
    prefer: Vec<String>,
    /// The current list, and how many configurations were known when it was made.
    current: Mutex<(Arc<[Arc<Link>]>, usize)>,
}

impl Roster {
    /// A list that never changes.
    pub fn fixed(links: Arc<[Arc<Link>]>) -> Self {
        Self {
            given: links,
            following: None,
        }
    }

    /// Creates a list that starts as `given`, and is updated whenever `anchor` learns a configuration newer
    /// than the genesis.
    pub fn following(
        given: Arc<[Arc<Link>]>,
        anchor: Arc<Anchor>,
        tls: Arc<ClientConfig>,
        prefer: Vec<String>,
    ) -> Self {
        let following = Following {
            anchor,
            tls,
            prefer,
            current: Mutex::new((given.clone(), 1)),
        };
        Self {
            given,
            following: Some(following),
        }
    }

    /// Returns whether the list follows the configuration.
    pub fn is_following(&self) -> bool {
        self.following.is_some()
    }

    /// The peers in order of preference. There is at least one.
    pub fn links(&self) -> Arc<[Arc<Link>]> {
        let Some(following) = &self.following else {
            return self.given.clone();
        };
        let mut current = following.current.lock().unwrap_or_else(PoisonError::into_inner);
        let (links, known) = &mut *current;
        let count = following.anchor.count();
        if std::mem::replace(known, count) != count {
            let given = Vec::from_iter(self.given.iter().map(|link| link.peer.actor.as_str()));
            let peers = peers_in(&following.anchor.newest(), &following.prefer, &given);
            let link_to = |peer: PeerAddress| {
                let kept = links.iter().chain(&*self.given).find(|link| link.peer == peer);
                kept.map_or_else(|| following.link_to(peer), |link| Ok(link.clone()))
            };
            if let Ok(new) = usable(peers.into_iter().map(link_to)) {
                *links = new;
            }
        }
        links.clone()
    }

    /// Returns the current peers, followed by the initial peers that are no longer listed. The latter are
    /// still tried, because a peer listens at its old address until its operator has moved it.
    ///
    /// As long as the first initial peer keeps sending configuration changes, it stays first. Until all
    /// changes have arrived, the known configuration is outdated and may name an actor that was removed
    /// later.
    pub fn links_and_former(&self) -> Vec<Arc<Link>> {
        let links = self.links();
        let is_former = |given: &&Arc<Link>| links.iter().all(|link| link.peer != given.peer);
        let former = self.given.iter().filter(is_former);
        let mut all = Vec::from_iter(links.iter().chain(former).cloned());
        if let Some(first) = self.given.first().filter(|first| first.has_more_changes()) {
            all.sort_by_key(|link| !Arc::ptr_eq(link, first));
        }
        all
    }
}

impl Following {
    fn link_to(&self, peer: PeerAddress) -> Result<Arc<Link>, ClientError> {
        let trust: Arc<dyn Trust> = self.anchor.clone();
        Link::new(peer, self.tls.clone(), Some(trust)).map(Arc::new)
    }
}

/// Returns the peers to use under a configuration: all voters, and the `given` actors. They are ordered by
/// `prefer`, then by `given`.
fn peers_in(config: &NetworkConfig, prefer: &[String], given: &[&str]) -> Vec<PeerAddress> {
    let is_asked =
        |actor: &str| given.contains(&actor) || config.voters().any(|(voter, _)| voter.name == actor);
    let actors = config.actors.iter().filter(|actor| is_asked(&actor.name));
    let mut peers =
        Vec::from_iter(actors.filter_map(|actor| Some(PeerAddress::of(actor, actor.peer.as_ref()?))));
    let order = || prefer.iter().map(String::as_str).chain(given.iter().copied());
    peers.sort_by_key(|peer| {
        order()
            .position(|actor| actor == peer.actor)
            .unwrap_or(usize::MAX)
    });
    peers
}

/// Returns the links whose addresses are valid, and logs the rest. One actor's invalid address must not stop
/// a client from using the other peers.
///
/// # Errors
/// No address can be used, or the list is empty.
pub(crate) fn usable(
    links: impl Iterator<Item = Result<Arc<Link>, ClientError>>,
) -> Result<Arc<[Arc<Link>]>, ClientError> {
    let (mut usable, mut unusable) = (Vec::new(), None);
    for link in links {
        match link {
            Ok(link) => usable.push(link),
            Err(error) => {
                tracing::warn!(%error, "a peer cannot be asked");
                unusable = Some(error);
            }
        }
    }
    if usable.is_empty() {
        return Err(unusable.unwrap_or_else(|| ClientError::NoPeer {
            tried: 0,
            attempts: "no peer is configured: name at least one".to_owned(),
        }));
    }
    Ok(usable.into())
}
