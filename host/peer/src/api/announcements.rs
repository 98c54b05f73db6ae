//! What another peer tells of its votes, and the answers: one stream as long as the link holds.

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

/// Signatures in a message that are checked where others are served; more take a thread of their own.
const FEW: usize = 16;
/// How often the same vote is repeated.
const REPEAT: Duration = Duration::from_secs(3);

/// One peer's announcements.
pub(super) struct Announcements {
    pub(super) peers: Arc<Peers>,
    pub(super) ordering: Arc<Ordering>,
    pub(super) log: Arc<LogLimit>,
    /// Of the peer that speaks.
    pub(super) certificate: Certificate,
    /// The height of the newest vote in an answer of this stream, and when it was last sent.
    pub(super) repeated: Option<(u64, Instant)>,
    /// Whether a message of this stream was answered.
    pub(super) has_answered: bool,
}

impl Announcements {
    /// Answers each message, until the other side ends, this peer stops, or something is not acceptable.
    pub(super) fn answers(
        self,
        requests: Streaming<AnnounceRequest>,
    ) -> BoxStream<'static, Result<AnnounceReply, Status>> {
        let stopping = self.peers.process.shutdown.begun();
        try_unfold(
            (self, requests, stopping),
            |(mut heard, mut requests, mut stopping)| async move {
                let request = tokio::select! {
                    request = requests.message() => request?,
                    _ = stopping.wait_for(|stopping| *stopping) => None,
                };
                let Some(mut request) = request else {
                    return Ok(None);
                };
                // A long list takes far more memory than bytes on the wire, so none waits for a thread. Too many votes are refused at once.
                request.evidence.truncate(MAX_PASSED_ON);
                request.evidence.shrink_to_fit();
                let reply = if request.votes.len() + request.evidence.len() <= FEW
                    || request.votes.len() > MAX_VOTES
                {
                    heard.answer(&request)
                } else {
                    let process = heard.peers.process.clone();
                    let checked = process.blocking(move || (heard.answer(&request), heard)).await;
                    let (reply, same) = checked.map_err(|_| Status::unavailable("this peer is stopping"))?;
                    heard = same;
                    reply
                };
                Ok(Some((reply?, (heard, requests, stopping))))
            },
        )
        .boxed()
    }

    fn answer(&mut self, announced: &AnnounceRequest) -> Result<AnnounceReply, Status> {
        let peers = &self.peers;
        // It was checked when the stream began, but it may have expired, or its peer may have left.
        announcing_peer(peers, &self.certificate)?;
        let actor = &self.certificate.member().actor;
        take_votes(peers, &announced.votes).map_err(|error| {
            if let Some(suppressed) = self.log.admit("votes") {
                tracing::warn!(peer = %actor, %error, suppressed, "votes are not acceptable");
            }
            Status::invalid_argument(error.to_string())
        })?;
        peers
            .heard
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

    /// This peer's own announcements tell its votes. An answer repeats the newest one, in case the other peer lacks it.
    fn repeat_votes(&mut self, announced: &AnnounceRequest, reply: &mut AnnounceReply) {
        let (peers, actor) = (&self.peers, &self.certificate.member().actor);
        if self.repeated.is_some() && !announced.votes.is_empty() && peers.heard.is_linked(actor) {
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
