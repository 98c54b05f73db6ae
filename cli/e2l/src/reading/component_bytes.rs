//! Finds a contract's component by its digest.

use crate::contracts::file::ContractFile;
use crate::error::CliResult;
use crate::session::Session;
use e2l_ledger::{Digest, Domain, StateKey};

/// A component as the ledger has it, as an actor's peer on this machine was given it, or as this program brings it: what came with the
/// genesis is on no ledger. It has the digest either way.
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

/// The contract of this release that has this digest.
fn built_in(digest: &Digest) -> Option<Vec<u8>> {
    let mut all = ContractFile::OF_RELEASE
        .into_iter()
        .filter_map(|file| file.bytes().ok());
    all.find(|bytes| Domain::Chaincode.hash(bytes) == *digest)
        .map(Into::into)
}

/// What cannot be read there, or was altered, is as good as missing: others have it too.
fn beside_the_peer(session: &Session, digest: &Digest) -> Option<Vec<u8>> {
    let file = session.chaincode_dir()?.join(format!("{digest}.wasm"));
    let bytes = std::fs::read(file).ok()?;
    (Domain::Chaincode.hash(&bytes) == *digest).then_some(bytes)
}
