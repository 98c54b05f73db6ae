//! Fetches a block from a peer that cannot be called. It comes in parts, as answers to [relayed](super::relay) questions.

use crate::node::Node;
use bytes::Bytes;
use e2l_client::wire::{BlockPart, BlockPartRequest, RelayedQuestion};
use e2l_client::{MAX_MESSAGE_BYTES, blocking};
use e2l_ledger::Canonical;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Bytes of each part but the last. Parts are small, because cross-checks wait behind them.
const PART: usize = 32 << 10;
/// Longest wait for a whole block.
const TRANSFER: Duration = Duration::from_secs(30 * 60);
/// Longest wait for one part.
const TIMEOUT: Duration = Duration::from_secs(10);

/// Fetches the canonical bytes of a block from the peer with this Raft id. They are not checked.
///
/// # Errors
/// That peer does not have the block, answers too slowly, or sends more than [`MAX_MESSAGE_BYTES`].
pub async fn fetch_relayed(node: &Node, peer: u64, height: u64) -> Result<Bytes, String> {
    let (mut block, began) = (Vec::new(), Instant::now());
    while block.len() <= MAX_MESSAGE_BYTES && began.elapsed() < TRANSFER {
        let offset = block.len() as u64;
        let question = RelayedQuestion {
            block: Some(BlockPartRequest { height, offset }),
            ..RelayedQuestion::default()
        };
        let answer = tokio::time::timeout(TIMEOUT, node.relay.offer(peer, question)).await;
        let part = answer.ok().and_then(|answer| answer.ok()?.block);
        let part = part.ok_or_else(|| format!("it cannot be called, and does not send block {height}"))?;
        block.extend_from_slice(&part.bytes);
        if part.bytes.len() < PART {
            return Ok(block.into());
        }
    }
    Err(format!("its block {height} is too large, or comes too slowly"))
}

/// The height and the bytes of the block that is being sent to one peer, and when its last part was asked for.
#[derive(Default)]
pub(super) struct Sending(Option<(u64, Bytes, Instant)>);

impl Sending {
    /// Whether the other peer is still fetching a block. Frees the block if the other peer has given up.
    pub fn is_under_way(&mut self) -> bool {
        self.0.take_if(|(.., asked)| asked.elapsed() > TIMEOUT);
        self.0.is_some()
    }

    /// Returns `None` if the block cannot be read, or ends before the offset.
    pub async fn part(&mut self, node: &Arc<Node>, asked: BlockPartRequest) -> Option<BlockPart> {
        let block = match self.0.take().filter(|(height, ..)| *height == asked.height) {
            Some((_, block, _)) => block,
            None => read(node.clone(), asked.height).await?,
        };
        let rest = block.get(usize::try_from(asked.offset).ok()?..)?;
        let bytes = Bytes::copy_from_slice(rest.get(..PART).unwrap_or(rest));
        self.0 = (bytes.len() == PART).then_some((asked.height, block, Instant::now()));
        Some(BlockPart { bytes })
    }
}

/// Reads a block's canonical bytes. Another peer can keep one thread busy this way, which is less than it can with `FetchBlocks`.
async fn read(node: Arc<Node>, height: u64) -> Option<Bytes> {
    // The background check reports a damaged block.
    let read = move || Some(node.store.view().block(height).ok()??.encode().into());
    blocking(read).await.ok()?
}
