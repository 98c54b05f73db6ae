//! Domain-separated BLAKE3: each kind of object has its own `derive_key` context, so that digests of
//! different kinds cannot collide.

use blake3::hazmat::{ContextKey, HasherExt, hash_derive_key_context};
use borsh::{BorshDeserialize, BorshSerialize};
use std::fmt;
use std::str::FromStr;
use std::sync::LazyLock;

/// A 32-byte BLAKE3 hash, shown as 64 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, BorshSerialize, BorshDeserialize)]
pub struct Digest(pub [u8; 32]);

impl Digest {
    /// The all-zero digest. It marks a missing predecessor, and is the root of an empty map.
    pub const ZERO: Self = Self([0; 32]);

    /// The bytes.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// Returns the first eight hexadecimal digits, for display.
    pub fn short(&self) -> String {
        hex::encode(&self.0[..4])
    }
}

impl fmt::Display for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for Digest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

/// The text is not 64 hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{0}` is not a digest: 64 hexadecimal digits are expected")]
pub struct ParseDigestError(String);

impl FromStr for Digest {
    type Err = ParseDigestError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let mut bytes = [0; 32];
        hex::decode_to_slice(text, &mut bytes).map_err(|_| ParseDigestError(text.to_owned()))?;
        Ok(Self(bytes))
    }
}

impl serde::Serialize for Digest {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> serde::Deserialize<'de> for Digest {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = <String as serde::Deserialize>::deserialize(deserializer)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

macro_rules! domains {
    ($($(#[$doc:meta])* $name:ident => $context:literal,)*) => {
        /// A hash domain: the kind of object that is hashed. The context strings are part of the format
        /// (docs/spec/README.md, "Digests").
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Domain { $($(#[$doc])* $name,)* }

        impl Domain {
            /// Every kind, with its `derive_key` context, for the format document and its tests.
            pub const ALL: &'static [(Domain, &'static str)] = &[$((Domain::$name, concat!("event2ledger v1 ", $context)),)*];

            /// The `derive_key` context.
            pub fn context(self) -> &'static str {
                Self::ALL[self as usize].1
            }
        }
    };
}

domains! {
    /// DER bytes of an X.509 certificate.
    Certificate => "certificate",
    /// A member's public key: algorithm and bytes.
    PublicKey => "public key",
    /// A link in the hash chain of revoked keys.
    Revocation => "revocation",
    /// Argument bytes of a call, and any value appended to a log.
    Value => "value",
    /// A call: contract, function, and the digest of its argument.
    Call => "call",
    /// Header of a collector's batch.
    Batch => "batch",
    /// Header of a request.
    Request => "request",
    /// A batch or request within a block proposal.
    Envelope => "envelope",
    /// Id of a transaction.
    TransactionId => "transaction id",
    /// Header of a block proposal.
    Proposal => "proposal",
    /// A transaction of a block: its envelope, its number in it, and its result.
    Transaction => "transaction",
    /// Header of a block.
    Header => "header",
    /// A peer's endorsement of a header.
    Endorsement => "endorsement",
    /// Configuration of the network.
    Config => "config",
    /// The part of the configuration that a change replaces.
    ConfigPart => "config part",
    /// A governance proposal.
    GovernanceProposal => "governance proposal",
    /// The genesis.
    Genesis => "genesis",
    /// An actor's approval of a genesis.
    GenesisApproval => "genesis approval",
    /// An inner node of a Merkle tree over a list.
    MerkleNode => "merkle node",
    /// A Merkle tree over an empty list.
    MerkleEmpty => "merkle empty",
    /// A key of the state map.
    MapKey => "map key",
    /// A leaf of the state map.
    MapLeaf => "map leaf",
    /// An inner node of the state map.
    MapNode => "map node",
    /// An entry of an append-only log.
    LogEntry => "log entry",
    /// The bytes of a contract's WebAssembly component.
    Chaincode => "chaincode component",
}

/// Longest encoding that [`Domain::hash_encoded`] hashes in one piece, bytes.
const SMALL: usize = 256;

/// The precomputed context key of each domain. Creating a hasher from a key is cheaper than cloning a hasher,
/// which copies 2 KB.
static KEYS: LazyLock<Vec<ContextKey>> = LazyLock::new(|| {
    Domain::ALL
        .iter()
        .map(|(_, context)| hash_derive_key_context(context))
        .collect()
});

impl Domain {
    /// A hasher for this kind of object. The context key is derived once per process.
    #[inline]
    pub fn hasher(self) -> Hasher {
        Hasher(blake3::Hasher::new_from_context_key(&KEYS[self as usize]))
    }

    /// Hashes `bytes` as an object of this kind.
    pub fn hash(self, bytes: &[u8]) -> Digest {
        let mut hasher = blake3::Hasher::new_from_context_key(&KEYS[self as usize]);
        hasher.update(bytes);
        Digest(*hasher.finalize().as_bytes())
    }

    /// Hashes the Borsh encoding of a value. A small value is encoded into a buffer first, because a hasher
    /// call for each field costs more than the copy.
    pub fn hash_encoded(self, value: &impl BorshSerialize) -> Digest {
        let mut buffer = [0; SMALL];
        let mut rest = &mut buffer[..];
        if value.serialize(&mut rest).is_ok() {
            let length = SMALL - rest.len();
            return self.hash(&buffer[..length]);
        }
        let mut hasher = self.hasher();
        let written = value.serialize(&mut hasher);
        debug_assert!(written.is_ok(), "a hasher accepts every byte");
        hasher.finish()
    }

    /// Hashes two digests as an object of this kind.
    pub fn hash_pair(self, left: &Digest, right: &Digest) -> Digest {
        let mut joined = [0; 64];
        joined[..32].copy_from_slice(&left.0);
        joined[32..].copy_from_slice(&right.0);
        self.hash(&joined)
    }
}

/// An incremental hasher for one [`Domain`]. It implements `Write`, so that Borsh can encode into it.
#[derive(Clone)]
pub struct Hasher(blake3::Hasher);

impl Hasher {
    /// Adds bytes. Takes `&mut self`, because moving a hasher copies 2 KB.
    #[inline]
    pub fn bytes(&mut self, bytes: &[u8]) -> &mut Self {
        self.0.update(bytes);
        self
    }

    /// The hash of all bytes added.
    #[inline]
    pub fn finish(&self) -> Digest {
        Digest(*self.0.finalize().as_bytes())
    }
}

impl borsh::io::Write for Hasher {
    fn write(&mut self, buffer: &[u8]) -> borsh::io::Result<usize> {
        self.0.update(buffer);
        Ok(buffer.len())
    }

    #[inline]
    fn write_all(&mut self, buffer: &[u8]) -> borsh::io::Result<()> {
        self.0.update(buffer);
        Ok(())
    }

    fn flush(&mut self) -> borsh::io::Result<()> {
        Ok(())
    }
}
