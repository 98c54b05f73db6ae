//! Which peer to use: the preferred one unless it failed a moment ago.

use super::SILENCE;
use super::standing::{Refusal, Standings};
use e2l_client::{LedgerClient, PeerAddress};
use e2l_transport::Backoff;
use e2l_transport::ClientError;
use std::time::Duration;
use tokio::time::Instant;

/// First and longest rest of a peer that failed.
const REST: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));
/// The same of one that refuses: it may be mended, or the only one left.
const REFUSAL_REST: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(60));

struct Peer {
    address: PeerAddress,
    client: LedgerClient,
    rest: Backoff,
    refusal_rest: Backoff,
    until: Instant,
    /// How long batches have waited at it in vain.
    wasted: Duration,
    /// Until then it is used only if all others rest, or are avoided for longer.
    avoided_until: Instant,
}

/// The peers, in order of preference.
pub struct Peers {
    all: Vec<Peer>,
    standings: Standings,
}

impl Peers {
    /// Those of a client.
    pub fn new(client: &LedgerClient) -> Self {
        let peers = client.peers().filter_map(|peer| {
            Some(Peer {
                client: client.only(&peer.actor)?,
                address: peer,
                rest: Backoff::new(REST.0, REST.1),
                refusal_rest: Backoff::new(REFUSAL_REST.0, REFUSAL_REST.1),
                until: Instant::now(),
                wasted: Duration::ZERO,
                avoided_until: Instant::now(),
            })
        });
        let all: Vec<Peer> = peers.collect();
        let standings = Standings::new(all.iter().map(|peer| peer.address.actor.clone()));
        Self { all, standings }
    }

    /// Takes over the client's peers if one has moved, joined or left. Returns whether that was so: the indexes are then other ones.
    ///
    /// An actor keeps its rests and the time that it has wasted. Otherwise it could clear them by moving its peer.
    pub fn follow(&mut self, client: &LedgerClient) -> bool {
        if client
            .peers()
            .eq(self.all.iter().map(|peer| peer.address.clone()))
        {
            return false;
        }
        let former = std::mem::replace(self, Self::new(client));
        for old in former.all {
            if let Some(new) = self
                .all
                .iter_mut()
                .find(|new| new.address.actor == old.address.actor)
            {
                *new = Peer {
                    address: new.address.clone(),
                    client: new.client.clone(),
                    ..old
                };
            }
        }
        true
    }

    /// The peer to use next, and until when it rests. Peers that do not rest come first, and among them those that are not avoided.
    pub fn choose(&self) -> Option<(usize, Instant)> {
        let now = Instant::now();
        let peers = self.all.iter().enumerate();
        let best = peers.min_by_key(|(_, peer)| (peer.until.max(now), peer.avoided_until.max(now)));
        best.map(|(index, peer)| (index, peer.until))
    }

    /// Batches have waited at a peer for this time, and none was proven. When that adds up to [`SILENCE`], the peer is avoided until
    /// all others have had as much time. So a peer that proves nothing cannot keep this collector from the others.
    pub fn has_wasted(&mut self, index: usize, time: Duration) {
        let round = SILENCE.saturating_mul(u32::try_from(self.all.len()).unwrap_or(u32::MAX));
        let peer = &mut self.all[index];
        peer.wasted += time;
        if peer.wasted >= SILENCE {
            (peer.wasted, peer.avoided_until) = (Duration::ZERO, Instant::now() + round);
        }
    }

    /// A client of that peer alone.
    pub fn client(&self, index: usize) -> &LedgerClient {
        &self.all[index].client
    }

    /// How many there are.
    pub fn count(&self) -> usize {
        self.all.len()
    }

    /// Its actor.
    pub fn actor(&self, index: usize) -> &str {
        &self.all[index].address.actor
    }

    /// It does not serve, and rests for a while, at least `least`.
    pub fn failed(&mut self, index: usize, least: Option<Duration>) {
        self.rest(index, least);
        self.standings.is_away(index);
    }

    /// It serves, and lacks what came before: it rests for a while.
    pub fn is_behind(&mut self, index: usize) {
        self.rest(index, None);
        self.standings.does_not_refuse(index);
    }

    /// It would take more a little later.
    pub fn is_busy(&mut self, index: usize) {
        self.standings.does_not_refuse(index);
    }

    /// It refuses for good. One alone may be wrong, or lie: it rests, and the others are asked.
    pub fn refuses(&mut self, index: usize, refusal: Refusal) {
        let peer = &mut self.all[index];
        peer.until = Instant::now() + peer.refusal_rest.fail();
        self.standings.refuses(index, refusal);
    }

    /// It serves: its next rest is short again.
    pub fn worked(&mut self, index: usize) {
        let peer = &mut self.all[index];
        peer.rest.reset();
        peer.refusal_rest.reset();
        peer.until = Instant::now();
        (peer.wasted, peer.avoided_until) = (Duration::ZERO, peer.until);
        self.standings.accepted();
    }

    /// Makes new connections for what is called from now on.
    pub fn renew(&self) {
        for peer in &self.all {
            peer.client.renew();
        }
    }

    /// Nobody rests, and nobody refuses: what they refused is not what comes now.
    pub fn begin_anew(&mut self) {
        for peer in &mut self.all {
            peer.rest.reset();
            peer.refusal_rest.reset();
            peer.until = Instant::now();
        }
        self.standings.accepted();
    }

    /// See [`Standings::is_hopeless`].
    pub fn is_hopeless(&self) -> bool {
        self.standings.is_hopeless()
    }

    /// Who refuses and why, if a majority refuses and every other peer is away.
    pub fn most_refuse(&self) -> Option<Vec<(&str, &Refusal)>> {
        self.standings.most_refuse()
    }

    /// When the preferred peer may be tried again, if another is in use.
    pub fn return_at(&self, used: usize) -> Option<Instant> {
        let preferred = self.all.first().filter(|_| used > 0)?;
        Some(
            preferred
                .until
                .max(preferred.avoided_until)
                .max(Instant::now() + REST.1),
        )
    }

    fn rest(&mut self, index: usize, least: Option<Duration>) {
        let peer = &mut self.all[index];
        let pause = peer.rest.fail().max(least.unwrap_or_default());
        peer.until = Instant::now() + pause;
    }
}

/// Whether neither waiting nor asking this peer again would help.
pub fn is_final(error: &ClientError) -> bool {
    use e2l_transport::wire::refusal::Reason;
    match error {
        ClientError::Denied { .. } => true,
        ClientError::Refused { reason, .. } => matches!(
            reason,
            Reason::Unauthentic
                | Reason::Forbidden
                | Reason::WrongNetwork
                | Reason::Malformed
                | Reason::Conflict
        ),
        _ => false,
    }
}
