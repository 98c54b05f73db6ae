//! An event for tests.

use e2l_ledger::{Digest, ValidationCode};
use e2l_reader::EventRecord;
use std::collections::BTreeMap;

/// Returns an ordinary container start without attributes.
pub fn sample() -> EventRecord {
    EventRecord {
        tx_id: Digest::ZERO,
        height: 1,
        index: 0,
        validation_code: ValidationCode::Valid,
        r#type: "container",
        action: "start".to_owned(),
        actor_id: String::new(),
        attributes: BTreeMap::new(),
        scope: "local".to_owned(),
        time_nano: 2,
        received_nano: 2,
        block_time_nano: 2,
        collector: Some("provider/collector-1".to_owned()),
        sequence: 1,
        observed: "observed",
        facts: None,
        conflict: None,
        swarm: None,
        swarm_why: None,
        late: false,
        delay_ms: 0,
        sender: "collector-1".to_owned(),
        actor: "provider".to_owned(),
        finality: "final",
        endorsed_by: Vec::new(),
    }
}
