//! Obtains proofs for the batches that a peer has reported as final. Without a proof, the peer could have
//! discarded a batch, or concealed that events were refused.
//!
//! The proof is of the *head*: the collector's last batch on the ledger, with the total count of its refused
//! events.

use super::outcome::Failure;
use crate::spool::Prepared;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Member, SenderHead};
use e2l_reader::Unproven;
use futures::FutureExt;
use futures::future::BoxFuture;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// Interval between two proofs. One proof covers all earlier batches.
const EVERY: Duration = Duration::from_secs(1);
/// Shorter interval after an answer that proves too little, or while many batches wait.
const AGAIN: Duration = Duration::from_millis(100);
/// How long a peer may take to prove a batch that it has reported as final.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Why a peer has not proven the batches that it reported as final.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ProofFailure {
    /// The peer cannot prove anything at present.
    Unable(String),
    /// The peer's claim is false, or its proof is invalid.
    Lie(String),
    /// The ledger counts more events that were not executed than the peer has named.
    Hides {
        /// How many refused events the peer has not named.
        unnamed: u64,
        /// An explanation for the log.
        why: String,
    },
}

/// A batch that a peer has reported as final.
#[derive(Debug, Clone)]
pub struct Claimed {
    /// The batch.
    pub batch: Prepared,
    /// Its events that were not executed.
    pub failures: Vec<Failure>,
}

/// Consecutive batches that are proven to be on the ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proven {
    /// Number of the last of them.
    pub last: u64,
    /// How many events they have.
    pub events: u64,
    /// Their events that were not executed, in order.
    pub failures: Vec<Failure>,
    /// The collector's proven last batch on the ledger. It may be later than `last`.
    pub head: SenderHead,
}

/// The queue of batches that a peer has reported as final and has not proven yet.
pub struct Proving {
    sender: Member,
    anchor: Arc<Anchor>,
    /// Consecutive batches, oldest first.
    batches: VecDeque<Claimed>,
    /// How many of this collector's events the ledger has refused, up to the last proven batch.
    failed: u64,
    /// With this many batches waiting, a proof is requested early.
    many: usize,
    asked: Option<BoxFuture<'static, Result<SenderHead, ProofFailure>>>,
    due: Instant,
    last_asked: Instant,
    owed_since: Option<Instant>,
}

impl Proving {
    /// Starts with an empty queue. `failed` is the collector's count of refused events so far. Proofs are
    /// requested early when `many` batches wait.
    pub fn new(sender: Member, anchor: Arc<Anchor>, many: usize, failed: u64) -> Self {
        let now = Instant::now();
        Self {
            sender,
            anchor,
            batches: VecDeque::new(),
            failed,
            many,
            asked: None,
            due: now,
            last_asked: now,
            owed_since: None,
        }
    }

    /// Returns a verifier for this client's answers.
    pub fn verifier(&self, client: &LedgerClient) -> Verifier {
        Verifier::new(client.clone(), Arc::clone(&self.anchor))
    }

    /// The collector.
    pub fn sender(&self) -> &Member {
        &self.sender
    }

    /// Returns whether the ledger, at the batch `head`, counts more refused events than the proven batches
    /// have.
    pub fn has_unknown_failures(&self, head: &SenderHead) -> bool {
        head.failed > self.failed
    }

    /// Checks a peer's answers against `head`, the collector's proven last batch. Returns `None` unless the
    /// answers identify all the refused events that `head` counts.
    pub fn check(&self, mut answers: VecDeque<Claimed>, head: &SenderHead) -> Option<Proven> {
        match cover(&mut answers, self.failed, head) {
            Ok(Covered::All(proven)) => Some(proven),
            _ => None,
        }
    }

    /// Returns whether no batch waits for a proof.
    pub fn is_empty(&self) -> bool {
        self.batches.is_empty()
    }

    /// Returns whether so many batches wait for a proof that no more may be sent.
    pub fn is_full(&self) -> bool {
        self.batches.len() >= 2 * self.many
    }

    /// Queues a batch that a peer has reported as final. Batches must be queued in order.
    pub fn push(&mut self, called: Claimed) {
        self.batches.push_back(called);
        if self.batches.len() >= self.many {
            self.due = self.due.min(self.last_asked + AGAIN);
        }
    }

    /// Cancels a pending request and restarts the timeout, for a new stream.
    pub fn begin(&mut self) {
        self.asked = None;
        self.owed_since = None;
    }

    /// Removes and returns all unproven batches in order, to be sent to another peer.
    pub fn take_back(&mut self) -> impl DoubleEndedIterator<Item = Prepared> {
        std::mem::take(&mut self.batches)
            .into_iter()
            .map(|called| called.batch)
    }

    /// Counts refused events that no peer can identify. The caller reports them in a gap.
    pub fn accept_unnamed(&mut self, unnamed: u64) {
        self.failed += unnamed;
    }

    /// Empties the queue, and sets the count of refused events before the next batch.
    pub fn reset(&mut self, failed: u64) {
        self.batches.clear();
        self.failed = failed;
    }

    /// Waits until more batches are proven, and returns them. It is cancel-safe.
    ///
    /// # Errors
    /// The peer's answer contradicts the ledger, or the peer has given no proof within [`TIMEOUT`].
    pub async fn next(&mut self, client: &LedgerClient) -> Result<Proven, ProofFailure> {
        loop {
            if self.batches.is_empty() {
                std::future::pending::<()>().await;
            }
            sleep_until(self.due).await;
            if self.asked.is_none() {
                let (verifier, sender) = (self.verifier(client), self.sender.clone());
                self.asked = Some(proven_head(verifier, sender).boxed());
                self.last_asked = Instant::now();
            }
            let Some(asked) = &mut self.asked else { continue };
            let answer = asked.await;
            self.asked = None;
            match answer {
                Ok(head) => match cover(&mut self.batches, self.failed, &head)? {
                    Covered::All(proven) => {
                        self.owed_since = None;
                        self.due = Instant::now() + EVERY;
                        self.failed = proven.head.failed;
                        return Ok(proven);
                    }
                    Covered::Not(why) => self.owe(ProofFailure::Lie(why))?,
                },
                Err(why) => self.owe(why)?,
            }
        }
    }

    fn owe(&mut self, why: ProofFailure) -> Result<(), ProofFailure> {
        let now = Instant::now();
        self.due = now + AGAIN;
        let since = *self.owed_since.get_or_insert(now);
        if now < since + TIMEOUT { Ok(()) } else { Err(why) }
    }
}

/// Fetches and verifies the collector's last batch on the ledger.
async fn proven_head(verifier: Verifier, sender: Member) -> Result<SenderHead, ProofFailure> {
    verifier.sender_head(&sender).await.map_err(|error| match error {
        VerifyError::Client(error) => ProofFailure::Unable(error.to_string()),
        VerifyError::Unproven(error @ Unproven::Outdated { .. }) => ProofFailure::Unable(error.to_string()),
        error => ProofFailure::Lie(error.to_string()),
    })
}

/// How far the collector's proven last batch covers the batches that were reported as final.
#[derive(Debug, PartialEq, Eq)]
enum Covered {
    /// These batches are on the ledger, and all their refused events are known.
    All(Proven),
    /// The head proves too little, for this reason.
    Not(String),
}

/// Removes from `batches` those up to `head`, the collector's proven last batch. `failed` counts the refused
/// events before `batches`.
///
/// # Errors
/// The head contradicts the peer's answers.
fn cover(batches: &mut VecDeque<Claimed>, failed: u64, head: &SenderHead) -> Result<Covered, ProofFailure> {
    let is_covered = |called: &&Claimed| {
        called.batch.incarnation == head.incarnation && called.batch.sequence <= head.sequence
    };
    let covered = batches.iter().take_while(is_covered);
    let (count, named) = covered.fold((0_usize, 0), |(count, named), called| {
        (count + 1, named + called.failures.len() as u64)
    });
    let Some(last) = count.checked_sub(1).and_then(|last| batches.get(last)) else {
        return Ok(Covered::Not(format!("it proves only batch {}", head.sequence)));
    };
    let (last, digest) = (last.batch.sequence, last.batch.digest);
    if last == head.sequence && digest != head.digest {
        return Err(ProofFailure::Lie(format!(
            "the ledger holds another batch {last}"
        )));
    }
    let why = || {
        format!(
            "the ledger counts {} events of this collector that were not executed, and the peer has named {}",
            head.failed,
            failed + named
        )
    };
    match head.failed.checked_sub(failed + named) {
        Some(0) => {}
        // The unidentified refusals may be in later batches, which the peer has not answered yet.
        Some(_) if last < head.sequence => return Ok(Covered::Not(why())),
        Some(unnamed) => return Err(ProofFailure::Hides { unnamed, why: why() }),
        None => return Err(ProofFailure::Lie(why())),
    }
    let proven = batches.drain(..count);
    let (mut events, mut failures) = (0, Vec::new());
    for called in proven {
        events += called.batch.since_nano.len() as u64;
        failures.extend(called.failures);
    }
    Ok(Covered::All(Proven {
        last,
        events,
        failures,
        head: head.clone(),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::{Digest, ValidationCode};

    /// A batch of two events, of which the first so many failed.
    fn called(sequence: u8, failed: u32) -> Claimed {
        let batch = Prepared {
            incarnation: 2,
            sequence: u64::from(sequence),
            digest: Digest([sequence; 32]),
            previous: Digest::ZERO,
            created_nano: 0,
            component: None,
            executable: Digest::ZERO,
            certificate: Digest::ZERO,
            packed: bytes::Bytes::new(),
            since_nano: vec![0; 2],
        };
        let failure = |index| Failure {
            batch: u64::from(sequence),
            index,
            place: (1, index),
            code: ValidationCode::OutOfFuel,
            why: String::new(),
        };
        Claimed {
            batch,
            failures: (0..failed).map(failure).collect(),
        }
    }

    fn head(incarnation: u64, sequence: u64, digest: u8, failed: u64) -> SenderHead {
        SenderHead {
            incarnation,
            sequence,
            digest: Digest([digest; 32]),
            failed,
        }
    }

    /// The last batch that is proven, and how many failures were named in what is.
    fn proven(covered: Result<Covered, ProofFailure>) -> Option<(u64, usize)> {
        match covered.unwrap() {
            Covered::All(proven) => Some((proven.last, proven.failures.len())),
            Covered::Not(_) => None,
        }
    }

    #[test]
    fn a_head_covers_what_is_before_it_in_its_incarnation() {
        let mut batches: VecDeque<Claimed> = (3..=6).map(|n| called(n, 0)).collect();
        for less in [
            head(2, 2, 2, 0),
            head(1, 9, 9, 0),
            head(3, 1, 1, 0),
            SenderHead::default(),
        ] {
            assert_eq!(proven(cover(&mut batches, 0, &less)), None, "{less:?}");
        }
        assert_eq!(proven(cover(&mut batches, 0, &head(2, 4, 4, 0))), Some((4, 0)));
        // What stands above was signed by this collector too, and its answer is still to come.
        assert_eq!(proven(cover(&mut batches, 0, &head(2, 9, 9, 0))), Some((6, 0)));
        assert!(batches.is_empty());
    }

    #[test]
    fn another_batch_of_the_same_number_covers_nothing() {
        let mut batches: VecDeque<Claimed> = (3..=6).map(|n| called(n, 0)).collect();
        assert!(cover(&mut batches, 0, &head(2, 3, 9, 0)).is_err());
        assert_eq!(batches.len(), 4);
    }

    #[test]
    fn a_peer_cannot_hide_that_events_were_not_executed() {
        let all = || -> VecDeque<Claimed> { [called(3, 0), called(4, 1), called(5, 0)].into() };
        assert_eq!(proven(cover(&mut all(), 7, &head(2, 5, 5, 8))), Some((5, 1)));
        let hides = cover(&mut all(), 7, &head(2, 5, 5, 10));
        assert!(
            matches!(hides, Err(ProofFailure::Hides { unnamed: 2, .. })),
            "{hides:?}"
        );
        let invents = cover(&mut all(), 7, &head(2, 5, 5, 7));
        assert!(matches!(invents, Err(ProofFailure::Lie(_))), "{invents:?}");
        // The others may be in batches whose answers are still to come.
        let mut batches = all();
        assert_eq!(proven(cover(&mut batches, 7, &head(2, 8, 8, 9))), None);
        assert_eq!(batches.len(), 3);
    }
}
