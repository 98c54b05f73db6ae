//! The steps of `e2l network resume` on the files of a stopped peer. Each step can be repeated.

use super::installed::InstalledResume;
use crate::base::{PeerOptions, Platform, data_dir, read_genesis};
use crate::chain::{change_of, load_configs, sign_receipt, stored_proof};
use anyhow::{Context, Result, ensure};
use e2l_consensus::System;
use e2l_core::{ResumeError, SignerFile};
use e2l_identity::{create_signing_key, read_signing_key, replace_file};
use e2l_ledger::governance::{Resume, ResumeSigner};
use e2l_ledger::proof::{Anchor, REPORTED_HEADERS, Report};
use e2l_ledger::{Canonical, Genesis, PublicKey, SignedVote, Signer};
use e2l_store::{LedgerStore, SignerStore, StoreError, condemned, is_database, set_aside, wait_until_closed};
use std::fs::File;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};

/// One step of a resume. Its input and output are canonical encodings.
#[derive(Debug, Clone, Copy, clap::ValueEnum)]
pub enum Step {
    /// Creates the next signing key, and writes a [`Report`].
    Report,
    /// Reads a [`Resume`], and retires the signing key if the resume states this peer's report.
    Retire,
    /// Reads an approved resume, and prepares the next start with the next signing key.
    Install,
}

impl Step {
    /// Runs the step on the peer's files.
    ///
    /// # Errors
    /// The peer is running, its files cannot be read or written, or the resume does not fit them.
    pub fn run(self, options: &PeerOptions, input: &mut impl Read, output: &mut impl Write) -> Result<()> {
        let (peer, mut bytes) = (StoppedPeer::open(options)?, Vec::new());
        input.read_to_end(&mut bytes)?;
        match self {
            Self::Report => output.write_all(&peer.report()?.encode())?,
            Self::Retire => peer.retire(&Resume::decode(&bytes)?)?,
            Self::Install => peer.install(&InstalledResume::decode(&bytes)?)?,
        }
        Ok(output.flush()?)
    }
}

struct StoppedPeer<'a> {
    options: &'a PeerOptions,
    genesis: Genesis,
    /// The ledger, or `None` if it is lost or damaged. Its lock keeps the peer from starting.
    ledger: Option<LedgerStore>,
}

impl<'a> StoppedPeer<'a> {
    fn open(options: &'a PeerOptions) -> Result<Self> {
        let (genesis, dir) = (
            read_genesis(&options.genesis)?,
            options.data_dir.join(data_dir::LEDGER),
        );
        let open = || {
            let store = LedgerStore::open(&dir, &options.store())?;
            store.initialize(&genesis).map(|()| store)
        };
        let ledger = match (is_database(&dir)? && condemned(&dir)?.is_none())
            .then(open)
            .transpose()
        {
            Err(error) if StoreError::is_damage(&error) => None,
            opened => opened.context("stop the peer first")?,
        };
        Ok(Self {
            options,
            genesis,
            ledger,
        })
    }

    fn next_key_file(&self) -> PathBuf {
        self.options.signing_key.with_added_extension("next")
    }

    fn report(&self) -> Result<Report> {
        let path = self.next_key_file();
        let signing_key = match path.try_exists()? {
            true => read_signing_key(&path)?.public_key(),
            false => create_signing_key(&path)?,
        };
        let (identity, installed) = (
            self.options.identity_in_files().ok(),
            InstalledResume::read(&self.options.data_dir)?,
        );
        if let Some(installed) = &installed {
            installed.check_replayed(self.ledger.as_ref(), self.options)?;
        }
        let mut report = Report {
            network: self.genesis.digest(),
            peer: identity.map(|identity| identity.certificate().member().clone()),
            signing_key,
            epoch: installed.map_or(0, |installed| installed.resume.epoch),
            time_nano: System.now_nano(),
            changes: Vec::new(),
            finality: None,
            headers: Vec::new(),
            unfinal_change: None,
        };
        if let Some(store) = &self.ledger {
            let described = self.describe(store, &mut report);
            described.context(
                "the ledger cannot be read: move it out of the data directory to report it as lost",
            )?;
        }
        Ok(report)
    }

    fn describe(&self, store: &LedgerStore, report: &mut Report) -> Result<()> {
        let (view, anchor) = (store.view(), Anchor::checked(&self.genesis));
        load_configs(&anchor, &view)?;
        let proof = |height| stored_proof(store, &view, &anchor, height, SignedVote::is_authentic);
        // Search downwards from the newest block, because the stored votes may prove a higher block final
        // than the saved final height.
        for height in (store.final_height().max(1)..=view.height()).rev() {
            report.finality = proof(height)?;
            if report.finality.is_some() {
                break;
            }
        }
        let final_height = report.finality.as_ref().map_or(0, |proof| proof.header.height);
        let newest =
            view.height() - u64::from(view.height() > final_height && anchor.resumes_at(view.height()));
        for next in anchor
            .versions()
            .iter()
            .skip(1)
            .take_while(|next| next.from <= newest + 1)
        {
            let height = next.from - 1;
            if height > final_height {
                let revoked = next
                    .config
                    .revoked_since(anchor.config_at(height).revocations.count);
                report.unfinal_change = Some((next.config.config().clone(), revoked));
            } else {
                let finality =
                    proof(height)?.with_context(|| format!("block {height} has no quorum certificate"))?;
                report.changes.push(change_of(&anchor, &view, finality)?);
            }
        }
        for height in newest.saturating_sub(REPORTED_HEADERS as u64) + 1..=newest {
            report.headers.push(
                view.header(height)?
                    .ok_or_else(|| StoreError::missing_block(height))?,
            );
        }
        report.epoch = report.epoch.max(anchor.newest().epoch);
        Ok(report.verify(&anchor).map(drop)?)
    }

    fn retire(&self, resume: &Resume) -> Result<()> {
        let report = self.report()?;
        let newest = report
            .headers
            .last()
            .map(|header| (header.height, header.digest()));
        ensure!(
            own_part(resume, report.signing_key)?.newest == newest,
            ResumeError::OutdatedReport
        );
        let key = &self.options.signing_key;
        // If the key or the signer file is missing, there is nothing to retire: the peer cannot start anyway.
        if key.try_exists()? && self.options.data_dir.join(data_dir::SIGNER_FILE).try_exists()? {
            match SignerStore::open(&self.options.data_dir, read_signing_key(key)?.public_key()) {
                Ok(mut store) => store.save(SignerFile {
                    is_retired: true,
                    ..store.content()
                })?,
                Err(StoreError::SignerFile { .. }) => {}
                Err(error) => return Err(error.into()),
            }
        }
        Ok(())
    }

    /// Installs the resume. The new key is moved into place last. Until then the peer cannot sign, and this
    /// step can be repeated.
    fn install(self, pending: &InstalledResume) -> Result<()> {
        let (options, next_key) = (self.options, self.next_key_file());
        let (data_dir, bytes) = (&options.data_dir, pending.approved.encode());
        let is_installed = |path: &Path| {
            read_signing_key(path).map(|key| own_part(&pending.resume, key.public_key()).is_ok())
        };
        if is_installed(&options.signing_key).unwrap_or(false) {
            return Ok(replace_file(&data_dir.join(data_dir::RESUME), &bytes, 0o600)?);
        }
        let key = read_signing_key(&next_key)?;
        own_part(&pending.resume, key.public_key())?;
        let tip = self.ledger.as_ref().map(|store| store.tip()).transpose()?;
        if let Some((store, tip)) = self.ledger.as_ref().zip(tip.as_ref()) {
            // Vouch for the newest header with the new key. That is safe, because the peer serves nothing
            // unless this header turns out to lead to the base.
            sign_receipt(store, &key, &tip.header)?;
            store.sync()?;
        }
        let is_abandoned = tip.is_some_and(|tip| {
            tip.height > pending.resume.base.height
                || pending
                    .header(tip.height)
                    .is_some_and(|header| *header != tip.header)
        });
        drop(self);
        if is_abandoned {
            ensure!(
                wait_until_closed(data_dir::CLOSE_TIMEOUT),
                "the ledger cannot be closed"
            );
            set_aside(
                &data_dir.join(data_dir::LEDGER),
                &data_dir.join(data_dir::ABANDONED),
                &pending.abandoned_name(),
            )?;
        }
        std::fs::create_dir_all(data_dir)?;
        if data_dir.join(data_dir::RAFT_LOG).try_exists()? {
            std::fs::remove_dir_all(data_dir.join(data_dir::RAFT_LOG))?;
        }
        replace_file(&data_dir.join(data_dir::RESUME), &bytes, 0o600)?;
        // Erase the old key before the signer file. With an empty signer file, the old key could sign a
        // second chain.
        replace_file(&options.signing_key, b"", 0o600)?;
        replace_file(&data_dir.join(data_dir::SIGNER_FILE), b"", 0o600)?;
        rename(&next_key, &options.signing_key)
    }
}

fn own_part(resume: &Resume, key: PublicKey) -> Result<&ResumeSigner> {
    let own = resume
        .signers
        .values()
        .find(|signer| signer.peer.signing_key == key);
    own.context("this peer's report is not among those of the resume")
}

fn rename(from: &Path, to: &Path) -> Result<()> {
    let parent = to
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    let renamed = std::fs::rename(from, to).and_then(|()| File::open(parent)?.sync_all());
    renamed.with_context(|| format!("cannot write {}", to.display()))
}
