//! Brings the ledger to the base of an installed resume, and executes the resume.

use crate::base::{MovedPeer, PeerOptions, data_dir};
use crate::chain::{Chain, ChainError};
use crate::sync::{
    Fetch, Link, Peers, checked_proof, endorsed_block, fetch_one, fetch_proof, fetch_up_to, learn_changes,
    take_certificate,
};
use anyhow::{Context, Result, ensure};
use e2l_ledger::governance::{ApprovedResume, Resume};
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Canonical, Digest, Header};
use e2l_store::{LedgerStore, View, is_database};
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Pause before the other signers are asked again.
const PAUSE: Duration = Duration::from_millis(500);
/// Pauses between two log messages that say that this peer is still waiting.
const PAUSES_BETWEEN_NOTES: u64 = 20;

/// A resume that this peer's administrator has installed.
pub struct InstalledResume {
    pub(super) approved: ApprovedResume,
    pub(super) resume: Resume,
}

impl InstalledResume {
    /// Reads the resume that is installed in `data_dir`, if any. It may already be executed.
    ///
    /// # Errors
    /// The file cannot be read, or is damaged.
    pub fn read(data_dir: &Path) -> Result<Option<Self>> {
        let path = data_dir.join(data_dir::RESUME);
        let read = match std::fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            read => read
                .map_err(anyhow::Error::from)
                .and_then(|bytes| Self::decode(&bytes)),
        };
        read.map(Some).with_context(|| {
            format!(
                "cannot read {}: run `e2l network resume finish` again",
                path.display()
            )
        })
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self> {
        let approved = ApprovedResume::decode(bytes)?;
        let resume = approved.resume()?;
        Ok(Self { approved, resume })
    }

    /// Returns the addresses of the signers' peers. The ledger has these addresses only after the resume is
    /// executed.
    pub fn peers(&self) -> impl Iterator<Item = MovedPeer> {
        self.resume.signers.iter().map(|(actor, signer)| MovedPeer {
            actor: actor.clone(),
            name: signer.peer.name.clone(),
            address: signer.peer.address.clone(),
            until_height: self.resume.height(),
        })
    }

    /// Returns whether this peer has executed this resume or a later one. The signer file remembers that even
    /// if the ledger is lost.
    pub fn is_done(&self, chain: &Chain) -> bool {
        chain.agreement.newest_epoch() >= self.resume.epoch
    }

    /// Checks that `ledger` has replayed all blocks of the set-aside ledger that lead to this resume's base.
    /// Otherwise a further resume would not know of these blocks, and could drop them.
    pub(super) fn check_replayed(&self, ledger: Option<&LedgerStore>, options: &PeerOptions) -> Result<()> {
        let (Some(former), height) = (
            self.former_ledger(options)?,
            ledger.map_or(0, |store| store.view().height()),
        ) else {
            return Ok(());
        };
        ensure!(
            height >= self.shared_height(&former.view()),
            "this peer has not replayed its ledger since the last resume: start it, and stop it when it waits for the others"
        );
        Ok(())
    }

    /// Opens the ledger that was set aside for this resume, if any.
    fn former_ledger(&self, options: &PeerOptions) -> Result<Option<LedgerStore>> {
        let dir = options
            .data_dir
            .join(data_dir::ABANDONED)
            .join(self.abandoned_name());
        let open = || LedgerStore::open(&dir, &options.store());
        Ok(is_database(&dir)?.then(open).transpose()?)
    }

    /// Returns the header at `height` on the chain that leads to the base, if the resume carries that header.
    pub(super) fn header(&self, height: u64) -> Option<&Header> {
        self.approved
            .headers
            .iter()
            .find(|header| header.height == height)
    }

    /// Returns the name under which a ledger with abandoned blocks is set aside.
    pub(super) fn abandoned_name(&self) -> String {
        format!("before-epoch-{}-ledger", self.resume.epoch)
    }

    /// Executes the blocks up to the base, and then the resume. Waits for the other signers' peers without a
    /// timeout.
    ///
    /// Meanwhile nothing else may execute blocks or act on other peers' proofs, which may belong to the
    /// abandoned chain.
    ///
    /// # Errors
    /// The ledger is on another chain, the resume is invalid, or this peer's store or execution engine fails.
    pub async fn carry_out(self, peers: &Arc<Peers>, options: &PeerOptions) -> Result<()> {
        if let Err(error) = self.replay(peers, options).await {
            tracing::warn!(%error, "the former ledger cannot be replayed: the other signers are asked for the rest");
        }
        let mut pauses = 0_u64;
        while peers.chain.newest().header.height < self.resume.base.height {
            let height = peers.chain.newest().header.height;
            peers.links.follow_configuration();
            for link in self
                .resume
                .signers
                .keys()
                .filter_map(|actor| peers.links.of_actor(actor))
            {
                if let Err(why) = self.fetch(peers, &link).await? {
                    tracing::debug!(peer = %link.actor, why, "no more blocks from this peer");
                }
            }
            if peers.chain.newest().header.height == height {
                if pauses.is_multiple_of(PAUSES_BETWEEN_NOTES) {
                    let base = self.resume.base.height;
                    tracing::warn!(
                        height,
                        base,
                        "waiting for the blocks up to the base of the resume: start the other signers' peers"
                    );
                }
                pauses += 1;
                tokio::time::sleep(PAUSE).await;
            }
        }
        peers.chain.store.set_restoring(None)?;
        let (epoch, proposal) = (self.resume.epoch, self.approved.proposal);
        let executed = peers
            .executor
            .run(move |executor| executor.resume(proposal))
            .await;
        executed.map_err(|_| ChainError::Stopped)??;
        tracing::warn!(
            epoch,
            height = peers.chain.newest().header.height,
            "the resume is executed"
        );
        peers.links.follow_configuration();
        Ok(())
    }

    /// Re-executes those blocks of the set-aside ledger that lead to the base.
    async fn replay(&self, peers: &Peers, options: &PeerOptions) -> Result<()> {
        let Some(former) = self.former_ledger(options)? else {
            return Ok(());
        };
        let view = former.view();
        for height in peers.chain.newest().header.height + 1..=self.shared_height(&view) {
            let block = view
                .block(height)?
                .with_context(|| format!("block {height} is missing"))?;
            let mut votes = former.votes(height)?;
            votes.retain(|(_, vote)| vote.is_authentic());
            peers.chain.store.save_votes(&votes)?;
            peers.executor.import(block, None).await?;
        }
        Ok(())
    }

    /// Returns the highest height at which the ledger in `view` is known to be on the chain that leads to the
    /// base.
    fn shared_height(&self, view: &View) -> u64 {
        let is_shared = |header: &&Header| {
            view.header(header.height)
                .is_ok_and(|own| own.as_ref() == Some(header))
        };
        self.approved
            .headers
            .iter()
            .rfind(is_shared)
            .map_or(0, |header| header.height)
    }

    /// Fetches and executes blocks up to the base from one signer's peer. The inner error describes a failure
    /// of that peer.
    async fn fetch(&self, peers: &Arc<Peers>, link: &Arc<Link>) -> Result<Result<(), String>> {
        // Learn the configuration changes first, because an earlier resume may lie between this peer's ledger
        // and the base.
        learn_changes(&peers.chain, link).await;
        let certified = self
            .approved
            .headers
            .first()
            .map_or(0, |first| first.height.saturating_sub(1));
        if let Err(why) = fetch_up_to(peers, link, Some(certified)).await? {
            return Ok(Err(why));
        }
        // Fetch missing quorum certificates. Execution waits if too many blocks are not final, or if a
        // configuration change is not final.
        for height in peers.chain.agreement.final_height() + 1..=peers.chain.newest().header.height {
            let Ok(proof) = fetch_proof(&peers.chain, link, height).await else {
                break;
            };
            self.take_proof(peers, &proof)?;
        }
        while let Some(header) = self.header(peers.chain.newest().header.height + 1) {
            ensure!(
                header.previous == peers.chain.newest().header.digest(),
                "this peer's ledger is not on the chain that the actors resume: move `ledger` out of the data directory, and start again"
            );
            if let Err(why) = self
                .fetch_known(peers, link, (header.height, header.digest()))
                .await?
            {
                return Ok(Err(why));
            }
        }
        Ok(Ok(()))
    }

    /// Stores a verified proof's votes, unless it certifies an abandoned block.
    fn take_proof(&self, peers: &Peers, proof: &FinalHeaderProof) -> Result<()> {
        let header = proof.certified_header();
        if self.approved.headers.contains(header)
            || peers.chain.header_at(header.height) == Some(header.digest())
        {
            take_certificate(peers, proof)?;
        }
        Ok(())
    }

    /// Fetches and executes a block whose header digest is known, with or without a proof.
    async fn fetch_known(
        &self,
        peers: &Peers,
        link: &Link,
        (height, digest): (u64, Digest),
    ) -> Result<Result<(), String>> {
        let fetched = async {
            let reply = fetch_one(link, Fetch::Executed, height).await?;
            Ok((
                endorsed_block(&reply.block, digest)?,
                checked_proof(&peers.chain, &reply).await,
            ))
        };
        let (block, proof) = match fetched.await {
            Ok(fetched) => fetched,
            Err(why) => return Ok(Err(why)),
        };
        if let Ok(proof) = proof {
            self.take_proof(peers, &proof)?;
        }
        match peers.executor.import(block, None).await {
            Err(ChainError::Foreign { why, .. }) => Ok(Err(why)),
            imported => Ok(Ok(imported?)),
        }
    }
}
