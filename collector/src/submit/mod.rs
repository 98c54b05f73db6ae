//! The [`Submitter`]: the task that sends signed batches to the peers, in order and several at a time, until
//! each is proven to be final.
//!
//! ```text
//! pipeline ──► unfinal ──a peer calls it final──► proving ──proof──► Progress::Proven
//!                 ▲                                  │
//!                 └──────── the peer fails ──────────┘
//! ```
//!
//! After any failure the stream is dropped, and all unproven batches are sent on a new one, oldest first and
//! byte for byte. That is safe because the ledger stores no batch twice.

mod answers;
mod diagnosis;
mod error;
mod head;
mod outcome;
mod peers;
mod proving;
mod refusals;

pub use error::SubmitError;
pub use head::{Ask, HEAD_POLL, Reply, await_head, majority_head, ordering_deadline};
pub use outcome::Failure;
pub use proving::Proven;

use crate::base::clock::{Ahead, now_nano};
use crate::base::stats::SharedStats;
use crate::recording::CurrentCode;
use crate::spool::{Cause, LedgerView, Prepared};
use answers::Unfinal;
use e2l_client::{LedgerClient, Outcome, SubmitStream};
use e2l_identity::{CurrentIdentity, Identity};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{SenderHead, Signer};
use e2l_reader::learn_changes;
use e2l_transport::ClientError;
use head::end_of_epoch;
use peers::{Peers, is_final};
use proving::{ProofFailure, Proving};
use refusals::Refusal;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, sleep_until};

/// Timeout for an answer on a submit stream, even if the connection looks alive.
const SILENCE: Duration = Duration::from_secs(30);
/// Slowest expected upload rate, in bytes a second. A large batch extends the timeout accordingly.
const SLOWEST_UPLOAD: usize = 16 << 10;
/// If a new stream begins with more bytes than this, other calls to the peer use a separate connection.
const LARGE_UPLOAD: usize = 128 << 10;
/// How long to wait for a new certificate while the present one is invalid, before the peers are asked again.
const NEW_IDENTITY: Duration = Duration::from_secs(10);
/// Pause between two attempts while most peers refuse.
const REFUSED_PAUSE: Duration = Duration::from_secs(2);
/// How long a peer is not used after it has reported a batch as final and then failed to prove it.
const DISTRUST: Duration = Duration::from_secs(60);

/// A message to the pipeline about the ledger. A message about a batch covers all earlier batches too.
#[derive(Debug)]
pub enum Progress {
    /// A peer has reported this batch as final, so far without proof. Another batch may now be sent.
    Settled(u64),
    /// Batches are proven to be final, and need not be sent again.
    Proven(Proven),
    /// The batches up to this one are sealed, as proven by a block of this epoch.
    Sealed(SenderHead, u64),
    /// The ledger has refused an event, for this reason.
    NotExecuted(String),
    /// The ledger has refused this many events, and no peer can say which.
    Unnamed(u64),
    /// A block's time shows how far its leader's clock is ahead.
    Clock(Ahead),
    /// A new configuration of the network is known.
    Configured,
    /// This is the collector's proven last batch on the ledger. The batches after it will never be accepted,
    /// because the actors no longer approve their code.
    GivenUp(SenderHead, Cause),
    /// Asks the pipeline to compare its spool with the ledger, and to reply.
    Compare(LedgerView, oneshot::Sender<Reply>),
}

/// Why a submit stream ended.
enum Ended {
    /// All batches are final, and the pipeline has ended.
    Done,
    /// The peer has failed, for this reason. Try another peer, and do not use the failed one for at least the
    /// given time.
    NextPeer(String, Option<Duration>),
    /// The peer is busy. Try it again after this pause.
    SamePeer(Duration),
    /// The peer says that a batch does not follow the collector's last batch on the ledger. Fetch that last
    /// batch before going on.
    Gap(String),
    /// The peer says that the actors have approved other code. Fetch the configuration before going on.
    OtherCode(String),
    /// This peer refuses permanently. Other peers may still accept the batch.
    Refused(Refusal),
    /// The pipeline has dropped the pending batches, for a new incarnation or epoch.
    Renewed,
    /// The peer has reported a batch as final, but does not prove it.
    Unproven(String),
    /// The ledger counts this many more refused events than the peer has named.
    Hides(u64, String),
    /// The peer's proof may depend on a configuration change that this collector does not know yet.
    Unknown(String),
    /// The preferred peer may be back.
    Return,
    /// This collector has a new certificate.
    NewIdentity,
    /// The actors have resumed the ledger.
    NewEpoch,
}

/// The task that sends batches to the peers until they are proven to be final.
pub struct Submitter {
    peers: Peers,
    batches: mpsc::UnboundedReceiver<Prepared>,
    progress: mpsc::UnboundedSender<Progress>,
    unfinal: VecDeque<Unfinal>,
    proving: Proving,
    /// Index of the peer whose reports of final batches the submitter relies on until they are proven.
    trusted_peer: Option<usize>,
    identity: watch::Receiver<Arc<Identity>>,
    /// The identity that the open connections use.
    shown: Arc<Identity>,
    anchor: Arc<Anchor>,
    window: usize,
    stats: SharedStats,
    streams: u64,
    code: Arc<CurrentCode>,
    /// Batches of this and earlier incarnations are given up, and never sent; 0 for none.
    given_up: u64,
    /// The peers that have identified fewer refused events than the ledger counts, grouped by the size of the
    /// shortfall.
    hidden: BTreeMap<u64, BTreeSet<usize>>,
    client: LedgerClient,
    asks: Ask,
    /// Since when batches have waited at the current peer without any being proven.
    waiting_since: Instant,
    /// The spool's epoch.
    epoch: u64,
    /// Epoch, incarnation and number of the last batch that any peer has proven to be on the ledger.
    highest_head: (u64, u64, u64),
}

impl Submitter {
    /// Creates a submitter that sends `batches`, at most `window` at a time, and reports to `progress`.
    /// `failed` is the spool's count of refused events, and `epoch` is the spool's epoch.
    pub fn new(
        client: &LedgerClient,
        (anchor, identity): (Arc<Anchor>, &CurrentIdentity),
        (window, failed, epoch): (usize, u64, u64),
        batches: mpsc::UnboundedReceiver<Prepared>,
        progress: mpsc::UnboundedSender<Progress>,
        (stats, code): (SharedStats, Arc<CurrentCode>),
        asks: Ask,
    ) -> Self {
        Self {
            peers: Peers::new(client),
            batches,
            progress,
            unfinal: VecDeque::new(),
            proving: Proving::new(identity.member().clone(), Arc::clone(&anchor), window * 8, failed),
            trusted_peer: None,
            identity: identity.watch(),
            shown: identity.get(),
            anchor,
            window,
            stats,
            streams: 0,
            code,
            given_up: 0,
            hidden: BTreeMap::new(),
            client: client.clone(),
            asks,
            waiting_since: Instant::now(),
            epoch,
            highest_head: (epoch, 0, 0),
        }
    }

    /// Runs until `batches` is closed and everything is final.
    ///
    /// # Errors
    /// See [`SubmitError`].
    pub async fn run(mut self) -> Result<(), SubmitError> {
        loop {
            self.check_with_majority().await?;
            if self.is_idle() && !self.wait_for_work().await {
                return Ok(());
            }
            if self.peers.follow(&self.client) {
                self.hidden.clear();
                self.trusted_peer = None;
            }
            let Some((peer, free)) = self.peers.choose() else {
                return Ok(());
            };
            sleep_until(free).await;
            self.waiting_since = Instant::now();
            match self.stream(peer).await {
                Ended::Done => return Ok(()),
                Ended::Return | Ended::NewIdentity | Ended::NewEpoch | Ended::Renewed => {}
                Ended::SamePeer(pause) => {
                    self.peers.is_busy(peer);
                    sleep(pause).await;
                }
                Ended::NextPeer(why, least) => {
                    tracing::warn!(peer = self.peers.actor(peer), %why, "this peer has failed: switching to another");
                    self.peers.failed(peer, least);
                    self.asks = Ask::NextPeer;
                }
                Ended::Gap(why) => self.resolve_gap(peer, &why).await,
                Ended::OtherCode(why) => self.resolve_code(peer, &why).await,
                Ended::Refused(refusal) => self.refused_by(peer, refusal),
                Ended::Unproven(why) => self.distrust(peer, &why),
                Ended::Hides(unnamed, why) => self.note_hidden(peer, unnamed, &why),
                Ended::Unknown(why) => {
                    let learned = learn_changes(self.peers.client(peer), &self.anchor).await;
                    if !matches!(learned, Ok(true)) {
                        self.distrust(peer, &why);
                    }
                }
            }
            if !self.is_idle() {
                self.peers.has_wasted(peer, self.waiting_since.elapsed());
            }
            if let Err(error) = self.check_refusals() {
                self.wait_out(error).await?;
            }
        }
    }

    /// Handles a refusal by most or all peers. Pauses if a new certificate or a peer that is now absent may
    /// solve it, and otherwise returns the refusal as the error. Events are still spooled meanwhile.
    async fn wait_out(&mut self, refused: SubmitError) -> Result<(), SubmitError> {
        let checked = self.shown.certificate().check(&self.anchor.newest(), now_nano());
        let Err(why) = checked else {
            let SubmitError::RefusedByMost { refusals } = refused else {
                return Err(refused);
            };
            pause_after_refusals(&refusals).await;
            return Ok(());
        };
        tracing::error!(
            alarm = true, %why,
            "this collector's certificate is no longer valid: nothing is submitted until it has a new one"
        );
        // Do not wait forever: a configuration that is learned meanwhile may make the present certificate
        // valid.
        let _ = tokio::time::timeout(NEW_IDENTITY, self.identity.changed()).await;
        self.peers.begin_anew();
        Ok(())
    }

    /// Switches connections and signatures to the newest certificate.
    fn show_newest_identity(&mut self) {
        let newest = self.identity.borrow_and_update().clone();
        if newest.certificate().digest() != self.shown.certificate().digest() {
            self.shown = newest;
            self.peers.renew();
            self.peers.begin_anew();
        }
    }

    fn sign(batch: &mut Prepared, signer: &Identity) {
        if let Err(error) = batch.sign_with(signer) {
            tracing::error!(%error, batch = batch.sequence, "a batch cannot be signed again: this is a defect");
        }
    }

    fn refused_by(&mut self, peer: usize, refusal: Refusal) {
        tracing::error!(
            alarm = true, peer = self.peers.actor(peer), why = %refusal,
            "a peer refuses this collector permanently: asking the others"
        );
        self.peers.refuses(peer, refusal);
    }

    /// Returns whether all batches that were sent are proven.
    fn is_idle(&self) -> bool {
        self.unfinal.is_empty() && self.proving.is_empty()
    }

    /// Stops using a peer that does not prove its answers. The unproven batches are sent to another peer,
    /// because they may never have been ordered.
    fn distrust(&mut self, peer: usize, why: &str) {
        tracing::error!(
            alarm = true, peer = self.peers.actor(peer), %why,
            "a peer does not prove what it has called final: sending it again to another"
        );
        self.take_back();
        self.peers.failed(peer, Some(DISTRUST));
        // A proof may need the results of batches that the pipeline has not passed on yet. The pipeline
        // passes them on once the next peer shows that they are on the ledger.
        self.asks = Ask::NextPeer;
    }

    /// Handles a peer that identifies fewer refused events than the ledger counts. Other peers are tried
    /// first. If a majority falls short by the same number, the events are reported as unidentified: their
    /// batch may have been lost with an older spool.
    fn note_hidden(&mut self, peer: usize, unnamed: u64, why: &str) {
        let said_by = self.hidden.entry(unnamed).or_default();
        said_by.insert(peer);
        if said_by.len() * 2 <= self.peers.count() {
            return self.distrust(peer, why);
        }
        self.hidden.clear();
        self.take_back();
        self.proving.accept_unnamed(unnamed);
        // This fails only when the collector stops.
        let _ = self.progress.send(Progress::Unnamed(unnamed));
    }

    /// Marks all unproven batches as unanswered, so that the next peer gets them again.
    fn take_back(&mut self) {
        for unfinal in &mut self.unfinal {
            unfinal.settled = false;
        }
        for batch in self.proving.take_back().rev() {
            self.unfinal.push_front(Unfinal {
                recorded: true,
                ..Unfinal::new(batch)
            });
        }
    }

    /// Passes a proof to the pipeline. Returns `Some` if the stream must end, because the spool disagrees
    /// with the proof or the epoch has changed.
    async fn proven(&mut self, peer: usize, proven: Proven) -> Option<Ended> {
        if self.has_epoch_ended() {
            return Some(Ended::NewEpoch);
        }
        // If the ledger's last batch is later than these batches, it proves them only if it is in the same
        // hash chain. That is certain if this spool has signed it, so have the spool check an unknown one.
        let is_sent = |unfinal: &Unfinal| unfinal.batch.digest == proven.head.digest;
        if proven.last < proven.head.sequence
            && !self.unfinal.iter().any(is_sent)
            && let Some(ended) = self.compare_with_one(proven.head.clone(), None).await
        {
            return Some(ended);
        }
        self.note_head(&proven.head, self.epoch);
        self.peers.worked(peer);
        self.waiting_since = Instant::now();
        self.hidden.clear();
        // This fails only when the collector stops.
        let _ = self.progress.send(Progress::Proven(proven));
        None
    }

    /// Fails if a majority of the peers refuses, and all other peers are unavailable.
    fn check_refusals(&self) -> Result<(), SubmitError> {
        let Some(refusals) = self.peers.most_refuse() else {
            return Ok(());
        };
        let conflict = refusals
            .iter()
            .all(|(_, refusal)| matches!(refusal, Refusal::Conflict(_)));
        let refusals: Vec<String> = refusals
            .iter()
            .map(|(actor, refusal)| format!("{actor}: {refusal}"))
            .collect();
        let refusals = refusals.join("; ");
        Err(if !self.peers.is_hopeless() {
            SubmitError::RefusedByMost { refusals }
        } else if conflict {
            SubmitError::Conflict { refusals }
        } else {
            SubmitError::Refused { refusals }
        })
    }

    /// Waits for a batch or a new epoch. Returns false if no more batches come.
    async fn wait_for_work(&mut self) -> bool {
        loop {
            let batch = tokio::select! {
                batch = self.batches.recv() => batch,
                () = end_of_epoch(&self.anchor, self.epoch) => return true,
            };
            match batch {
                Some(batch) if batch.incarnation <= self.given_up => {}
                Some(batch) => {
                    self.unfinal.push_back(Unfinal::new(batch));
                    return true;
                }
                None => return false,
            }
        }
    }

    async fn stream(&mut self, peer: usize) -> Ended {
        if self.trusted_peer.replace(peer) != Some(peer) {
            self.take_back();
        }
        self.proving.begin();
        self.show_newest_identity();
        if let Some(ended) = self.check_with_peer(peer).await {
            return ended;
        }
        for unfinal in &mut self.unfinal {
            Self::sign(&mut unfinal.batch, &self.shown);
        }
        // The stream's buffer must hold all batches that are sent before the first answer is read.
        let depth = self.window.max(self.unfinal.len()) * 2 + 2;
        let opened = self.peers.client(peer).submit_stream(depth).await;
        let mut stream = match opened {
            Ok(stream) => stream,
            Err(error) => return Self::failed(error),
        };
        // On a slow link, a request for a proof would time out behind a large upload. So later calls use a
        // new connection.
        if self
            .unfinal
            .iter()
            .map(|unfinal| unfinal.batch.packed.len())
            .sum::<usize>()
            > LARGE_UPLOAD
        {
            self.peers.client(peer).renew();
        }
        self.streams += 1;
        let reconnects = self.streams - 1;
        self.stats.change(|stats| stats.reconnects = reconnects);
        tracing::info!(
            peer = self.peers.actor(peer),
            unfinal = self.unfinal.len(),
            "submitting"
        );
        for unfinal in self.unfinal.iter().filter(|unfinal| !unfinal.settled) {
            if let Err(ended) = send(&stream, &unfinal.batch, &self.stats).await {
                return ended;
            }
        }
        let back = self.peers.return_at(peer);
        let (mut heard, mut is_closed, mut has_proven) = (Instant::now(), false, false);
        while !(is_closed && self.is_idle()) {
            let silence = self.allowed_silence();
            // Return to the preferred peer only after this peer has proven a batch, or when nothing is
            // pending. Otherwise a slow upload would be cancelled again and again.
            let may_return = has_proven || self.is_idle();
            let has_room = self.unfinal.len() < self.window && !self.proving.is_full();
            tokio::select! {
                reply = stream.recv() => {
                    let unanswered = self.unfinal.len();
                    match reply {
                        Ok(Some((sequence, Outcome::Final(done)))) => {
                            if let Some(ended) = self.settle(sequence, &done) {
                                return ended;
                            }
                        }
                        Ok(Some((sequence, Outcome::Refusal(refusal)))) => {
                            if let Some(ended) = self.refused(sequence, &refusal) {
                                return ended;
                            }
                        }
                        Ok(None) => return Ended::NextPeer("it ended the stream".to_owned(), None),
                        Err(error) => return Self::failed(error),
                    }
                    // Reset the timeout only if the answer has reported the oldest batch as final. Otherwise
                    // a peer could stall the collector with useless answers.
                    if self.unfinal.len() < unanswered {
                        heard = Instant::now();
                    }
                }
                proven = self.proving.next(self.peers.client(peer)) => match proven {
                    Ok(proven) => match self.proven(peer, proven).await {
                        Some(ended) => return ended,
                        None => has_proven = true,
                    },
                    Err(owing) => return Self::owing(owing),
                },
                batch = self.batches.recv(), if has_room && !is_closed => match batch {
                    Some(batch) if batch.incarnation <= self.given_up => {}
                    Some(mut batch) => {
                        Self::sign(&mut batch, &self.shown);
                        if self.unfinal.is_empty() {
                            heard = Instant::now();
                        }
                        if self.is_idle() {
                            self.waiting_since = Instant::now();
                        }
                        let sent = send(&stream, &batch, &self.stats).await;
                        self.unfinal.push_back(Unfinal::new(batch));
                        if let Err(ended) = sent {
                            return ended;
                        }
                    }
                    None => is_closed = true,
                },
                () = sleep_until(heard + silence), if !self.unfinal.is_empty() => {
                    let why = format!("no answer for {} s", silence.as_secs());
                    return Ended::NextPeer(why, None);
                }
                () = until(back), if may_return => return Ended::Return,
                Ok(()) = self.identity.changed() => return Ended::NewIdentity,
                () = end_of_epoch(&self.anchor, self.epoch) => return Ended::NewEpoch,
            }
        }
        Ended::Done
    }

    /// Returns how long a peer may take to answer the oldest batch.
    fn allowed_silence(&self) -> Duration {
        let bytes = self.unfinal.front().map_or(0, |oldest| oldest.batch.packed.len());
        SILENCE + Duration::from_secs((bytes / SLOWEST_UPLOAD) as u64)
    }

    fn owing(owing: ProofFailure) -> Ended {
        match owing {
            ProofFailure::Lie(why) => Ended::Unproven(why),
            ProofFailure::Hides { unnamed, why } => Ended::Hides(unnamed, why),
            ProofFailure::Unable(why) => Ended::NextPeer(why, None),
        }
    }

    fn failed(error: ClientError) -> Ended {
        if is_final(&error) {
            return Ended::Refused(Refusal::of(&error));
        }
        Ended::NextPeer(error.to_string(), error.retry_after())
    }
}

async fn until(moment: Option<Instant>) {
    match moment {
        Some(moment) => sleep_until(moment).await,
        None => std::future::pending().await,
    }
}

async fn send(stream: &SubmitStream, batch: &Prepared, stats: &SharedStats) -> Result<(), Ended> {
    stats.change(|stats| {
        if stats.first_sent_nano == 0 {
            stats.first_sent_nano = now_nano();
        }
    });
    let sent = tokio::time::timeout(SILENCE, stream.send_packed(batch.sequence, batch.packed.clone())).await;
    let stalled = |_| Ended::NextPeer(format!("it has taken nothing for {} s", SILENCE.as_secs()), None);
    sent.map_err(stalled)?.map_err(Submitter::failed)
}

/// Raises an alarm and pauses. The collector does not exit when a majority refuses, because that majority may
/// consist of a liar and a peer that lags.
async fn pause_after_refusals(refusals: &str) {
    tracing::error!(alarm = true, %refusals, "most peers refuse this collector: waiting for the others, or for a new certificate");
    sleep(REFUSED_PAUSE).await;
}
