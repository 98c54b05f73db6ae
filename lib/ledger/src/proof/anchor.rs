//! The trust anchor, and the verification of finality against it.

use super::config_version::ConfigVersion;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::block::{Genesis, GenesisError, GenesisFile, Header};
use crate::config::{InForce, NetworkConfig};
use crate::encoding::Digest;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

/// A verifier's trust anchor: an approved genesis, and the gapless sequence of configuration changes that it
/// has learned since (docs/spec/proofs.md, "The anchor"). All proofs are verified against it.
#[derive(Debug)]
pub struct Anchor {
    /// The header of block 0.
    genesis: Header,
    /// The known configurations, ordered by height. The first is the genesis configuration.
    versions: RwLock<Vec<ConfigVersion>>,
    /// Number of configurations that resumes have dropped.
    dropped: AtomicUsize,
    last_verified: Mutex<Option<Verified>>,
}

/// The cached result of the last successful finality check.
#[derive(Debug)]
struct Verified {
    proof: FinalHeaderProof,
    block: FinalHeader,
    /// [`Anchor::count`] at the time of the check. Learning another configuration invalidates the cache.
    versions: usize,
}

impl Anchor {
    /// Checks a genesis file, and creates an anchor that trusts it.
    ///
    /// # Errors
    /// The genesis is invalid, or not every actor has approved it.
    pub fn new(file: &GenesisFile) -> Result<Self, GenesisError> {
        file.check()?;
        Ok(Self::checked(&file.genesis))
    }

    /// Time of the genesis, nanoseconds since the Unix epoch.
    pub fn created_nano(&self) -> i64 {
        self.genesis.time_nano
    }

    /// Returns the genesis that it trusts.
    pub fn genesis(&self) -> Genesis {
        Genesis {
            created_nano: self.created_nano(),
            config: NetworkConfig::clone(&self.config_at(0)),
        }
    }

    /// The header of block 0.
    pub fn genesis_header(&self) -> &Header {
        &self.genesis
    }

    /// Creates an anchor from a genesis that the caller has already checked.
    pub fn checked(genesis: &Genesis) -> Self {
        Self {
            genesis: genesis.header(),
            versions: RwLock::new(vec![ConfigVersion::new(0, genesis.in_force(), None)]),
            dropped: AtomicUsize::default(),
            last_verified: Mutex::default(),
        }
    }

    /// Returns a new anchor for the same genesis, without any learned changes.
    pub fn afresh(&self) -> Self {
        self.up_to(0)
    }

    /// Returns a copy with only the configurations that begin at or below `height`.
    pub fn up_to(&self, height: u64) -> Self {
        Self {
            genesis: self.genesis.clone(),
            versions: RwLock::new(self.read(|versions| begun_by(versions, height).to_vec())),
            dropped: AtomicUsize::default(),
            last_verified: Mutex::default(),
        }
    }

    /// Returns the genesis hash, which identifies the network.
    pub fn network(&self) -> &Digest {
        &self.genesis.network
    }

    /// Returns all known configurations, oldest first.
    pub fn versions(&self) -> Vec<ConfigVersion> {
        self.read(<[ConfigVersion]>::to_vec)
    }

    /// Returns the genesis configuration and each later one that changes authorities or revokes keys, oldest
    /// first.
    ///
    /// Use these to check a certificate against the network's history. The full list can be much longer: a
    /// single actor can add thousands of configurations by moving its peer.
    pub fn trust_versions(&self) -> Vec<ConfigVersion> {
        self.read(|versions| {
            versions
                .chunk_by(ConfigVersion::trusts_like)
                .filter_map(<[_]>::first)
                .cloned()
                .collect()
        })
    }

    /// Counts the configurations ever learned, including the genesis configuration and those that a resume
    /// has dropped. The count never decreases.
    pub fn count(&self) -> usize {
        self.read(|versions| versions.len() + self.dropped.load(Ordering::Relaxed))
    }

    /// The newest configuration that is known.
    pub fn newest(&self) -> Arc<InForce> {
        self.config_at(u64::MAX)
    }

    /// First height of the newest configuration that is known.
    pub fn newest_from(&self) -> u64 {
        self.version_at(u64::MAX).from
    }

    /// Returns the configuration that applies at `height`, as far as the anchor knows.
    pub fn config_at(&self, height: u64) -> Arc<InForce> {
        self.version_at(height).config
    }

    /// Whether the block at `height` is a resume's block, as far as the anchor knows.
    pub fn resumes_at(&self, height: u64) -> bool {
        self.config_at(height).epoch < self.config_at(height.saturating_add(1)).epoch
    }

    /// Returns the configuration whose voters endorse the block at `height`. A resume's block is endorsed
    /// under the new configuration that it introduces.
    pub fn signers_at(&self, height: u64) -> Arc<InForce> {
        self.config_at(height.saturating_add(u64::from(self.resumes_at(height))))
    }

    /// Returns the newest configuration version that begins at or below `height`.
    pub fn version_at(&self, height: u64) -> ConfigVersion {
        let found = self.read(|versions| begun_by(versions, height).last().cloned());
        found.unwrap_or_else(|| unreachable!("the genesis's begins at height 0"))
    }

    /// Returns the configuration under which a header's block was executed.
    ///
    /// # Errors
    /// The header is of another network, or its `config_root` differs from the one known for its height.
    /// Either the header is forged, or the anchor lacks a change.
    pub fn config_of(&self, header: &Header) -> Result<Arc<InForce>, ProofError> {
        self.check_network(header)?;
        let (height, found) = (header.height, header.config_root);
        let version = self.version_at(height);
        // If a resume is known at this height, the header must announce that resume's configuration.
        // Otherwise the header belongs to an abandoned chain.
        let next = self.version_at(height.saturating_add(1));
        let (found, version) = match version.root == found {
            true if next.config.epoch == version.config.epoch || next.root == header.next_config_root => {
                return Ok(version.config);
            }
            true => (header.next_config_root, next),
            false => (found, version),
        };
        Err(ProofError::Configuration {
            height,
            found,
            expected: version.root,
            changed_later: self.newest_from() == version.from,
        })
    }

    /// Like [`config_of`](Self::config_of), but also accepts a header that names an earlier configuration.
    /// That happens if the anchor has learned later configurations from a chain that was then abandoned.
    pub(super) fn config_named_by(&self, header: &Header) -> Result<Arc<InForce>, ProofError> {
        self.check_network(header)?;
        let is_named = |version: &&ConfigVersion| version.root == header.config_root;
        let found = self.read(|versions| begun_by(versions, header.height).iter().rfind(is_named).cloned());
        found.map_or_else(|| self.config_of(header), |version| Ok(version.config))
    }

    pub(super) fn check_network(&self, header: &Header) -> Result<(), ProofError> {
        if header.network == self.genesis.network {
            return Ok(());
        }
        Err(ProofError::OtherNetwork {
            found: header.network,
            expected: self.genesis.network,
        })
    }

    /// Copies the configurations of another anchor with the same genesis. Stops at the first one that
    /// contradicts this anchor.
    pub fn learn_all(&self, other: &Self) {
        if self.network() == other.network() {
            let versions = other.versions();
            let mut pairs = versions.iter().zip(versions.iter().skip(1));
            pairs.all(|(before, version)| self.append(&before.root, version.clone()));
        }
    }

    /// Adds a configuration that begins at height `from`, without requiring a proof. The caller must have
    /// executed the final block that introduced it. Does nothing if a known configuration of the same or a
    /// later epoch begins at or above `from`.
    pub fn know(&self, from: u64, in_force: InForce) {
        let before = self.version_at(from.saturating_sub(1)).root;
        self.append(&before, ConfigVersion::new(from, in_force, None));
    }

    /// Appends `version` if the newest known configuration has the digest `before`. If `version` begins a new
    /// epoch, the configurations above the resume's base are dropped first. Returns whether `version` is
    /// known afterwards.
    pub(super) fn append(&self, before: &Digest, mut version: ConfigVersion) -> bool {
        let mut versions = self.versions.write().unwrap_or_else(PoisonError::into_inner);
        if versions
            .last()
            .is_some_and(|newest| newest.config.epoch < version.config.epoch)
            && let Some(base) = versions
                .iter()
                .rposition(|known| known.root == *before && known.from < version.from)
        {
            self.dropped
                .fetch_add(versions.split_off(base + 1).len(), Ordering::Relaxed);
        }
        let at = versions.partition_point(|known| known.from < version.from);
        if let Some(known) = versions.get_mut(at) {
            let is_same = (known.from, known.root) == (version.from, version.root);
            if is_same && known.certificate.is_none() {
                known.certificate = version.certificate;
            }
            return is_same;
        }
        let Some(newest) = versions.last().filter(|newest| newest.root == *before) else {
            return false;
        };
        // `get_mut` fails if the version comes from another anchor. Its whole configuration is then shared
        // already.
        if let Some(config) = Arc::get_mut(&mut version.config) {
            config.share_with(&newest.config);
        }
        versions.push(version);
        true
    }

    /// Runs `check`, unless the same proof was the last one found valid. Consecutive pages of a log mostly
    /// carry the same finality proof, whose signatures cost more to verify than a small page.
    fn verified_once(
        &self,
        proof: &FinalHeaderProof,
        check: impl FnOnce() -> Result<FinalHeader, ProofError>,
    ) -> Result<FinalHeader, ProofError> {
        let last = || self.last_verified.lock().unwrap_or_else(PoisonError::into_inner);
        let versions = self.count();
        if let Some(last) = last()
            .as_ref()
            .filter(|last| last.versions == versions && last.proof == *proof)
        {
            return Ok(last.block.clone());
        }
        let block = check()?;
        *last() = Some(Verified {
            proof: proof.clone(),
            block: block.clone(),
            versions,
        });
        Ok(block)
    }

    pub(super) fn read<T>(&self, read: impl FnOnce(&[ConfigVersion]) -> T) -> T {
        // Ignoring poison is safe: no writer can panic while the list is inconsistent.
        read(&self.versions.read().unwrap_or_else(PoisonError::into_inner))
    }
}

/// Returns the versions that begin at or below `height`.
pub(super) fn begun_by(versions: &[ConfigVersion], height: u64) -> &[ConfigVersion] {
    &versions[..versions.partition_point(|version| version.from <= height)]
}

impl FinalHeaderProof {
    /// The proof of block 0. It needs no signature, because every founder has approved the genesis.
    pub fn of_genesis(anchor: &Anchor) -> Self {
        Self {
            header: anchor.genesis_header().clone(),
            descendants: Vec::new(),
            signatures: BTreeMap::new(),
        }
    }

    /// Verifies that the header is final in the anchor's network.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        anchor.verified_once(self, || self.check(anchor))
    }

    fn check(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        anchor.check_network(&self.header)?;
        if *self == Self::of_genesis(anchor) {
            let founders = Vec::from_iter(anchor.config_at(0).voters().map(|(actor, _)| actor.name.clone()));
            return Ok(FinalHeader {
                header: self.header.clone(),
                voters: founders.len(),
                endorsed_by: founders,
            });
        }
        let certified = self.certified_header();
        self.check_chain(anchor.resumes_at(certified.height))?;
        self.headers()
            .try_for_each(|header| anchor.config_of(header).map(drop))?;
        let config = anchor.signers_at(certified.height);
        self.check_signatures(&config)?;
        Ok(FinalHeader {
            header: self.header.clone(),
            endorsed_by: self.signatures.keys().cloned().collect(),
            voters: config.voters().count(),
        })
    }
}
