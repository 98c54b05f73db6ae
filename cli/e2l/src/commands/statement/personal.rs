//! Keeps the texts of an account's disputes off the ledger.

use crate::commands::billing::live_reader;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_billing::contract::is_text;
use e2l_billing::{Record, TariffName};
use e2l_customers::salted;

/// Returns what the ledger gets of a dispute's reason or answer. For an account that is a digest, whose text is stored.
pub(super) async fn concealed(
    session: &Session,
    name: &TariffName,
    text: &str,
    salt: Option<[u8; 16]>,
) -> CliResult<String> {
    let summary = live_reader(session)?.of(name).summary().await?;
    if summary.is_none_or(|summary| summary.account.is_none()) {
        return Ok(text.to_owned());
    }
    if !is_text(text) {
        return Err(CliError::usage(
            "a text is one line of 1 to 256 bytes",
            "shorten it, or remove its line breaks",
        ));
    }
    let (mut value, mut file) = (salted(text), session.customers()?);
    value.salt = salt.map_or(value.salt, hex::encode);
    if file.is_erased(&name.name)? {
        return Err(CliError::refused(
            format!("{} was erased, so its texts cannot be kept", name.name),
            "settle the dispute outside the ledger",
        ));
    }
    if name.issuer == session.actor() {
        file.put([(name.name.as_str(), &value)])?;
    }
    Ok(value.digest())
}

/// Replaces the digests in an account's disputes by their texts, for display.
pub(super) fn reveal(session: &Session, record: &mut Record) -> CliResult<()> {
    if !record.is_account() {
        return Ok(());
    }
    let file = session.customers()?;
    for text in record.texts_mut() {
        *text = file
            .get(text)?
            .map_or_else(|| "(not in your customers' file)".to_owned(), |known| known.value);
    }
    Ok(())
}
