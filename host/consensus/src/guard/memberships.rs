//! Judges the memberships that a leader sends.
//!
//! An entry is compared with the membership before it in the log. If it were compared with the applied membership, one
//! honest node could take an entry that another refuses in every later term.

use super::{Guard, HandleError, parse};
use crate::application::NodeInfo;
use crate::types::{Marker, TypeConfig};
use openraft::Entry;
use openraft::entry::RaftPayload;
use std::sync::atomic::Ordering;

type Membership = openraft::Membership<u64, NodeInfo>;

impl Guard {
    /// The electorate after an entry, named by its first height. `sent_before` are the entries before it in its message.
    ///
    /// Returns `None` if the entry cannot be judged yet: a block that this node has still to execute may allow its membership.
    pub(super) fn led_to(
        &self,
        entry: &Entry<TypeConfig>,
        sent_before: &[Entry<TypeConfig>],
        electorate: u64,
    ) -> Result<Option<u64>, HandleError> {
        let Some(membership) = entry.get_membership() else {
            return Ok(Some(electorate));
        };
        let index = entry.log_id.index;
        let is_next = self.applied.load(Ordering::Acquire).saturating_add(1) >= index;
        let (electorates, floor) = match self.application.height_before(index) {
            // What was decided after the entry says nothing about it.
            Some(height) => (self.electorates().decided_by(height), 0),
            None => (self.electorates(), electorate),
        };
        let previous = self.membership_before(index, sent_before)?;
        let voters = previous
            .as_ref()
            .and_then(|previous| previous.get_joint_config().last());
        let floor = voters.and_then(|ids| electorates.of(ids)).unwrap_or(floor);
        match electorates.sanction(membership, previous.as_ref(), floor) {
            None if is_next => Err(HandleError::Membership(index)),
            allowed => Ok(allowed),
        }
    }

    /// The last membership below an index: in the message, else in the log, else the applied one.
    fn membership_before(
        &self,
        index: u64,
        sent_before: &[Entry<TypeConfig>],
    ) -> Result<Option<Membership>, HandleError> {
        let applied = self.applied.load(Ordering::Acquire);
        // Raft ignores what a message says about applied entries, so a liar can put anything there.
        let mut sent = sent_before
            .iter()
            .rev()
            .take_while(|entry| entry.log_id.index > applied);
        if let Some(membership) = sent.find_map(RaftPayload::get_membership) {
            return Ok(Some(membership.clone()));
        }
        let first_sent = sent_before.first().map_or(index, |first| first.log_id.index);
        let end = first_sent.min(self.log.last_index().map_or(0, |last| last + 1));
        for index in (applied + 1..end).rev() {
            if let Some(membership) = self.held(index)?.as_ref().and_then(RaftPayload::get_membership) {
                return Ok(Some(membership.clone()));
            }
        }
        Ok(self.applied_membership())
    }

    /// The last membership that was applied from the log. A restored ledger's membership has no entry, and may be newer than the log.
    pub(super) fn applied_membership(&self) -> Option<Membership> {
        let Marker { membership, .. } = parse(&self.application.applied().ok()??).ok()?;
        membership
            .log_id()
            .filter(|id| id.index > 0)
            .map(|_| membership.membership().clone())
    }
}
