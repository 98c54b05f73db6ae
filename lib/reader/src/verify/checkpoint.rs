//! What a client has proven before: whatever it is shown later must be of the same chain, and no older.

use super::configurations::proven;
use super::source::{Heights, Source};
use super::unproven::Unproven;
use e2l_ledger::proof::{AncestryProof, Anchor};
use e2l_ledger::{Canonical, Digest, Header};
use futures::lock::Mutex;
use std::collections::BTreeMap;

/// Headers asked for at a time: a stream of blocks needs the next ones, too.
const AHEAD: u32 = 1024;
/// Headers kept, 40 bytes each.
const KEPT: usize = 1 << 20;

/// A final header that was proven once.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Checkpoint {
    /// Its height.
    pub height: u64,
    /// Its digest.
    pub header: Digest,
}

/// A checkpoint, and headers that were proven to be of its chain.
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

    /// Whether the newest block that a peer shows is not older than the checkpoint.
    pub fn check_newest(&self, height: u64) -> Result<(), Unproven> {
        if height >= self.checkpoint.height {
            return Ok(());
        }
        Err(Unproven::Behind {
            shown: height,
            checkpoint: self.checkpoint.height,
        })
    }

    /// Whether a final header is of the checkpoint's chain; asks for the proof if that is not known yet.
    ///
    /// # Errors
    /// There is no proof of it, or it is of another chain.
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

    /// The digest of this chain's header at a height.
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

    /// Learns headers from a height on that are of the chain.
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
