//! Signs an administrator's requests, and submits them.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use bytes::Bytes;
use e2l_client::{Outcome, VerifyError};
use e2l_ledger::limits::request_expiry;
use e2l_ledger::proof::VerifiedTransaction;
use e2l_ledger::{Call, Canonical, Digest, Envelope, SignedRequest};
use e2l_transport::ClientError;
use e2l_transport::wire::Final;
use e2l_transport::wire::refusal::Reason;
use std::time::Duration;

/// The number of attempts to fetch a receipt, and the pause between them.
const RECEIPT_TRIES: usize = 25;
const RECEIPT_PAUSE: Duration = Duration::from_millis(200);

/// The most requests that wait for one block, and the longest wait for the next of their answers.
const AT_ONCE: usize = 500;
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);

/// Signs a call as the caller, submits it, and waits for its verified receipt. The transaction may have any
/// validation code.
///
/// # Errors
/// A peer refuses the request, no peer answers, or no peer proves the transaction.
pub async fn request(session: &Session, call: Call) -> CliResult<VerifiedTransaction> {
    postdated_request(session, call, 0).await
}

/// Like [`request`], but the ledger treats the call as if it had been signed `blocks` blocks later. Peers may
/// refuse a value above 5,000.
///
/// # Errors
/// As [`request`].
pub async fn postdated_request(session: &Session, call: Call, blocks: u64) -> CliResult<VerifiedTransaction> {
    let height = session.status().await?.applied_height;
    let expires_at = request_expiry(height).saturating_add(blocks);
    submit(session, signed(session, call, rand::random(), expires_at).await?).await
}

/// Like [`request`], but a repetition with the same nonce and height is the same transaction, and gets its receipt.
///
/// # Errors
/// As [`request`].
pub async fn request_once(
    session: &Session,
    call: Call,
    (nonce, height): ([u8; 16], u64),
) -> CliResult<VerifiedTransaction> {
    let request = signed(session, call, nonce, request_expiry(height)).await?;
    match session
        .verifier()?
        .receipt(&request.header.transaction_id())
        .await
    {
        Err(VerifyError::Client(ClientError::NotFound { .. })) => submit(session, request).await,
        known => Ok(known?.1),
    }
}

async fn signed(session: &Session, call: Call, nonce: [u8; 16], expires_at: u64) -> CliResult<SignedRequest> {
    let epoch = session.current_config().await?.epoch;
    Ok(SignedRequest::sign(
        session.network(),
        epoch,
        nonce,
        expires_at,
        call,
        session.signer(),
    ))
}

async fn submit(session: &Session, request: SignedRequest) -> CliResult<VerifiedTransaction> {
    let tx_id = request.header.transaction_id();
    let envelope = Envelope::Request(request).encode();
    session.note(&format!("transaction {tx_id}: sent, waiting until it is final"));
    match session.client().submit(envelope.into()).await {
        Ok(_) => proven(session, &tx_id).await,
        // Only this client has the nonce, so a duplicate can only be its own retry.
        Err(ClientError::Refused {
            reason: Reason::Duplicate,
            ..
        }) => Err(CliError::not_proven(
            format!("transaction {tx_id} is in a block, and no peer has said in time that it is final"),
            format!(
                "`e2l status peers` shows whom finality waits for; ask again with `e2l history --transaction {tx_id}`"
            ),
        )),
        Err(error) => Err(error.into()),
    }
}

/// Signs independent calls, and waits until all are final. Returns what a peer says of each, or `None` where an earlier
/// attempt has put it on the ledger. That is not proven, so read the ledger afterwards.
///
/// # Errors
/// A peer refuses a request, or no peer answers. Some calls may be on the ledger then.
pub async fn request_all(session: &Session, calls: Vec<Call>) -> CliResult<Vec<Option<Final>>> {
    let epoch = session.current_config().await?.epoch;
    let expires_at = request_expiry(session.status().await?.applied_height);
    let sign = |call| {
        SignedRequest::sign(
            session.network(),
            epoch,
            rand::random(),
            expires_at,
            call,
            session.signer(),
        )
    };
    let envelopes = Vec::from_iter(
        calls
            .into_iter()
            .map(|call| Bytes::from(Envelope::Request(sign(call)).encode())),
    );
    let mut outcomes = vec![None; envelopes.len()];
    for (envelopes, outcomes) in envelopes.chunks(AT_ONCE).zip(outcomes.chunks_mut(AT_ONCE)) {
        if let Err(error) = stream(session, envelopes, outcomes).await {
            tracing::info!(%error, "the remaining requests are sent one by one");
        }
        for (envelope, outcome) in envelopes
            .iter()
            .zip(outcomes)
            .filter(|(_, known)| known.is_none())
        {
            match session.client().submit(envelope.clone()).await {
                Ok(done) => *outcome = Some(done),
                Err(ClientError::Refused {
                    reason: Reason::Duplicate,
                    ..
                }) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(outcomes)
}

/// Sends envelopes to one peer at once, and notes those that become final.
async fn stream(
    session: &Session,
    envelopes: &[Bytes],
    outcomes: &mut [Option<Final>],
) -> Result<(), ClientError> {
    let (sender, mut receiver) = session.client().submit_stream(envelopes.len()).await?.split();
    for (tag, envelope) in (0..).zip(envelopes) {
        sender.send(tag, envelope.clone()).await?;
    }
    drop(sender);
    while let Ok(answer) = tokio::time::timeout(ANSWER_TIMEOUT, receiver.recv()).await
        && let Some((tag, outcome)) = answer?
    {
        if let (Some(place), Outcome::Final(done)) = (outcomes.get_mut(tag as usize), outcome) {
            *place = Some(done);
        }
    }
    Ok(())
}

/// Fetches the verified receipt of a transaction that a peer has reported as final. Retries, because the peer
/// that is asked may lag.
async fn proven(session: &Session, tx_id: &Digest) -> CliResult<VerifiedTransaction> {
    let verifier = session.verifier()?;
    for _ in 0..RECEIPT_TRIES {
        match verifier.receipt(tx_id).await {
            Ok((_, proven)) => return Ok(proven),
            Err(VerifyError::Client(ClientError::NotFound { .. })) => tokio::time::sleep(RECEIPT_PAUSE).await,
            Err(error) => return Err(error.into()),
        }
    }
    Err(CliError::not_proven(
        format!("a peer calls transaction {tx_id} final, and none proves it"),
        format!("ask again with `e2l history --transaction {tx_id}`"),
    ))
}
