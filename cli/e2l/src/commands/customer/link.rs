//! `e2l customer link`.

use crate::commands::billing::accounts;
use crate::error::{CliError, CliResult};
use crate::output::{print_value, quoted};
use crate::session::Session;
use crate::unix_now_nano;

/// Returns the address of the portal that uses the customers' file.
pub(super) fn portal_url(session: &Session) -> CliResult<String> {
    let file = session.customers()?;
    file.portal_url()?.ok_or_else(|| {
        CliError::refused(
            format!("no portal has run on {}", file.path().display()),
            "start `e2l portal` first, or name its file with E2L_CUSTOMERS",
        )
    })
}

pub(super) async fn create(session: &Session, handle: &str, days: u16) -> CliResult<()> {
    let (url, mut file) = (portal_url(session)?, session.customers()?);
    let accounts = accounts::read(session, session.actor()).await?;
    let record = accounts::find(&accounts, handle)?;
    if file.is_erased(handle)? {
        return Err(CliError::refused(
            format!("{handle} was erased"),
            "add a new customer",
        ));
    }
    let (link, url) = file.add_link(&url, handle, unix_now_nano(), days)?;
    session.note(&format!(
        "whoever has this link can open the page of {handle}, until {}",
        record.day(link.expires)
    ));
    session.note(&format!(
        "give the customer your network's fingerprint too: {}",
        session.network()
    ));
    print_value(session.format(), "url", &url)
}

pub(super) async fn revoke(session: &Session, handle: &str) -> CliResult<()> {
    // Revoking must work while no peer answers.
    let count = session.customers()?.revoke_links(handle, None)?;
    if count == 0 {
        accounts::find(&accounts::read(session, session.actor()).await?, handle)?;
    }
    session.note(&format!("the links of {} are revoked ({count})", quoted(handle)));
    Ok(())
}
