//! Polls the status of all peers.

use crate::error::{DevnetError, Result};
use e2l_client::LedgerClient;
use e2l_transport::wire::StatusReply;
use futures::future::join_all;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// The polling interval of [`watch_status`].
const EVERY: Duration = Duration::from_millis(250);
/// A peer that takes longer to answer counts as down.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for all peers to run and to have a leader.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval of [`wait_for_peers`].
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The statuses of all peers from one poll.
#[derive(Debug, Clone, Default)]
pub struct NetworkStatus {
    /// The statuses by actor. Peers that did not answer are missing.
    pub peers: BTreeMap<String, StatusReply>,
}

impl NetworkStatus {
    /// Returns the leader of the newest Raft term that any peer knows, if that leader has answered.
    pub fn leader(&self) -> Option<&str> {
        let newest = self
            .peers
            .values()
            .max_by_key(|status| (status.raft_term, !status.leader.is_empty()))?;
        Some(newest.leader.as_str()).filter(|leader| self.peers.contains_key(*leader))
    }

    /// Whether the peers of all `actors` have answered, and report the current [`leader`](Self::leader).
    pub fn agrees(&self, actors: &[String]) -> bool {
        let Some(leader) = self.leader() else { return false };
        actors.iter().all(|actor| {
            self.peers
                .get(actor)
                .is_some_and(|status| status.leader == leader)
        })
    }

    /// Returns the highest final height among the peers.
    pub fn final_height(&self) -> u64 {
        self.peers
            .values()
            .map(|status| status.final_height)
            .max()
            .unwrap_or_default()
    }
}

/// Asks all peers for their status, concurrently.
pub async fn poll_status(client: &LedgerClient) -> NetworkStatus {
    let actors: Vec<String> = client.peers().map(|peer| peer.actor).collect();
    let asked = actors.into_iter().map(|actor| async move {
        let only = client.only(&actor)?;
        let status = timeout(ANSWER_TIMEOUT, only.status()).await.ok()?.ok()?;
        Some((actor, status))
    });
    NetworkStatus {
        peers: join_all(asked).await.into_iter().flatten().collect(),
    }
}

/// Calls [`wait_for_peers`] for all peers of `client`.
///
/// # Errors
/// As for [`wait_for_peers`].
pub async fn wait_for_all(client: &LedgerClient) -> Result<()> {
    wait_for_peers(client, &Vec::from_iter(client.peers().map(|peer| peer.actor))).await
}

/// Waits until the peers of `actors` answer, agree on the leader, and have every block that was final when
/// the wait began.
///
/// # Errors
/// That takes longer than a minute.
pub async fn wait_for_peers(client: &LedgerClient, actors: &[String]) -> Result<()> {
    let mut cluster = poll_status(client).await;
    let (height, deadline) = (cluster.final_height(), Instant::now() + READY_TIMEOUT);
    while !cluster.agrees(actors) || cluster.peers.values().any(|peer| peer.final_height < height) {
        if Instant::now() > deadline {
            let silent = actors.iter().filter(|actor| !cluster.peers.contains_key(*actor));
            let silent = String::from_iter(silent.map(|actor| format!("; {actor}'s does not answer")));
            return Err(DevnetError::unusable(
                format!(
                    "the peers did not agree within {} s{silent}",
                    READY_TIMEOUT.as_secs()
                ),
                "see the peers' logs in the directory's logs/",
            ));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        cluster = poll_status(client).await;
    }
    Ok(())
}

/// Polls the peers in a background task until all receivers are dropped.
pub fn watch_status(client: LedgerClient) -> watch::Receiver<NetworkStatus> {
    let (sender, receiver) = watch::channel(NetworkStatus::default());
    tokio::spawn(async move {
        while !sender.is_closed() {
            sender.send_replace(poll_status(&client).await);
            tokio::time::sleep(EVERY).await;
        }
    });
    receiver
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(leader: &str, raft_term: u64) -> StatusReply {
        StatusReply {
            leader: leader.to_owned(),
            raft_term,
            ..StatusReply::default()
        }
    }

    fn cluster(peers: &[(&str, &str, u64)]) -> NetworkStatus {
        let peers = peers
            .iter()
            .map(|(actor, leader, term)| ((*actor).to_owned(), status(leader, *term)));
        NetworkStatus {
            peers: peers.collect(),
        }
    }

    #[test]
    fn the_newest_term_decides() {
        assert_eq!(cluster(&[("a", "a", 1), ("b", "b", 2)]).leader(), Some("b"));
        assert_eq!(cluster(&[("a", "a", 2), ("b", "", 2)]).leader(), Some("a"));
        assert_eq!(cluster(&[("a", "", 3), ("b", "b", 2)]).leader(), None);
    }

    #[test]
    fn a_leader_that_does_not_answer_is_none() {
        assert_eq!(cluster(&[("a", "c", 1), ("b", "c", 1)]).leader(), None);
    }

    #[test]
    fn agreement_is_of_all_that_are_named() {
        let actors = ["a".to_owned(), "b".to_owned()];
        assert!(cluster(&[("a", "b", 2), ("b", "b", 2)]).agrees(&actors));
        assert!(!cluster(&[("a", "a", 1), ("b", "b", 2)]).agrees(&actors));
        assert!(!cluster(&[("b", "b", 2)]).agrees(&actors));
    }
}
