//! Keys of the ledger's state. The state map hashes a key's bytes, and the store sorts by them.

use crate::encoding::{Digest, Domain};
use crate::pki::{Member, PublicKey, Role};

/// A state key's first byte, which says to which part of the state the key belongs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[repr(u8)]
pub enum KeyPrefix {
    /// The ledger's own records.
    System = 0,
    /// A contract's key-value pairs.
    Value = 1,
    /// The [`LogHead`](crate::LogHead)s of a contract's append-only logs.
    Log = 2,
}

/// A key of the ledger's state: a [`KeyPrefix`], a length-prefixed scope, and the key within that scope. The
/// scope is a contract's name, or the kind of a system record.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StateKey(Vec<u8>);

impl StateKey {
    /// Key of an entry in a contract's key-value state.
    pub fn value(chaincode: &str, key: &[u8]) -> Self {
        Self::scoped(KeyPrefix::Value, chaincode, key)
    }

    /// Exclusive upper bound of all [`value`](Self::value) keys of a contract.
    pub fn values_end(chaincode: &str) -> Self {
        let mut end = Self::value(chaincode, &[]);
        // A validated name ends in a letter, digit or hyphen, so incrementing its last byte cannot overflow.
        if let Some(last) = end.0.last_mut() {
            *last += 1;
        }
        end
    }

    /// Key of the [head](crate::LogHead) of a contract's log.
    pub fn log(chaincode: &str, log: &[u8]) -> Self {
        Self::scoped(KeyPrefix::Log, chaincode, log)
    }

    /// Key of the current configuration.
    pub fn config() -> Self {
        Self::scoped(KeyPrefix::System, "config", &[])
    }

    /// Key of the configuration that took effect at `height`. The genesis configuration has no such key.
    pub fn config_from(height: u64) -> Self {
        Self::scoped(KeyPrefix::System, "configs", &height.to_be_bytes())
    }

    /// Exclusive upper bound of all [`config_from`](Self::config_from) keys.
    pub fn configs_end() -> Self {
        Self::scoped(KeyPrefix::System, "configt", &[])
    }

    /// Key of a governance proposal's [record](crate::governance::ProposalRecord), by the proposal's id.
    pub fn proposal(id: &Digest) -> Self {
        Self::scoped(KeyPrefix::System, "proposal", id.as_bytes())
    }

    /// Key of the [index](crate::governance::ProposalIndex) of governance proposals.
    pub fn proposals() -> Self {
        Self::scoped(KeyPrefix::System, "proposals", &[])
    }

    /// Key of the [queue](crate::governance::Preparations) of preparations. Absent while the queue is empty.
    pub fn preparations() -> Self {
        Self::scoped(KeyPrefix::System, "preparations", &[])
    }

    /// Key of the amount that the running preparation has [written](crate::governance::Written). It is
    /// removed when the preparation ends.
    pub fn prepared() -> Self {
        Self::scoped(KeyPrefix::System, "prepared", &[])
    }

    /// Key of a WebAssembly component that was proposed for deployment, by its digest.
    pub fn component(digest: &Digest) -> Self {
        Self::scoped(KeyPrefix::System, "component", digest.as_bytes())
    }

    /// Key of a collector's [`SenderHead`](crate::SenderHead).
    pub fn sender(sender: &Member) -> Self {
        Self::scoped(KeyPrefix::System, "sender", sender.to_string().as_bytes())
    }

    /// Inclusive lower bound of all [`sender`](Self::sender) keys.
    pub fn senders() -> Self {
        Self::scoped(KeyPrefix::System, "sender", &[])
    }

    /// Exclusive upper bound of all [`sender`](Self::sender) keys.
    pub fn senders_end() -> Self {
        Self::scoped(KeyPrefix::System, "sendes", &[])
    }

    /// Key of the [`LogHead`](crate::LogHead) that commits to all earlier block headers.
    pub fn headers() -> Self {
        Self::scoped(KeyPrefix::System, "headers", &[])
    }

    /// State key that marks the public key with this digest as revoked. The value is the public key's
    /// position in the order of revocation.
    pub fn revoked(key: &Digest) -> Self {
        Self::scoped(KeyPrefix::System, "revoked", key.as_bytes())
    }

    /// Inclusive lower bound of all [`revoked`](Self::revoked) keys.
    pub fn all_revoked() -> Self {
        Self::scoped(KeyPrefix::System, "revoked", &[])
    }

    /// Exclusive upper bound of all [`revoked`](Self::revoked) keys.
    pub fn revoked_end() -> Self {
        Self::scoped(KeyPrefix::System, "revokee", &[])
    }

    /// Key that marks an actor which has left the network. The value identifies that actor's last
    /// authorities.
    pub fn former_actor(actor: &str) -> Self {
        Self::scoped(KeyPrefix::System, "former", actor.as_bytes())
    }

    /// Key that marks a replaced or removed peer, so that no later peer reuses its name.
    pub fn former_peer(peer: &Member) -> Self {
        Self::scoped(KeyPrefix::System, "former-peer", peer.to_string().as_bytes())
    }

    /// Key that marks the signing key of a replaced or removed peer, so that no later peer reuses it.
    pub fn former_signing_key(key: &PublicKey) -> Self {
        Self::scoped(KeyPrefix::System, "former-key", &key.0)
    }

    /// Key of an actor's [`OwnChanges`](crate::governance::OwnChanges), the times of its last changes to its
    /// own peer.
    pub fn own_changes(actor: &str) -> Self {
        Self::scoped(KeyPrefix::System, "moved", actor.as_bytes())
    }

    /// Key of the [`QuotaUse`](crate::QuotaUse) of `sender`. All members with the same actor and role share
    /// it.
    pub fn quota(sender: &Member) -> Self {
        Self::quota_of(&sender.actor, sender.role)
    }

    /// Like [`quota`](Self::quota), but takes the actor and the role.
    pub fn quota_of(actor: &str, role: Role) -> Self {
        Self::scoped(KeyPrefix::System, "quota", format!("{actor}/{role}").as_bytes())
    }

    /// Key of a peer's declaration of the other [engine profiles](crate::governance::Engines) that it could
    /// run.
    pub fn engine(peer: &Member) -> Self {
        Self::scoped(KeyPrefix::System, "engine", peer.to_string().as_bytes())
    }

    /// Key of a certificate, by its digest.
    pub fn certificate(digest: &Digest) -> Self {
        Self::scoped(KeyPrefix::System, "certificate", digest.as_bytes())
    }

    /// State key of the certificate that an actor has issued for the public key with this digest. The entry
    /// shows whose key a revocation affects. The actor is part of the state key, so that no actor can
    /// overwrite another's entry.
    pub fn holder(key: &Digest, actor: &str) -> Self {
        Self::scoped(
            KeyPrefix::System,
            "holder",
            &[key.as_bytes(), actor.as_bytes()].concat(),
        )
    }

    /// Key that marks a request as executed, by its transaction id.
    pub fn request(id: &Digest) -> Self {
        Self::scoped(KeyPrefix::System, "request", id.as_bytes())
    }

    fn scoped(prefix: KeyPrefix, scope: &str, rest: &[u8]) -> Self {
        // Valid contract names have at most 63 bytes. An overlong scope gets the length byte 255, so it
        // cannot collide with an existing key.
        let length = u8::try_from(scope.len()).unwrap_or(u8::MAX);
        let mut bytes = Vec::with_capacity(2 + scope.len() + rest.len());
        bytes.push(prefix as u8);
        bytes.push(length);
        bytes.extend_from_slice(scope.as_bytes());
        bytes.extend_from_slice(rest);
        Self(bytes)
    }

    /// Wraps the bytes of a stored key, without validation.
    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    /// The bytes.
    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Returns the key without prefix and scope, as the contract named it.
    pub fn local(&self) -> &[u8] {
        let scope = self.0.get(1).copied().map_or(0, usize::from);
        self.0.get(2 + scope..).unwrap_or_default()
    }

    /// Returns the hash under which the state map holds this key.
    pub fn hash(&self) -> Digest {
        Domain::MapKey.hash(&self.0)
    }
}
