//! Builds the replies to the `Incidents` and `Evidence` calls.
//!
//! A damaged record is reported and skipped, so that the other records are still served.

use crate::evidence::EvidencePool;
use crate::integrity::{Incident, Integrity, readable_incidents, report_records};
use e2l_ledger::Canonical;
use e2l_ledger::proof::Evidence;
use e2l_store::{Kept, LedgerStore, StoreError};
use e2l_transport::wire;
use e2l_transport::wire::{EvidenceReply, IncidentsReply, IncidentsRequest};

/// Most incidents in one reply.
const PAGE: usize = 500;

/// Returns one page of the incidents before `request.before`, oldest first. The reply includes the cursor for
/// the next older page.
///
/// # Errors
/// The store cannot be read.
pub fn incidents(integrity: &Integrity, request: &IncidentsRequest) -> Result<IncidentsReply, StoreError> {
    let before = Some(request.before.as_str()).filter(|name| !name.is_empty());
    let limit = match request.limit as usize {
        0 => PAGE,
        limit => limit.min(PAGE),
    };
    let kept = integrity.chain.store.incidents_before(before, limit)?;
    let more = kept.readable.len() == limit;
    let before = kept.readable.first().filter(|_| more);
    Ok(IncidentsReply {
        before: before.map(|(name, _)| name.clone()).unwrap_or_default(),
        incidents: readable_incidents(integrity, kept)
            .into_iter()
            .map(reply)
            .collect(),
    })
}

/// Returns the stored evidence that verifies. Reports the other records as damaged.
///
/// # Errors
/// The store cannot be read.
pub fn evidence(evidence_pool: &EvidencePool, integrity: &Integrity) -> Result<EvidenceReply, StoreError> {
    let Kept { readable, damaged } = integrity.chain.store.kept_evidence()?;
    report_records(integrity, damaged, "its checksum does not match");
    let holds = |(name, bytes): &(String, Vec<u8>)| {
        let holds = evidence_pool.book.has(bytes)
            || Evidence::decode(bytes).is_ok_and(|evidence| evidence.verify(&integrity.chain.anchor).is_ok());
        if !holds {
            report_records(
                integrity,
                vec![LedgerStore::evidence_record(name)],
                "it is not valid evidence",
            );
        }
        holds
    };
    let evidence = readable.into_iter().filter(holds);
    Ok(EvidenceReply {
        evidence: evidence.map(|(_, bytes)| bytes.into()).collect(),
    })
}

fn reply(incident: Incident) -> wire::Incident {
    wire::Incident {
        found_nano: incident.found_nano,
        what: incident.what,
        height: incident.height,
        last_height: incident.last_height.max(incident.height),
        found_by: incident.found_by,
        why: incident.why,
        quarantined: incident.quarantined as u64,
        repaired_from: incident.repaired_from.unwrap_or_default(),
        repaired_nano: incident.repaired_nano.unwrap_or_default(),
    }
}
