//! The server side of `Submit`: a stream of envelopes, each answered when it is final or refused.

use super::duplicate::{Resolution, on_ledger, refuse};
use super::errors::read_error_status;
use crate::chain::verified_block;
use crate::intake::{Admission, Answer, Intake, Pooled, RawEnvelope, add_to_pool, check_submission};
use crate::integrity::Integrity;
use crate::sync::Peers;
use e2l_ledger::proof::OutcomeProof;
use e2l_ledger::{Canonical, Certificate};
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::submit_reply::Outcome;
use e2l_transport::wire::{Final, Refusal, SubmitReply, SubmitRequest};
use e2l_transport::{Reserved, make_room_for, refusal, reserve};
use futures::StreamExt;
use futures::future::try_join;
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

/// Most envelopes of one stream that wait for finality. At this limit, the stream is not read.
const MAX_WAITING: usize = 1024;
/// Bytes of memory that a waiting caller takes. Its answer adds one byte for each transaction.
const WAITER_BYTES: usize = 768;

/// The sending end of a stream's replies.
type Replies = mpsc::Sender<Result<SubmitReply, Status>>;
/// An envelope in the pool: the caller's tag for it, the receiver of its answer, and the memory that is
/// reserved while it waits.
type Waiting = (u64, oneshot::Receiver<Answer>, Reserved);

/// Signals that the stream has ended, so no further reply is sent.
struct Ended;

/// One caller's `Submit` stream.
pub(super) struct Submission {
    pub intake: Arc<Intake>,
    pub integrity: Arc<Integrity>,
    /// The caller's certificate.
    pub certificate: Certificate,
    pub replies: Replies,
}

impl Submission {
    /// Reads envelopes in order, and replies to each when it is final or refused.
    ///
    /// Reading and replying run concurrently. Each caller may use only a limited number of blocking threads,
    /// and both futures wait for those threads. So neither future may keep the other from being polled.
    pub(super) async fn serve(self, peers: Arc<Peers>, requests: Streaming<SubmitRequest>) {
        if let Err(why) = peers.links.check_staging(self.certificate.member()).await {
            let _ = self.replies.send(Err(Status::failed_precondition(why))).await;
            return;
        }
        let (pooled, waiting) = mpsc::channel(1);
        let reading = self.read(requests, pooled);
        tokio::select! {
            _ = try_join(reading, self.answer_waiting(waiting)) => {}
            // Stop waiting for finality once the caller has hung up.
            () = self.replies.closed() => {}
        }
    }

    /// Admits envelopes until the caller or this peer stops. Replies at once if the answer does not depend on
    /// a block becoming final.
    async fn read(
        &self,
        mut requests: Streaming<SubmitRequest>,
        pooled: mpsc::Sender<Waiting>,
    ) -> Result<(), Ended> {
        let mut stopping = self.intake.process.shutdown.begun();
        loop {
            let request = tokio::select! {
                request = requests.next() => request,
                // Stop reading. Envelopes that are already admitted are still answered if there is time. The
                // caller sends the rest to another peer.
                _ = stopping.wait_for(|stopping| *stopping) => None,
            };
            let SubmitRequest {
                tag,
                envelope,
                packed,
            } = match request {
                Some(Ok(request)) => request,
                Some(Err(status)) => {
                    tracing::debug!(status = %status.message(), "a submit stream broke");
                    // Tell the caller why the stream ends. Sending fails if the caller has hung up.
                    let _ = self.replies.send(Err(status)).await;
                    return Err(Ended);
                }
                None => return Ok(()),
            };
            match self.accept(RawEnvelope::of(envelope, packed)).await {
                Ok((Resolution::Later(answer), room)) => {
                    pooled.send((tag, answer, room)).await.map_err(|_| Ended)?
                }
                Ok((Resolution::Now(answer), _)) => self.reply(tag, *answer).await?,
                Err(refused) => self.reply(tag, Err(refused)).await?,
            }
        }
    }

    /// Answers the envelopes in the pool, each when its block is final.
    async fn answer_waiting(&self, waiting: mpsc::Receiver<Waiting>) -> Result<(), Ended> {
        let stopping = |_| {
            let message = "this peer is stopping: send the same bytes to another peer";
            Err(refusal(Reason::Unavailable, message))
        };
        let mut answers = ReceiverStream::new(waiting)
            .map(|(tag, answer, room)| async move { (tag, answer.await.unwrap_or_else(stopping), room) })
            .buffer_unordered(MAX_WAITING);
        while let Some((tag, answer, _room)) = answers.next().await {
            self.reply(tag, answer).await?;
        }
        Ok(())
    }

    /// Sends one reply. Its proof may have megabytes, so it is built only after the caller has taken the
    /// previous reply.
    async fn reply(&self, tag: u64, answer: Answer) -> Result<(), Ended> {
        let slot = self.replies.reserve().await.map_err(|_| Ended)?;
        let outcome = Some(match self.proven(answer).await {
            Ok(settled) => Outcome::Final(settled),
            Err(refused) => Outcome::Refusal(refused),
        });
        let reply = SubmitReply { tag, outcome };
        if let Err(busy) = make_room_for(&reply) {
            slot.send(Err(busy));
            return Err(Ended);
        }
        slot.send(Ok(reply));
        Ok(())
    }

    /// If some transactions of a batch have failed, adds a proof of the batch's outcome. The collector will
    /// send those transactions again, and must not have to take one peer's word that they failed.
    async fn proven(&self, answer: Answer) -> Answer {
        let settled = match answer {
            Ok(settled) if settled.transaction_ids.is_empty() && settled.has_failures() => settled,
            answer => return answer,
        };
        let (height, first, integrity) = (settled.height, settled.first_index, self.integrity.clone());
        let made = self.intake.process.blocking(move || {
            let found = verified_block(&integrity.chain, height)
                .map_err(|error| read_error_status(&integrity, error).message().to_owned())?;
            let proof = found.and_then(|(block, finality)| OutcomeProof::new(&block, first, finality));
            proof.ok_or_else(|| format!("block {height} does not hold it"))
        });
        let why = match made.await {
            Ok(Ok(proof)) => {
                let outcome = proof.encode().into();
                return Ok(Final { outcome, ..settled });
            }
            Ok(Err(why)) => why,
            Err(error) => error.to_string(),
        };
        Err(refusal(
            Reason::Unavailable,
            format!("this peer cannot prove the batch's outcome: {why}: try another peer"),
        ))
    }

    /// Looks up the answer to a batch that is already on the ledger. The lookup counts against the caller's
    /// own limit of blocking threads, so repeated lookups delay nobody else.
    async fn look_up(&self, pooled: Pooled) -> Resolution {
        // A few packed bytes can unpack to a megabyte, which stays in memory while this call waits for a
        // thread.
        let _room = match reserve(pooled.held()) {
            Ok(room) => room,
            Err(busy) => return refuse(busy),
        };
        let (intake, integrity) = (self.intake.clone(), self.integrity.clone());
        let found = self.intake.process.blocking(move || {
            on_ledger(&intake, &integrity, &pooled).unwrap_or_else(|error| {
                tracing::error!(%error, "a batch that is on the ledger cannot be found");
                let status = read_error_status(&integrity, error);
                refuse(refusal(
                    Reason::Unavailable,
                    format!(
                        "this peer cannot read its ledger: {}: try another peer",
                        status.message()
                    ),
                ))
            })
        });
        let stopping = |_| refuse(refusal(Reason::Unavailable, "this peer is stopping: try another"));
        found.await.unwrap_or_else(stopping)
    }

    /// Checks an envelope and adds it to the pool. Also returns the memory reservation for awaiting its
    /// answer.
    async fn accept(&self, raw: RawEnvelope) -> Result<(Resolution, Reserved), Refusal> {
        let pooled = check_submission(&self.intake.chain, &raw, self.certificate.clone())?;
        let room = reserve(WAITER_BYTES + pooled.envelope.transactions())?;
        // Register before the envelope can be ordered, or the waiter could miss its block.
        let receiver = self.intake.waiters.register(&pooled.envelope);
        let settled = match add_to_pool(&self.intake, pooled.clone())? {
            Admission::Waiting => Resolution::Later(receiver),
            Admission::OnLedger => {
                drop(receiver);
                self.look_up(pooled).await
            }
        };
        Ok((settled, room))
    }
}
