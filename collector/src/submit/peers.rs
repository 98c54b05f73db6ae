//! Chooses the peer to submit to: the most preferred one that has not failed recently.

use super::SILENCE;
use super::refusals::{PeerStates, Refusal};
use e2l_client::{LedgerClient, PeerAddress};
use e2l_transport::Backoff;
use e2l_transport::ClientError;
use std::time::Duration;
use tokio::time::Instant;

/// First and longest backoff for a peer that has failed.
const REST: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(10));
/// First and longest backoff for a peer that refuses permanently. Such a peer is still retried: it may get
/// repaired, or be the only one left.
const REFUSAL_REST: (Duration, Duration) = (Duration::from_secs(5), Duration::from_secs(60));

struct Peer {
    address: PeerAddress,
    client: LedgerClient,
    rest: Backoff,
    refusal_rest: Backoff,
    until: Instant,
    /// How long batches have waited at this peer without being proven.
    wasted: Duration,
    /// Until this time the peer is used only if all others are backing off, or are avoided for longer.
    avoided_until: Instant,
}

/// The peers, in order of preference.
pub struct Peers {
    all: Vec<Peer>,
    states: PeerStates,
}

impl Peers {
    /// Takes the peers of a client, in its order.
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
        let states = PeerStates::new(all.iter().map(|peer| peer.address.actor.clone()));
        Self { all, states }
    }

    /// Adopts the client's peers if one has moved, joined or left. Returns whether that happened, which
    /// invalidates all indexes.
    ///
    /// Each actor's backoff and waiting time (see [`Self::has_wasted`]) carry over. Otherwise an actor could
    /// clear them by moving its peer.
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

    /// Returns the index of the peer to use next, and the end of its backoff. Peers without a backoff come
    /// first, and among them those that are not avoided.
    pub fn choose(&self) -> Option<(usize, Instant)> {
        let now = Instant::now();
        let peers = self.all.iter().enumerate();
        let best = peers.min_by_key(|(_, peer)| (peer.until.max(now), peer.avoided_until.max(now)));
        best.map(|(index, peer)| (index, peer.until))
    }

    /// Adds to the time that batches have waited at a peer without being proven. When the sum reaches
    /// [`SILENCE`], the peer is avoided long enough to give every other peer the same time. So a peer that
    /// proves nothing cannot keep the collector from trying the others.
    pub fn has_wasted(&mut self, index: usize, time: Duration) {
        let round = SILENCE.saturating_mul(u32::try_from(self.all.len()).unwrap_or(u32::MAX));
        let peer = &mut self.all[index];
        peer.wasted += time;
        if peer.wasted >= SILENCE {
            (peer.wasted, peer.avoided_until) = (Duration::ZERO, Instant::now() + round);
        }
    }

    /// Returns a client for this peer only.
    pub fn client(&self, index: usize) -> &LedgerClient {
        &self.all[index].client
    }

    /// Returns the number of peers.
    pub fn count(&self) -> usize {
        self.all.len()
    }

    /// Returns the name of a peer's actor.
    pub fn actor(&self, index: usize) -> &str {
        &self.all[index].address.actor
    }

    /// Marks a peer as unavailable, and backs off from it for at least `least`.
    pub fn failed(&mut self, index: usize, least: Option<Duration>) {
        self.rest(index, least);
        self.states.is_away(index);
    }

    /// Backs off from a peer that answers, but lacks the collector's earlier batches.
    pub fn is_behind(&mut self, index: usize) {
        self.rest(index, None);
        self.states.does_not_refuse(index);
    }

    /// Notes that a peer is only busy, which is not a refusal.
    pub fn is_busy(&mut self, index: usize) {
        self.states.does_not_refuse(index);
    }

    /// Notes a permanent refusal, and backs off from the peer. The others are still asked, because one peer
    /// may be wrong or lie.
    pub fn refuses(&mut self, index: usize, refusal: Refusal) {
        let peer = &mut self.all[index];
        peer.until = Instant::now() + peer.refusal_rest.fail();
        self.states.refuses(index, refusal);
    }

    /// Notes that a peer has proven a batch, and resets its backoff.
    pub fn worked(&mut self, index: usize) {
        let peer = &mut self.all[index];
        peer.rest.reset();
        peer.refusal_rest.reset();
        peer.until = Instant::now();
        (peer.wasted, peer.avoided_until) = (Duration::ZERO, peer.until);
        self.states.accepted();
    }

    /// Makes later calls use new connections.
    pub fn renew(&self) {
        for peer in &self.all {
            peer.client.renew();
        }
    }

    /// Clears all backoffs and refusals. Call it when the certificate or the batches have changed.
    pub fn begin_anew(&mut self) {
        for peer in &mut self.all {
            peer.rest.reset();
            peer.refusal_rest.reset();
            peer.until = Instant::now();
        }
        self.states.accepted();
    }

    /// See [`PeerStates::is_hopeless`].
    pub fn is_hopeless(&self) -> bool {
        self.states.is_hopeless()
    }

    /// Returns each refusing actor with its reason, if a majority refuses and every other peer is
    /// unavailable.
    pub fn most_refuse(&self) -> Option<Vec<(&str, &Refusal)>> {
        self.states.most_refuse()
    }

    /// Returns when to try the preferred peer again, or `None` if it is the one in use.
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

/// Returns whether an error is a permanent refusal, which neither waiting nor retrying at this peer would
/// cure. This is unrelated to a block being final.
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
