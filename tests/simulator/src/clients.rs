//! Simulated collectors, administrators and an auditor. They use only the peers' public service, and pass the
//! replies to the checker.

use crate::checker::Checker;
use crate::members::{self, START_NANO};
use crate::network::{CLIENTS, Network};
use anyhow::{Context, Result, bail, ensure};
use e2l_identity::Identity;
use e2l_ledger::governance::{Change, GOVERNANCE, GovernanceProposal, ProposedChange, Proposing, function};
use e2l_ledger::proof::{Anchor, FinalHeaderProof};
use e2l_ledger::{
    BatchHeader, Block, Call, Canonical, Digest, Envelope, Role, SignedBatch, SignedRequest, Signer, Suffrage,
};
use e2l_peer::Connection;
use e2l_reader::learn_changes_from;
use e2l_transport::wire::ledger_client::LedgerClient;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::submit_reply::Outcome;
use e2l_transport::wire::{ConfigChangesRequest, GetBlockRequest, StatusReply, StatusRequest, SubmitRequest};
use fastrand::Rng;
use futures::{StreamExt, stream};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{sleep, timeout};
use tonic::Status;

/// How long a client waits for a peer before it tries another.
const TIMEOUT: Duration = Duration::from_secs(4);
/// Pause before a client retries or polls again.
const PAUSE: Duration = Duration::from_millis(250);
/// Most batches that a collector has in flight.
const WINDOW: usize = 100;
/// The height at which requests expire. No run gets there.
const EXPIRY: u64 = 1000;

/// The state that all simulated clients share.
pub struct Clients {
    /// The simulated network.
    pub network: Network,
    /// The configurations that peers have proven.
    pub anchor: Anchor,
    /// The record of what peers have reported as final.
    pub checker: Mutex<Checker>,
    /// Each peer's last status reply to the auditor.
    pub statuses: Mutex<Vec<StatusReply>>,
}

impl Clients {
    fn connect(&self, peer: usize, member: &Identity) -> LedgerClient<Connection> {
        LedgerClient::new(
            self.network
                .connect((CLIENTS, peer), member.certificate().clone()),
        )
    }

    fn any_peer(&self, member: &Identity, random: &mut Rng) -> LedgerClient<Connection> {
        self.connect(random.usize(..self.statuses.lock().len()), member)
    }

    /// Runs `actor`'s collector, which submits a batch at each of `times`. Returns when all batches are
    /// acknowledged.
    pub async fn collect(self: Arc<Self>, actor: usize, times: Vec<Duration>, mut random: Rng) -> Result<()> {
        let collector = members::identity(actor, Role::Collector, "collector")?;
        let (batches, mut acknowledged) = (self.sign_batches(&collector, &times), 0_usize);
        while acknowledged < batches.len() {
            // Sometimes resend batches that are already final, as after a restart.
            let first = acknowledged.saturating_sub(if random.u8(..4) == 0 { 2 } else { 0 });
            let (network, unsent) = (
                self.network.clone(),
                Vec::from_iter(batches[first..].iter().take(WINDOW).cloned()),
            );
            let requests = stream::iter(unsent).then(move |(due, request)| {
                let wait = sleep(due.saturating_sub(network.now()));
                async move {
                    wait.await;
                    request
                }
            });
            if let Ok(Ok(replies)) =
                timeout(TIMEOUT, self.any_peer(&collector, &mut random).submit(requests)).await
            {
                let mut replies = replies.into_inner();
                while let Ok(Ok(Some(reply))) = timeout(TIMEOUT, replies.message()).await {
                    match reply.outcome.context("an answer is empty")? {
                        Outcome::Final(settled) => {
                            let batch = (collector.certificate().member().clone(), reply.tag);
                            self.checker.lock().on_acknowledged(batch, settled.height)?;
                            acknowledged += usize::from(reply.tag == acknowledged as u64 + 1);
                        }
                        // A peer that lags may lack the previous batch.
                        Outcome::Refusal(refused)
                            if matches!(
                                refused.reason(),
                                Reason::Unavailable | Reason::Busy | Reason::SequenceGap
                            ) =>
                        {
                            break;
                        }
                        Outcome::Refusal(refused) => {
                            bail!("an honest batch is refused for good: {}", refused.message)
                        }
                    }
                }
            }
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Signs one chain of batches, each tagged with its sequence number.
    fn sign_batches(&self, collector: &Identity, times: &[Duration]) -> Vec<(Duration, SubmitRequest)> {
        let mut previous = Digest::ZERO;
        let sign = |(sequence, time): (u64, &Duration)| {
            let calls = vec![Call {
                chaincode: "eventdb".to_owned(),
                function: "createEvent".to_owned(),
                argument: sequence.to_be_bytes().to_vec(),
            }];
            let header = BatchHeader {
                network: *self.anchor.network(),
                sender: collector.certificate().member().clone(),
                incarnation: 1,
                sequence,
                previous,
                created_nano: START_NANO + time.as_nanos() as i64,
                count: 1,
                calls_root: SignedBatch::calls_root(&calls),
                component: None,
                executable: Digest::ZERO,
            };
            previous = header.digest();
            (
                *time,
                submission(
                    sequence,
                    Envelope::Batch(SignedBatch::sign(header, calls, collector)),
                ),
            )
        };
        (1..).zip(times).map(sign).collect()
    }

    /// Proposes a change of the voters as `actor`'s administrator. Waits until it is in force and no peer is
    /// waiting for its vote.
    pub async fn administer(self: Arc<Self>, actor: usize, change: Change, mut random: Rng) -> Result<()> {
        let (admin, before) = (
            members::identity(actor, Role::Admin, "admin")?,
            self.anchor.newest(),
        );
        let nonce = random.u128(..).to_be_bytes();
        let proposal = GovernanceProposal {
            changes: vec![ProposedChange::of(&before, change)],
            expires_at: EXPIRY,
            // The nonce makes a repeated change a distinct governance proposal.
            note: format!("{nonce:?}"),
        };
        let argument = Proposing {
            proposal,
            components: Vec::new(),
        }
        .encode();
        let call = Call {
            chaincode: GOVERNANCE.to_owned(),
            function: function::PROPOSE.to_owned(),
            argument,
        };
        let request = SignedRequest::sign(*self.anchor.network(), 0, nonce, EXPIRY, call, &admin);
        let request = submission(1, Envelope::Request(request));
        while self.anchor.newest().root() == before.root() {
            let mut peer = self.any_peer(&admin, &mut random);
            let answer = async {
                peer.submit(stream::iter([request.clone()]))
                    .await?
                    .into_inner()
                    .message()
                    .await
            };
            if let Ok(Ok(Some(reply))) = timeout(TIMEOUT, answer).await
                && let Some(Outcome::Final(settled)) = reply.outcome
            {
                ensure!(
                    !settled.has_failures(),
                    "a change has failed: {:?}",
                    settled.outputs
                );
            }
            sleep(PAUSE).await;
        }
        while self
            .anchor
            .newest()
            .actors
            .iter()
            .any(|actor| actor.suffrage == Suffrage::Staging)
        {
            sleep(PAUSE).await;
        }
        Ok(())
    }

    /// Polls one peer for its newest final block, and verifies that block.
    pub async fn audit(self: Arc<Self>, peer: usize) -> Result<()> {
        let client = self.connect(peer, &members::identity(0, Role::Auditor, "auditor")?);
        loop {
            match timeout(TIMEOUT, self.look(peer, client.clone())).await {
                Ok(Err(error)) if !is_unanswered(&error) => {
                    return Err(error.context(format!("an answer of peer {peer}")));
                }
                _ => sleep(PAUSE).await,
            }
        }
    }

    async fn look(&self, peer: usize, mut client: LedgerClient<Connection>) -> Result<()> {
        let status = client.status(StatusRequest {}).await?.into_inner();
        let is_of_fault = |code: &str| matches!(code, "contradiction" | "storage" | "not-voting");
        if let Some(alarm) = status.alarms.iter().find(|alarm| is_of_fault(&alarm.code)) {
            bail!("a false alarm: {}", alarm.message);
        }
        if status.final_height > self.statuses.lock()[peer].final_height {
            let block = self.final_block(&client, status.final_height).await?;
            self.checker
                .lock()
                .on_final(status.final_height, block.header.digest())?;
        }
        self.statuses.lock()[peer] = status;
        Ok(())
    }

    async fn final_block(&self, client: &LedgerClient<Connection>, height: u64) -> Result<Block> {
        let reply = client
            .clone()
            .get_block(GetBlockRequest { height })
            .await?
            .into_inner();
        let (block, proof) = (
            Block::decode(&reply.block)?,
            FinalHeaderProof::decode(&reply.finality)?,
        );
        if block.header.next_config_root != self.anchor.config_at(height + 1).root() {
            let ask = |after, epoch| {
                let mut client = client.clone();
                async move {
                    anyhow::Ok(
                        client
                            .config_changes(ConfigChangesRequest { after, epoch })
                            .await?
                            .into_inner()
                            .changes,
                    )
                }
            };
            learn_changes_from(&self.anchor, ask).await?;
        }
        ensure!(
            proof.verify(&self.anchor)?.header == block.header,
            "block {height} comes with another's proof"
        );
        Ok(block)
    }

    /// Reads one peer's whole ledger, and passes it to the checker.
    pub async fn check_ledger(self: Arc<Self>, peer: usize, genesis: Digest) -> Result<()> {
        let client = self.connect(peer, &members::identity(0, Role::Auditor, "auditor")?);
        let heights = 1..=self.statuses.lock()[peer].final_height;
        let blocks =
            futures::future::try_join_all(heights.map(|height| self.final_block(&client, height))).await?;
        self.checker.lock().check_ledger(genesis, &blocks)
    }
}

fn submission(tag: u64, envelope: Envelope) -> SubmitRequest {
    SubmitRequest {
        tag,
        envelope: envelope.encode().into(),
        ..SubmitRequest::default()
    }
}

/// Returns whether an error is expected from a peer that has just crashed or started, or is unreachable.
fn is_unanswered(error: &anyhow::Error) -> bool {
    let code = error.downcast_ref::<Status>().map(Status::code);
    matches!(code, Some(tonic::Code::Unavailable | tonic::Code::NotFound))
}
