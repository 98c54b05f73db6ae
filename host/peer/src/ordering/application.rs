//! The Raft state machine: validates the entries that a leader wants to append, and applies the committed
//! ones.

use super::Ordering;
use super::backdating::check_not_backdated;
use super::block_time::{TimeError, check_time, slowest_clock_nano};
use super::committed::{check_calls, execute_committed};
use super::lookahead::check_lookahead;
use super::proposal_budget::{Charge, Progress, ProposalBudgets, charged_bytes};
use super::proposal_cache::CachedProposal;
use crate::chain::{Chain, Executed, leader_certificate, ordered_at};
use crate::evidence::check_proposals;
use crate::intake::inspect;
use crate::sync::catch_up;
use e2l_consensus::{
    Application, ApplicationError, Committed, Incoming, OrderedAt, Refusal, Retry, SnapshotPoint,
};
use e2l_core::Group;
use e2l_execution::{VoidProposal, check_proposal, is_preparing};
use e2l_ledger::{Canonical, Certificate, Digest, InForce, PackedProposal, ProposalHeader, SignedProposal};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::sync::Arc;
use tokio::time::Instant;

/// Why a block proposal must not be appended, and whether the leader may retry.
struct Objection {
    why: String,
    retry: Retry,
}

impl From<String> for Objection {
    fn from(why: String) -> Self {
        let retry = Retry::Never;
        Self { why, retry }
    }
}

impl From<TimeError> for Objection {
    fn from(error: TimeError) -> Self {
        let retry = match error {
            TimeError::Refused(_) => Retry::Later,
            TimeError::ClocksUnknown => Retry::Soon,
            TimeError::SignerUnknown(_) => Retry::WhenApplied,
        };
        let why = error.to_string();
        Self { why, retry }
    }
}

/// Builds an objection that may go away once the blocks below the proposal are executed.
fn retry_when_applied(why: String) -> Objection {
    let retry = Retry::WhenApplied;
    Objection { why, retry }
}

/// Returns whether a block proposal is for the next height. Only then can the rules that depend on the state
/// be checked.
fn comes_next(chain: &Chain, header: &ProposalHeader, newest: u64) -> bool {
    header.height == newest.saturating_add(1) && !chain.is_at_barrier()
}

/// The ledger as the [`Application`] of one Raft group.
pub struct LedgerApplication {
    ordering: Arc<Ordering>,
    group: Group,
    /// The configuration of all blocks that the group orders.
    config: Arc<InForce>,
    /// The latest block time that this peer has accepted. Times up to this one stay acceptable even if the
    /// clock is set back.
    latest_nano: Mutex<i64>,
    budgets: ProposalBudgets,
}

impl LedgerApplication {
    /// Connects a Raft group to the chain.
    pub fn new(ordering: Arc<Ordering>, group: Group, config: Arc<InForce>) -> Self {
        Self {
            ordering,
            group,
            config,
            latest_nano: Mutex::new(i64::MIN),
            budgets: ProposalBudgets::default(),
        }
    }

    /// Validates one block proposal that `leader` wants to append.
    fn validate_entry(&self, leader: u64, entry: &Incoming<'_>) -> Result<(), Objection> {
        // Check the height first, because that is cheap, and a follower that lags is sent many proposals that
        // it cannot accept yet.
        let packed = PackedProposal::decode(entry.payload).map_err(|error| error.to_string())?;
        check_lookahead(&packed, self.ordering.peers.chain.newest().header.height)
            .map_err(retry_when_applied)?;
        check_not_backdated(&self.ordering.peers, leader, &packed)?;
        match self.check_content(leader, entry) {
            // The entry is from an earlier term. The leader may have accepted it before it could check it,
            // and cannot drop it now. If followers refused it, that leader would lose every term that it
            // wins. So check only the time here: the executor checks all other rules again.
            Err(_) if entry.is_inherited => self.check_time(leader, &packed.header)?,
            checked => checked?,
        }
        self.check_room(leader, entry, &packed)
    }

    /// Charges an entry to the leader's budget in [`ProposalBudgets`], or refuses it if the budget is used
    /// up.
    fn check_room(
        &self,
        leader: u64,
        entry: &Incoming<'_>,
        packed: &PackedProposal,
    ) -> Result<(), Objection> {
        let charge = Charge {
            index: entry.index,
            bytes: charged_bytes(
                entry.payload.len(),
                packed.envelopes.iter().map(|envelope| envelope.unpacked_size()),
            ),
            is_inherited: entry.is_inherited,
        };
        let progress = Progress {
            block: self.ordering.peers.chain.newest().ordered.index,
            applied: entry.applied,
        };
        if self.budgets.try_charge(leader, charge, progress, Instant::now()) {
            return Ok(());
        }
        Err(retry_when_applied(
            "its leader has sent too many proposals that have not become blocks yet".to_owned(),
        ))
    }

    fn check_content(&self, leader: u64, entry: &Incoming<'_>) -> Result<(), Objection> {
        let config = &self.config;
        let inspected = inspect(&self.ordering.intake, entry.payload, &config.limits)
            .map_err(|error| error.to_string())?;
        let proposal = &inspected.proposal;
        let header = &proposal.header;
        if header.term > entry.term {
            return Err(format!(
                "it is signed for term {}, its log entry has term {}",
                header.term, entry.term
            )
            .into());
        }
        let certificate =
            leader_certificate(&self.ordering.peers.chain, proposal).map_err(|error| error.to_string())?;
        // A peer that lags may not know the leader's certificate yet. The executor checks the certificate
        // again, against the ledger's state, before the proposal becomes a block.
        let certificate = certificate
            .ok_or_else(|| retry_when_applied("its signer's certificate is not known here".to_owned()))?;
        let ordering = &self.ordering;
        check_proposal(
            proposal,
            &certificate,
            &ordering.peers.chain.network,
            config,
            &ordering.peers.chain.signatures,
        )
        .map_err(|error| error.to_string())?;
        check_calls(&inspected).map_err(|void| void.to_string())?;
        self.check_not_idle(proposal)?;
        self.check_quota(proposal)?;
        self.check_time(leader, header)?;
        self.verify_envelopes(proposal);
        let limits = config.limits.clone();
        let kept = CachedProposal { inspected, limits };
        self.ordering.proposals.keep(entry.payload.clone(), kept);
        Ok(())
    }

    /// Checks that the block time is not too far ahead of the clocks.
    fn check_time(&self, leader: u64, header: &ProposalHeader) -> Result<(), Objection> {
        let reached_nano = self
            .ordering
            .peers
            .chain
            .newest()
            .header
            .time_nano
            .max(*self.latest_nano.lock());
        check_time(&self.ordering.peers, leader, header.time_nano, reached_nano)?;
        let mut latest = self.latest_nano.lock();
        *latest = header.time_nano.max(*latest);
        Ok(())
    }

    /// Refuses an empty block proposal for the next height, unless a contract's preparation needs a block.
    /// For later heights the state is not known yet, so the executor checks this.
    fn check_not_idle(&self, proposal: &SignedProposal) -> Result<(), String> {
        let newest = self.ordering.peers.chain.newest();
        if !proposal.envelopes.is_empty()
            || !comes_next(&self.ordering.peers.chain, &proposal.header, newest.header.height)
            || is_preparing(&newest.view).map_err(|error| error.to_string())?
        {
            return Ok(());
        }
        Err(VoidProposal::Empty.to_string())
    }

    /// Refuses a block proposal for the next height if its leader has used up its quota. Such a proposal
    /// could not become a block, and would only grow the Raft log. For later heights the executor checks
    /// this.
    fn check_quota(&self, proposal: &SignedProposal) -> Result<(), String> {
        let chain = &self.ordering.peers.chain;
        let header = &proposal.header;
        let used = chain.quota_use(&header.leader);
        let used = used.map_err(|error| error.to_string())?;
        if !comes_next(chain, header, chain.newest().header.height)
            || used.may_propose(self.config.limits.actor_daily_bytes, header.time_nano)
        {
            return Ok(());
        }
        Err(VoidProposal::LeaderOverQuota(header.leader.to_string()).to_string())
    }

    /// Verifies the senders' signatures ahead of time, so that the executor thread finds them in the cache. A
    /// bad signature does not invalidate the proposal: execution refuses only that envelope.
    fn verify_envelopes(&self, proposal: &SignedProposal) {
        let brought: Vec<Certificate> = proposal
            .certificates
            .iter()
            .filter_map(|der| Certificate::parse(der).ok())
            .collect();
        for envelope in &proposal.envelopes {
            let digest = envelope.signature().certificate;
            let certificate = brought
                .iter()
                .find(|certificate| certificate.digest() == digest)
                .cloned();
            let certificate =
                certificate.or_else(|| self.ordering.peers.chain.certificate(&digest).ok().flatten());
            if let Some(certificate) = certificate {
                let (signed, signature) = (envelope.signed_digest(), envelope.signature());
                if let Err(error) =
                    self.ordering
                        .peers
                        .chain
                        .signatures
                        .verify(&signed, signature, &certificate)
                {
                    tracing::warn!(sender = %envelope.sender(), %error, "a proposed envelope will be refused");
                }
            }
        }
    }
}

impl Application for LedgerApplication {
    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>> {
        async {
            execute_committed(&self.ordering, self.group, entries)
                .await
                .map_err(|error| ApplicationError::new(&error))
        }
        .boxed()
    }

    fn snapshot_point(&self) -> Option<SnapshotPoint> {
        let chain = &self.ordering.peers.chain;
        if let Some(finalized) = chain.finalized() {
            return Some(point_of(&finalized.at)).filter(|point| point.height > 0);
        }
        // After a start, `finalized` is `None` until the newest block is final. That may need the endorsement
        // of a follower, which may first need this snapshot point to catch up. So build the point from the
        // stored final height.
        let height = chain.agreement.final_height();
        let proposal = chain.newest().view.proposal_statement(height).ok()??;
        Some(SnapshotPoint {
            height,
            header: chain.header_at(height)?.0,
            ordered: ordered_at(&chain.anchor, &proposal.header),
        })
    }

    fn newest_block(&self) -> SnapshotPoint {
        point_of(&self.ordering.peers.chain.newest())
    }

    fn validate(&self, leader: u64, entries: &[Incoming<'_>]) -> Result<(), Refusal> {
        if let Some(first) = entries.first() {
            self.budgets.release_above(first.last);
        }
        for entry in entries {
            self.validate_entry(leader, entry).map_err(|objection| Refusal {
                index: entry.index,
                why: objection.why,
                retry: objection.retry,
            })?;
        }
        Ok(())
    }

    fn contradiction(&self, held: &[u8], sent: &[u8]) {
        // Evidence needs only the signed headers, so the envelopes are not unpacked.
        let signed = |bytes| PackedProposal::decode(bytes).map(PackedProposal::without_envelopes);
        let (Ok(held), Ok(sent)) = (signed(held), signed(sent)) else {
            return;
        };
        if let Err(error) = check_proposals(&self.ordering.peers.evidence_pool, &held, &sent) {
            tracing::error!(%error, "cannot store evidence");
        }
    }

    fn catch_up(&self, height: u64, header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>> {
        catch_up(&self.ordering.peers, height, Digest(header)).boxed()
    }

    fn slowest_clock_nano(&self) -> i64 {
        slowest_clock_nano(&self.ordering.peers)
    }

    fn executed_index(&self, node: u64) -> Option<u64> {
        let (link, newest) = (
            self.ordering.peers.links.get(node)?,
            self.ordering.peers.chain.newest(),
        );
        let claimed = self.ordering.peers.contacts.heights(&link.actor).0;
        let proposal = newest.view.proposal_statement(claimed.min(newest.header.height));
        Some(proposal.ok()??.header.raft_index)
    }
}

fn point_of(block: &Executed) -> SnapshotPoint {
    SnapshotPoint {
        height: block.header.height,
        header: block.header.digest().0,
        ordered: block.ordered,
    }
}
