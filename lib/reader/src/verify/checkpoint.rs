//! Checks answers against a checkpoint: they must belong to its chain, and must not be older.

use super::configurations::proven;
use super::source::{Heights, Source};
use crate::unproven::Unproven;
use e2l_ledger::proof::{AncestryProof, Anchor};
use e2l_ledger::{Canonical, Digest, Header};
use futures::lock::Mutex;
use std::collections::BTreeMap;

/// The number of header digests to fetch per request. Readers often stream blocks, and then need the
/// following digests too.
const AHEAD: u32 = 1024;
/// Maximum number of cached header digests, which take 40 bytes each.
const KEPT: usize = 1 << 20;

/// A final block that a reader has verified earlier. Later answers must belong to its chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Checkpoint {
    /// The block's height.
    pub height: u64,
    /// The digest of the block's header.
    pub header: Digest,
}

/// A checkpoint, and a cache of the header digests that are proven to belong to its chain.
pub struct Chain {
    pub checkpoint: Checkpoint,
    known: Mutex<BTreeMap<u64, Digest>>,
}

impl Chain {
    pub fn of(checkpoint: Checkpoint) -> Self {
        let known = BTreeMap::from([(checkpoint.height, checkpoint.header)]);
        Self {
            checkpoint,
            known: Mutex::new(known),
        }
    }

    /// Checks that the newest block of a peer, at `height`, is not older than the checkpoint.
    pub fn check_newest(&self, height: u64) -> Result<(), Unproven> {
        if height >= self.checkpoint.height {
            return Ok(());
        }
        Err(Unproven::Behind {
            shown: height,
            checkpoint: self.checkpoint.height,
        })
    }

    /// Checks that a final header belongs to the checkpoint's chain. Fetches an ancestry proof if its height
    /// is not cached.
    ///
    /// # Errors
    /// The source cannot prove the ancestry, or the header belongs to another chain.
    pub async fn check<S: Source>(
        &self,
        header: &Header,
        source: &S,
        anchor: &Anchor,
    ) -> Result<(), S::Error> {
        if self.digest_at(header.height, source, anchor).await? == header.digest() {
            return Ok(());
        }
        Err(self.fork(header.height).into())
    }

    /// Returns the digest of this chain's header at `height`.
    async fn digest_at<S: Source>(
        &self,
        height: u64,
        source: &S,
        anchor: &Anchor,
    ) -> Result<Digest, S::Error> {
        // The lock is held during the request, so that waiting callers can use the answer.
        let mut known = self.known.lock().await;
        if !known.contains_key(&height) {
            if known.len() > KEPT {
                known.retain(|height, _| *height == self.checkpoint.height);
            }
            self.learn(height, &mut known, source, anchor).await?;
        }
        let missing = || Unproven::OtherSubject(format!("headers without that of height {height}")).into();
        known.get(&height).copied().ok_or_else(missing)
    }

    /// Fetches and verifies an ancestry proof, and caches this chain's header digests from height `from` on.
    async fn learn<S: Source>(
        &self,
        from: u64,
        known: &mut BTreeMap<u64, Digest>,
        source: &S,
        anchor: &Anchor,
    ) -> Result<(), S::Error> {
        let heights = |from, count| Heights { from, count };
        let wanted = [heights(self.checkpoint.height, 1), heights(from, AHEAD)];
        let proof = source.ancestry(&wanted).await?;
        let proof = AncestryProof::decode(&proof).map_err(Unproven::from)?;
        let newest = proven(source, anchor, |anchor| proof.verify(anchor))
            .await?
            .header;
        self.check_newest(newest.height)?;
        let newest = (newest.height, newest.digest());
        let of_chain = match newest {
            (height, header) if height == self.checkpoint.height => Some(header),
            _ => proof.header(self.checkpoint.height),
        };
        match of_chain {
            Some(header) if header == self.checkpoint.header => {}
            Some(_) => return Err(self.fork(self.checkpoint.height).into()),
            None => {
                let other = "headers without the checkpoint's".to_owned();
                return Err(Unproven::OtherSubject(other).into());
            }
        }
        for range in proof.ranges {
            known.extend((range.from..).zip(range.headers));
        }
        known.extend([newest]);
        Ok(())
    }

    fn fork(&self, height: u64) -> Unproven {
        Unproven::Fork {
            height,
            checkpoint: self.checkpoint.height,
        }
    }
}
