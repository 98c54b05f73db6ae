//! The `Ledger` service over several peers.

use super::event_stream::EventStream;
use super::submit::{Outcome, SubmitStream};
use crate::administration::AdministrationClient;
use crate::peers::failover::{Failover, Failure};
use crate::peers::introduction::Introduction;
use crate::peers::link::{LedgerStub, Link, PeerAddress};
use crate::peers::options::ClientOptions;
use crate::peers::roster::{Roster, usable};
use crate::peers::timeout::Wait;
use bytes::Bytes;
use e2l_identity::Trust;
use e2l_ledger::{Member, NetworkConfig};
use e2l_transport::{ClientError, Target, halted, wire};
use std::sync::Arc;
use tokio_rustls::rustls::ClientConfig;

/// A client of the `Ledger` service, with failover across peers.
///
/// It connects at the first call. After a transient failure it tries the next peer, and it returns to the
/// preferred peer when that is back. Clones are cheap and share their connections. Every call fails with a
/// [`ClientError`].
#[derive(Clone)]
pub struct LedgerClient {
    failover: Failover,
    tls: Arc<ClientConfig>,
}

impl LedgerClient {
    /// Creates a client of `peers`, in order of preference (see [`PeerAddress::voters`]). It authenticates
    /// with the certificate in `tls`.
    ///
    /// # Errors
    /// [`ClientError::Address`] when no address can be used; [`ClientError::NoPeer`] when the list is empty.
    pub fn new(
        peers: Vec<PeerAddress>,
        tls: &Arc<ClientConfig>,
        options: ClientOptions,
    ) -> Result<Self, ClientError> {
        Self::with(peers, tls, options, None)
    }

    /// Creates a client that starts with `peers` and follows proven changes of the configuration.
    ///
    /// When a peer is unreachable or untrusted, the client fetches configuration changes to find the current
    /// peers. If a peer's certificate is no longer trusted, the client soon closes the connection to that
    /// peer.
    ///
    /// # Errors
    /// As [`LedgerClient::new`].
    pub fn following(
        peers: Vec<PeerAddress>,
        tls: &Arc<ClientConfig>,
        options: ClientOptions,
        introduction: Introduction,
    ) -> Result<Self, ClientError> {
        let (anchor, prefer) = (introduction.anchor().clone(), introduction.prefer().to_vec());
        let mut client = Self::with(peers, tls, options, Some(introduction))?;
        let given = client.failover.roster.links();
        client.failover.roster = Arc::new(Roster::following(given, anchor, Arc::clone(tls), prefer));
        Ok(client)
    }

    fn with(
        peers: Vec<PeerAddress>,
        tls: &Arc<ClientConfig>,
        options: ClientOptions,
        introduction: Option<Introduction>,
    ) -> Result<Self, ClientError> {
        let trust = introduction
            .as_ref()
            .map(|known| known.anchor().clone() as Arc<dyn Trust>);
        let links = peers
            .into_iter()
            .map(|peer| Link::new(peer, Arc::clone(tls), trust.clone()).map(Arc::new));
        let failover = Failover {
            roster: Arc::new(Roster::fixed(usable(links)?)),
            options,
            introduction,
        };
        Ok(Self {
            failover,
            tls: Arc::clone(tls),
        })
    }

    /// Creates a client of exactly these peers, with the same options but separate connections.
    ///
    /// # Errors
    /// As [`LedgerClient::new`].
    pub fn with_peers(&self, peers: Vec<PeerAddress>) -> Result<Self, ClientError> {
        let (options, introduction) = (self.failover.options.clone(), self.failover.introduction.clone());
        Self::with(peers, &self.tls, options, introduction)
    }

    /// Returns the currently known peers, in order of preference.
    pub fn peers(&self) -> impl Iterator<Item = PeerAddress> + use<> {
        let links = self.failover.roster.links();
        Vec::from_iter(links.iter().map(|link| link.peer.clone())).into_iter()
    }

    /// Fetches configuration changes from all known addresses, for at most `read_timeout`. Does nothing
    /// unless the client was created with [`following`](Self::following).
    pub async fn find_peers(&self) {
        if let Some(introduction) = &self.failover.introduction {
            let links = self.failover.roster.links_and_former();
            introduction
                .search(&links, self.failover.options.read_timeout)
                .await;
        }
    }

    /// Returns the certificate that a peer presents in a TLS handshake, which proves that the peer holds the
    /// key. Returns `None` if the peer is unreachable or untrusted.
    pub async fn certificate_of(&self, peer: &PeerAddress) -> Option<e2l_ledger::Certificate> {
        let target = Target::new(&peer.address, Arc::clone(&self.tls)).ok()?;
        target.expecting(peer.member()).certificate().await
    }

    /// Returns a client of the `Administration` service at an actor's peer, or `None` if the actor has no
    /// peer in `config`.
    pub fn administration(&self, config: &NetworkConfig, actor: &str) -> Option<AdministrationClient> {
        let peer = config.actor(actor)?.peer.as_ref()?;
        let target = Target::new(&peer.address, Arc::clone(&self.tls)).ok()?;
        Some(AdministrationClient::new(
            target.expecting(Member::peer(actor, &peer.name)),
        ))
    }

    /// Returns the preferred peer if it has recently failed and calls therefore go to other peers first.
    pub fn passed_over(&self) -> Option<PeerAddress> {
        let links = self.failover.roster.links();
        let (first, others) = links.split_first()?;
        (!others.is_empty() && first.is_cooling_down()).then(|| first.peer.clone())
    }

    /// Returns a client of `actor`'s peer alone, over the same connection, or `None` if this client has no
    /// such peer. The new client tries each call once, and does not follow the peer if it moves.
    pub fn only(&self, actor: &str) -> Option<Self> {
        let links = self.failover.roster.links();
        let link = links.iter().find(|link| link.peer.actor == actor)?;
        let options = ClientOptions {
            failover_timeout: std::time::Duration::ZERO,
            ..self.failover.options.clone()
        };
        let failover = Failover {
            roster: Arc::new(Roster::fixed([Arc::clone(link)].into())),
            options,
            introduction: self.failover.introduction.clone(),
        };
        Some(Self {
            failover,
            tls: Arc::clone(&self.tls),
        })
    }

    /// Makes this client and its clones reconnect for later calls. Call this after the caller's certificate
    /// was renewed. Calls in progress finish on the old connections.
    pub fn renew(&self) {
        for link in self.failover.roster.links_and_former() {
            link.renew();
        }
    }

    /// Submits one envelope (canonical bytes) and waits until its block is final. Failover may send the
    /// envelope to several peers; the ledger stores it once. If an earlier attempt succeeded, a request may
    /// be refused as `DUPLICATE`.
    ///
    /// # Errors
    /// [`ClientError::Refused`]; [`ClientError::Timeout`], [`ClientError::Unreachable`] or
    /// [`ClientError::NoPeer`] when the outcome is unknown.
    pub async fn submit(&self, envelope: Bytes) -> Result<wire::Final, ClientError> {
        let limit = self.failover.options.submit_timeout;
        let attempt = |mut stub: LedgerStub, address: String| {
            let request = wire::SubmitRequest {
                tag: 1,
                envelope: envelope.clone(),
                ..Default::default()
            };
            async move {
                let mut replies = stub.submit(tokio_stream::once(request)).await?.into_inner();
                match replies.message().await?.and_then(|reply| reply.outcome) {
                    Some(Outcome::Final(done)) => Ok(done),
                    Some(Outcome::Refusal(refusal)) => Err(Failure::from(ClientError::refused(&refusal))),
                    None => Err(Failure::from(ClientError::Disconnected {
                        address,
                        why: "the peer ended the stream without an answer".to_owned(),
                    })),
                }
            }
        };
        Ok(self.failover.call("submit", Wait::Fixed(limit), attempt).await?.0)
    }

    /// Opens a stream for submitting envelopes, at the first peer that accepts the stream. At most `depth`
    /// unsent envelopes (at least one) are buffered. The number of sent but unanswered envelopes is not
    /// bounded.
    ///
    /// # Errors
    /// No peer accepts the stream.
    pub async fn submit_stream(&self, depth: usize) -> Result<SubmitStream, ClientError> {
        let limit = self.failover.options.read_timeout;
        let attempt = |mut stub: LedgerStub, _| async move {
            let (sender, requests) = tokio::sync::mpsc::channel(depth.max(1));
            let requests = tokio_stream::wrappers::ReceiverStream::new(requests);
            let replies = stub.submit(requests).await?.into_inner();
            Ok((sender, replies))
        };
        let ((sender, replies), link) = self.failover.call("submit", Wait::Fixed(limit), attempt).await?;
        Ok(SubmitStream::new(link, sender, replies))
    }

    /// Returns the last batch that `sender` has on the ledger, without proof. If `sender` is `None`, returns
    /// the caller's own last batch.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn sender_head(
        &self,
        sender: Option<&e2l_ledger::Member>,
    ) -> Result<wire::SenderHeadReply, ClientError> {
        let sender = sender.map(ToString::to_string).unwrap_or_default();
        self.sender_head_with(wire::SenderHeadRequest { sender, prove: false })
            .await
    }

    /// Like [`sender_head`](Self::sender_head), but takes the full request, which can ask for a proof.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn sender_head_with(
        &self,
        request: wire::SenderHeadRequest,
    ) -> Result<wire::SenderHeadReply, ClientError> {
        self.read("sender head", request, |mut stub, request| async move {
            stub.sender_head(request).await
        })
        .await
    }

    /// Runs a contract query at the answering peer's last final height. The result has no proof: see
    /// [`LedgerClient::query_agreed`].
    ///
    /// # Errors
    /// [`ClientError::NotFound`] for an unknown contract, [`ClientError::Invalid`] when the contract rejects
    /// the call; see [`ClientError`].
    pub async fn query(
        &self,
        chaincode: &str,
        function: &str,
        argument: Bytes,
    ) -> Result<wire::QueryReply, ClientError> {
        let request = wire::QueryRequest {
            chaincode: chaincode.to_owned(),
            function: function.to_owned(),
            argument,
            at_height: 0,
        };
        self.query_with(request).await
    }

    /// Like [`query`](Self::query), but takes the full request, which can name a height.
    ///
    /// # Errors
    /// As [`LedgerClient::query`]. [`ClientError::Refused`] with `UNAVAILABLE` if the peer no longer keeps
    /// that height, or has not reached it.
    pub async fn query_with(&self, request: wire::QueryRequest) -> Result<wire::QueryReply, ClientError> {
        self.read_large("query", request, |mut stub, request| async move {
            stub.query(request).await
        })
        .await
    }

    /// Fetches a final block, unverified: see [`Verifier`](crate::Verifier).
    ///
    /// # Errors
    /// [`ClientError::NotFound`] when the answering peer has no final block of that height.
    pub async fn block(&self, height: u64) -> Result<wire::GetBlockReply, ClientError> {
        let request = wire::GetBlockRequest { height };
        self.read_large("block", request, |mut stub, request| async move {
            stub.get_block(request).await
        })
        .await
    }

    /// Fetches a transaction's receipt, unverified: see [`Verifier`](crate::Verifier).
    ///
    /// # Errors
    /// [`ClientError::NotFound`] when the answering peer knows no final transaction of that id.
    pub async fn receipt(&self, id: &e2l_ledger::Digest) -> Result<wire::GetReceiptReply, ClientError> {
        self.receipt_beginning(&id.0).await
    }

    /// Fetches the receipt of the only transaction whose id begins with `start` (at least 4 bytes). The
    /// uniqueness of the prefix is not proven.
    ///
    /// # Errors
    /// [`ClientError::NotFound`] if no transaction matches, [`ClientError::Invalid`] if several do.
    pub async fn receipt_beginning(&self, start: &[u8]) -> Result<wire::GetReceiptReply, ClientError> {
        let request = wire::GetReceiptRequest {
            transaction_id: start.to_vec().into(),
        };
        let wait = Wait::ForProof(self.failover.options.read_timeout);
        self.read_within(wait, "receipt", request, |mut stub, request| async move {
            stub.get_receipt(request).await
        })
        .await
    }

    /// Fetches entries of a contract's log with their proof, unverified: see [`Verifier`](crate::Verifier).
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn log_page(
        &self,
        request: wire::GetLogPageRequest,
    ) -> Result<wire::GetLogPageReply, ClientError> {
        self.read_large("log page", request, |mut stub, request| async move {
            stub.get_log_page(request).await
        })
        .await
    }

    /// Fetches earlier block headers with the proof that links them to the newest, unverified: see
    /// [`Verifier`](crate::Verifier).
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn ancestry(
        &self,
        request: wire::GetAncestryRequest,
    ) -> Result<wire::GetAncestryReply, ClientError> {
        self.read_large("ancestry", request, |mut stub, request| async move {
            stub.get_ancestry(request).await
        })
        .await
    }

    /// Fetches one page of the answering peer's incidents. The first page has the newest.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn incidents(
        &self,
        request: wire::IncidentsRequest,
    ) -> Result<wire::IncidentsReply, ClientError> {
        self.read_large("incidents", request, |mut stub, request| async move {
            stub.incidents(request).await
        })
        .await
    }

    /// Lists the collectors that have submitted batches, each with its last heartbeat. The list has no proof,
    /// but each collector's history can be read with proof.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn collectors(&self) -> Result<wire::CollectorsReply, ClientError> {
        self.collectors_of("").await
    }

    /// Like [`collectors`](Self::collectors), but only those of one actor.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn collectors_of(&self, actor: &str) -> Result<wire::CollectorsReply, ClientError> {
        self.read_large(
            "collectors",
            wire::CollectorsRequest {
                actor: actor.to_owned(),
            },
            |mut stub, request| async move { stub.collectors(request).await },
        )
        .await
    }

    /// Fetches the evidence of contradicting signatures that the answering peer holds, unverified: see
    /// [`Verifier`](crate::Verifier).
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn evidence(&self) -> Result<wire::EvidenceReply, ClientError> {
        self.read_large(
            "evidence",
            wire::EvidenceRequest {},
            |mut stub, request| async move { stub.evidence(request).await },
        )
        .await
    }

    /// Returns the answering peer's status, and its view of the other peers.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn status(&self) -> Result<wire::StatusReply, ClientError> {
        self.read("status", wire::StatusRequest {}, |mut stub, request| async move {
            stub.status(request).await
        })
        .await
    }

    /// Returns the newest final height, without proof. A peer that has halted is passed over.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn final_height(&self) -> Result<u64, ClientError> {
        let attempt = |mut stub: LedgerStub, _| async move {
            let status = stub.status(wire::StatusRequest {}).await?.into_inner();
            match status.halted {
                false => Ok(status.final_height),
                true => Err(Failure::from(ClientError::refused(&halted(&status.actor)))),
            }
        };
        let wait = Wait::Fixed(self.failover.options.read_timeout);
        Ok(self.failover.call("status", wait, attempt).await?.0)
    }

    /// Lists the active contracts.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn chaincodes(&self) -> Result<wire::ChaincodesReply, ClientError> {
        self.read_large(
            "chaincodes",
            wire::ChaincodesRequest {},
            |mut stub, request| async move { stub.chaincodes(request).await },
        )
        .await
    }

    /// Fetches the proofs of configuration changes that take effect above the height `after`, or in epochs
    /// above `epoch`. They are unverified: see [`learn_changes`](e2l_reader::learn_changes).
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn config_changes(
        &self,
        after: u64,
        epoch: u64,
    ) -> Result<wire::ConfigChangesReply, ClientError> {
        let request = wire::ConfigChangesRequest { after, epoch };
        let wait = Wait::ForProof(self.failover.options.read_timeout);
        let attempt =
            |mut stub: LedgerStub, _| async move { Ok(stub.config_changes(request).await?.into_inner()) };
        let (reply, link) = self.failover.call("configuration", wait, attempt).await?;
        link.set_more_changes(!reply.changes.is_empty());
        Ok(reply)
    }

    /// Fetches the approved collector component with its proof, unverified: see
    /// [`Verifier`](crate::Verifier). The component's bytes are omitted if its digest is `known`.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn collector_code(
        &self,
        known: Option<&e2l_ledger::Digest>,
    ) -> Result<wire::CollectorCodeReply, ClientError> {
        let known = known.map(|digest| digest.0.to_vec().into()).unwrap_or_default();
        self.read_large(
            "collectors' component",
            wire::CollectorCodeRequest { known },
            |mut stub, request| async move { stub.collector_code(request).await },
        )
        .await
    }

    /// Fetches the proof of a state key's value, unverified: see [`Verifier`](crate::Verifier).
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn state_value(&self, key: &e2l_ledger::StateKey) -> Result<wire::GetStateReply, ClientError> {
        self.state(key, false).await
    }

    /// Returns a state key's value at the peer's newest executed block, and that block's height. The block
    /// may not be final, and the value has no proof.
    ///
    /// # Errors
    /// See [`ClientError`].
    pub async fn newest_state_value(
        &self,
        key: &e2l_ledger::StateKey,
    ) -> Result<(Option<Bytes>, u64), ClientError> {
        let reply = self.state(key, true).await?;
        Ok((reply.value, reply.height))
    }

    async fn state(
        &self,
        key: &e2l_ledger::StateKey,
        newest: bool,
    ) -> Result<wire::GetStateReply, ClientError> {
        let key = key.as_bytes().to_vec().into();
        self.read_within(
            Wait::ForProof(self.failover.options.read_timeout),
            "state",
            wire::GetStateRequest { key, newest },
            |mut stub, request| async move { stub.get_state(request).await },
        )
        .await
    }

    /// Streams the ledger's events in ledger order, without proofs. If the peer fails, the stream continues
    /// at the next peer with no event repeated or skipped.
    ///
    /// # Errors
    /// No peer opens the stream. A later failure is the stream's last item.
    pub async fn events(&self, request: wire::EventsRequest) -> Result<EventStream, ClientError> {
        EventStream::open(self.failover.clone(), request).await
    }

    async fn read<Q, A, F>(
        &self,
        name: &'static str,
        request: Q,
        ask: impl Fn(LedgerStub, Q) -> F,
    ) -> Result<A, ClientError>
    where
        Q: Clone,
        F: Future<Output = Result<tonic::Response<A>, tonic::Status>>,
    {
        let wait = Wait::Fixed(self.failover.options.read_timeout);
        self.read_within(wait, name, request, ask).await
    }

    /// Like [`read`](Self::read), but extends the timeout while bytes arrive. Use it for answers that another
    /// actor can make large.
    async fn read_large<Q, A, F>(
        &self,
        name: &'static str,
        request: Q,
        ask: impl Fn(LedgerStub, Q) -> F,
    ) -> Result<A, ClientError>
    where
        Q: Clone,
        F: Future<Output = Result<tonic::Response<A>, tonic::Status>>,
    {
        let wait = Wait::WhileBytesArrive(self.failover.options.read_timeout);
        self.read_within(wait, name, request, ask).await
    }

    async fn read_within<Q, A, F>(
        &self,
        wait: Wait,
        name: &'static str,
        request: Q,
        ask: impl Fn(LedgerStub, Q) -> F,
    ) -> Result<A, ClientError>
    where
        Q: Clone,
        F: Future<Output = Result<tonic::Response<A>, tonic::Status>>,
    {
        let attempt = |stub, _| {
            let asked = ask(stub, request.clone());
            async { Ok(asked.await?.into_inner()) }
        };
        Ok(self.failover.call(name, wait, attempt).await?.0)
    }
}
