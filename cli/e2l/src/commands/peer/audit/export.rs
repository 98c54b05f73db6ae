//! `e2l peer audit --export`: writes a ledger as files, for an independent verifier.

use super::{AT_ONCE, Finding};
use crate::error::{CliError, CliResult};
use e2l_client::LedgerClient;
use e2l_ledger::governance::{PROPOSAL_MAX_BYTES, ProposalRecord, ProposalStatus, decided_by};
use e2l_ledger::{Block, Canonical, Digest, Envelope, GenesisFile, StateKey, ValidationCode};
use futures::TryStreamExt;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Largest record of a governance proposal that is exported, in bytes. A record can be much larger than its
/// proposal, because its error message can quote the proposal with escape sequences.
const RECORD_MAX_BYTES: u64 = 16 * PROPOSAL_MAX_BYTES;

/// Writes the files that docs/spec/proofs.md lists under "Exports".
#[derive(Debug, Clone)]
pub struct Export {
    directory: PathBuf,
    /// Ids of the governance proposals in the blocks so far.
    proposals: BTreeSet<Digest>,
}

impl Export {
    /// Creates `directory` and writes the genesis into it. Also copies each contract component of the genesis
    /// that is found in the directory `components`.
    ///
    /// # Errors
    /// `directory` cannot be written, or is not empty, in which case two ledgers could be mixed.
    pub fn begin(directory: &Path, genesis: &GenesisFile, components: Option<&Path>) -> CliResult<Self> {
        let failed = |error: std::io::Error| CliError::file("write", directory, &error);
        std::fs::create_dir_all(directory).map_err(failed)?;
        if std::fs::read_dir(directory).map_err(failed)?.next().is_some() {
            return Err(CliError::usage(
                format!("{} is not empty", directory.display()),
                "name a new directory",
            ));
        }
        let text = serde_json::to_vec_pretty(genesis)
            .map_err(|error| CliError::usage(error, "report this as a defect"))?;
        std::fs::write(directory.join("genesis.json"), text).map_err(failed)?;
        for definition in &genesis.genesis.config.chaincodes {
            let name = format!("{}.wasm", definition.digest);
            let here = components.map(|components| components.join(&name));
            if let Some(file) = here.filter(|file| file.is_file()) {
                std::fs::copy(&file, directory.join(&name))
                    .map_err(|error| CliError::file("copy", &file, &error))?;
            }
        }
        Ok(Self {
            directory: directory.to_owned(),
            proposals: BTreeSet::new(),
        })
    }

    /// Writes a block, whose encoding is `encoded`, and the proof that it is final.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn write_block(&mut self, block: &Block, encoded: &[u8], proof: &[u8]) -> Result<(), Finding> {
        for outcome in block.outcomes() {
            if let Envelope::Request(request) = outcome.envelope
                && outcome
                    .results
                    .iter()
                    .all(|result| result.code == ValidationCode::Valid)
            {
                self.proposals.extend(decided_by(&request.call).map(|(id, _)| id));
            }
        }
        let height = block.header.height;
        self.write(&format!("{height:010}.block"), encoded)?;
        self.write(&format!("{height:010}.final"), proof)
    }

    /// Writes the records of the governance proposals that have failed.
    ///
    /// A verifier needs these records' error messages to compute state roots, and no block contains the
    /// messages. The records are read without proofs, because a peer has no proofs while a block waits for
    /// finality. That is safe: a false record would give a wrong state root.
    ///
    /// # Errors
    /// The peer does not answer, or a file cannot be written.
    pub async fn write_failed_proposals(&self, peer: &LedgerClient) -> Result<(), Finding> {
        let has_failed = |bytes: &[u8]| {
            ProposalRecord::decode(bytes)
                .is_ok_and(|record| matches!(record.outcome, ProposalStatus::Failed { .. }))
        };
        let ids = futures::stream::iter(self.proposals.iter().copied().map(Ok));
        ids.try_for_each_concurrent(AT_ONCE, |id| async move {
            let (record, _) = peer
                .newest_state_value(&StateKey::proposal(&id))
                .await
                .map_err(|error| {
                    Finding::Unreachable(format!(
                        "all blocks are exported, but proposal {id} cannot be read: {error}"
                    ))
                })?;
            record
                .filter(|bytes| bytes.len() as u64 <= RECORD_MAX_BYTES && has_failed(bytes))
                .map_or(Ok(()), |bytes| self.write(&format!("{id}.failed"), &bytes))
        })
        .await
    }

    fn write(&self, name: &str, bytes: &[u8]) -> Result<(), Finding> {
        let path = self.directory.join(name);
        std::fs::write(&path, bytes)
            .map_err(|error| Finding::Unreachable(format!("{} cannot be written: {error}", path.display())))
    }
}
