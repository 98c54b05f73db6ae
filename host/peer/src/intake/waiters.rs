//! Callers that wait for their envelope to become final.

use bytes::Bytes;
use e2l_ledger::{Block, Digest, Envelope, EnvelopeSource, ValidationCode};
use e2l_transport::refusal;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::{Final, Refusal};
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use tokio::sync::oneshot;

/// The answer to a submitted envelope: its final outcome, or a refusal.
pub type Answer = Result<Final, Refusal>;

/// A caller that waits for one envelope.
struct Waiter {
    /// Digest of the envelope's signed content.
    signed_digest: Digest,
    /// Digest of the whole envelope, including its signature.
    envelope: Digest,
    sender: oneshot::Sender<Answer>,
}

#[derive(Default)]
struct Inner {
    /// Callers whose envelope is not in a block yet.
    pending: HashMap<EnvelopeSource, Vec<Waiter>>,
    /// Callers whose envelope is in a block that is not final yet, by height.
    executed: BTreeMap<u64, Vec<(Answer, oneshot::Sender<Answer>)>>,
}

/// All callers that wait for an answer.
#[derive(Default)]
pub struct Waiters {
    inner: Mutex<Inner>,
}

impl Waiters {
    /// Registers a caller for an envelope that is not in a block yet.
    pub fn register(&self, envelope: &Envelope) -> oneshot::Receiver<Answer> {
        let (sender, receiver) = oneshot::channel();
        let mut inner = self.inner.lock();
        let waiting = inner.pending.entry(envelope.source()).or_default();
        waiting.push(Waiter {
            signed_digest: envelope.signed_digest(),
            envelope: envelope.digest(),
            sender,
        });
        receiver
    }

    /// Forgets callers that have hung up, or whose envelope was not admitted. Call it regularly, or their
    /// entries may stay forever.
    pub fn forget_gone(&self) {
        let mut inner = self.inner.lock();
        inner
            .pending
            .retain(|_, waiting| keep_present(waiting, |waiter| &waiter.sender));
        inner
            .executed
            .retain(|_, waiting| keep_present(waiting, |(_, sender)| sender));
    }

    /// Registers a caller that gets `answer` once the executed block at `height` is final.
    pub fn register_executed(&self, height: u64, answer: Answer) -> oneshot::Receiver<Answer> {
        let (sender, receiver) = oneshot::channel();
        let mut inner = self.inner.lock();
        let waiting = inner.executed.entry(height).or_default();
        waiting.push((answer, sender));
        receiver
    }

    /// Sends a refusal to every caller that waits for the envelope `source`.
    pub fn refuse(&self, source: &EnvelopeSource, refused: &Refusal) {
        for waiter in self.inner.lock().pending.remove(source).into_iter().flatten() {
            // A caller that has hung up needs no answer.
            let _ = waiter.sender.send(Err(refused.clone()));
        }
    }

    /// Records the answers from an executed block. The callers whose envelopes are in the block now wait for
    /// it to become final.
    pub fn executed(&self, block: &Block) {
        let mut inner = self.inner.lock();
        if inner.pending.is_empty() {
            return;
        }
        for (envelope, answer) in answers(block) {
            let source = envelope.source();
            let Some(waiting) = inner.pending.remove(&source) else {
                continue;
            };
            let (answered, waiting) = split_answered(waiting, envelope, &answer);
            let executed = inner.executed.entry(block.header.height).or_default();
            executed.extend(answered);
            if !waiting.is_empty() {
                inner.pending.insert(source, waiting);
            }
        }
    }

    /// Answers the callers of all blocks up to the final `height`. `endorsed_by` returns a height's endorsers
    /// and its number of voters.
    pub fn finalized(&self, height: u64, endorsed_by: impl Fn(u64) -> (Vec<String>, usize)) {
        let mut inner = self.inner.lock();
        let above = inner.executed.split_off(&(height + 1));
        let settled = std::mem::replace(&mut inner.executed, above);
        drop(inner);
        for (height, waiting) in settled {
            let (endorsed_by, voters) = endorsed_by(height);
            for (answer, waiter) in waiting {
                let answer = answer.map(|settled| complete(settled, &endorsed_by, voters));
                let _ = waiter.send(answer);
            }
        }
    }
}

/// Removes the callers that have hung up. Returns whether any is left.
fn keep_present<T>(waiting: &mut Vec<T>, sender: impl Fn(&T) -> &oneshot::Sender<Answer>) -> bool {
    waiting.retain(|waiter| !sender(waiter).is_closed());
    waiting.shrink_to_fit();
    !waiting.is_empty()
}

/// Splits `waiting` into the callers that `envelope`'s outcome answers, and those that keep waiting.
///
/// A leader may order a forged envelope in an honest sender's name. The forgery is refused, but the caller
/// that sent the genuine envelope must keep waiting.
fn split_answered(
    waiting: Vec<Waiter>,
    envelope: &Envelope,
    answer: &Answer,
) -> (Vec<(Answer, oneshot::Sender<Answer>)>, Vec<Waiter>) {
    let (digest, signed_digest) = (envelope.digest(), envelope.signed_digest());
    let (mut answered, mut still) = (Vec::new(), Vec::new());
    for waiter in waiting {
        match answer {
            Err(_) if waiter.envelope != digest => still.push(waiter),
            Ok(_) if waiter.signed_digest != signed_digest => {
                let conflict = refusal(
                    Reason::Conflict,
                    "another envelope of its sender with the same number is on the ledger",
                );
                answered.push((Err(conflict), waiter.sender));
            }
            _ => answered.push((answer.clone(), waiter.sender)),
        }
    }
    (answered, still)
}

/// Adds the endorsers to an answer, once its block is final.
pub fn complete(settled: Final, endorsed_by: &[String], voters: usize) -> Final {
    Final {
        endorsed_by: endorsed_by.to_vec(),
        voters: u32::try_from(voters).unwrap_or(u32::MAX),
        ..settled
    }
}

/// Returns the answer for each envelope of `block`, still without the endorsers.
pub fn answers(block: &Block) -> Vec<(&Envelope, Answer)> {
    let mut answers = Vec::with_capacity(block.proposal.envelopes.len());
    for outcome in block.outcomes() {
        let (envelope, results) = (outcome.envelope, outcome.results);
        if let (true, Some(result)) = (outcome.refused, results.first()) {
            let message = String::from_utf8_lossy(&result.output).into_owned();
            // A leader can provoke `BadCreatorSignature` by omitting the certificate or backdating the block,
            // and can still order the envelope later. So tell the sender to retry. If its certificate really
            // is bad, the admission check of the retry says so.
            let reason = match result.code {
                ValidationCode::BadCreatorSignature => Reason::Unavailable,
                code => reason_of(code),
            };
            answers.push((envelope, Err(refusal(reason, message))));
            continue;
        }
        let is_request = matches!(envelope, Envelope::Request(_));
        let first_index = u32::try_from(outcome.first).unwrap_or(u32::MAX);
        let requested = results.iter().filter(|_| is_request);
        answers.push((
            envelope,
            Ok(Final {
                height: block.header.height,
                first_index,
                codes: results
                    .iter()
                    .map(|result| result.code as u8)
                    .collect::<Vec<u8>>()
                    .into(),
                block_time_nano: block.header.time_nano,
                endorsed_by: Vec::new(),
                voters: 0,
                outputs: requested.clone().map(answer_output).collect(),
                transaction_ids: requested.map(|result| result.id.0.to_vec().into()).collect(),
                outcome: Bytes::new(),
            }),
        ));
    }
    answers
}

/// Returns a request's output for its answer. A failure's message is truncated: it may repeat megabytes of
/// the request, and many answers can be queued for one caller. The receipt has the full text.
fn answer_output(result: &e2l_ledger::TransactionResult) -> Bytes {
    const LONGEST_REASON: usize = 4096;
    let cut = result
        .output
        .get(..LONGEST_REASON)
        .filter(|_| result.code.is_failure());
    Bytes::copy_from_slice(cut.unwrap_or(&result.output))
}

/// Maps the validation code of a refused envelope to a refusal reason.
pub fn reason_of(code: ValidationCode) -> Reason {
    match code {
        ValidationCode::BadCreatorSignature | ValidationCode::CreatorRevoked => Reason::Unauthentic,
        ValidationCode::RoleNotAllowed => Reason::Forbidden,
        ValidationCode::SequenceGap => Reason::SequenceGap,
        ValidationCode::DuplicateTxid => Reason::Duplicate,
        ValidationCode::WrongNetwork => Reason::WrongNetwork,
        ValidationCode::OverQuota => Reason::Busy,
        ValidationCode::OtherComponent | ValidationCode::OtherExecutable => Reason::OtherCode,
        _ => Reason::Malformed,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::{Algorithm, Call, Member, RequestHeader, Role, Signature, SignedRequest};

    /// A request with a nonce, a function and a signature, none of which are checked here.
    fn request(nonce: u8, function: &str, signature: u8) -> Envelope {
        let call = Call {
            chaincode: "eventdb".to_owned(),
            function: function.to_owned(),
            argument: Vec::new(),
        };
        let sender = Member {
            actor: "provider".to_owned(),
            role: Role::Admin,
            name: "admin".to_owned(),
        };
        let header = RequestHeader {
            epoch: 0,
            network: Digest::ZERO,
            sender,
            nonce: [nonce; 16],
            expires_at: 1,
            call: call.digest(),
        };
        let signature = Signature {
            certificate: Digest::ZERO,
            algorithm: Algorithm::Ed25519,
            bytes: [signature; 64],
        };
        Envelope::Request(SignedRequest {
            header,
            call,
            signature,
        })
    }

    fn done() -> Answer {
        Ok(Final::default())
    }

    #[test]
    fn an_envelope_that_was_not_taken_is_forgotten_unless_others_wait_for_it() {
        let waiters = Waiters::default();
        for number in 0..100 {
            drop(waiters.register(&request(number, "f", 0)));
        }
        waiters.forget_gone();
        assert!(waiters.inner.lock().pending.is_empty());

        let envelope = request(1, "f", 0);
        let mut waiting = waiters.register(&envelope);
        drop(waiters.register(&envelope));
        waiters.forget_gone();
        let refused = refusal(Reason::Conflict, "no");
        waiters.refuse(&envelope.source(), &refused);
        assert_eq!(waiting.try_recv().unwrap(), Err(refused));
    }

    #[test]
    fn callers_who_come_and_go_while_nothing_becomes_final_fill_no_memory() {
        let (waiters, envelope) = (Waiters::default(), request(1, "f", 0));
        let staying = waiters.register_executed(7, done());
        for _ in 0..1000 {
            drop(waiters.register_executed(7, done()));
            drop(waiters.register(&envelope));
        }
        waiters.forget_gone();
        let inner = waiters.inner.lock();
        assert!(inner.executed[&7].capacity() == 1 && inner.pending.is_empty());
        drop(inner);
        waiters.finalized(7, |_| (Vec::new(), 3));
        assert!(staying.blocking_recv().unwrap().is_ok());
    }

    #[test]
    fn a_refused_forgery_does_not_answer_the_genuine() {
        let waiters = Waiters::default();
        let (genuine, forged) = (request(1, "f", 1), request(1, "f", 2));
        let _waiting = waiters.register(&genuine);
        let pending = |waiters: &Waiters| waiters.inner.lock().pending.remove(&genuine.source()).unwrap();
        let refused = Err(refusal(Reason::Unauthentic, "forged"));
        let (answered, still) = split_answered(pending(&waiters), &forged, &refused);
        assert!(answered.is_empty());
        let (answered, still) = split_answered(still, &genuine, &done());
        assert_eq!(answered.len(), 1);
        assert!(still.is_empty());
    }

    #[test]
    fn another_statement_under_the_same_number_is_a_conflict() {
        let waiters = Waiters::default();
        let (mine, other) = (request(1, "f", 1), request(1, "g", 2));
        let _waiting = waiters.register(&mine);
        let pending = waiters.inner.lock().pending.remove(&mine.source()).unwrap();
        let (answered, _) = split_answered(pending, &other, &done());
        assert!(matches!(&answered[0].0, Err(refused) if refused.reason() == Reason::Conflict));
    }
}
