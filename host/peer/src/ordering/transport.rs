//! Sends Raft's messages over the links to the other peers.

use crate::sync::Peers;
use bytes::Bytes;
use e2l_consensus::{MESSAGE_FORMAT, MessageKind, Transport, TransportError};
use e2l_core::Group;
use e2l_transport::wire::RaftRequest;
use futures::FutureExt;
use futures::future::BoxFuture;
use std::sync::Arc;
use std::time::Duration;

/// Carries the messages of one Raft group.
pub struct GroupTransport {
    /// The links to the group's other voters.
    pub peers: Arc<Peers>,
    /// The group, whose id is sent with each message.
    pub group: Group,
}

impl Transport for GroupTransport {
    fn call(
        &self,
        target: u64,
        kind: MessageKind,
        body: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        let request = RaftRequest {
            sender: self.peers.chain.me.raft_id().unwrap_or_default(),
            target,
            kind: kind.into(),
            body,
            format: MESSAGE_FORMAT,
            group: self.group.opened_by.digest.0.to_vec().into(),
        };
        async move {
            let Some(link) = self.peers.links.get(target) else {
                return Err(TransportError::Unreachable(format!(
                    "no peer has Raft id {target}"
                )));
            };
            match link.raft(request, timeout).await {
                Ok(reply) => Ok(reply.body),
                Err(status) if status.code() == tonic::Code::FailedPrecondition => {
                    Err(TransportError::Refused(status.message().to_owned()))
                }
                Err(status) => Err(TransportError::Unreachable(format!(
                    "{}: {}",
                    link.peer.address,
                    status.message()
                ))),
            }
        }
        .boxed()
    }
}
