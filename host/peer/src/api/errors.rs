//! Converts read errors to gRPC statuses, and reports the damage that they reveal.

use crate::chain::{BlockReadError, NoProof};
use crate::integrity::{Damage, Damaged, Integrity};
use e2l_transport::wire::refusal::Reason;
use e2l_transport::{refusal, refusal_status};
use tonic::Status;

/// Converts a read error to a gRPC status, and reports any damage for repair.
pub fn read_error_status(integrity: &Integrity, error: BlockReadError) -> Status {
    match error {
        BlockReadError::Damaged { height, why } => {
            let message = format!(
                "block {height} in its database is damaged and is being repaired from the other peers: {why}"
            );
            integrity.report(Damage {
                what: Damaged::Block(height),
                found_by: "read",
                why,
            });
            Status::data_loss(message)
        }
        BlockReadError::Unproven(error) => {
            report(integrity, &error);
            no_proof(error)
        }
    }
}

/// Reports the damage that `error` has revealed, if any, for repair.
fn report(integrity: &Integrity, error: &NoProof) {
    let (what, why) = match error {
        NoProof::DamagedLog { key, why, .. } => (Damaged::Log(key.clone()), why),
        NoProof::DamagedHeader { height, why } => (Damaged::Block(*height), why),
        NoProof::DamagedIndex { id, why } => (Damaged::Lookup(*id), why),
        // A single state value cannot be repaired: the state can only be rebuilt by replaying all blocks.
        NoProof::DamagedState(why) => return integrity.chain.must_restore(why),
        _ => return,
    };
    integrity.report(Damage {
        what,
        found_by: "read",
        why: why.clone(),
    });
}

fn no_proof(error: NoProof) -> Status {
    match error {
        NoProof::NotFinal(_) => refusal_status(&refusal(
            Reason::Unavailable,
            format!("{error}: `e2l status peers` shows whom it waits for"),
        )),
        NoProof::NotEndorsed(_) | NoProof::NotProven { .. } | NoProof::IndexUnchecked => {
            refusal_status(&refusal(Reason::Unavailable, error.to_string()))
        }
        NoProof::BeyondEnd { .. } => Status::invalid_argument(error.to_string()),
        NoProof::DamagedLog { .. }
        | NoProof::DamagedState(_)
        | NoProof::DamagedHeader { .. }
        | NoProof::DamagedIndex { .. } => Status::data_loss(error.to_string()),
        other => internal(&other),
    }
}

/// Logs an unexpected failure of a read, and converts it to `INTERNAL`.
pub fn internal(error: &dyn std::fmt::Display) -> Status {
    tracing::error!(%error, "a read failed");
    Status::internal(format!(
        "this peer cannot read its ledger: {error}; ask another peer"
    ))
}
