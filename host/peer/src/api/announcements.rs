//! The server side of `Announce`: a long-lived stream in which another peer sends its votes and evidence.

use super::access::announcing_peer;
use crate::evidence::{MAX_PASSED_ON, receive};
use crate::ordering::Ordering;
use crate::sync::{MAX_VOTES, Peers, take_votes};
use e2l_identity::LogLimit;
use e2l_ledger::{Canonical, Certificate};
use e2l_store::StoreError;
use e2l_transport::wire::{AnnounceReply, AnnounceRequest};
use futures::StreamExt;
use futures::stream::{BoxStream, try_unfold};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::{Status, Streaming};

/// A message with at most this many signatures is verified on the async worker, a larger one on a blocking
/// thread.
const MAX_INLINE_SIGNATURES: usize = 16;
/// Least time before a reply repeats the same vote.
const REPEAT: Duration = Duration::from_secs(3);

/// The state of one peer's `Announce` stream.
pub(super) struct Announcements {
    pub(super) peers: Arc<Peers>,
    pub(super) ordering: Arc<Ordering>,
    pub(super) log: Arc<LogLimit>,
    /// The calling peer's certificate.
    pub(super) certificate: Certificate,
    /// The height of the newest vote that a reply has carried, and when it was last sent.
    pub(super) repeated: Option<(u64, Instant)>,
    /// Whether the first reply has been sent.
    pub(super) has_answered: bool,
}

impl Announcements {
    /// Replies to each message until the caller hangs up, this peer stops, or a message is invalid.
    pub(super) fn answers(
        self,
        requests: Streaming<AnnounceRequest>,
    ) -> BoxStream<'static, Result<AnnounceReply, Status>> {
        let stopping = self.peers.process.shutdown.begun();
        try_unfold(
            (self, requests, stopping),
            |(mut stream, mut requests, mut stopping)| async move {
                let request = tokio::select! {
                    request = requests.message() => request?,
                    _ = stopping.wait_for(|stopping| *stopping) => None,
                };
                let Some(mut request) = request else {
                    return Ok(None);
                };
                // A decoded list takes far more memory than its encoding, so a long list must not stay in
                // memory while it waits for a thread. So we drop surplus evidence, and refuse too many votes
                // at once.
                request.evidence.truncate(MAX_PASSED_ON);
                request.evidence.shrink_to_fit();
                let reply = if request.votes.len() + request.evidence.len() <= MAX_INLINE_SIGNATURES
                    || request.votes.len() > MAX_VOTES
                {
                    stream.answer(&request)
                } else {
                    let process = stream.peers.process.clone();
                    let checked = process.blocking(move || (stream.answer(&request), stream)).await;
                    let (reply, same) = checked.map_err(|_| Status::unavailable("this peer is stopping"))?;
                    stream = same;
                    reply
                };
                Ok(Some((reply?, (stream, requests, stopping))))
            },
        )
        .boxed()
    }

    fn answer(&mut self, announced: &AnnounceRequest) -> Result<AnnounceReply, Status> {
        let peers = &self.peers;
        // Authorize again: since the stream began, the certificate may have expired, or the caller may have
        // been removed.
        announcing_peer(peers, &self.certificate)?;
        let actor = &self.certificate.member().actor;
        take_votes(peers, &announced.votes).map_err(|error| {
            if let Some(suppressed) = self.log.admit("votes") {
                tracing::warn!(peer = %actor, %error, suppressed, "votes are not acceptable");
            }
            Status::invalid_argument(error.to_string())
        })?;
        peers
            .contacts
            .on_outlook(actor, announced.outlook, peers.process.now_nano());
        let unreadable = |error: StoreError| Status::unavailable(error.to_string());
        receive(&peers.evidence_pool, &announced.evidence).map_err(unreadable)?;
        let mut reply = AnnounceReply {
            applied_height: peers.chain.newest().header.height,
            final_height: peers.chain.agreement.final_height(),
            outlook: Some(self.ordering.outlook()),
            clock_nano: peers.process.now_nano(),
            ..AnnounceReply::default()
        };
        if !std::mem::replace(&mut self.has_answered, true) {
            let newest = peers
                .chain
                .store
                .newest_votes()
                .into_iter()
                .find(|(voter, _)| voter == actor);
            reply.callers_vote = newest.map(|(_, vote)| vote.encode().into()).unwrap_or_default();
        }
        self.repeat_votes(announced, &mut reply);
        Ok(reply)
    }

    /// Adds this peer's newest vote to `reply`, in case this peer's own `Announce` calls do not reach the
    /// caller.
    fn repeat_votes(&mut self, announced: &AnnounceRequest, reply: &mut AnnounceReply) {
        let (peers, actor) = (&self.peers, &self.certificate.member().actor);
        if self.repeated.is_some() && !announced.votes.is_empty() && peers.contacts.is_linked(actor) {
            return;
        }
        let Some((height, vote)) = peers.chain.agreement.outbox().newest() else {
            return;
        };
        let is_recent = |(last, at): (u64, Instant)| last == height && at.elapsed() < REPEAT;
        if !self.repeated.is_some_and(is_recent) {
            self.repeated = Some((height, Instant::now()));
            reply.votes = vec![vote];
        }
    }
}
