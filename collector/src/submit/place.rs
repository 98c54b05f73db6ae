//! A collector asks where it stands on the ledger before it goes on: its machine may have been restored from a snapshot, and what it
//! would sign then contradict what it has signed.

use super::head::{LOOK, on_its_way_until};
use super::peers::is_final;
use super::{Ended, Progress, Refusal, SubmitError, Submitter, newest_place};
use crate::spool::Prepared;
use e2l_client::VerifyError;
use e2l_ledger::SenderHead;
use e2l_ledger::proof::Anchor;
use e2l_reader::SenderPlace;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};

/// How often an idle submitter looks at the known configuration for a new epoch. It asks no peer for that.
const EPOCH_POLL: Duration = Duration::from_secs(3);

/// Who is to be asked before anything is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asks {
    /// Nobody: it is known.
    Nobody,
    /// Most peers: this process or an epoch has just begun, or the ledger has a batch that it had given up.
    Most,
    /// The peer that is used next: connections also break when a running machine is restored.
    One,
}

/// What comes of where a collector stands.
#[derive(Debug)]
pub enum Placed {
    /// The spool has left it there: it goes on.
    GoesOn,
    /// The spool is an older copy: this incarnation is given up.
    GivenUp(u64),
    /// Ask again later. The spool is not ready, or a batch that it never signed waits at a peer and comes on the ledger first.
    Waits,
    /// The spool has entered the new epoch. All its unfinal batches are handed on again.
    NewEpoch {
        /// They come from here. The former channel holds outdated ones.
        batches: mpsc::UnboundedReceiver<Prepared>,
        /// So many calls have failed before the first of them.
        failed: u64,
    },
}

/// Waits until the newest known configuration is of another epoch.
pub(super) async fn end_of_epoch(anchor: &Anchor, epoch: u64) {
    while anchor.newest().epoch == epoch {
        sleep(EPOCH_POLL).await;
    }
}

impl Submitter {
    /// Whether the spool is in another epoch than the ledger. No proof counts until the two are compared.
    pub(super) fn has_epoch_ended(&self) -> bool {
        self.anchor.newest().epoch != self.epoch
    }

    /// Before anything is signed, and after a resume.
    pub(super) async fn ask_most(&mut self) -> Result<(), SubmitError> {
        if self.has_epoch_ended() {
            self.asks = Asks::Most;
        }
        while self.asks == Asks::Most {
            let compared = match self.ask_for_newest().await {
                Ok(Some((place, epoch))) => self.compare(place, epoch, true).await,
                Ok(None) => return Ok(()),
                Err(error) => Err(error),
            };
            match compared {
                Ok(_) => self.asks = Asks::Nobody,
                Err(error) => self.wait_out(error).await?,
            }
        }
        Ok(())
    }

    /// Where most peers say that the collector stands, and in which epoch; `None` when the collector stops.
    pub(super) async fn ask_for_newest(&mut self) -> Result<Option<(SenderPlace, u64)>, SubmitError> {
        loop {
            let (place, epoch) = tokio::select! {
                asked = newest_place(&self.client, &self.anchor, self.proving.sender()) => asked?,
                () = self.progress.closed() => return Ok(None),
            };
            // The answer can be outdated: a liar and a lagging peer also make a majority. Ask again in that case.
            if epoch == self.anchor.newest().epoch && self.note_head(&place.head, epoch) {
                return Ok(Some((place, epoch)));
            }
            sleep(LOOK).await;
        }
    }

    /// Remembers a proven head. Returns false if a later one was proven before.
    pub(super) fn note_head(&mut self, head: &SenderHead, epoch: u64) -> bool {
        let place = (epoch, head.incarnation, head.sequence);
        self.highest_head = self.highest_head.max(place);
        self.highest_head == place
    }

    /// Before anything is sent on a new connection. `Some`: nothing is to be sent now.
    pub(super) async fn ask_one(&mut self, peer: usize) -> Option<Ended> {
        if self.asks == Asks::Nobody {
            return None;
        }
        let verifier = self.proving.verifier(self.peers.client(peer));
        match verifier.sender_place(self.proving.sender()).await {
            Ok(place) => self.compare_with_one(place).await,
            Err(VerifyError::Client(error)) if is_final(&error) => Some(Ended::Refused(Refusal::of(&error))),
            Err(error) => Some(Ended::NextPeer(error.to_string(), None)),
        }
    }

    /// Compares the spool with a proven head. If it agrees, it has handed on all batches up to there. `Some`: nothing is to be sent now.
    pub(super) async fn compare_head(&mut self, head: &SenderHead) -> Option<Ended> {
        let (head, waiting) = (head.clone(), None);
        self.compare_with_one(SenderPlace { head, waiting }).await
    }

    /// Compares the spool with the place that one peer has proven. `Some`: nothing is to be sent now.
    async fn compare_with_one(&mut self, place: SenderPlace) -> Option<Ended> {
        if self.has_epoch_ended() {
            return Some(Ended::NewEpoch);
        }
        match self.compare(place, self.epoch, false).await {
            Ok(is_given_up) => {
                self.asks = Asks::Nobody;
                is_given_up.then_some(Ended::Renewed)
            }
            Err(error) => Some(Ended::NextPeer(error.to_string(), None)),
        }
    }

    /// Has the spool compared with the ledger; whether what waits was dropped. If others have to come there first, it takes as long as
    /// that does.
    async fn compare(
        &mut self,
        mut place: SenderPlace,
        mut epoch: u64,
        mut is_newest: bool,
    ) -> Result<bool, SubmitError> {
        let (until, former_epoch) = (on_its_way_until(&self.anchor), self.epoch);
        loop {
            let (answer, placed) = oneshot::channel();
            let _ = self.progress.send(Progress::Stands {
                place: place.clone(),
                epoch,
                is_newest,
                is_overdue: Instant::now() >= until,
                answer,
            });
            // Nobody answers when the collector stops.
            match placed.await.unwrap_or(Placed::GoesOn) {
                Placed::GoesOn => return Ok(self.epoch != former_epoch),
                Placed::GivenUp(incarnation) => {
                    self.forget(incarnation, &place.head);
                    return Ok(true);
                }
                Placed::Waits => sleep(LOOK).await,
                Placed::NewEpoch { batches, failed } => {
                    (self.epoch, self.batches) = (epoch, batches);
                    self.unfinal.clear();
                    self.proving.reset(failed);
                    self.peers.begin_anew();
                    continue;
                }
            }
            let Some(newest) = self.ask_for_newest().await? else {
                return Ok(false);
            };
            ((place, epoch), is_newest) = (newest, true);
        }
    }
}
