use super::{ConfigChange, ConfigVersion, FinalHeader, FinalHeaderProof, ProofError, WINDOW};
use crate::block::Header;
use crate::genesis::{Genesis, GenesisError, GenesisFile};
use crate::hash::Digest;
use crate::in_force::InForce;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError, RwLock};

/// What a verifier trusts: a genesis that every actor has approved, and the first changes of its configuration, without a gap.
#[derive(Debug)]
pub struct Anchor {
    /// The header of block 0.
    genesis: Header,
    /// Ordered by height. The first is that of the genesis.
    versions: RwLock<Vec<ConfigVersion>>,
    /// How many versions resumes have dropped.
    dropped: AtomicUsize,
    last_verified: Mutex<Option<Verified>>,
}

/// A proof that was found valid.
#[derive(Debug)]
struct Verified {
    proof: FinalHeaderProof,
    block: FinalHeader,
    /// How many configurations were known then. With one more the verdict may differ.
    versions: usize,
}

impl Anchor {
    /// Trusts a genesis.
    ///
    /// # Errors
    /// Not every actor has approved it, or it makes no sense.
    pub fn new(file: &GenesisFile) -> Result<Self, GenesisError> {
        file.check()?;
        Ok(Self::checked(&file.genesis))
    }

    /// Time of the genesis, nanoseconds since the Unix epoch.
    pub fn created_nano(&self) -> i64 {
        self.genesis.time_nano
    }

    /// The header of block 0.
    pub fn genesis_header(&self) -> &Header {
        &self.genesis
    }

    /// Trusts a genesis that the caller has checked.
    pub fn checked(genesis: &Genesis) -> Self {
        Self {
            genesis: genesis.header(),
            versions: RwLock::new(vec![ConfigVersion::new(0, genesis.in_force(), None)]),
            dropped: AtomicUsize::default(),
            last_verified: Mutex::default(),
        }
    }

    /// Trusts the same genesis, and has learned nothing yet.
    pub fn afresh(&self) -> Self {
        self.up_to(0)
    }

    /// A copy that knows only the configurations that begin at this height or below.
    pub fn up_to(&self, height: u64) -> Self {
        Self {
            genesis: self.genesis.clone(),
            versions: RwLock::new(self.read(|versions| begun_by(versions, height).to_vec())),
            dropped: AtomicUsize::default(),
            last_verified: Mutex::default(),
        }
    }

    /// Hash of the genesis: what every signature names.
    pub fn network(&self) -> &Digest {
        &self.genesis.network
    }

    /// Every configuration that is known, in order.
    pub fn versions(&self) -> Vec<ConfigVersion> {
        self.read(<[ConfigVersion]>::to_vec)
    }

    /// Returns the genesis version and every version with new authorities or revocations, oldest first.
    ///
    /// Use these to check a certificate against the network's history. One actor alone can add thousands of other versions.
    pub fn trust_versions(&self) -> Vec<ConfigVersion> {
        self.read(|versions| {
            versions
                .chunk_by(ConfigVersion::trusts_like)
                .filter_map(<[_]>::first)
                .cloned()
                .collect()
        })
    }

    /// How many configurations were learned, that of the genesis and those that a resume has dropped among them. It never shrinks.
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

    /// The configuration that a height was executed under, as far as is known.
    pub fn config_at(&self, height: u64) -> Arc<InForce> {
        self.version_at(height).config
    }

    /// Whether the block of a height is a resume, as far as is known.
    pub fn resumes_at(&self, height: u64) -> bool {
        self.config_at(height).epoch < self.config_at(height.saturating_add(1)).epoch
    }

    /// The configuration whose voters certify the block of a height. That of a resume is the one that it brings.
    pub fn signers_at(&self, height: u64) -> Arc<InForce> {
        self.config_at(height.saturating_add(u64::from(self.resumes_at(height))))
    }

    /// The newest version that begins at a height or below.
    pub fn version_at(&self, height: u64) -> ConfigVersion {
        let found = self.read(|versions| begun_by(versions, height).last().cloned());
        found.unwrap_or_else(|| unreachable!("the genesis's begins at height 0"))
    }

    /// The configuration that a header says it was executed under.
    ///
    /// # Errors
    /// It is not the one that is known for its height: the header is false, or a change is not known.
    pub fn config_of(&self, header: &Header) -> Result<Arc<InForce>, ProofError> {
        self.check_network(header)?;
        let (height, found) = (header.height, header.config_root);
        let version = self.version_at(height);
        // Another block in the place of a resume is of an abandoned chain.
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

    /// Like [`config_of`](Self::config_of), but also finds a configuration that an abandoned chain has replaced.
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

    /// Learns the next change of the configuration. A change that is known is only verified. A resume drops the changes above its base.
    ///
    /// # Errors
    /// Its block is not final or does not make this change, an earlier change is missing, or it contradicts a known one.
    pub fn learn(&self, change: &ConfigChange) -> Result<(), ProofError> {
        let header = &change.finality.header;
        let from = header.height.saturating_add(1);
        let version = ConfigVersion::new(from, change.prove(self)?, Some(change));
        if self.append(&header.config_root, version) {
            return Ok(());
        }
        Err(ProofError::Inconsistent(format!(
            "block {} changes the configuration otherwise than the blocks that are known",
            header.height
        )))
    }

    /// Learns what another anchor of the same genesis knows, up to the first contradiction.
    pub fn learn_all(&self, other: &Self) {
        if self.network() == other.network() {
            let versions = other.versions();
            let mut pairs = versions.iter().zip(versions.iter().skip(1));
            pairs.all(|(before, version)| self.append(&before.root, version.clone()));
        }
    }

    /// Learns the next configuration without a proof: the caller has executed the final block that brought it. Nothing happens if one
    /// is known that begins at this height or above.
    pub fn know(&self, from: u64, in_force: InForce) {
        let before = self.version_at(from.saturating_sub(1)).root;
        self.append(&before, ConfigVersion::new(from, in_force, None));
    }

    /// Adds a version if it follows the newest one, whose root must be `before`. Returns whether it is known now.
    fn append(&self, before: &Digest, mut version: ConfigVersion) -> bool {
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
        // A version that comes from another anchor shares its whole configuration already.
        if let Some(config) = Arc::get_mut(&mut version.config) {
            config.share_with(&newest.config);
        }
        versions.push(version);
        true
    }

    /// The changes that somebody who has only the genesis must learn to judge headers up to this height, in order. The list ends early
    /// at a change that is known here without its proof.
    pub fn changes_up_to(&self, height: u64) -> Vec<ConfigChange> {
        // A proof for this height may end with a resume.
        let resume = (height..=height.saturating_add(WINDOW)).find(|above| self.resumes_at(*above));
        let height = resume.map_or(height, |resume| resume + 1);
        self.read(|versions| {
            let versions = begun_by(versions, height);
            let pairs = versions.iter().zip(versions.iter().skip(1));
            let changes = pairs.map_while(|(before, version)| {
                let (finality, resume) = version.certificate.as_deref()?.clone();
                Some(ConfigChange {
                    resume,
                    ..ConfigChange::new(&before.config, &version.config, finality)
                })
            });
            changes.collect()
        })
    }

    /// Runs `check`, unless this very proof was the last one found valid. The pages of one reading mostly carry the same proof, and its
    /// signatures cost more than the rest of a small page.
    pub(super) fn verified_once(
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

    fn read<T>(&self, read: impl FnOnce(&[ConfigVersion]) -> T) -> T {
        // Nothing panics while it holds the lock for writing: an insertion leaves the list whole.
        read(&self.versions.read().unwrap_or_else(PoisonError::into_inner))
    }
}

/// The versions that begin at this height or below.
fn begun_by(versions: &[ConfigVersion], height: u64) -> &[ConfigVersion] {
    &versions[..versions.partition_point(|version| version.from <= height)]
}
