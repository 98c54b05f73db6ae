//! Extracts and filters a block's events. The serving peer and the verifying client share this code.

use super::filter::{passes, says_gap};
use e2l_ledger::event::Event;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Block, Call, Limits, LogEntry, Member, TransactionResult, ValidationCode};
use e2l_reader::{Endorsers, EventOrigin, lateness};
use e2l_transport::wire::{EventFilter, LedgerEvent};
use e2l_usage::EVENTS_CONTRACT;

/// The result of applying an event filter.
#[derive(Debug, Clone, Default)]
pub struct FoundEvents {
    /// The matching events, in ledger order.
    pub events: Vec<LedgerEvent>,
    /// Gap events that do not match the filter, but during which matching events may be missing.
    pub gaps: Vec<LedgerEvent>,
}

impl FoundEvents {
    /// Appends the results of a later block.
    pub fn append(&mut self, mut later: Self) {
        self.events.append(&mut later.events);
        self.gaps.append(&mut later.gaps);
    }

    /// Adds an encoded event if it matches the filter or is a relevant gap.
    fn offer(
        &mut self,
        bytes: &[u8],
        place: &EventOrigin<'_>,
        (filter, limits, endorsers): (&EventFilter, &Limits, &Endorsers),
    ) {
        let (Ok(event), sender) = (Event::decode(bytes), place.sender) else {
            return;
        };
        let list = if passes(filter, &event, sender) {
            &mut self.events
        } else if says_gap(filter, &event, sender) {
            &mut self.gaps
        } else {
            return;
        };
        let (late, delay_ms) = lateness(event.time_nano, place.block_time_nano, limits);
        list.push(LedgerEvent {
            transaction_id: place.transaction.0.to_vec().into(),
            height: place.height,
            index: place.index,
            code: u32::from(place.code as u8),
            event: bytes.to_vec().into(),
            sender: sender.name.clone(),
            actor: sender.actor.clone(),
            role: sender.role.as_str().to_owned(),
            block_time_nano: place.block_time_nano,
            late,
            delay_ms,
            sealed: endorsers.sealed,
            endorsed_by: endorsers.actors.clone(),
        });
    }
}

/// Like [`block_events`], for entries of the events contract's logs.
pub fn log_events(
    entries: Vec<LogEntry>,
    filter: &EventFilter,
    anchor: &Anchor,
    endorsers: &Endorsers,
) -> FoundEvents {
    let mut found = FoundEvents::default();
    for entry in entries {
        let limits = &anchor.config_at(entry.provenance.height).limits;
        found.offer(
            &entry.value,
            &EventOrigin::from(&entry.provenance),
            (filter, limits, endorsers),
        );
    }
    found
}

/// Returns a block's events that match the filter, and the gaps during which matching events may be missing.
/// Only valid transactions count, unless the filter sets `any_code`.
pub fn block_events(
    block: &Block,
    filter: &EventFilter,
    limits: &Limits,
    endorsers: &Endorsers,
) -> FoundEvents {
    let mut found = FoundEvents::default();
    for (index, sender, call, result) in calls(block) {
        let wanted = result.code == ValidationCode::Valid || filter.any_code;
        if !wanted || call.chaincode != EVENTS_CONTRACT || call.function != "createEvent" {
            continue;
        }
        let place = EventOrigin {
            transaction: result.id,
            code: result.code,
            height: block.header.height,
            index,
            block_time_nano: block.header.time_nano,
            sender,
        };
        found.offer(&call.argument, &place, (filter, limits, endorsers));
    }
    found
}

/// Iterates over a block's executed calls with index, sender and result. Refused envelopes are skipped.
fn calls(block: &Block) -> impl Iterator<Item = (u32, &Member, &Call, &TransactionResult)> {
    let executed = block.outcomes().filter(|outcome| !outcome.refused);
    executed.flat_map(|outcome| {
        let called = outcome.envelope.calls().iter().zip(outcome.results).enumerate();
        called.filter_map(move |(offset, (call, result))| {
            let index = u32::try_from(outcome.first + offset).ok()?;
            Some((index, outcome.envelope.sender(), call, result))
        })
    })
}
