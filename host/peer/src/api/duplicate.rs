//! Answers a batch that is submitted again after it was executed.
//!
//! The answer always comes from the block itself, because an index may be damaged.

use crate::chain::{BlockReadError, Chain, NoProof, verified_block};
use crate::evidence::{check_ledger_batch, executed_batch};
use crate::intake::{Answer, Intake, Pooled, answers, complete};
use crate::integrity::{Damage, Damaged, Integrity};
use e2l_ledger::{BatchHeader, Block, Envelope};
use e2l_store::StoreError;
use e2l_transport::refusal;
use e2l_transport::wire::Refusal;
use e2l_transport::wire::refusal::Reason;
use tokio::sync::oneshot;

/// The answer to an envelope: known now, or delivered later.
pub(super) enum Resolution {
    Now(Box<Answer>),
    Later(oneshot::Receiver<Answer>),
}

/// Returns a refusal as an answer that is known now.
pub(super) fn refuse(refused: Refusal) -> Resolution {
    Resolution::Now(Box::new(Err(refused)))
}

/// Returns the answer that the envelope got when it was executed.
///
/// # Errors
/// The envelope's block is damaged or cannot be read.
pub(super) fn on_ledger(
    intake: &Intake,
    integrity: &Integrity,
    pooled: &Pooled,
) -> Result<Resolution, BlockReadError> {
    let Envelope::Batch(batch) = &*pooled.envelope else {
        return Ok(refuse(refusal(
            Reason::Duplicate,
            "this request is already on the ledger",
        )));
    };
    let header = &batch.header;
    let Some(block) = block_of_batch(integrity, header)? else {
        return not_found(integrity, header);
    };
    let height = block.header.height;
    if let Some(stored) = executed_batch(&block, header)
        && stored.header.digest() != header.digest()
    {
        check_ledger_batch(&intake.evidence_pool, &block, batch, &pooled.certificate)?;
        let message = format!(
            "batch {} of incarnation {} is on the ledger at height {height} with another content: two batches may \
             never have one number",
            header.sequence, header.incarnation
        );
        return Ok(refuse(refusal(Reason::Conflict, message)));
    }
    let source = pooled.envelope.source();
    // A lying leader can put a forged batch with the same number before the real one.
    let answer = answers(&block)
        .into_iter()
        .find(|(envelope, answer)| answer.is_ok() && envelope.source() == source);
    let answer = answer.map_or_else(
        || {
            Err(refusal(
                Reason::Unavailable,
                "the block does not hold this batch: try another peer",
            ))
        },
        |(_, answer)| answer,
    );
    if integrity.chain.agreement.final_height() < height {
        let receiver = intake.waiters.register_executed(height, answer);
        // The block may have become final during the lookup.
        intake.answer_waiters();
        return Ok(Resolution::Later(receiver));
    }
    let (endorsed_by, voters) = integrity.chain.agreement.endorsers(height);
    Ok(Resolution::Now(Box::new(
        answer.map(|settled| complete(settled, &endorsed_by, voters)),
    )))
}

/// Finds and verifies the block that holds the batch with `header`'s sender and number.
///
/// Tries the batch index, then the transaction index, because either may be damaged.
fn block_of_batch(integrity: &Integrity, header: &BatchHeader) -> Result<Option<Block>, BlockReadError> {
    let chain = &integrity.chain;
    let view = chain.newest().view;
    let noted = readable(view.batch(&header.sender, header.incarnation, header.sequence))?;
    let indexed = match noted {
        Some(place) => block_with(chain, place.height, header)?.map(|block| (block, place.digest)),
        None => None,
    };
    if let Some((block, digest)) = &indexed
        && executed_batch(block, header).is_some_and(|batch| batch.header.digest() == *digest)
    {
        return Ok(indexed.map(|(block, _)| block));
    }
    let block = match indexed {
        Some((block, _)) => Some(block),
        None => match readable(view.transaction(&header.transaction_id(0)))? {
            Some((height, _)) => block_with(chain, height, header)?,
            None => None,
        },
    };
    if let Some(block) = &block {
        integrity.report(Damage {
            what: Damaged::Index(block.header.height),
            found_by: "read",
            why: format!(
                "batch {} of {} is not found by its number",
                header.sequence, header.sender
            ),
        });
    }
    Ok(block)
}

/// Treats a damaged index entry as a missing one.
fn readable<T>(found: Result<Option<T>, StoreError>) -> Result<Option<T>, StoreError> {
    match found {
        Err(error) if error.is_damage() => Ok(None),
        found => found,
    }
}

fn block_with(chain: &Chain, height: u64, header: &BatchHeader) -> Result<Option<Block>, BlockReadError> {
    let is_final = height <= chain.agreement.final_height();
    let block = if is_final {
        verified_block(chain, height)?.map(|(block, _)| block)
    } else {
        // The block is not final, so it cannot be verified yet. The caller gets no answer before it is final.
        chain.newest().view.block(height)?
    };
    Ok(block.filter(|block| executed_batch(block, header).is_some()))
}

/// Answers a batch that neither index finds. A sender's batches are executed without gaps. So if the sender's
/// last executed batch has the same incarnation and an equal or higher number, then this batch must be on the
/// ledger, and the index is damaged.
fn not_found(integrity: &Integrity, header: &BatchHeader) -> Result<Resolution, BlockReadError> {
    let head = integrity
        .chain
        .ledger_head(&header.sender)
        .map_err(NoProof::from)?;
    // Sequence numbers and incarnations start at 1.
    let may_be = header.sequence > 0 && header.incarnation > 0;
    let there = may_be && head.incarnation == header.incarnation && header.sequence <= head.sequence;
    if there {
        integrity.report(Damage {
            what: Damaged::Lookup(header.transaction_id(0)),
            found_by: "read",
            why: format!(
                "batch {} of {} is on the ledger and is not found",
                header.sequence, header.sender
            ),
        });
    }
    if there || (may_be && !integrity.progress.index_is_complete()) {
        let message = format!(
            "this peer's index does not find batch {} of incarnation {}, and it is or may be on the ledger: try \
             another peer",
            header.sequence, header.incarnation
        );
        return Ok(refuse(refusal(Reason::Unavailable, message)));
    }
    let message = format!(
        "batch {} of incarnation {} lies below the sender's last one and is not on the ledger: continue after the \
         sender's head",
        header.sequence, header.incarnation
    );
    Ok(refuse(refusal(Reason::SequenceGap, message)))
}
