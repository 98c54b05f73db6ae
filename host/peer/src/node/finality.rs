//! Connects the [agreement](crate::agreement) with the parts that wait for final blocks.

use super::{Executed, Node};
use crate::alarms::Cause;
use crate::pool::{Pooled, heads_after};
use e2l_client::refusal;
use e2l_client::wire::refusal::Reason;
use e2l_core::Halt;
use e2l_ledger::{Block, Digest, InForce};
use e2l_store::StoreError;

impl Node {
    /// The Raft id of this peer in the configuration in force; `None` if the network does not have this peer.
    pub fn seat(&self) -> Option<u64> {
        self.me.raft_id_in(&self.config())
    }

    /// Whether this peer takes part in ordering.
    pub fn is_voter(&self) -> bool {
        self.me.votes_under(&self.config()) && !self.agreement.is_halted()
    }

    /// Whether the newest block changes the configuration, and is not final yet.
    pub fn is_at_barrier(&self) -> bool {
        let tip = self.newest().header;
        tip.next_config_root != tip.config_root && self.agreement.final_height() < tip.height
    }

    /// A block was executed and is durable. `next` is the configuration that it brings, if any. Returns the envelopes that waited under
    /// a number that the block gives to another. Call [`sign`](Self::sign) afterwards.
    pub fn on_executed(&self, block: &Block, executed: Executed, next: Option<InForce>) -> Vec<Pooled> {
        self.heights.on_executed(executed);
        let left = self.pool.executed(block, heads_after(block));
        let refused = block.outcomes().filter(|outcome| outcome.refused);
        // This list includes the refused envelope: the block does not answer callers that sent it with another signature.
        let chained: Vec<_> = refused
            .flat_map(|outcome| self.pool.drop_envelope(outcome.envelope))
            .collect();
        self.waiters.executed(block);
        // Callers of batches that the block holds have their answer already.
        let why = "it does not follow its sender's last batch on the ledger any more: send it again";
        let dropped = refusal(Reason::Unavailable, why);
        for batch in chained.iter().chain(&left.batches) {
            self.waiters.refuse(batch, &dropped);
        }
        self.agreement.on_executed(&block.header, next);
        left.rivals
    }

    /// Signs the executed blocks, if the signing rule allows that. It waits for the disk.
    ///
    /// # Errors
    /// The signer file cannot be written. The peer must stop.
    pub fn sign(&self) -> Result<(), StoreError> {
        self.advance();
        while self.agreement.sign()? {
            self.advance();
        }
        let Some((signed, false)) = self.agreement.signed() else {
            self.alarms.clear(&Cause::CannotSign);
            return Ok(());
        };
        let height = signed.height;
        let alarm = match height > self.newest().header.height {
            true => format!(
                "this peer's key has signed block {height}: it signs nothing until it has that block again"
            ),
            false => format!(
                "this peer's key has signed another block {height} than its ledger has, and signs nothing more: replace the peer with \
                 `e2l peer replace`"
            ),
        };
        self.alarms.raise(Cause::CannotSign, alarm);
        Ok(())
    }

    /// Makes final what has a quorum, and answers everyone who waits for it.
    pub fn advance(&self) {
        if let Err(error) = self.agreement.settle() {
            let alarm = format!("a vote or the final height cannot be written: {error}");
            self.alarms.raise_once(Cause::WriteFailed, alarm);
        }
        if let Some(why) = self.why_halted() {
            self.alarms.raise_once(Cause::Halted, why);
        }
        if let Some(at) = self.heights.close(self.agreement.final_height()) {
            self.heights.finalize(at);
            self.answer_waiters();
        }
    }

    /// Why this peer has halted and what its operator must do, if it has.
    pub fn why_halted(&self) -> Option<String> {
        let halt = self.agreement.halt()?;
        let remedy = match halt {
            Halt::Retired => "stop it, and run `e2l network resume finish`",
            _ => "replace it with `e2l peer replace`",
        };
        Some(format!("this peer has halted, because {halt}: {remedy}"))
    }

    /// Answers everyone whose block is final.
    pub fn answer_waiters(&self) {
        let endorsers = |height| self.agreement.endorsers(height);
        self.waiters.finalized(self.agreement.final_height(), endorsers);
    }

    /// The digest of this peer's header at a height; `None` above its newest, or if it cannot be read now.
    pub fn header_at(&self, height: u64) -> Option<Digest> {
        let header = self.newest().view.header(height);
        let header = header.inspect_err(|error| tracing::warn!(height, %error, "a header cannot be read"));
        Some(header.ok()??.digest())
    }
}
