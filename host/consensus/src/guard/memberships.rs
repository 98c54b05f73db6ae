//! Judges the memberships that a leader sends.
//!
//! An entry is compared with the membership before it in the log. The verdict must not depend on how much a node has applied: otherwise one
//! honest node could take an entry that another refuses in every later term.

use super::{Guard, HandleError, parse};
use crate::application::NodeInfo;
use crate::electorates::Sanction;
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
        let allowed = if index <= self.application.last_ordered() {
            // The log is catching up with the ledger. Old voters may have come back since, so their order says nothing.
            self.sanction(membership, None, 0)
        } else {
            let previous = self.membership_before(index, sent_before)?;
            let voters = previous
                .as_ref()
                .and_then(|previous| previous.get_joint_config().last());
            let floor = voters.and_then(|ids| self.electorates().of(ids));
            self.sanction(membership, previous.as_ref(), floor.unwrap_or(electorate))
        };
        match allowed {
            None if is_next => Err(HandleError::Membership(index)),
            allowed => Ok(allowed),
        }
    }

    /// The electorate that a membership leads to. `None` unless governance has decided on it, at height `floor` or later, and it brings back
    /// no voters that the `previous` membership has left behind.
    pub(super) fn sanction(
        &self,
        membership: &Membership,
        previous: Option<&Membership>,
        floor: u64,
    ) -> Option<u64> {
        let electorates = self.electorates();
        if previous.is_some_and(|previous| electorates.goes_back(membership, previous)) {
            return None;
        }
        match electorates.judge(membership, floor) {
            Sanction::Decided(from) => Some(from),
            Sanction::Unknown => None,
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
