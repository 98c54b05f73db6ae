//! Incidents: this peer's stored records of damage and repair.

use super::Integrity;
use super::damage::Damage;
use e2l_store::{Kept, LedgerStore, StoreError};
use serde::{Deserialize, Serialize};

/// A stored record of damage and its repair. Times are nanoseconds since the Unix epoch.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Incident {
    /// When the damage was found.
    pub found_nano: i64,
    /// What is damaged: `block 5`, `blocks 5 to 9`, `ledger`, ...
    pub what: String,
    /// Height of the first damaged block, or 0 if no block is concerned.
    pub height: u64,
    /// Height of the last damaged block.
    pub last_height: u64,
    /// How the damage was found, such as `read`, `scrub` or `start`.
    pub found_by: String,
    /// The check that failed first.
    pub why: String,
    /// How many damaged records were quarantined, that is, kept aside for inspection.
    pub quarantined: usize,
    /// The actors whose peers supplied the intact data, or `nobody` if it is lost. `None` until the repair.
    pub repaired_from: Option<String>,
    /// When the damage was repaired.
    pub repaired_nano: Option<i64>,
}

impl Incident {
    /// Creates an incident for damage that was found at a start and concerns no single block.
    pub fn at_start(what: &str, why: String, found_nano: i64) -> Self {
        Self {
            found_nano,
            what: what.to_owned(),
            height: 0,
            last_height: 0,
            found_by: "start".to_owned(),
            why,
            quarantined: 0,
            repaired_from: None,
            repaired_nano: None,
        }
    }

    /// Stores the incident durably under `name`, replacing any incident of that name.
    ///
    /// # Errors
    /// The store cannot be written.
    pub fn save(&self, store: &LedgerStore, name: &str) -> Result<(), StoreError> {
        // Serializing numbers and strings cannot fail.
        store.save_incident(name, &serde_json::to_vec(self).unwrap_or_default())
    }
}

/// Decodes stored incidents. Reports the records that are damaged or cannot be decoded.
pub fn readable_incidents(integrity: &Integrity, kept: Kept) -> Vec<Incident> {
    let Kept { readable, damaged } = kept;
    report_records(integrity, damaged, "its checksum does not match");
    let read = readable.into_iter().filter_map(|(name, record)| {
        let incident = serde_json::from_slice(&record).ok();
        if incident.is_none() {
            report_records(
                integrity,
                vec![LedgerStore::incident_record(&name)],
                "it cannot be decoded as an incident",
            );
        }
        incident
    });
    read.collect()
}

/// Reports the named local records as damaged.
pub fn report_records(integrity: &Integrity, names: Vec<String>, why: &str) {
    for name in names {
        integrity.report(Damage::to_record(name, "read", why));
    }
}
