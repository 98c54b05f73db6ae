//! The leader's loop: *cuts* block proposals (selects their envelopes from the pool), signs them and hands
//! them to Raft, a few at a time.

use super::Ordering;
use super::backdating::would_be_backdated;
use super::block_time::{TimeError, check_time};
use super::pending_certificates::PendingCertificates;
use super::proposal_cache::{CachedProposal, has_request};
use crate::chain::Chain;
use crate::intake::{Intake, Load, Pooled, is_request_on_ledger, refuse, without_stale};
use bytes::Bytes;
use e2l_consensus::{Leadership, RaftNode};
use e2l_core::{Group, WINDOW};
use e2l_execution::is_preparing;
use e2l_ledger::limits::BLOCK_MAX_BYTES;
use e2l_ledger::{
    Canonical, Digest, Envelope, InspectedProposal, PackedProposal, ProposalHeader, SignedProposal, Signer,
    request_fits,
};
use e2l_transport::refusal;
use e2l_transport::wire::refusal::Reason;
use futures::stream::{FuturesUnordered, StreamExt};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

/// Most proposals in flight, so that one is executed while the next is replicated.
const IN_FLIGHT: usize = 3;
/// While the previous block is not final, events wait up to this long, so that more of them share the next
/// block. Every block costs each peer some milliseconds, however little it holds.
const PACE: Duration = Duration::from_millis(20);
/// How often a leader that waits for finality checks again.
const RECHECK: Duration = Duration::from_millis(5);

/// Proposes blocks whenever this peer leads `group`. Runs until the group's Raft node is gone.
pub async fn propose(ordering: &Ordering, raft: &RaftNode, group: Group) {
    let (mut signed, mut leadership) = (LastSigned::default(), raft.leadership());
    loop {
        let now = leadership.borrow_and_update().clone();
        if now.is_leader() {
            // A new leader must execute all entries of earlier terms before it can propose the next block.
            match raft.linearizable().await {
                Ok(()) => lead(ordering, raft, group, now.term, &mut leadership, &mut signed).await,
                Err(error) => {
                    tracing::debug!(%error, "leadership is not confirmed yet");
                    tokio::time::sleep(RECHECK).await;
                }
            }
            continue;
        }
        if leadership.changed().await.is_err() {
            return;
        }
    }
}

/// The last block proposal that this peer signed. Signing two proposals for one term and height would be
/// evidence against this peer. A peer never leads the same term twice, so this record need not outlive the
/// Raft group or the process.
#[derive(Default)]
struct LastSigned {
    term: u64,
    height: u64,
}

/// The last block proposal, on which the next one builds.
struct Head {
    height: u64,
    proposal: Digest,
    time_nano: i64,
    /// Whether the block may change the configuration. If so, the next proposal waits until this block is
    /// executed, because it must follow the rules of the resulting configuration.
    decides: bool,
}

impl Head {
    fn of(header: &ProposalHeader, decides: bool) -> Self {
        Self {
            height: header.height,
            proposal: header.digest(),
            time_nano: header.time_nano,
            decides,
        }
    }

    /// Returns whether this block may change the configuration, and is not executed here yet.
    fn is_undecided(&self, chain: &Chain) -> bool {
        self.decides && chain.newest().header.height < self.height
    }
}

/// The position and time of the block proposal that is about to be cut.
#[derive(Clone, Copy)]
struct Next {
    term: u64,
    /// The log index that Raft will give the proposal.
    raft_index: u64,
    height: u64,
    time_nano: i64,
}

async fn lead(
    ordering: &Ordering,
    raft: &RaftNode,
    group: Group,
    term: u64,
    leadership: &mut watch::Receiver<Leadership>,
    signed: &mut LastSigned,
) {
    tracing::info!(term, "this peer leads");
    let tip = ordering.peers.chain.newest().header;
    if signed.term == term && signed.height > tip.height {
        tracing::warn!(
            term,
            height = signed.height,
            "a proposal became no block: this peer gives up the lead, so as not to sign two proposals for one term and height"
        );
        raft.give_up_lead().await;
        return;
    }
    let mut head = Head {
        height: tip.height,
        proposal: tip.proposal,
        time_nano: tip.time_nano,
        decides: false,
    };
    warn_of_time(&head, ordering.peers.process.now_nano());
    // For the rest of this term, Raft appends only this loop's proposals, so their log indexes can be
    // predicted.
    let last_entry = raft.reach().last;
    let mut in_flight = FuturesUnordered::new();
    let mut changes = ordering.intake.pool.changes();
    let mut finalized = ordering.peers.chain.watch_finalized();
    let (mut oldest, mut pending) = (None, PendingCertificates::default());
    ordering.intake.pool.unpropose();
    loop {
        changes.mark_unchanged();
        finalized.mark_unchanged();
        let next = Next {
            term,
            raft_index: last_entry + 1 + (head.height - tip.height),
            height: head.height + 1,
            time_nano: ordering.peers.process.now_nano().max(head.time_nano),
        };
        let cut = if in_flight.len() >= IN_FLIGHT || head.is_undecided(&ordering.peers.chain) {
            Cut::Wait
        } else if ordering.peers.chain.agreement.next_group() != group {
            // An executed block has changed the configuration, so this Raft group orders no more blocks.
            Cut::Wait
        } else {
            // Check the time before proposing. A proposal with a wrong time would stay in this peer's log
            // even if the followers refuse it, and a later leader could commit it on this peer alone.
            match check_time(
                &ordering.peers,
                ordering.peers.chain.me.raft_id().unwrap_or_default(),
                next.time_nano,
                head.time_nano,
            ) {
                Ok(()) => cut(&ordering.intake, next, in_flight.len(), &head, &mut oldest),
                Err(TimeError::ClocksUnknown | TimeError::SignerUnknown(_)) => Cut::Soon,
                Err(TimeError::Refused(why)) => {
                    tracing::warn!(term, why, "this peer cannot date a block: it gives up the lead");
                    return raft.step_aside().await;
                }
            }
        };
        if let Cut::Now(envelopes) = cut {
            if !has_quota(&ordering.peers.chain, next) {
                tracing::warn!(
                    term,
                    "too much of what this peer has proposed was refused: it gives up the lead"
                );
                return raft.step_aside().await;
            }
            if would_be_backdated(&ordering.peers, next.time_nano, &envelopes) {
                tracing::warn!(
                    term,
                    "this peer's clock is hours behind the others': it gives up the lead"
                );
                return raft.step_aside().await;
            }
            let inspected = build(&ordering.peers.chain, next, &head, envelopes, &mut pending);
            head = Head::of(
                &inspected.proposal.header,
                may_decide(&ordering.peers.chain, &inspected),
            );
            *signed = LastSigned {
                term,
                height: head.height,
            };
            let bytes = Bytes::from(PackedProposal::packed_already(&inspected).encode());
            let limits = ordering.peers.chain.config().limits.clone();
            ordering
                .proposals
                .keep(bytes.clone(), CachedProposal { inspected, limits });
            let (height, proposed) = (head.height, raft.propose(bytes));
            in_flight.push(async move { (height, proposed.await) });
            continue;
        }
        let recheck = async {
            match cut {
                Cut::Soon => tokio::time::sleep(RECHECK).await,
                Cut::At(due) => tokio::time::sleep_until(due).await,
                _ => std::future::pending().await,
            }
        };
        tokio::select! {
            Some((height, done)) = in_flight.next() => {
                if let Err(error) = done {
                    tracing::info!(term, %error, "a proposal was not committed: this peer pauses proposing");
                    ordering.intake.pool.unpropose();
                    return;
                }
                // If a committed proposal has not become a block, then neither will the proposals that build
                // on it. Stop proposing.
                if ordering.peers.chain.newest().header.height < height {
                    return;
                }
            }
            _ = changes.changed(), if in_flight.len() < IN_FLIGHT => {}
            _ = finalized.changed(), if matches!(cut, Cut::Soon) => {}
            _ = leadership.changed() => {
                let now = leadership.borrow_and_update().clone();
                if !now.is_leader() || now.term != term {
                    tracing::info!(term, "this peer is no longer the leader");
                    return;
                }
            }
            () = recheck => {}
        }
    }
}

/// Returns whether this peer has enough quota for followers to accept its proposal. If the quota cannot be
/// read, returns true and leaves the check to the followers.
fn has_quota(chain: &Chain, next: Next) -> bool {
    let quota = chain.config().limits.actor_daily_bytes;
    chain
        .quota_use(chain.me.member())
        .map_or(true, |used| used.may_propose(quota, next.time_nano))
}

/// Warns if the ledger's time is ahead of the clock, as after a fast clock was corrected.
fn warn_of_time(head: &Head, now_nano: i64) {
    let ahead_s = head.time_nano.saturating_sub(now_nano) / 1_000_000_000;
    if ahead_s > 0 {
        tracing::warn!(
            ahead_s,
            "the last block is dated after this peer's clock: all blocks get its time until the clock has reached it"
        );
    }
}

/// Returns whether a block may change the configuration, through a request or a step of a contract's
/// preparation.
fn may_decide(chain: &Chain, inspected: &InspectedProposal) -> bool {
    has_request(&inspected.proposal)
        // If the state cannot be read, assume that it may.
        || is_preparing(&chain.newest().view).unwrap_or(true)
}

enum Cut {
    Now(Vec<Pooled>),
    /// Gather more events until this time.
    At(Instant),
    /// Work is waiting for finality or for the other peers' clocks: check again soon.
    Soon,
    Wait,
}

/// Decides whether to cut a block proposal now.
///
/// Gathers events for `block_timeout_ms`, or until the block is full. While a request or a contract upgrade
/// waits, cuts as soon as the earlier blocks are final.
fn cut(intake: &Intake, next: Next, in_flight: usize, head: &Head, oldest: &mut Option<Instant>) -> Cut {
    let chain = &intake.chain;
    let config = chain.config();
    let limits = &config.limits;
    let waiting = intake.pool.unproposed(next.term);
    if waiting == Load::default() {
        *oldest = None;
        return cut_empty(chain, in_flight, head);
    }
    let final_height = chain.agreement.final_height();
    let limit = Load {
        transactions: limits.block_max_transactions,
        bytes: BLOCK_MAX_BYTES,
    };
    if head.height.saturating_sub(final_height) >= WINDOW {
        return Cut::Soon;
    }
    let full = waiting.transactions >= limit.transactions || waiting.bytes >= limit.bytes;
    let since = *oldest.get_or_insert_with(Instant::now);
    // Do not delay a request, or a contract's preparation, which advances only one step per block.
    let is_awaited = || intake.pool.has_requests() || is_preparing(&chain.newest().view).unwrap_or(false);
    if !full && limits.block_timeout_ms > 0 && !is_awaited() {
        let due = since + Duration::from_millis(limits.block_timeout_ms);
        if Instant::now() < due {
            return Cut::At(due);
        }
    } else if !full && in_flight > 0 {
        return Cut::Wait;
    } else if !full && head.height > final_height && since.elapsed() < PACE {
        return Cut::Soon;
    }
    *oldest = None;
    still_valid(intake, next, intake.pool.cut(next.term, limit))
}

/// Drops the envelopes that became invalid while they waited in the pool.
fn still_valid(intake: &Intake, next: Next, cut: Vec<Pooled>) -> Cut {
    let cut = without_inadmissible(intake, next.height, without_stale(intake, cut, next.time_nano));
    if cut.is_empty() { Cut::Soon } else { Cut::Now(cut) }
}

/// Refuses the requests that no peer would accept in a block at `height`.
fn without_inadmissible(intake: &Intake, height: u64, mut cut: Vec<Pooled>) -> Vec<Pooled> {
    cut.retain(|pooled| {
        let Some(why) = inadmissible(&intake.chain, &pooled.envelope, height) else {
            return true;
        };
        refuse(intake, pooled, &refusal(Reason::Malformed, why));
        false
    });
    cut
}

/// Returns why a request would be refused at `height`. The leader checks this beforehand, because a refused
/// envelope stays on the ledger and counts against the leader's quota.
fn inadmissible(chain: &Chain, envelope: &Envelope, height: u64) -> Option<&'static str> {
    let Envelope::Request(request) = envelope else {
        return None;
    };
    if !request_fits(&request.call) {
        return Some("it is too large for a block: make it smaller");
    }
    if request.header.expires_at < height {
        return Some("the request has expired while it waited: sign it again");
    }
    is_request_on_ledger(chain, envelope).then_some("it is already on the ledger")
}

/// Decides whether to cut an empty block. One is needed only for the next step of a contract's preparation,
/// once all earlier blocks are final.
fn cut_empty(chain: &Chain, in_flight: usize, head: &Head) -> Cut {
    let newest = chain.newest();
    if in_flight > 0 || newest.header.height != head.height {
        return Cut::Wait;
    }
    match is_preparing(&newest.view) {
        Ok(true) if chain.agreement.final_height() < head.height => Cut::Soon,
        Ok(true) => Cut::Now(Vec::new()),
        Ok(false) => Cut::Wait,
        Err(error) => {
            tracing::error!(%error, "the state cannot be read");
            Cut::Wait
        }
    }
}

fn build(
    chain: &Chain,
    next: Next,
    head: &Head,
    pooled: Vec<Pooled>,
    pending: &mut PendingCertificates,
) -> InspectedProposal {
    let header = ProposalHeader {
        network: chain.network,
        leader: chain.me.member().clone(),
        term: next.term,
        raft_index: next.raft_index,
        height: next.height,
        previous: head.proposal,
        time_nano: next.time_nano,
        certificates_root: Digest::ZERO,
        envelopes_root: Digest::ZERO,
        envelopes: 0,
    };
    let signer = chain.me.signer();
    let certificates = pending.certificates(chain, next.height, signer.certificate(), &pooled);
    let (envelopes, inspections): (Vec<_>, _) = pooled
        .into_iter()
        .map(|pooled| (pooled.envelope, pooled.inspection))
        .unzip();
    InspectedProposal {
        proposal: SignedProposal::sign(header, certificates, envelopes, &*signer),
        inspections,
    }
}
