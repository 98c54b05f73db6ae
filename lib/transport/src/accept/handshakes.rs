//! Limits on concurrent TLS handshakes.

use std::collections::{HashMap, VecDeque};
use std::net::{IpAddr, Ipv6Addr};
use tokio::task::{AbortHandle, JoinSet};

/// A connection's origin: an IPv4 address, or the /64 prefix of an IPv6 address. One IPv6 host usually
/// controls a whole /64.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Source(IpAddr);

impl From<IpAddr> for Source {
    fn from(address: IpAddr) -> Self {
        // A dual-stack socket shows IPv4 addresses as IPv6-mapped ones, which would all share one /64.
        Self(match address.to_canonical() {
            IpAddr::V6(address) => {
                let [a, b, c, d, ..] = address.segments();
                Ipv6Addr::new(a, b, c, d, 0, 0, 0, 0).into()
            }
            address => address,
        })
    }
}

impl Source {
    /// Returns the source's site: the /48 prefix for IPv6, or the address itself for IPv4. One customer of an
    /// ISP usually gets a whole /48, which contains 65,536 /64 sources.
    pub(crate) fn site(self) -> Self {
        match self.0 {
            IpAddr::V6(address) => Self(Ipv6Addr::from(address.to_bits() & (u128::MAX << 80)).into()),
            IpAddr::V4(_) => self,
        }
    }
}

/// Returns the most frequent source. On a tie, returns the one that comes first.
fn most_frequent(mut sources: impl Iterator<Item = Source> + Clone) -> Option<Source> {
    let mut counts: HashMap<Source, usize> = HashMap::new();
    for source in sources.clone() {
        *counts.entry(source).or_default() += 1;
    }
    let most = counts.values().max();
    sources.find(|source| counts.get(source) == most)
}

/// The TLS handshakes in progress, bounded in total and for each [`Source`].
///
/// At a limit, the oldest handshake of the source with the most handshakes is aborted. An honest handshake is
/// short, so the oldest is probably held open on purpose. A flooding source thus aborts its own handshakes,
/// not those of slow clients.
#[derive(Debug)]
pub(crate) struct Handshakes {
    tasks: JoinSet<()>,
    by_age: VecDeque<(Source, AbortHandle)>,
    most: usize,
    most_of_source: usize,
}

impl Handshakes {
    pub(crate) fn new(most: usize, most_of_source: usize) -> Self {
        Self {
            tasks: JoinSet::new(),
            by_age: VecDeque::new(),
            most: most.max(1),
            most_of_source: most_of_source.max(1),
        }
    }

    /// Waits until only a few aborted handshakes still hold their file descriptors. An aborted task closes
    /// its socket only when it next runs.
    pub(crate) async fn room(&mut self) {
        // Allow an eighth above the limit: waiting for every aborted task would slow down accepting during a
        // flood.
        while self.tasks.len() > self.most + self.most / 8 {
            self.tasks.join_next().await;
        }
    }

    /// Starts a handshake. Returns whether another one was aborted to make room.
    pub(crate) fn start(
        &mut self,
        source: Source,
        handshake: impl Future<Output = ()> + Send + 'static,
    ) -> bool {
        self.forget_finished();
        self.by_age.push_back((source, self.tasks.spawn(handshake)));
        let own = self.by_age.iter().filter(|(other, _)| *other == source).count();
        if own > self.most_of_source {
            self.drop_oldest_of(source);
        } else if self.by_age.len() > self.most {
            self.drop_of_busiest();
        } else {
            return false;
        }
        true
    }

    /// Aborts one handshake to free its file descriptor. Picks the [site](Source::site) with the most
    /// handshakes, then that site's busiest source, then that source's oldest handshake.
    pub(crate) fn drop_of_busiest(&mut self) {
        self.forget_finished();
        let sources = self.by_age.iter().map(|(source, _)| *source);
        let site = most_frequent(sources.clone().map(Source::site));
        if let Some(busiest) = most_frequent(sources.filter(|source| Some(source.site()) == site)) {
            self.drop_oldest_of(busiest);
        }
    }

    fn drop_oldest_of(&mut self, source: Source) {
        let oldest = self.by_age.iter().position(|(other, _)| *other == source);
        if let Some((_, handshake)) = oldest.and_then(|at| self.by_age.remove(at)) {
            handshake.abort();
        }
    }

    fn forget_finished(&mut self) {
        while self.tasks.try_join_next().is_some() {}
        self.by_age.retain(|(_, handshake)| !handshake.is_finished());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn source(address: &str) -> Source {
        address.parse::<IpAddr>().unwrap().into()
    }

    #[test]
    fn whoever_has_many_addresses_of_one_network_is_one_source() {
        assert_eq!(source("2001:db8:1:2::1"), source("2001:db8:1:2:ffff::2"));
        assert_ne!(source("2001:db8:1:2::1"), source("2001:db8:1:3::1"));
        assert_eq!(source("::ffff:192.0.2.1"), source("192.0.2.1"));
        assert_ne!(source("::ffff:192.0.2.1"), source("::ffff:192.0.2.2"));
    }

    #[tokio::test]
    async fn dropped_handshakes_do_not_pile_up() {
        let (mut handshakes, sockets) = (Handshakes::new(8, 4), std::sync::Arc::new(()));
        for _ in 0..100 {
            handshakes.room().await;
            let socket = sockets.clone();
            handshakes.start(source("192.0.2.1"), async move {
                let _open = socket;
                std::future::pending().await
            });
            assert!(std::sync::Arc::strong_count(&sockets) <= 11);
        }
    }

    #[tokio::test]
    async fn many_sources_of_one_site_drop_only_their_own_handshakes() {
        let (mut handshakes, honest) = (Handshakes::new(8, 4), source("2001:db8:1::1"));
        let flood = (0..100).map(|subnet| source(&format!("2001:db8:2:{subnet}::1")));
        for source in [honest; 2].into_iter().chain(flood) {
            handshakes.start(source, std::future::pending());
        }
        let kept = handshakes.by_age.iter().filter(|(source, _)| *source == honest);
        assert_eq!(kept.count(), 2);
    }

    #[tokio::test]
    async fn the_busiest_source_gives_way() {
        let mut handshakes = Handshakes::new(4, 3);
        let sources = |handshakes: &Handshakes| -> Vec<Source> {
            handshakes.by_age.iter().map(|(source, _)| *source).collect()
        };
        let (honest, busy, other) = (source("192.0.2.1"), source("192.0.2.2"), source("192.0.2.3"));
        assert!(!handshakes.start(honest, std::future::pending()));
        for _ in 0..3 {
            assert!(!handshakes.start(busy, std::future::pending()));
        }
        // Its own bound, and then that of all.
        assert!(handshakes.start(busy, std::future::pending()));
        assert_eq!(sources(&handshakes), [honest, busy, busy, busy]);
        assert!(handshakes.start(other, std::future::pending()));
        assert_eq!(sources(&handshakes), [honest, busy, busy, other]);
    }
}
