//! Reads an issuer's accounts, and sends many messages about them.

use super::{DEPLOY, call_of, has_state, live_reader};
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::session::request::request_all;
use e2l_billing::contract::Message;
use e2l_billing::{Accounts, CHAINCODE, Record, fetch_accounts};
use e2l_ledger::{Call, ValidationCode};

/// The most messages of one call. A call may write 256 times, and a new account with one owner takes six of those.
const PER_CALL: usize = 32;
/// The most bytes of a message that shares its call.
const SHARED_BYTES: usize = 4096;

/// Reads all of an issuer's plans and accounts.
///
/// # Errors
/// No peer answers, or an answer is not proven.
pub async fn read(session: &Session, issuer: &str) -> CliResult<Accounts> {
    if !has_state(session).await? {
        return Ok(Accounts::none(issuer, 0));
    }
    let live = live_reader(session)?;
    let reader = live.reader();
    Ok(fetch_accounts(reader.verifier, issuer, reader.cache).await?)
}

/// Returns an account.
///
/// # Errors
/// No account has this handle.
pub fn find<'a>(accounts: &'a Accounts, handle: &str) -> CliResult<&'a Record> {
    accounts.records.get(handle).ok_or_else(|| {
        CliError::refused(
            format!("{} has no customer `{}`", accounts.issuer, quoted(handle)),
            "`e2l customer list` shows the customers",
        )
    })
}

/// Sends independent messages, and waits until they can be read. Returns for each why the ledger has refused it, if a peer
/// says so.
///
/// # Errors
/// No peer answers, or the billing contract is too old. Some messages may be on the ledger then.
pub async fn send_all(session: &Session, messages: &[Message]) -> CliResult<Vec<Option<String>>> {
    let calls: Vec<Call> = messages.iter().map(call_of).collect::<CliResult<_>>()?;
    // A block takes only a few calls of one actor, so messages share them.
    let (small, mut alone): (Vec<_>, Vec<_>) =
        (0..calls.len()).partition(|at| calls.len() > 1 && calls[*at].argument.len() <= SHARED_BYTES);
    let shared = small.chunks(PER_CALL).map(|part| {
        let list = Vec::from_iter(part.iter().map(|at| &*calls[*at].argument)).join(&b',');
        Call {
            chaincode: CHAINCODE.to_owned(),
            function: "say_all".to_owned(),
            argument: [b"[", &list[..], b"]"].concat(),
        }
    });
    // A refused call has changed nothing. Alone, each of its messages gets an answer of its own.
    for (part, refusal) in small.chunks(PER_CALL).zip(send(session, shared.collect()).await?) {
        alone.extend(refusal.iter().flat_map(|_| part));
    }
    let mut refusals = vec![None; calls.len()];
    let answers = send(session, alone.iter().map(|at| calls[*at].clone()).collect()).await?;
    for (at, refusal) in alone.into_iter().zip(answers) {
        refusals[at] = refusal;
    }
    match refusals
        .iter()
        .flatten()
        .find(|why| why.starts_with("this is no message"))
    {
        Some(why) => Err(CliError::refused(
            format!("the ledger has refused it: {}", quoted(why)),
            DEPLOY,
        )),
        None => Ok(refusals),
    }
}

/// Like [`send_all`], for calls.
async fn send(session: &Session, calls: Vec<Call>) -> CliResult<Vec<Option<String>>> {
    if calls.is_empty() {
        return Ok(Vec::new());
    }
    let outcomes = request_all(session, calls).await?;
    let newest = outcomes.iter().flatten().map(|done| done.height).max();
    let is_readable = async || session.client().final_height().await.ok() >= newest;
    session.wait_until(is_readable).await;
    let refusals = outcomes.into_iter().map(|outcome| {
        let done = outcome.filter(|done| done.codes[..] != [ValidationCode::Valid as u8])?;
        Some(String::from_utf8_lossy(&done.outputs.concat()).into_owned())
    });
    Ok(refusals.collect())
}
