//! How the malicious peer calls the others, and changes what its own Raft node sends.

use super::*;

/// Connections to the others.
pub struct Lines {
    pub raft_id: u64,
    /// Digest of the header that has opened its Raft group.
    pub group: Mutex<Digest>,
    pub channels: BTreeMap<u64, Channel>,
    pub(super) lies: Arc<Lies>,
}

impl Lines {
    pub fn group(&self) -> Bytes {
        self.group.lock().unwrap().0.to_vec().into()
    }

    /// Waits until the others vote in its group. A peer that has just started refuses Raft messages.
    pub async fn others_vote(&self) {
        for target in self.channels.keys() {
            // The poll of a node with an empty log changes nothing.
            let poll = || async {
                let body = Bytes::from_static(&[0]);
                Ok(self.raft(*target, self.raft_id, MessageKind::Poll, body).await?)
            };
            eventually("the honest peers vote", TIMEOUT, poll).await.unwrap();
        }
    }

    pub async fn raft(
        &self,
        target: u64,
        sender: u64,
        kind: MessageKind,
        body: Bytes,
    ) -> Result<RaftReply, Status> {
        let request = RaftRequest {
            sender,
            target,
            kind: kind.into(),
            body,
            format: MESSAGE_FORMAT,
            group: self.group(),
        };
        let mut stub = PeeringClient::new(self.channels[&target].clone());
        Ok(stub.raft(request).await?.into_inner())
    }

    /// What this follower is told instead.
    fn lie(&self, target: u64, kind: MessageKind, body: Bytes) -> Bytes {
        let mut said = body.clone();
        if kind == MessageKind::AppendEntries {
            let other = self.lies.other.lock().unwrap();
            let changed =
                forge::replace_proposals(&body, |payload| other.get(&(payload.clone(), target)).cloned());
            said = changed.unwrap();
        }
        let mut sent = self.lies.sent.lock().unwrap();
        if sent.len() < 5000 {
            sent.push((target, kind, said.clone()));
        }
        said
    }
}

impl Transport for Lines {
    fn call(
        &self,
        target: u64,
        kind: MessageKind,
        body: Bytes,
        timeout: Duration,
    ) -> BoxFuture<'_, Result<Bytes, TransportError>> {
        async move {
            if self.lies.silent.lock().unwrap().contains(&target) {
                return Err(TransportError::Unreachable("it keeps silent".to_owned()));
            }
            let said = self.lie(target, kind, body);
            match tokio::time::timeout(timeout, self.raft(target, self.raft_id, kind, said)).await {
                Ok(Ok(reply)) => Ok(reply.body),
                Ok(Err(status)) if status.code() == tonic::Code::FailedPrecondition => {
                    Err(TransportError::Refused(status.message().to_owned()))
                }
                Ok(Err(status)) => Err(TransportError::Unreachable(status.message().to_owned())),
                Err(_) => Err(TransportError::Unreachable("no answer in time".to_owned())),
            }
        }
        .boxed()
    }
}
