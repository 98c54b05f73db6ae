//! What Raft drives: validates what a leader wants to append, applies what is committed.

use crate::admission::inspect;
use crate::backdating::check_not_backdated;
use crate::block_time::{TimeError, allowed_drift_ms, check_time, slowest_clock_nano};
use crate::catch_up::{catch_up, ordered_at};
use crate::chain::{ChainError, check_calls, leader_certificate};
use crate::chain_thread::ChainThread;
use crate::evidence::check_proposals;
use crate::links::Links;
use crate::lookahead::check_lookahead;
use crate::node::{Executed, Node};
use crate::proposal_budget::{Charge, Progress, ProposalBudgets, charged_bytes};
use crate::proposal_cache::Kept;
use e2l_consensus::{
    Application, ApplicationError, Committed, Incoming, OrderedAt, Refusal, Retry, SnapshotPoint,
};
use e2l_execution::{VoidProposal, check_proposal, is_preparing};
use e2l_ledger::{
    Canonical, Certificate, Digest, InForce, NetworkConfig, PackedProposal, ProposalHeader, SignedProposal,
};
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

/// Why a proposal must not be appended.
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

/// An objection that the blocks below the proposal may remove.
fn early(why: String) -> Objection {
    let retry = Retry::WhenApplied;
    Objection { why, retry }
}

/// Whether a proposal is for the height after the newest block, whose configuration is in force. Only then can all its rules be checked.
fn comes_next(node: &Node, header: &ProposalHeader, newest: u64) -> bool {
    header.height == newest.saturating_add(1) && !node.is_at_barrier()
}

/// Executes committed entries, each when the window and the barrier allow it. It never returns if the peer halts or stops before.
///
/// # Errors
/// The store or the engine failed.
async fn execute(node: &Node, chain: &ChainThread, mut entries: Vec<Committed>) -> Result<(), ChainError> {
    loop {
        let mut progress = node.agreement.watch();
        let executed = chain.run(move |chain| chain.apply(entries));
        entries = executed.await.map_err(|_| ChainError::Stopped)??;
        if entries.is_empty() {
            return Ok(());
        }
        // The sender is a part of `node`, so the channel stays open.
        let _ = progress.changed().await;
    }
}

/// The latest time of a proposal that this peer has accepted. It stays acceptable if the clock is put back.
#[derive(Clone, Copy)]
struct LatestTime {
    nano: i64,
    /// The drift that was allowed for that proposal.
    drift_ms: u64,
}

/// The ledger, as Raft sees it.
pub struct LedgerApplication {
    node: Arc<Node>,
    chain: ChainThread,
    links: Arc<Links>,
    latest_time: Mutex<LatestTime>,
    budgets: ProposalBudgets,
}

impl LedgerApplication {
    /// Connects Raft to the chain.
    pub fn new(node: Arc<Node>, chain: ChainThread, links: Arc<Links>) -> Self {
        Self {
            node,
            chain,
            links,
            latest_time: Mutex::new(LatestTime {
                nano: i64::MIN,
                drift_ms: 0,
            }),

            budgets: ProposalBudgets::default(),
        }
    }

    /// One proposal that a leader wants to append.
    fn judge(&self, leader: u64, entry: &Incoming<'_>) -> Result<(), Objection> {
        // This comes first, because it is cheap. A follower that lags is sent many proposals that must wait.
        let packed = PackedProposal::decode(entry.payload).map_err(|error| error.to_string())?;
        check_lookahead(&packed, self.node.newest().header.height).map_err(early)?;
        check_not_backdated(&self.node, leader, &packed)?;
        loop {
            let config = self.node.config();
            let judged = self.judge_under(leader, &config, entry, &packed);
            // A block that was executed meanwhile may have changed the rules, also so that nothing is wrong any more.
            if judged.is_ok() || Arc::ptr_eq(&config, &self.node.config()) {
                if judged.is_err() && entry.is_inherited {
                    // The leader may have taken it before it could judge it, and cannot drop it. Refusing would end every term of that leader.
                    // The chain checks all rules again, except for the time.
                    self.check_time(leader, &packed.header)?;
                } else {
                    judged?;
                }
                return self.check_room(leader, entry, &packed);
            }
        }
    }

    /// Checks that the leader's budget has room for an entry, and counts it.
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
            block: self.node.newest().ordered.index,
            applied: entry.applied,
        };
        // All peers of one actor share a budget, or each replacement would bring a new one.
        let first_peer = first_peer_of_actor(&self.node, leader).unwrap_or(leader);
        if self
            .budgets
            .has_room(first_peer, charge, progress, Instant::now())
        {
            return Ok(());
        }
        Err(early(
            "its leader has sent much, and no block came of it yet".to_owned(),
        ))
    }

    fn judge_under(
        &self,
        leader: u64,
        config: &InForce,
        entry: &Incoming<'_>,
        packed: &PackedProposal,
    ) -> Result<(), Objection> {
        let inspected = match inspect(&self.node, entry.payload, &config.limits) {
            Ok(inspected) => inspected,
            Err(error) => return self.unless_out_of_turn(leader, packed, error.to_string()),
        };
        let proposal = &inspected.proposal;
        let header = &proposal.header;
        if header.term > entry.term {
            return Err(format!(
                "it is signed for term {}, its log entry has term {}",
                header.term, entry.term
            )
            .into());
        }
        let certificate = leader_certificate(&self.node, proposal).map_err(|error| error.to_string())?;
        // A peer that has still to execute the blocks below may not know the leader's certificate yet. The chain checks it again, with the
        // ledger's state, before the proposal becomes a block.
        let certificate =
            certificate.ok_or_else(|| early("its signer's certificate is not known here".to_owned()))?;
        let node = &self.node;
        match check_proposal(proposal, &certificate, &node.network, config, &node.signatures) {
            Ok(()) => {}
            Err(error) if error.depends_on_configuration() => {
                return self.unless_out_of_turn(leader, packed, error.to_string());
            }
            Err(error) => return Err(error.to_string().into()),
        }
        check_calls(&inspected).map_err(|void| void.to_string())?;
        self.check_not_idle(proposal)?;
        self.check_quota(proposal, config)?;
        self.check_time(leader, header)?;
        self.verify_envelopes(proposal);
        let limits = config.limits.clone();
        let kept = Kept { inspected, limits };
        self.node.proposals.keep(entry.payload.clone(), kept);
        Ok(())
    }

    /// No leader may date a block far ahead of this peer's clock.
    fn check_time(&self, leader: u64, header: &ProposalHeader) -> Result<(), Objection> {
        let (nano, drift_ms) = (header.time_nano, allowed_drift_ms(&self.node, header.height));
        let latest = *self.latest_time.lock();
        let mut reached_nano = self.node.newest().header.time_nano;
        // A time that only a higher limit has allowed counts when it is in a block. Its proposal may be void, or unknown to the other peers.
        if latest.drift_ms <= drift_ms {
            reached_nano = reached_nano.max(latest.nano);
        }
        match check_time(&self.node, leader, drift_ms, nano, reached_nano) {
            Err(TimeError::Refused(why)) if nano <= latest.nano => return Err(early(why)),
            checked => checked?,
        }
        let mut latest = self.latest_time.lock();
        if nano > latest.nano {
            *latest = LatestTime { nano, drift_ms };
        }
        Ok(())
    }

    /// A proposal with nothing in it is refused if it comes next and no preparation needs a block. Of one that comes later
    /// only the state of blocks that this peer has still to execute says whether it is needed: the chain asks that.
    fn check_not_idle(&self, proposal: &SignedProposal) -> Result<(), String> {
        let newest = self.node.newest();
        if !proposal.envelopes.is_empty()
            || !comes_next(&self.node, &proposal.header, newest.header.height)
            || is_preparing(&newest.view).map_err(|error| error.to_string())?
        {
            return Ok(());
        }
        Err(VoidProposal::Empty.to_string())
    }

    /// A leader whose proposals were refused too often is not heard: no block would come of what it sends, and the log would grow. What comes
    /// later the chain judges.
    fn check_quota(&self, proposal: &SignedProposal, config: &NetworkConfig) -> Result<(), String> {
        let header = &proposal.header;
        let used = self.node.quota_use(&header.leader);
        let used = used.map_err(|error| error.to_string())?;
        if !comes_next(&self.node, header, self.node.newest().header.height)
            || used.may_propose(config.limits.actor_daily_bytes, header.time_nano)
        {
            return Ok(());
        }
        Err(VoidProposal::LeaderOverQuota(header.leader.to_string()).to_string())
    }

    /// A proposal that breaks a rule of the configuration that this peer has come to: it is refused if it comes next.
    /// Blocks that this peer has still to execute may change the configuration, and then the chain decides: whoever
    /// refuses what the others accept is never told that those blocks are committed. Blocks that it has executed, before
    /// Raft came to them, may have changed it: no block comes of such a proposal.
    fn unless_out_of_turn(&self, leader: u64, packed: &PackedProposal, why: String) -> Result<(), Objection> {
        if comes_next(&self.node, &packed.header, self.node.newest().header.height) {
            return Err(why.into());
        }
        let statement = packed.clone().into_statement();
        check_signed(&self.node, &statement).map_err(early)?;
        // The chain has no clock.
        self.check_time(leader, &statement.header)?;
        tracing::debug!(%why, "a proposal is judged by the chain, when its turn comes");
        Ok(())
    }

    /// Checks the senders' signatures now, off the execution thread, so that execution finds them checked. A
    /// bad one does not make the proposal bad: its envelope gets its code when it is executed.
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
            let certificate = certificate.or_else(|| self.node.certificate(&digest).ok().flatten());
            if let Some(certificate) = certificate {
                let (signed, signature) = (envelope.signed_digest(), envelope.signature());
                if let Err(error) = self.node.signatures.verify(&signed, signature, &certificate) {
                    tracing::warn!(sender = %envelope.sender(), %error, "a proposed envelope will be refused");
                }
            }
        }
    }
}

impl Application for LedgerApplication {
    fn applied(&self) -> Result<Option<Vec<u8>>, ApplicationError> {
        let marker = self
            .node
            .store
            .tip()
            .map_err(|error| ApplicationError::new(&error))?
            .raft_applied;
        Ok(marker)
    }

    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>> {
        async {
            execute(&self.node, &self.chain, entries)
                .await
                .map_err(|error| ApplicationError::new(&error))
        }
        .boxed()
    }

    fn snapshot_point(&self) -> Option<SnapshotPoint> {
        if let Some(finalized) = self.node.finalized() {
            return Some(point_of(&finalized.at)).filter(|point| point.height > 0);
        }
        // After a start no final state is known until the newest block is final. A follower may have to endorse that block, and may need this pointer first.
        let height = self.node.agreement.final_height();
        let proposal = self.node.newest().view.proposal_statement(height).ok()??;
        Some(SnapshotPoint {
            height,
            header: self.node.header_at(height)?.0,
            ordered: ordered_at(&self.node.anchor, &proposal.header),
        })
    }

    fn newest_block(&self) -> SnapshotPoint {
        point_of(&self.node.newest())
    }

    fn go_on_at(&self, marker: Vec<u8>) -> BoxFuture<'_, Result<(), ApplicationError>> {
        let saved = self.chain.run(move |chain| chain.save_marker(marker));
        async {
            saved
                .await
                .unwrap_or(Err(ChainError::Stopped))
                .map_err(|error| ApplicationError::new(&error))
        }
        .boxed()
    }

    fn validate(&self, leader: u64, entries: &[Incoming<'_>]) -> Result<(), Refusal> {
        if let Some(first) = entries.first() {
            self.budgets.release_above(first.last);
        }
        for entry in entries {
            self.judge(leader, entry).map_err(|objection| Refusal {
                index: entry.index,
                why: objection.why,
                retry: objection.retry,
            })?;
        }
        Ok(())
    }

    fn contradiction(&self, held: &[u8], sent: &[u8]) {
        // Only what was signed counts: it need not unpack.
        let signed = |bytes| PackedProposal::decode(bytes).map(PackedProposal::into_statement);
        let (Ok(held), Ok(sent)) = (signed(held), signed(sent)) else {
            return;
        };
        if let Err(error) = check_proposals(&self.node, &held, &sent) {
            tracing::error!(%error, "evidence cannot be kept");
        }
    }

    fn catch_up(&self, height: u64, header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>> {
        catch_up(&self.node, &self.links, &self.chain, height, Digest(header)).boxed()
    }

    fn slowest_clock_nano(&self) -> i64 {
        slowest_clock_nano(&self.node)
    }

    fn executed_index(&self, node: u64) -> Option<u64> {
        let (link, newest) = (self.links.get(node)?, self.node.newest());
        let claimed = self.node.heard_peers.heights(&link.actor).0;
        let proposal = newest.view.proposal_statement(claimed.min(newest.header.height));
        Some(proposal.ok()??.header.raft_index)
    }

    fn voters(&self) -> BTreeSet<u64> {
        voters(&self.node.config())
    }

    fn is_voter(&self, node: u64) -> bool {
        self.node
            .anchor
            .newest()
            .voters()
            .any(|(_, peer)| peer.raft_id == node)
    }

    fn founder(&self) -> Option<u64> {
        voters(&self.node.anchor.config_at(0)).first().copied()
    }
}

fn point_of(block: &Executed) -> SnapshotPoint {
    SnapshotPoint {
        height: block.header.height,
        header: block.header.digest().0,
        ordered: block.ordered,
    }
}

/// Checks that a peer of some known configuration has signed a proposal. Returns its certificate.
pub(crate) fn check_signed(node: &Node, proposal: &SignedProposal) -> Result<Certificate, String> {
    let certificate = leader_certificate(node, proposal).map_err(|error| error.to_string())?;
    let certificate = certificate.ok_or("its signer's certificate is not known here")?;
    let signer = &proposal.header.leader;
    if certificate.member() != signer || !is_of_peer(node, &certificate) {
        return Err(format!(
            "{signer} is no peer of a configuration that is known here"
        ));
    }
    node.signatures
        .verify(&proposal.header.digest(), &proposal.signature, &certificate)
        .map_err(|error| error.to_string())?;
    Ok(certificate)
}

/// Whether a certificate is that of a peer in some configuration that is known here.
fn is_of_peer(node: &Node, certificate: &Certificate) -> bool {
    let mut versions = node.anchor.versions();
    versions.retain(|version| version.config.peer_of(certificate.member()).is_some());
    versions.dedup_by(|version, before| version.trusts_like(before));
    versions
        .iter()
        .any(|version| certificate.check_issued(&version.config).is_ok())
}

/// Raft ids of a configuration's voters.
fn voters(config: &NetworkConfig) -> BTreeSet<u64> {
    config.voters().map(|(_, peer)| peer.raft_id).collect()
}

/// Raft id of the first voting peer that the actor of this one has had. An actor can replace its peer by itself.
fn first_peer_of_actor(node: &Node, raft_id: u64) -> Option<u64> {
    let versions = node.anchor.versions();
    let peers = || versions.iter().flat_map(|version| version.config.voters());
    let (actor, _) = peers().find(|(_, peer)| peer.raft_id == raft_id)?;
    let (_, first) = peers().find(|(other, _)| other.name == actor.name)?;
    Some(first.raft_id)
}
