//! The in-memory forms of the events and batches that are not final yet.

use bytes::Bytes;
use e2l_ledger::{BatchHeader, Canonical, DecodeError, Digest, PackedEnvelope, Signature, Signer};

/// An unfinal event: its position on disk, and possibly a cached copy.
#[derive(Debug, Clone)]
pub struct StoredEvent {
    /// The sequence number in its encoding. The actual number is higher if a refused event has since been
    /// inserted before this one.
    pub sequence: u64,
    /// The number that names its segment file.
    pub segment: u64,
    /// Where its encoding starts in the file.
    pub offset: u64,
    /// Bytes of its encoding.
    pub length: u32,
    /// Its encoding, if that is cached.
    pub bytes: Option<Bytes>,
    /// The time from which its latency is measured, in nanoseconds since the Unix epoch.
    pub since_nano: i64,
    /// Whether the ledger has refused it. A copy or a gap later in the spool replaces it.
    pub is_refused: bool,
}

/// A batch that was signed.
#[derive(Debug, Clone)]
pub struct StoredBatch {
    /// The signed header.
    pub header: BatchHeader,
    /// The collector's signature.
    pub signature: Signature,
    /// Sequence number of its first event.
    pub first_event: u64,
}

/// A batch ready to be sent.
#[derive(Debug, Clone)]
pub struct Prepared {
    /// Its incarnation.
    pub incarnation: u64,
    /// Its number.
    pub sequence: u64,
    /// Digest of its header.
    pub digest: Digest,
    /// Digest of the batch before it.
    pub previous: Digest,
    /// When it was signed, nanoseconds since the Unix epoch.
    pub created_nano: i64,
    /// The collector component that recorded its events; `None` for the built-in rules.
    pub component: Option<Digest>,
    /// BLAKE3 of the executable that made it.
    pub executable: Digest,
    /// Certificate of the key that signed it.
    pub certificate: Digest,
    /// Canonical bytes of the packed envelope.
    pub packed: Bytes,
    /// For each event, the time from which its latency is measured, in nanoseconds since the Unix epoch.
    pub since_nano: Vec<i64>,
}

impl Prepared {
    /// Signs the batch again if `signer`'s certificate has changed, because a peer requires the batch and the
    /// connection to use the same certificate. The batch's digest stays the same: it excludes the signature.
    ///
    /// # Errors
    /// The packed envelope cannot be decoded.
    pub fn sign_with(&mut self, signer: &dyn Signer) -> Result<(), DecodeError> {
        let certificate = signer.certificate().digest();
        if self.certificate == certificate {
            return Ok(());
        }
        let mut envelope = PackedEnvelope::decode(&self.packed)?;
        envelope.signature = signer.sign(&self.digest);
        self.packed = envelope.encode().into();
        self.certificate = certificate;
        Ok(())
    }
}
