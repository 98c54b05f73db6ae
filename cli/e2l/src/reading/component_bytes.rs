//! Finds a contract's component by its digest.

use crate::contracts::file::ContractFile;
use crate::error::CliResult;
use crate::session::Session;
use e2l_ledger::{Digest, Domain, StateKey};

/// Finds the component with this digest: on the ledger, in a local peer's directory, or among the built-in
/// contracts. The last two are needed because the genesis's contracts are not stored on the ledger.
///
/// # Errors
/// No peer answers, or what it sends is not proven.
pub async fn component_bytes(session: &Session, digest: &Digest) -> CliResult<Option<Vec<u8>>> {
    let (found, _) = session
        .verifier()?
        .state_value(&StateKey::component(digest))
        .await?;
    Ok(found
        .or_else(|| beside_the_peer(session, digest))
        .or_else(|| built_in(digest)))
}

/// Returns the built-in contract that has this digest.
fn built_in(digest: &Digest) -> Option<Vec<u8>> {
    let mut all = ContractFile::OF_RELEASE
        .into_iter()
        .filter_map(|file| file.bytes().ok());
    all.find(|bytes| Domain::Chaincode.hash(bytes) == *digest)
        .map(Into::into)
}

/// Reads the component from the local peer's directory. An unreadable or altered file counts as missing.
fn beside_the_peer(session: &Session, digest: &Digest) -> Option<Vec<u8>> {
    let file = session.chaincode_dir()?.join(format!("{digest}.wasm"));
    let bytes = std::fs::read(file).ok()?;
    (Domain::Chaincode.hash(&bytes) == *digest).then_some(bytes)
}
