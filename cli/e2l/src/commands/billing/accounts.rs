//! Reads an issuer's accounts, and sends many messages about them.

use super::{DEPLOY, call_of, has_state, live_reader};
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::session::request::request_all;
use e2l_billing::contract::Message;
use e2l_billing::{Accounts, Record, fetch_accounts};
use e2l_ledger::ValidationCode;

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
    let calls = messages.iter().map(call_of).collect::<CliResult<_>>()?;
    let outcomes = request_all(session, calls).await?;
    let newest = outcomes.iter().flatten().map(|done| done.height).max();
    let is_readable = async || session.client().final_height().await.ok() >= newest;
    session.wait_until(is_readable).await;
    let refusals = outcomes.into_iter().map(|outcome| {
        let done = outcome.filter(|done| done.codes[..] != [ValidationCode::Valid as u8])?;
        Some(String::from_utf8_lossy(&done.outputs.concat()).into_owned())
    });
    let refusals = Vec::from_iter(refusals);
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
