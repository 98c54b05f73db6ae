use super::epoch::{Epoch, Epochs};
use super::{ConfigChange, FinalHeader, FinalHeaderProof, Pin, ProofError};
use crate::block::Header;
use crate::genesis::{Genesis, GenesisError, GenesisFile};
use crate::hash::Digest;
use crate::in_force::InForce;
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError, RwLock};

/// Yields the last epoch, then halves the index until it is 0. The remaining epochs follow, oldest first.
///
/// An actor can force a verifier to learn thousands of changes one by one. Halving keeps the search for each next change short.
fn by_halving(epochs: &[Epoch]) -> impl Iterator<Item = &Epoch> {
    let halved = std::iter::successors(epochs.len().checked_sub(1), |place| {
        (*place > 0).then_some(place / 2)
    });
    let tried = Vec::from_iter(halved.clone());
    let others = (0..epochs.len()).filter(move |place| !tried.contains(place));
    halved.chain(others).filter_map(|place| epochs.get(place))
}

/// What a verifier trusts: a genesis that every actor has approved, and the changes of its configuration that were
/// proven since, each by a quorum of a configuration that was known before.
#[derive(Debug)]
pub struct Anchor {
    network: Digest,
    created_nano: i64,
    pins: Arc<[Pin]>,
    epochs: RwLock<Epochs>,
    /// See [`Anchor::know_final`].
    latest_final: Mutex<Option<Header>>,
    last_verified: Mutex<Option<Verified>>,
}

/// A proof that was found valid.
#[derive(Debug)]
struct Verified {
    proof: FinalHeaderProof,
    block: FinalHeader,
    /// How many configurations were known then. With one more the verdict may differ.
    epochs: usize,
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
        self.created_nano
    }

    /// Trusts a genesis that the caller has checked.
    pub fn checked(genesis: &Genesis) -> Self {
        Self {
            network: genesis.digest(),
            created_nano: genesis.created_nano,
            pins: Arc::default(),
            epochs: RwLock::new(Epochs::new(Epoch::trusted(0, genesis.in_force()))),
            latest_final: Mutex::default(),
            last_verified: Mutex::default(),
        }
    }

    /// Trusts the same genesis, has learned nothing yet, and refuses all proofs that contradict these pins.
    pub fn with_pins(&self, pins: Vec<Pin>) -> Self {
        Self {
            pins: pins.into(),
            ..self.afresh()
        }
    }

    /// The blocks that the operator has pinned.
    pub fn pins(&self) -> &[Pin] {
        &self.pins
    }

    pub(super) fn check_pins(&self, proof: &FinalHeaderProof) -> Result<(), ProofError> {
        let mut headers = std::iter::once(&proof.header).chain(&proof.descendants);
        headers.try_for_each(|header| self.pins.iter().try_for_each(|pin| pin.check(header)))
    }

    /// Trusts the same genesis and pins, and has learned nothing yet.
    pub fn afresh(&self) -> Self {
        Self {
            network: self.network,
            created_nano: self.created_nano,
            pins: self.pins.clone(),
            epochs: RwLock::new(Epochs::new(self.epoch_at(0))),
            latest_final: Mutex::default(),
            last_verified: Mutex::default(),
        }
    }

    /// Trusts the same genesis, and knows these epochs without proof.
    pub fn afresh_with(&self, epochs: impl IntoIterator<Item = Epoch>) -> Self {
        let anchor = self.afresh();
        for epoch in epochs {
            anchor.insert(epoch.into_trusted());
        }
        anchor
    }

    /// A copy that knows only the configurations that begin at this height or below.
    pub fn up_to(&self, height: u64) -> Self {
        let (anchor, epochs) = (self.afresh(), self.by_arrival().into_iter());
        epochs
            .filter(|epoch| epoch.from <= height)
            .for_each(|epoch| anchor.insert(epoch));
        anchor
    }

    /// Hash of the genesis: what every signature names.
    pub fn network(&self) -> &Digest {
        &self.network
    }

    /// Every configuration that is known, in order.
    pub fn epochs(&self) -> Vec<Epoch> {
        self.read(<[Epoch]>::to_vec)
    }

    /// Returns the genesis epoch and every epoch with new authorities or revocations, oldest first.
    ///
    /// Use these to check a certificate against the network's history. One actor alone can add thousands of other epochs.
    pub fn trust_epochs(&self) -> Vec<Epoch> {
        self.read(|epochs| {
            epochs
                .chunk_by(Epoch::trusts_like)
                .filter_map(<[_]>::first)
                .cloned()
                .collect()
        })
    }

    /// How many configurations are known, that of the genesis among them. It grows with each that is learned, also between two
    /// that are known already, and never shrinks.
    pub fn count(&self) -> usize {
        self.read(<[Epoch]>::len)
    }

    /// The newest configuration that is known.
    pub fn newest(&self) -> Arc<InForce> {
        self.config_at(u64::MAX)
    }

    /// First height of the newest configuration that is known.
    pub fn newest_from(&self) -> u64 {
        self.epoch_at(u64::MAX).from
    }

    /// First height of the newest configuration up to which every change is known: what was learned above that has skipped
    /// some.
    pub fn known_from(&self) -> u64 {
        self.read(|epochs| {
            let mut pairs = epochs.windows(2);
            let gap = pairs.find(|pair| !pair[1].follows(&pair[0]));
            gap.map_or_else(|| epochs.last(), |pair| pair.first())
                .map_or(0, |epoch| epoch.from)
        })
    }

    /// The configuration that a height was executed under, as far as is known.
    pub fn config_at(&self, height: u64) -> Arc<InForce> {
        self.epoch_at(height).config
    }

    /// The newest epoch that begins at a height or below.
    pub fn epoch_at(&self, height: u64) -> Epoch {
        let found = self.read(|epochs| {
            epochs[..epochs.partition_point(|epoch| epoch.from <= height)]
                .last()
                .cloned()
        });
        found.unwrap_or_else(|| unreachable!("the genesis's begins at height 0"))
    }

    /// The configuration that a header says it was executed under.
    ///
    /// # Errors
    /// It is not the one that is known for its height: the header is false, or a change is not known.
    pub fn config_of(&self, header: &Header) -> Result<Arc<InForce>, ProofError> {
        self.check_network(header)?;
        self.config_named(header.height, header.config_root)
    }

    /// The configuration that a header says is in force at the next height.
    ///
    /// # Errors
    /// As for [`config_of`](Self::config_of).
    pub(super) fn config_after(&self, header: &Header) -> Result<Arc<InForce>, ProofError> {
        self.config_named(header.height.saturating_add(1), header.next_config_root)
    }

    fn config_named(&self, height: u64, found: Digest) -> Result<Arc<InForce>, ProofError> {
        let epoch = self.epoch_at(height);
        if epoch.root == found {
            return Ok(epoch.config);
        }
        Err(ProofError::Configuration {
            height,
            found,
            expected: epoch.root,
            changed_later: self.known_from() <= epoch.from,
        })
    }

    pub(super) fn check_network(&self, header: &Header) -> Result<(), ProofError> {
        if header.network == self.network {
            return Ok(());
        }
        Err(ProofError::OtherNetwork {
            found: header.network,
            expected: self.network,
        })
    }

    /// Learns a change of the configuration. It may lie above others that are not known.
    ///
    /// # Errors
    /// Too few known voters have endorsed its block, or the block does not make this change.
    pub fn learn(&self, change: &ConfigChange) -> Result<(), ProofError> {
        self.insert(Epoch::proven(change, change.prove(self)?));
        Ok(())
    }

    /// Learns all that another anchor of the same genesis knows.
    pub fn learn_all(&self, other: &Self) {
        if self.network == other.network {
            other
                .by_arrival()
                .into_iter()
                .for_each(|epoch| self.insert(epoch));
        }
    }

    /// Learns a configuration that the caller has reason to trust: it has executed the block that brought it. Nothing
    /// happens when it is known.
    pub fn know(&self, from: u64, in_force: InForce) {
        self.insert(Epoch::trusted(from, in_force));
    }

    /// Notes a header that the caller knows to be final. The one with the latest time is kept.
    ///
    /// A proof judges certificates by the time of its own block, so an expired key could endorse a backdated block. From now on, a key that
    /// had expired at this header's time proves no later block. No change below this header can replace its configuration.
    pub fn know_final(&self, header: &Header) {
        let mut latest = self.latest_final.lock().unwrap_or_else(PoisonError::into_inner);
        let place = |header: &Header| (header.time_nano, header.height);
        if latest.as_ref().map(place) < Some(place(header)) {
            *latest = Some(header.clone());
        }
    }

    /// The header that [`know_final`](Self::know_final) has kept.
    pub fn latest_final(&self) -> Option<Header> {
        self.latest_final
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .clone()
    }

    /// The time at which the endorsers of this height must not have expired, whatever their block says. In nanoseconds since the Unix epoch.
    pub(super) fn time_floor(&self, height: u64) -> i64 {
        let below = self.latest_final().filter(|latest| latest.height <= height);
        below.map_or(i64::MIN, |latest| latest.time_nano)
    }

    /// Checks a change at this height against the latest final header. A configuration never comes into force twice, so nothing has changed
    /// between the start of that header's configuration and the header.
    pub(super) fn check_may_change(&self, height: u64) -> Result<(), ProofError> {
        let Some(latest) = self.latest_final() else {
            return Ok(());
        };
        let epoch = self.epoch_at(latest.height);
        if epoch.root == latest.config_root && (epoch.from..latest.height).contains(&height) {
            return Err(ProofError::Inconsistent(format!(
                "block {height} changes a configuration that the final block {} still has",
                latest.height
            )));
        }
        Ok(())
    }

    /// From now on, keeps only the proofs of the newest changes that fit into this many bytes. The other changes stay known.
    ///
    /// A liar can pad each valid proof to 64 MiB, so a daemon must call this before it learns a change. Copies of the anchor have no limit.
    pub fn limit_proofs(&self, bytes: usize) {
        let mut epochs = self.epochs.write().unwrap_or_else(PoisonError::into_inner);
        epochs.limit_proofs(bytes);
    }

    pub(super) fn insert(&self, epoch: Epoch) {
        let mut epochs = self.epochs.write().unwrap_or_else(PoisonError::into_inner);
        epochs.insert(epoch);
    }

    /// The changes that somebody who has the genesis alone must learn to judge headers of these heights, in order.
    ///
    /// A change is skipped if a later change verifies without it. Changes that have no proof, or depend on such a change, are left out.
    pub fn changes_for(&self, heights: &BTreeSet<u64>) -> Vec<ConfigChange> {
        let (epochs, learner) = (self.epochs(), self.afresh());
        let mut changes = Vec::new();
        for height in heights {
            let wanted = self.epoch_at(*height);
            while learner.epoch_at(*height).root != wanted.root {
                let known = learner.epoch_at(*height).from;
                let (below, above) =
                    epochs.split_at(epochs.partition_point(|epoch| epoch.from <= wanted.from));
                let ahead = &below[below.partition_point(|epoch| epoch.from <= known)..];
                // Perhaps an actor has not endorsed one of these changes, and has left later. Then that later change is needed first.
                let may_need_later = ahead.iter().any(Epoch::is_proven_above);
                let later = above.iter();
                let later = later.filter(|epoch| may_need_later && !learner.begins(epoch.from));
                let reach = |epoch: &Epoch| learner.reach(epoch, &epoch.proof.as_ref()?.finality);
                let Some(change) = by_halving(ahead).chain(later).find_map(reach) else {
                    break;
                };
                changes.push(change);
            }
        }
        if learner.agrees_with(self, heights) {
            return changes;
        }
        self.changes_as_learned(heights).unwrap_or(changes)
    }

    /// The changes in the order in which they were learned here, until these heights are known. `None` if a needed proof is missing.
    ///
    /// A proof that has skipped a change may not hold once that change is known, so another order can fail.
    fn changes_as_learned(&self, heights: &BTreeSet<u64>) -> Option<Vec<ConfigChange>> {
        let (learner, mut changes) = (self.afresh(), Vec::new());
        for epoch in self.by_arrival() {
            let proof = epoch.proof.as_ref();
            changes.extend(proof.and_then(|proof| learner.reach(&epoch, &proof.finality)));
            if learner.agrees_with(self, heights) {
                return Some(changes);
            }
        }
        None
    }

    /// The proofs of all changes that were verified here. Somebody who has only the genesis can learn them in this order.
    pub fn learned_changes(&self) -> Vec<Arc<ConfigChange>> {
        self.by_arrival()
            .into_iter()
            .filter_map(|epoch| epoch.proof)
            .collect()
    }

    fn by_arrival(&self) -> Vec<Epoch> {
        let mut epochs = self.epochs();
        epochs.sort_by_key(|epoch| epoch.arrival);
        epochs
    }

    /// Whether both anchors know the same configurations at these heights.
    fn agrees_with(&self, other: &Self, heights: &BTreeSet<u64>) -> bool {
        heights
            .iter()
            .all(|height| self.epoch_at(*height).root == other.epoch_at(*height).root)
    }

    /// Whether an epoch is known that begins at this height.
    pub fn begins(&self, height: u64) -> bool {
        self.epoch_at(height).from == height
    }

    /// Learns epochs that another anchor knows, by proofs that their blocks are final, as far as these hold here. Returns the proofs of
    /// the new changes, in an order in which each holds after those before it.
    pub fn reach_all(&self, mut epochs: Vec<(Epoch, FinalHeaderProof)>) -> Vec<ConfigChange> {
        let mut changes = Vec::new();
        loop {
            let before = changes.len();
            epochs.retain(|(epoch, finality)| {
                if !self.begins(epoch.from) {
                    changes.extend(self.reach(epoch, finality));
                }
                !self.begins(epoch.from)
            });
            if changes.len() == before {
                return changes;
            }
        }
    }

    /// Learns an epoch that another anchor knows, if that can be proven here. Returns the proof.
    fn reach(&self, epoch: &Epoch, finality: &FinalHeaderProof) -> Option<ConfigChange> {
        let known = self.config_at(epoch.from.saturating_sub(1));
        let change = ConfigChange::new(&known, &epoch.config, finality.clone());
        self.learn(&change).ok()?;
        Some(change)
    }

    /// Runs `check`, unless this very proof was the last one found valid. The pages of one reading mostly carry the same proof, and its
    /// signatures cost more than the rest of a small page.
    pub(super) fn verified_once(
        &self,
        proof: &FinalHeaderProof,
        check: impl FnOnce() -> Result<FinalHeader, ProofError>,
    ) -> Result<FinalHeader, ProofError> {
        let last = || self.last_verified.lock().unwrap_or_else(PoisonError::into_inner);
        let epochs = self.count();
        if let Some(last) = last()
            .as_ref()
            .filter(|last| last.epochs == epochs && last.proof == *proof)
        {
            return Ok(last.block.clone());
        }
        let block = check()?;
        *last() = Some(Verified {
            proof: proof.clone(),
            block: block.clone(),
            epochs,
        });
        Ok(block)
    }

    fn read<T>(&self, read: impl FnOnce(&[Epoch]) -> T) -> T {
        // Nothing panics while it holds the lock for writing: an insertion leaves the list whole.
        read(
            self.epochs
                .read()
                .unwrap_or_else(PoisonError::into_inner)
                .as_slice(),
        )
    }
}
