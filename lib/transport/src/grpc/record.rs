//! Converts events from their wire form into [`EventRecord`]s.

use crate::wire;
use e2l_ledger::event::Event;
use e2l_ledger::{Digest, Member, Role, ValidationCode};
use e2l_reader::{Endorsers, EventOrigin, EventRecord};

/// The error for an event from a peer that cannot be decoded.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "the peer sent event {index} of block {height} in a form that cannot be read: {why}; upgrade e2l if the peer is newer"
)]
pub struct RecordError {
    /// Height of the event's block.
    pub height: u64,
    /// Index in the block.
    pub index: u32,
    /// What is wrong.
    pub why: String,
}

impl TryFrom<wire::LedgerEvent> for EventRecord {
    type Error = RecordError;

    /// # Errors
    /// The canonical event, the transaction id or the validation code cannot be read.
    fn try_from(sent: wire::LedgerEvent) -> Result<Self, RecordError> {
        let (height, index) = (sent.height, sent.index);
        let fail = |why: String| RecordError { height, index, why };
        let id = <[u8; 32]>::try_from(sent.transaction_id.as_ref())
            .map_err(|_| fail(format!("its id has {} bytes, not 32", sent.transaction_id.len())))?;
        let validation_code =
            code(sent.code).ok_or_else(|| fail(format!("validation code {} is unknown", sent.code)))?;
        let event = Event::decode(&sent.event).map_err(|error| fail(error.to_string()))?;
        let role: Role = sent
            .role
            .parse()
            .map_err(|_| fail(format!("its sender's role `{}` is unknown", sent.role)))?;
        let sender = Member {
            actor: sent.actor,
            role,
            name: sent.sender,
        };
        let place = EventOrigin {
            transaction: Digest(id),
            code: validation_code,
            height,
            index,
            block_time_nano: sent.block_time_nano,
            sender: &sender,
        };
        let endorsers = Endorsers {
            actors: sent.endorsed_by,
            sealed: sent.sealed,
        };
        Ok(Self::new(event, &place, (sent.late, sent.delay_ms), endorsers))
    }
}

fn code(number: u32) -> Option<ValidationCode> {
    ValidationCode::ALL
        .iter()
        .copied()
        .find(|code| u32::from(*code as u8) == number)
}
