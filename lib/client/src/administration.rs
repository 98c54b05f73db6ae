//! A client of the `Administration` service. A peer offers this service only to its own actor's members, so
//! there is no failover.

use e2l_ledger::Certificate;
use e2l_transport::wire::{self, administration_client};
use e2l_transport::{Channel, ClientError, Target, connect_lazy};
use futures::stream::{self, Stream};
use std::time::Duration;
use tonic::{Response, Status};

/// Longest wait for an answer, or for the next chunk of a backup. It is long because a peer flushes its
/// database before the first chunk.
const TIMEOUT: Duration = Duration::from_secs(60);

/// A client of one peer's `Administration` service: tokens, enrolment and backups. It connects at the first
/// call. Every method fails with a [`ClientError`].
pub struct AdministrationClient {
    target: Target,
    stub: administration_client::AdministrationClient<Channel>,
}

impl AdministrationClient {
    /// Creates a client of `target`. Must be called inside a Tokio runtime.
    pub fn new(target: Target) -> Self {
        Self {
            stub: administration_client::AdministrationClient::new(connect_lazy(&target)),
            target,
        }
    }

    /// Returns whether the peer refused the caller's certificate in the last handshake.
    pub fn is_refused(&self) -> bool {
        self.target.refusal().is_some()
    }

    /// Requests a collector's certificate for an Ed25519 public key. `previous` is an earlier certificate for
    /// this key, which proves that the collector's name already belongs to the key.
    pub async fn enrol(
        &self,
        key: &[u8],
        previous: Option<&Certificate>,
    ) -> Result<wire::EnrolReply, ClientError> {
        let request = wire::EnrolRequest {
            key: key.to_vec().into(),
            previous: previous.map_or(&[][..], Certificate::der).to_vec().into(),
        };
        self.call("enrol", self.stub.clone().enrol(request)).await
    }

    /// Registers an enrolment token. Returns the enrolment authority's certificate as DER.
    pub async fn create_token(&self, token: wire::Token) -> Result<Vec<u8>, ClientError> {
        let reply = self
            .call("create a token", self.stub.clone().create_token(token))
            .await?;
        Ok(reply.authority.into())
    }

    /// Lists the tokens that have not expired.
    pub async fn tokens(&self) -> Result<Vec<wire::Token>, ClientError> {
        let request = wire::ListTokensRequest {};
        Ok(self
            .call("list tokens", self.stub.clone().list_tokens(request))
            .await?
            .tokens)
    }

    /// Withdraws the token whose hexadecimal id begins with `id`, and returns that token.
    pub async fn withdraw_token(&self, id: &str) -> Result<Vec<wire::Token>, ClientError> {
        let request = wire::WithdrawTokenRequest { id: id.to_owned() };
        Ok(self
            .call("withdraw a token", self.stub.clone().withdraw_token(request))
            .await?
            .tokens)
    }

    /// Streams a backup of the ledger. The backup is complete if the stream ends without an error.
    pub async fn backup(
        &self,
    ) -> Result<impl Stream<Item = Result<wire::BackupReply, ClientError>>, ClientError> {
        let pieces = self
            .call("backup", self.stub.clone().backup(wire::BackupRequest {}))
            .await?;
        Ok(stream::try_unfold(pieces, async |mut pieces| {
            let next = self
                .call("backup", async { pieces.message().await.map(Response::new) })
                .await?;
            Ok(next.map(|piece| (piece, pieces)))
        }))
    }

    async fn call<T>(
        &self,
        call: &'static str,
        answer: impl Future<Output = Result<Response<T>, Status>>,
    ) -> Result<T, ClientError> {
        let address = self.target.address();
        match tokio::time::timeout(TIMEOUT, answer).await {
            Ok(Ok(response)) => Ok(response.into_inner()),
            Ok(Err(status)) => Err(self.target.error(&status)),
            Err(_) => Err(ClientError::Timeout {
                address: address.to_owned(),
                call,
                after: TIMEOUT,
            }),
        }
    }
}
