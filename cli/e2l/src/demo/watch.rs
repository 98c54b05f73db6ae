//! Polls the status of all peers.

use crate::error::{CliError, CliResult};
use e2l_client::LedgerClient;
use e2l_transport::wire::StatusReply;
use futures::future::join_all;
use std::collections::BTreeMap;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// The polling interval of [`watch()`].
const EVERY: Duration = Duration::from_millis(250);
/// A peer that takes longer to answer counts as down.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);
/// Longest wait for all peers to run and to have a leader.
const READY_TIMEOUT: Duration = Duration::from_secs(60);
/// The polling interval of [`wait_for_all`].
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The statuses of all peers from one poll.
#[derive(Debug, Clone, Default)]
pub struct Sight {
    /// The statuses by actor. Peers that did not answer are missing.
    pub peers: BTreeMap<String, StatusReply>,
}

impl Sight {
    /// Returns the leader of the newest Raft term that any peer knows, if that leader has answered.
    pub fn leader(&self) -> Option<&str> {
        let newest = self
            .peers
            .values()
            .max_by_key(|status| (status.raft_term, !status.leader.is_empty()))?;
        Some(newest.leader.as_str()).filter(|leader| self.peers.contains_key(*leader))
    }

    /// Whether these actors' peers answer and have the same leader.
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
pub async fn look(client: &LedgerClient) -> Sight {
    let actors: Vec<String> = client.peers().map(|peer| peer.actor).collect();
    let asked = actors.into_iter().map(|actor| async move {
        let only = client.only(&actor)?;
        let status = timeout(ANSWER_TIMEOUT, only.status()).await.ok()?.ok()?;
        Some((actor, status))
    });
    Sight {
        peers: join_all(asked).await.into_iter().flatten().collect(),
    }
}

/// Waits until all peers answer, agree on the leader, and have every block that was final when the wait
/// began.
///
/// # Errors
/// The peers do not get there within a minute.
pub async fn wait_for_all(client: &LedgerClient) -> CliResult<()> {
    let actors = Vec::from_iter(client.peers().map(|peer| peer.actor));
    let mut sight = look(client).await;
    let (height, deadline) = (sight.final_height(), Instant::now() + READY_TIMEOUT);
    while !sight.agrees(&actors) || sight.peers.values().any(|peer| peer.final_height < height) {
        if Instant::now() > deadline {
            let silent = actors.iter().filter(|actor| !sight.peers.contains_key(*actor));
            let silent = String::from_iter(silent.map(|actor| format!("; {actor}'s does not answer")));
            return Err(CliError::usage(
                format!(
                    "the peers did not agree within {} s{silent}",
                    READY_TIMEOUT.as_secs()
                ),
                "see the peers' logs in the directory's logs/",
            ));
        }
        tokio::time::sleep(POLL_INTERVAL).await;
        sight = look(client).await;
    }
    Ok(())
}

/// Polls the peers in a background task until all receivers are dropped.
pub fn watch(client: LedgerClient) -> watch::Receiver<Sight> {
    let (sender, receiver) = watch::channel(Sight::default());
    tokio::spawn(async move {
        while !sender.is_closed() {
            sender.send_replace(look(&client).await);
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

    fn sight(peers: &[(&str, &str, u64)]) -> Sight {
        let peers = peers
            .iter()
            .map(|(actor, leader, term)| ((*actor).to_owned(), status(leader, *term)));
        Sight {
            peers: peers.collect(),
        }
    }

    #[test]
    fn the_newest_term_decides() {
        assert_eq!(sight(&[("a", "a", 1), ("b", "b", 2)]).leader(), Some("b"));
        assert_eq!(sight(&[("a", "a", 2), ("b", "", 2)]).leader(), Some("a"));
        assert_eq!(sight(&[("a", "", 3), ("b", "b", 2)]).leader(), None);
    }

    #[test]
    fn a_leader_that_does_not_answer_is_none() {
        assert_eq!(sight(&[("a", "c", 1), ("b", "c", 1)]).leader(), None);
    }

    #[test]
    fn agreement_is_of_all_that_are_named() {
        let actors = ["a".to_owned(), "b".to_owned()];
        assert!(sight(&[("a", "b", 2), ("b", "b", 2)]).agrees(&actors));
        assert!(!sight(&[("a", "a", 1), ("b", "b", 2)]).agrees(&actors));
        assert!(!sight(&[("b", "b", 2)]).agrees(&actors));
    }
}
