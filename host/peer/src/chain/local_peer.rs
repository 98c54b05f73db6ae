//! This peer's own identity in the network.

use e2l_identity::{CurrentIdentity, Identity};
use e2l_ledger::{Member, NetworkConfig, PublicKey};
use std::sync::{Arc, OnceLock};

/// This peer's member identity, signing key and Raft id.
pub struct LocalPeer {
    /// This peer's current certificate and its key.
    pub identity: Arc<CurrentIdentity>,
    signing_key: PublicKey,
    /// This peer's Raft id. Unset until the peer is admitted.
    raft_id: OnceLock<u64>,
}

impl LocalPeer {
    /// Creates the identity of a peer that is not admitted yet.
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

    /// Returns the current certificate and its key. Call it once for signatures that belong together, because
    /// the key can rotate.
    pub fn signer(&self) -> Arc<Identity> {
        self.identity.get()
    }

    /// Returns this peer's Raft id in `config`, or `None` if its actor has another peer there. The signing
    /// key is compared too, because a resume keeps a peer's name.
    pub fn raft_id_in(&self, config: &NetworkConfig) -> Option<u64> {
        let (_, peer) = config.peer_of(self.member())?;
        (peer.signing_key == self.signing_key).then_some(peer.raft_id)
    }

    /// Returns this peer's Raft id, or `None` before it is admitted.
    pub fn raft_id(&self) -> Option<u64> {
        self.raft_id.get().copied()
    }

    /// Sets this peer's Raft id. Later calls are ignored.
    pub fn set_raft_id(&self, raft_id: u64) {
        // A Raft id belongs to one disk, so it never changes while the peer runs.
        let _ = self.raft_id.set(raft_id);
    }

    /// Returns whether this peer votes under `config`. It does not if `config` gives it another Raft id than
    /// its own: it cannot know what was signed under that id, with another disk.
    pub fn votes_under(&self, config: &NetworkConfig) -> bool {
        let mine = self.raft_id_in(config);
        mine.is_some() && mine == self.raft_id() && config.is_voting_peer(self.member())
    }
}
