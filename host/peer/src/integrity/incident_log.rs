//! Groups related damage into one incident: adjacent blocks, or several contract logs that are damaged at the
//! same time.
//!
//! So the loss of a RocksDB column family becomes one incident, and not one per block.

use super::damage::{Damage, Damaged};
use super::incident::Incident;
use crate::base::Cause;
use crate::chain::Chain;
use e2l_store::StoreError;
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashSet};
use std::mem::{Discriminant, discriminant};
use std::time::Duration;
use tokio::time::Instant;

/// How long related damage is still added to an incident that is already repaired.
const GROUPING_TIME: Duration = Duration::from_secs(10);

/// The incidents that may still grow.
#[derive(Debug, Default)]
pub struct IncidentLog(Mutex<IncidentGroups>);

impl IncidentLog {
    /// Records damage before its repair, and raises the alarm.
    ///
    /// # Errors
    /// The record cannot be written.
    pub fn opened(&self, chain: &Chain, damage: &Damage, quarantined: usize) -> Result<(), StoreError> {
        tracing::error!(what = %damage.what, why = %damage.why, found_by = damage.found_by, "damage was found");
        let mut groups = self.0.lock();
        let group = groups.open(damage, quarantined, Instant::now(), chain.process.now_nano());
        let saved = group.incident.save(&chain.store, &group.name);
        groups.update_alarm(chain);
        saved
    }

    /// Records that `what` is repaired with data from the actor `from`, and how many more records were
    /// quarantined. Clears the alarm if no damage is left.
    ///
    /// # Errors
    /// The record cannot be written.
    pub fn closed(
        &self,
        chain: &Chain,
        what: &Damaged,
        from: &str,
        quarantined: usize,
    ) -> Result<(), StoreError> {
        tracing::warn!(%what, from, "damage was repaired");
        let mut groups = self.0.lock();
        let group = groups.close(what, from, quarantined, chain.process.now_nano());
        let saved = group.map_or(Ok(()), |group| group.incident.save(&chain.store, &group.name));
        groups.update_alarm(chain);
        saved
    }
}

/// Related damage that forms one incident.
#[derive(Debug)]
struct IncidentGroup {
    name: String,
    kind: Discriminant<Damaged>,
    /// The damage that was found first.
    first: Damaged,
    count: usize,
    open: HashSet<Damaged>,
    from: BTreeSet<String>,
    incident: Incident,
    touched: Instant,
}

#[derive(Debug, Default)]
struct IncidentGroups(Vec<IncidentGroup>);

impl IncidentGroups {
    /// Raises the alarm for the oldest unrepaired incident, or clears it if there is none.
    fn update_alarm(&self, chain: &Chain) {
        let Some(group) = self.0.iter().find(|group| !group.open.is_empty()) else {
            return chain.process.alarms.clear(&Cause::Damage);
        };
        let Incident { what, why, .. } = &group.incident;
        let alarm = format!("damaged: {what}: {why}; not served until it is repaired");
        chain.process.alarms.raise(Cause::Damage, alarm);
    }

    fn open(
        &mut self,
        damage: &Damage,
        quarantined: usize,
        now: Instant,
        now_nano: i64,
    ) -> &mut IncidentGroup {
        self.0
            .retain(|group| !group.open.is_empty() || now.duration_since(group.touched) < GROUPING_TIME);
        let at = match self.0.iter().position(|group| group.takes(&damage.what)) {
            Some(at) => at,
            None => {
                self.0.push(IncidentGroup::begin(damage, now, now_nano));
                self.0.len() - 1
            }
        };
        let group = &mut self.0[at];
        group.add(&damage.what, quarantined, now);
        group
    }

    fn close(
        &mut self,
        what: &Damaged,
        from: &str,
        quarantined: usize,
        now_nano: i64,
    ) -> Option<&IncidentGroup> {
        let group = self.0.iter_mut().find(|group| group.open.contains(what))?;
        group.open.remove(what);
        group.from.insert(from.to_owned());
        group.incident.quarantined += quarantined;
        if group.open.is_empty() {
            let from: Vec<&str> = group.from.iter().map(String::as_str).collect();
            group.incident.repaired_from = Some(from.join(", "));
            group.incident.repaired_nano = Some(now_nano);
        }
        Some(group)
    }
}

impl IncidentGroup {
    fn begin(damage: &Damage, now: Instant, found_nano: i64) -> Self {
        let height = damage.what.height();
        Self {
            name: format!("{found_nano:020}-{height}"),
            kind: discriminant(&damage.what),
            first: damage.what.clone(),
            count: 0,
            open: HashSet::new(),
            from: BTreeSet::new(),
            incident: Incident {
                found_nano,
                what: String::new(),
                height,
                last_height: height,
                found_by: damage.found_by.to_owned(),
                why: damage.why.clone(),
                quarantined: 0,
                repaired_from: None,
                repaired_nano: None,
            },
            touched: now,
        }
    }

    /// Returns whether `what` belongs to this incident. It must be the same kind of damage and, if it has a
    /// height, lie within or next to the incident's heights.
    fn takes(&self, what: &Damaged) -> bool {
        let height = what.height();
        let (first, last) = (self.incident.height, self.incident.last_height);
        let beside = height + 1 >= first && height <= last + 1;
        discriminant(what) == self.kind && (height == 0 || beside)
    }

    fn add(&mut self, what: &Damaged, quarantined: usize, now: Instant) {
        self.touched = now;
        self.count += usize::from(self.open.insert(what.clone()));
        let incident = &mut self.incident;
        incident.height = incident.height.min(what.height());
        incident.last_height = incident.last_height.max(what.height());
        incident.quarantined += quarantined;
        (incident.repaired_from, incident.repaired_nano) = (None, None);
        let (first, last) = (incident.height, incident.last_height);
        incident.what = match &self.first {
            Damaged::Block(_) if first < last => format!("blocks {first} to {last}"),
            Damaged::Index(_) if first < last => format!("indexes of blocks {first} to {last}"),
            other if self.count > 1 && other.height() == 0 => {
                format!("{other} and {} more", self.count - 1)
            }
            other => other.to_string(),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn block(height: u64) -> Damage {
        Damage {
            what: Damaged::Block(height),
            found_by: "scrub",
            why: "it is not what was signed".to_owned(),
        }
    }

    #[test]
    fn neighbours_are_one_incident_that_is_repaired_when_all_of_it_is() {
        let (mut groups, now) = (IncidentGroups::default(), Instant::now());
        for height in [7, 6, 8] {
            groups.open(&block(height), 2, now, 1);
        }
        groups.open(&block(20), 1, now, 1);
        assert_eq!(groups.0.len(), 2, "what lies apart is an incident of its own");
        let incident = &groups.0[0].incident;
        assert_eq!(
            (
                incident.what.as_str(),
                incident.height,
                incident.last_height,
                incident.quarantined
            ),
            ("blocks 6 to 8", 6, 8, 6)
        );
        for (height, from) in [(6, "user"), (8, "provider")] {
            let group = groups.close(&Damaged::Block(height), from, 0, 1).unwrap();
            assert_eq!(group.incident.repaired_from, None, "block 7 is still damaged");
        }
        let group = groups.close(&Damaged::Block(7), "user", 1, 1).unwrap();
        assert_eq!(group.incident.repaired_from.as_deref(), Some("provider, user"));
        assert_eq!(group.incident.quarantined, 7);
        let index = Damage {
            what: Damaged::Index(7),
            ..block(7)
        };
        groups.open(&index, 0, now, 1);
        assert_eq!(groups.0.len(), 3, "other damage at the same height is another");
        groups.open(&block(9), 0, now + GROUPING_TIME, 1);
        assert_eq!(
            groups
                .0
                .iter()
                .filter(|group| group.first == Damaged::Block(9))
                .count(),
            1,
            "later damage, too"
        );
    }
}
