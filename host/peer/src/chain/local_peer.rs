//! This peer's own identity in the network.

use e2l_identity::{CurrentIdentity, Identity};
use e2l_ledger::{Member, NetworkConfig, PublicKey};
use std::sync::{Arc, OnceLock};

/// This peer's member identity, signing key and Raft id.
pub struct LocalPeer {
    /// This peer's current certificate and its key.
    pub identity: Arc<CurrentIdentity>,
    signing_key: PublicKey,
    /// This peer's Raft id. Unset until a configuration includes this peer.
    raft_id: OnceLock<u64>,
}

impl LocalPeer {
    /// Creates the identity, without a Raft id yet.
    pub(super) fn new(identity: Arc<CurrentIdentity>, signing_key: PublicKey) -> Self {
        Self {
            identity,
            signing_key,
            raft_id: OnceLock::new(),
        }
    }

    /// Returns this peer's member name, which stays the same when its certificate is renewed.
    pub fn member(&self) -> &Member {
        self.identity.member()
    }

    /// Returns the current certificate and its key. The key can rotate between two calls, so make related
    /// signatures with the result of one call.
    pub fn signer(&self) -> Arc<Identity> {
        self.identity.get()
    }

    /// Returns this peer's Raft id in `config`, or `None` if `config` names a different peer for this actor.
    /// The signing key is compared too, because a resume can change a peer's key and keep its name.
    pub fn raft_id_in(&self, config: &NetworkConfig) -> Option<u64> {
        let (_, peer) = config.peer_of(self.member())?;
        (peer.signing_key == self.signing_key).then_some(peer.raft_id)
    }

    /// Returns this peer's Raft id, or `None` until a configuration includes this peer.
    pub fn raft_id(&self) -> Option<u64> {
        self.raft_id.get().copied()
    }

    /// Sets this peer's Raft id. Later calls are ignored.
    pub fn set_raft_id(&self, raft_id: u64) {
        // A Raft id belongs to one disk, so it never changes while the peer runs.
        let _ = self.raft_id.set(raft_id);
    }

    /// Returns whether this peer votes under `config`. It does not vote if `config` assigns it a Raft id
    /// other than the one it runs with. That id belongs to another disk, so this peer cannot know what was
    /// signed under it.
    pub fn votes_under(&self, config: &NetworkConfig) -> bool {
        let mine = self.raft_id_in(config);
        mine.is_some() && mine == self.raft_id() && config.is_voting_peer(self.member())
    }
}
