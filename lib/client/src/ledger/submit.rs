//! A stream of envelopes and their answers.

use crate::peers::link::{Link, PeerAddress};
use bytes::Bytes;
use e2l_transport::{ClientError, wire};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::sync::mpsc;
use tonic::Streaming;

/// The outcome of a submitted envelope: final, or refused.
pub use e2l_transport::wire::submit_reply::Outcome;

/// A stream of envelopes to one peer, with their outcomes.
///
/// One task may both send and receive, as long as fewer envelopes are unanswered than the `depth` with which
/// the stream was opened. Otherwise [`split`](Self::split) the stream, or sending can deadlock on unread
/// answers.
pub struct SubmitStream {
    sender: SubmitSender,
    receiver: SubmitReceiver,
}

/// The sending half of a [`SubmitStream`]. Dropping it tells the peer that no more envelopes follow.
pub struct SubmitSender {
    requests: mpsc::Sender<wire::SubmitRequest>,
    shared: Arc<Shared>,
}

/// The receiving half of a [`SubmitStream`].
pub struct SubmitReceiver {
    replies: Streaming<wire::SubmitReply>,
    shared: Arc<Shared>,
    /// Shows whether the sending half was dropped, which distinguishes a normal end from a broken stream.
    requests: mpsc::WeakSender<wire::SubmitRequest>,
}

struct Shared {
    link: Arc<Link>,
    unanswered: AtomicU64,
}

impl Shared {
    fn disconnected(&self, why: impl Into<String>) -> ClientError {
        self.link.failed();
        ClientError::Disconnected {
            address: self.link.address().to_owned(),
            why: why.into(),
        }
    }
}

impl SubmitStream {
    pub(crate) fn new(
        link: Arc<Link>,
        requests: mpsc::Sender<wire::SubmitRequest>,
        replies: Streaming<wire::SubmitReply>,
    ) -> Self {
        let shared = Arc::new(Shared {
            link,
            unanswered: AtomicU64::new(0),
        });
        let receiver = SubmitReceiver {
            replies,
            shared: Arc::clone(&shared),
            requests: requests.downgrade(),
        };
        Self {
            sender: SubmitSender { requests, shared },
            receiver,
        }
    }

    /// The peer at the other end.
    pub fn peer(&self) -> &PeerAddress {
        &self.sender.shared.link.peer
    }

    /// Sends an envelope. See [`SubmitSender::send`].
    ///
    /// # Errors
    /// [`ClientError::Disconnected`].
    pub async fn send(&self, tag: u64, envelope: Bytes) -> Result<(), ClientError> {
        self.sender.send(tag, envelope).await
    }

    /// Sends a packed (compressed) envelope. See [`SubmitSender::send_packed`].
    ///
    /// # Errors
    /// [`ClientError::Disconnected`].
    pub async fn send_packed(&self, tag: u64, packed: Bytes) -> Result<(), ClientError> {
        self.sender.send_packed(tag, packed).await
    }

    /// Returns the next outcome with its tag.
    ///
    /// # Errors
    /// As [`SubmitReceiver::recv`].
    pub async fn recv(&mut self) -> Result<Option<(u64, Outcome)>, ClientError> {
        self.receiver.recv().await
    }

    /// Splits the stream into its halves, for use by two tasks.
    pub fn split(self) -> (SubmitSender, SubmitReceiver) {
        (self.sender, self.receiver)
    }
}

impl SubmitSender {
    /// Sends an envelope (canonical bytes) under a tag of the caller's choice, which its answer will carry.
    /// Waits while `depth` envelopes are unsent. Envelopes leave in the order of the calls.
    ///
    /// # Errors
    /// [`ClientError::Disconnected`].
    pub async fn send(&self, tag: u64, envelope: Bytes) -> Result<(), ClientError> {
        self.request(wire::SubmitRequest {
            tag,
            envelope,
            ..Default::default()
        })
        .await
    }

    /// Like [`send`](Self::send), for an envelope that is already packed (compressed), in canonical encoding.
    /// Peers do not pack it again.
    ///
    /// # Errors
    /// [`ClientError::Disconnected`].
    pub async fn send_packed(&self, tag: u64, packed: Bytes) -> Result<(), ClientError> {
        self.request(wire::SubmitRequest {
            tag,
            packed,
            ..Default::default()
        })
        .await
    }

    async fn request(&self, request: wire::SubmitRequest) -> Result<(), ClientError> {
        // Count before sending, so that the answer cannot arrive before the count.
        self.shared.unanswered.fetch_add(1, Ordering::AcqRel);
        self.requests
            .send(request)
            .await
            .map_err(|_| self.shared.disconnected("the peer takes no more envelopes"))
    }
}

impl SubmitReceiver {
    /// The peer at the other end.
    pub fn peer(&self) -> &PeerAddress {
        &self.shared.link.peer
    }

    /// Returns the next outcome with its tag, or `None` once the sender was dropped and every envelope is
    /// answered.
    ///
    /// # Errors
    /// [`ClientError::Disconnected`] if the stream broke: send the unanswered envelopes again on a new
    /// stream. [`ClientError::Refused`] or [`ClientError::Denied`] if the peer refuses the whole stream.
    pub async fn recv(&mut self) -> Result<Option<(u64, Outcome)>, ClientError> {
        let reply = match self.replies.message().await {
            Ok(Some(reply)) => reply,
            Ok(None) => return self.ended(),
            Err(status) => {
                return Err(match self.shared.link.error(&status) {
                    ClientError::Unreachable { why, .. } => self.shared.disconnected(why),
                    error => error,
                });
            }
        };
        let Some(outcome) = reply.outcome else {
            return Err(ClientError::Protocol {
                address: self.shared.link.address().to_owned(),
                why: format!("the answer to envelope {} is empty", reply.tag),
            });
        };
        self.shared.unanswered.fetch_sub(1, Ordering::AcqRel);
        let outcome = match outcome {
            Outcome::Refusal(refusal) => Outcome::Refusal(e2l_transport::shortened(refusal)),
            outcome => outcome,
        };
        Ok(Some((reply.tag, outcome)))
    }

    fn ended(&self) -> Result<Option<(u64, Outcome)>, ClientError> {
        let unanswered = self.shared.unanswered.load(Ordering::Acquire);
        if unanswered == 0 && self.requests.upgrade().is_none() {
            return Ok(None);
        }
        Err(self.shared.disconnected(format!(
            "the peer ended it with {unanswered} envelopes unanswered"
        )))
    }
}
