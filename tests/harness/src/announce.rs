//! Sends endorsements to a peer in a single `Announce` message.

use e2l_transport::Channel;
use e2l_transport::wire::peering_client::PeeringClient;
use e2l_transport::wire::{AnnounceReply, AnnounceRequest};
use futures::stream;
use tonic::Status;

/// Sends one announcement of endorsements to a peer, and returns the peer's answer.
///
/// # Errors
/// The peer refuses the announcement, or does not answer.
pub async fn announce(
    stub: &mut PeeringClient<Channel>,
    request: AnnounceRequest,
) -> Result<AnnounceReply, Status> {
    let mut answers = stub.announce(stream::iter([request])).await?.into_inner();
    let answer = answers.message().await?;
    answer.ok_or_else(|| Status::unavailable("it ended the stream without an answer"))
}
