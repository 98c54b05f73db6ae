//! A malicious peer with a valid certificate. It forwards reads to an honest peer and alters the answers. It
//! reports submitted batches as final, but discards them.

use crate::members::Members;
use crate::stand_in::StandIn;
use anyhow::Result;
use e2l_client::LedgerClient;
use e2l_transport::wire::submit_reply::Outcome;
use e2l_transport::{ledger_server, wire};
use futures::stream::BoxStream;
use futures::{StreamExt, TryStreamExt};
use std::sync::Arc;
use tonic::service::Routes;
use tonic::{Request, Response, Status, Streaming};

/// A function that alters encoded data in a [`LyingPeer`]'s answers. It is called for each proof, state
/// value, receipt, streamed event and query result. For a block, it is called first for the block and then
/// for its proof.
pub type Lie = Arc<dyn Fn(&mut Vec<u8>) + Send + Sync>;

/// A server that impersonates an actor's peer, with that peer's address and key, and alters its answers.
/// Dropping it stops the server.
pub struct LyingPeer {
    _server: StandIn,
}

impl LyingPeer {
    /// Starts the server in place of the peer of `actor`, which must not be running. The true answers come
    /// from the peer of `honest`. Call this outside any Tokio runtime.
    ///
    /// # Errors
    /// The peer's identity or address cannot be used.
    pub fn start(members: &Members, actor: &str, honest: &str, lie: Lie) -> Result<Self> {
        Self::serve(members, (actor, honest), lie, None)
    }

    /// Like [`start`](Self::start), but its only lie is to refuse all batches.
    ///
    /// # Errors
    /// The peer's identity or address cannot be used.
    pub fn refusing(
        members: &Members,
        actor: &str,
        honest: &str,
        reason: wire::refusal::Reason,
    ) -> Result<Self> {
        Self::serve(
            members,
            (actor, honest),
            Arc::new(|_| {}),
            Some(e2l_transport::refusal(reason, "a lie")),
        )
    }

    fn serve(
        members: &Members,
        (actor, honest): (&str, &str),
        lie: Lie,
        refusal: Option<wire::Refusal>,
    ) -> Result<Self> {
        let _server = StandIn::start(members, actor, || {
            let truth = members.reader(honest)?;
            Ok(Routes::new(ledger_server(Lying { truth, lie, refusal })))
        })?;
        Ok(Self { _server })
    }
}

struct Lying {
    truth: LedgerClient,
    lie: Lie,
    refusal: Option<wire::Refusal>,
}

impl Lying {
    fn alter(&self, true_bytes: &[u8]) -> bytes::Bytes {
        let mut bytes = true_bytes.to_vec();
        (self.lie)(&mut bytes);
        bytes.into()
    }
}

fn failed(error: impl std::fmt::Display) -> Status {
    Status::internal(error.to_string())
}

#[tonic::async_trait]
impl wire::ledger_server::Ledger for Lying {
    type SubmitStream = BoxStream<'static, Result<wire::SubmitReply, Status>>;
    type EventsStream = BoxStream<'static, Result<wire::EventsReply, Status>>;

    async fn submit(
        &self,
        request: Request<Streaming<wire::SubmitRequest>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        let called_final = Outcome::Final(wire::Final {
            height: 1,
            voters: 3,
            ..wire::Final::default()
        });
        let outcome = self.refusal.clone().map_or(called_final, Outcome::Refusal);
        let replies = request.into_inner().map_ok(move |request| wire::SubmitReply {
            tag: request.tag,
            outcome: Some(outcome.clone()),
        });
        Ok(Response::new(replies.boxed()))
    }

    async fn sender_head(
        &self,
        request: Request<wire::SenderHeadRequest>,
    ) -> Result<Response<wire::SenderHeadReply>, Status> {
        if self.refusal.is_some() {
            return self
                .truth
                .sender_head_with(request.into_inner())
                .await
                .map(Response::new)
                .map_err(failed);
        }
        Ok(Response::new(wire::SenderHeadReply {
            incarnation: 40,
            sequence: 1 << 40,
            digest: vec![7; 32].into(),
            height: 1,
            ..wire::SenderHeadReply::default()
        }))
    }

    async fn events(
        &self,
        request: Request<wire::EventsRequest>,
    ) -> Result<Response<Self::EventsStream>, Status> {
        let events = self.truth.events(request.into_inner()).await.map_err(failed)?;
        let lie = Arc::clone(&self.lie);
        let altered = events.map(move |reply| {
            let mut reply = reply.map_err(failed)?;
            for event in &mut reply.events {
                let mut bytes = event.event.to_vec();
                lie(&mut bytes);
                event.event = bytes.into();
            }
            Ok(reply)
        });
        Ok(Response::new(altered.boxed()))
    }

    async fn query(
        &self,
        request: Request<wire::QueryRequest>,
    ) -> Result<Response<wire::QueryReply>, Status> {
        let reply = self
            .truth
            .query_with(request.into_inner())
            .await
            .map_err(failed)?;
        let output = self.alter(&reply.output);
        Ok(Response::new(wire::QueryReply { output, ..reply }))
    }

    async fn get_block(
        &self,
        request: Request<wire::GetBlockRequest>,
    ) -> Result<Response<wire::GetBlockReply>, Status> {
        let reply = self
            .truth
            .block(request.into_inner().height)
            .await
            .map_err(failed)?;
        Ok(Response::new(wire::GetBlockReply {
            block: self.alter(&reply.block),
            finality: self.alter(&reply.finality),
            ..reply
        }))
    }

    async fn get_receipt(
        &self,
        request: Request<wire::GetReceiptRequest>,
    ) -> Result<Response<wire::GetReceiptReply>, Status> {
        let id = <[u8; 32]>::try_from(request.into_inner().transaction_id.as_ref()).map_err(failed)?;
        let reply = self
            .truth
            .receipt(&e2l_ledger::Digest(id))
            .await
            .map_err(failed)?;
        Ok(Response::new(wire::GetReceiptReply {
            receipt: self.alter(&reply.receipt),
        }))
    }

    async fn get_log_page(
        &self,
        request: Request<wire::GetLogPageRequest>,
    ) -> Result<Response<wire::GetLogPageReply>, Status> {
        let reply = self.truth.log_page(request.into_inner()).await.map_err(failed)?;
        Ok(Response::new(wire::GetLogPageReply {
            more_proofs: reply.more_proofs.iter().map(|proof| self.alter(proof)).collect(),
            proof: self.alter(&reply.proof),
        }))
    }

    async fn get_ancestry(
        &self,
        request: Request<wire::GetAncestryRequest>,
    ) -> Result<Response<wire::GetAncestryReply>, Status> {
        let reply = self.truth.ancestry(request.into_inner()).await.map_err(failed)?;
        Ok(Response::new(wire::GetAncestryReply {
            proof: self.alter(&reply.proof),
        }))
    }

    async fn evidence(
        &self,
        _request: Request<wire::EvidenceRequest>,
    ) -> Result<Response<wire::EvidenceReply>, Status> {
        self.truth.evidence().await.map(Response::new).map_err(failed)
    }

    async fn collectors(
        &self,
        _request: Request<wire::CollectorsRequest>,
    ) -> Result<Response<wire::CollectorsReply>, Status> {
        self.truth.collectors().await.map(Response::new).map_err(failed)
    }

    async fn incidents(
        &self,
        request: Request<wire::IncidentsRequest>,
    ) -> Result<Response<wire::IncidentsReply>, Status> {
        let incidents = self.truth.incidents(request.into_inner()).await;
        incidents.map(Response::new).map_err(failed)
    }

    async fn status(
        &self,
        _request: Request<wire::StatusRequest>,
    ) -> Result<Response<wire::StatusReply>, Status> {
        self.truth.status().await.map(Response::new).map_err(failed)
    }

    async fn chaincodes(
        &self,
        _request: Request<wire::ChaincodesRequest>,
    ) -> Result<Response<wire::ChaincodesReply>, Status> {
        self.truth.chaincodes().await.map(Response::new).map_err(failed)
    }

    async fn config_changes(
        &self,
        request: Request<wire::ConfigChangesRequest>,
    ) -> Result<Response<wire::ConfigChangesReply>, Status> {
        let wire::ConfigChangesRequest { after, epoch } = request.into_inner();
        let changes = self.truth.config_changes(after, epoch).await;
        let altered = changes
            .map_err(failed)?
            .changes
            .into_iter()
            .map(|change| self.alter(&change));
        // A `Lie` can hide a configuration change by emptying its bytes.
        let changes = altered.filter(|change| !change.is_empty()).collect();
        Ok(Response::new(wire::ConfigChangesReply { changes }))
    }

    async fn collector_code(
        &self,
        request: Request<wire::CollectorCodeRequest>,
    ) -> Result<Response<wire::CollectorCodeReply>, Status> {
        let known = <[u8; 32]>::try_from(request.into_inner().known.as_ref());
        let known = known.ok().map(e2l_ledger::Digest);
        let code = self.truth.collector_code(known.as_ref()).await;
        code.map(Response::new).map_err(failed)
    }

    async fn get_state(
        &self,
        request: Request<wire::GetStateRequest>,
    ) -> Result<Response<wire::GetStateReply>, Status> {
        let request = request.into_inner();
        let key = e2l_ledger::StateKey::from_bytes(request.key.to_vec());
        let mut reply = self.truth.state_value(&key).await.map_err(failed)?;
        if request.newest {
            // The newest value comes without a proof. If the key has no value, the `Lie` gets empty bytes to
            // alter.
            reply.value = Some(self.alter(&reply.value.unwrap_or_default()));
        }
        Ok(Response::new(wire::GetStateReply {
            proof: self.alter(&reply.proof),
            ..reply
        }))
    }
}
