//! A collector asks where it stands on the ledger before it goes on: its machine may have been restored from a snapshot, and what it
//! would sign then contradict what it has signed.

use super::head::{LOOK, on_its_way_until};
use super::peers::is_final;
use super::{Ended, Progress, Refusal, SubmitError, Submitter, newest_place};
use e2l_client::VerifyError;
use e2l_ledger::SenderHead;
use e2l_reader::SenderPlace;
use tokio::sync::oneshot;
use tokio::time::{Instant, sleep};

/// Who is to be asked before anything is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Asks {
    /// Nobody: it is known.
    Nobody,
    /// Most peers: this process has just begun, or the ledger has a batch that it had given up.
    Most,
    /// The peer that is used next: connections also break when a running machine is restored.
    One,
}

/// What comes of where a collector stands.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Placed {
    /// The spool has left it there: it goes on.
    GoesOn,
    /// The spool is an older copy: this incarnation is given up.
    GivenUp(u64),
    /// At a peer waits what this spool never signed. It comes on the ledger first: another incarnation must follow it.
    Waits,
}

impl Submitter {
    /// Before anything is signed.
    pub(super) async fn ask_most(&mut self) -> Result<(), SubmitError> {
        while self.asks == Asks::Most {
            let compared = match self.ask_for_newest().await {
                Ok(Some(place)) => self.compare(place, true).await,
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

    /// Where most peers say that the collector stands; `None` when the collector stops.
    pub(super) async fn ask_for_newest(&mut self) -> Result<Option<SenderPlace>, SubmitError> {
        loop {
            let place = tokio::select! {
                asked = newest_place(&self.client, &self.anchor, self.proving.sender()) => asked?,
                () = self.progress.closed() => return Ok(None),
            };
            // The answer can be outdated: a liar and a lagging peer also make a majority. Ask again in that case.
            if self.note_head(&place.head) {
                return Ok(Some(place));
            }
            sleep(LOOK).await;
        }
    }

    /// Remembers a proven head. Returns false if a later one was proven before.
    pub(super) fn note_head(&mut self, head: &SenderHead) -> bool {
        let place = (head.incarnation, head.sequence);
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

    /// Compares the spool with the place that one peer has proven. `Some`: nothing is to be sent now.
    pub(super) async fn compare_with_one(&mut self, place: SenderPlace) -> Option<Ended> {
        match self.compare(place, false).await {
            Ok(is_given_up) => {
                self.asks = Asks::Nobody;
                is_given_up.then_some(Ended::Renewed)
            }
            Err(error) => Some(Ended::NextPeer(error.to_string(), None)),
        }
    }

    /// Has the spool compared with the ledger; whether what waits was given up. If others have to come there first, it takes as long as
    /// that does.
    async fn compare(&mut self, mut place: SenderPlace, mut is_newest: bool) -> Result<bool, SubmitError> {
        let until = on_its_way_until(&self.anchor);
        loop {
            let (answer, placed) = oneshot::channel();
            let head = place.head.clone();
            let _ = self.progress.send(Progress::Stands {
                place,
                is_newest,
                is_overdue: Instant::now() >= until,
                answer,
            });
            // Nobody answers when the collector stops.
            match placed.await.unwrap_or(Placed::GoesOn) {
                Placed::GoesOn => return Ok(false),
                Placed::GivenUp(incarnation) => {
                    self.forget(incarnation, &head);
                    return Ok(true);
                }
                Placed::Waits => sleep(LOOK).await,
            }
            let Some(newest) = self.ask_for_newest().await? else {
                return Ok(false);
            };
            (place, is_newest) = (newest, true);
        }
    }
}
