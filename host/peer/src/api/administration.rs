//! The gRPC service `Administration`: enrolment, tokens and backups.

use super::access::{Action, authorize};
use crate::chain::Chain;
use crate::enrolment::{Enrolment, Refusal, TokenRecord};
use crate::integrity::Backups;
use e2l_ledger::{Certificate, Digest};
use e2l_transport::caller;
use e2l_transport::wire::administration_server::Administration;
use e2l_transport::wire::{
    BackupReply, BackupRequest, CreateTokenReply, EnrolReply, EnrolRequest, ListTokensRequest, Token,
    TokensReply, WithdrawTokenRequest,
};
use futures::stream::{BoxStream, StreamExt, TryStreamExt};
use std::sync::Arc;
use tonic::{Request, Response, Status};

/// Implements the gRPC service `Administration`.
pub struct AdministrationApi {
    /// Provides this peer's identity and the trusted configuration.
    pub chain: Arc<Chain>,
    /// The enrolment tokens and authority.
    pub enrolment: Arc<Enrolment>,
    /// Makes backups of the ledger.
    pub backups: Backups,
}

impl AdministrationApi {
    /// Checks that the caller belongs to this peer's actor, and that its role permits `action`.
    fn authorize<T>(&self, request: &Request<T>, action: Action) -> Result<(), Status> {
        let own = &self.chain.me.member().actor;
        match authorize(&self.chain, request, action)?.member().actor == *own {
            true => Ok(()),
            false => Err(Status::permission_denied(format!(
                "only members of `{own}` may ask its peer for this"
            ))),
        }
    }

    async fn with_enrolment<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Enrolment) -> Result<T, Refusal> + Send + 'static,
    ) -> Result<T, Status> {
        let enrolment = self.enrolment.clone();
        let done = self.chain.process.blocking(move || work(&enrolment)).await;
        done.map_err(|error| Status::unavailable(error.to_string()))?
            .map_err(|refusal| match refusal {
                Refusal::Broken(_) => Status::unavailable(refusal.to_string()),
                _ => Status::failed_precondition(refusal.to_string()),
            })
    }
}

#[tonic::async_trait]
impl Administration for AdministrationApi {
    async fn enrol(&self, request: Request<EnrolRequest>) -> Result<Response<EnrolReply>, Status> {
        let (caller, key) = (caller(&request)?, bytes_32(&request.get_ref().key)?);
        let previous = Certificate::parse(&request.get_ref().previous).ok();
        let reply = self.with_enrolment(move |enrolment| enrolment.enrol(&caller, key, previous.as_ref()));
        Ok(Response::new(reply.await?))
    }

    async fn create_token(&self, request: Request<Token>) -> Result<Response<CreateTokenReply>, Status> {
        self.authorize(&request, Action::Administer)?;
        let Token {
            id,
            names,
            expires,
            uses,
            ..
        } = request.into_inner();
        let (id, enrolled) = (Digest(bytes_32(&id)?), Vec::new());
        let token = TokenRecord {
            names,
            expires,
            uses,
            enrolled,
        };
        let authority = self
            .with_enrolment(move |enrolment| enrolment.create(id, token))
            .await?
            .into();
        Ok(Response::new(CreateTokenReply { authority }))
    }

    async fn list_tokens(
        &self,
        request: Request<ListTokensRequest>,
    ) -> Result<Response<TokensReply>, Status> {
        self.authorize(&request, Action::Administer)?;
        Ok(tokens_reply(self.enrolment.tokens()))
    }

    async fn withdraw_token(
        &self,
        request: Request<WithdrawTokenRequest>,
    ) -> Result<Response<TokensReply>, Status> {
        self.authorize(&request, Action::Administer)?;
        let withdrawn = self.with_enrolment(move |enrolment| enrolment.withdraw(&request.get_ref().id));
        Ok(tokens_reply(vec![withdrawn.await?]))
    }

    type BackupStream = BoxStream<'static, Result<BackupReply, Status>>;

    async fn backup(&self, request: Request<BackupRequest>) -> Result<Response<Self::BackupStream>, Status> {
        self.authorize(&request, Action::Read)?;
        let failed = |error: anyhow::Error| {
            Status::failed_precondition(format!("the backup has failed: {error:#}; check the peer's disk"))
        };
        let pieces = self.backups.start().await.map_err(failed)?;
        let pieces = pieces.ok_or_else(|| {
            Status::failed_precondition("another backup is under way: wait until it has ended")
        })?;
        Ok(Response::new(
            pieces.map_err(move |error| failed(error.into())).boxed(),
        ))
    }
}

fn bytes_32(bytes: &[u8]) -> Result<[u8; 32], Status> {
    bytes
        .try_into()
        .map_err(|_| Status::invalid_argument("a key and a token's id have 32 bytes"))
}

fn tokens_reply(tokens: Vec<(Digest, TokenRecord)>) -> Response<TokensReply> {
    let tokens = tokens.into_iter().map(|(id, token)| Token {
        id: id.0.to_vec().into(),
        names: token.names,
        expires: token.expires,
        uses: token.uses,
        enrolled: token.enrolled,
    });
    Response::new(TokensReply {
        tokens: tokens.collect(),
    })
}
