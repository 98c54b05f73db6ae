//! The state commitment: a compact sparse Merkle tree over hashed keys. As in a Jellyfish Merkle tree (Gao,
//! Hu and Wu, 2021), a subtree with one leaf has that leaf's hash, and an empty subtree has the hash zero. So
//! the root depends on the contents alone.
//!
//! The tree is binary, and is stored in pages of four levels:
//!
//! ```text
//!   page []        16 slots, one for each first nibble of a key
//!     slot 3  ─►   page [3]
//!                    slot a  ─►  page [3, a]       two keys or more begin with 3a
//!                    slot b      leaf              one key begins with 3b
//! ```
//!
//! A slot holds the hash of the page below it. So each page can be checked when it is read, beginning with a
//! trusted root. Changed pages hang below the root in memory, until they are [flushed](PageRef::flush).

use super::map_page::{MapPage, Node, PageRef, Slots, nibble};
use super::map_proof::MapProof;
use crate::encoding::Digest;
use std::borrow::Cow;
use std::convert::Infallible;
use std::sync::Arc;

/// A hashed key, and the digest of its new value. `None` removes the key.
pub type MapChange = (Digest, Option<Digest>);

/// The position of a [`MapPage`] in the tree: the prefix that all its keys share, one nibble per byte. Empty
/// for the root page, and at most 63 nibbles long.
pub type PagePath = Vec<u8>;

/// The result of applying changes to a [`MerkleMap`].
#[derive(Debug, Clone, Default)]
pub struct MapUpdate {
    /// The new root, with every changed page below it.
    pub root: PageRef,
    /// The changes, one for each key.
    pub changes: Vec<MapChange>,
    /// The pages that no longer exist.
    pub removed: Vec<PagePath>,
}

/// A sparse Merkle tree, stored by the implementor in pages of four levels ([`MapPage`]). The provided
/// methods fail only if [`page`](Self::page) does.
pub trait MerkleMap {
    /// Why a page cannot be read.
    type Error;

    /// Returns the root page.
    fn root_page(&self) -> &PageRef;

    /// Loads the stored page at `path`.
    ///
    /// # Errors
    /// The page cannot be read, or does not have the expected `hash`.
    fn page(&self, path: &[u8], hash: &Digest) -> Result<Arc<MapPage>, Self::Error>;

    /// Returns the root hash, which is zero for an empty map.
    fn root(&self) -> Digest {
        self.root_page().hash
    }

    /// Returns the page at `path`, from memory if it is there.
    ///
    /// # Errors
    /// The page cannot be read.
    fn resolve<'a>(&self, path: &[u8], wanted: &'a PageRef) -> Result<Cow<'a, Arc<MapPage>>, Self::Error> {
        Ok(match &wanted.page {
            Some(page) => Cow::Borrowed(page),
            None if wanted.hash == Digest::ZERO => Cow::Owned(Arc::default()),
            None => Cow::Owned(self.page(path, &wanted.hash)?),
        })
    }

    /// Looks up the digest of the value under a hashed key.
    ///
    /// # Errors
    /// A page cannot be read.
    fn digest(&self, key: &Digest) -> Result<Option<Digest>, Self::Error> {
        Ok(
            match descend(self, self.root_page(), &path_of(key), 0, MapPage::node)? {
                Node::Leaf(found, value) if found == *key => Some(value),
                _ => None,
            },
        )
    }

    /// Builds a proof of inclusion or of absence for a hashed key.
    ///
    /// # Errors
    /// A page cannot be read.
    fn prove(&self, key: &Digest) -> Result<MapProof, Self::Error> {
        let mut siblings = Vec::new();
        let step = |page: &MapPage, slot| page.prove(slot, &mut siblings);
        let other = match descend(self, self.root_page(), &path_of(key), 0, step)? {
            Node::Leaf(found, value) if found != *key => Some((found, value)),
            _ => None,
        };
        Ok(MapProof { siblings, other })
    }

    /// Computes the effect of `changes` without modifying this map. Of several changes to one key, the last
    /// wins.
    ///
    /// # Errors
    /// A page cannot be read.
    fn updated(&self, mut changes: Vec<MapChange>) -> Result<MapUpdate, Self::Error> {
        changes.reverse();
        changes.sort_by_key(|(key, _)| *key);
        changes.dedup_by_key(|(key, _)| *key);
        let mut slots = Slots::of(&**self.resolve(&[], self.root_page())?);
        let mut updater = Updater {
            map: self,
            path: PagePath::new(),
            removed: Vec::new(),
        };
        updater.apply_to_slots(&mut slots, &changes)?;
        Ok(MapUpdate {
            // The root is a page even if it has a single leaf, since it has no parent to hold that leaf.
            root: slots.into_root(),
            changes,
            removed: updater.removed,
        })
    }
}

fn path_of(key: &Digest) -> [u8; 64] {
    std::array::from_fn(|depth| nibble(key, depth))
}

/// Follows a key's `path` from the page at `depth` down to a leaf or to an empty subtree. For each page on the way,
/// `step` gets the key's slot, and returns the next node.
fn descend<M: MerkleMap + ?Sized>(
    map: &M,
    from: &PageRef,
    path: &[u8; 64],
    depth: usize,
    mut step: impl FnMut(&MapPage, usize) -> Node,
) -> Result<Node, M::Error> {
    let (page, slot) = (map.resolve(&path[..depth], from)?, usize::from(path[depth]));
    match (step(&page, slot), page.child(slot)) {
        (_, Some(child)) => descend(map, child, path, depth + 1, step),
        (node, None) => Ok(node),
    }
}

/// Applies changes that are sorted by key, with one change for each key.
struct Updater<'a, M: ?Sized> {
    map: &'a M,
    /// Path of the subtree that is being updated.
    path: PagePath,
    removed: Vec<PagePath>,
}

impl<M: MerkleMap + ?Sized> Updater<'_, M> {
    fn apply_to_slots(&mut self, slots: &mut Slots, changes: &[MapChange]) -> Result<(), M::Error> {
        let depth = self.path.len();
        for changes in changes.chunk_by(|(one, _), (other, _)| nibble(one, depth) == nibble(other, depth)) {
            let nibble = nibble(&changes[0].0, depth);
            let slot = usize::from(nibble);
            self.path.push(nibble);
            let node = self.apply(slots.node(slot), &mut slots.pages[slot], changes)?;
            slots.set(slot, node);
            self.path.pop();
        }
        Ok(())
    }

    /// Returns a slot's new node, and replaces its `page`.
    fn apply(
        &mut self,
        node: Node,
        page: &mut Option<Arc<MapPage>>,
        changes: &[MapChange],
    ) -> Result<Node, M::Error> {
        let only =
            |key: &Digest, value: &Option<Digest>| value.map_or(Node::Empty, |value| Node::Leaf(*key, value));
        match (node, changes) {
            (Node::Empty, [(key, value)]) => return Ok(only(key, value)),
            (Node::Leaf(held, _), [(key, value)]) if held == *key => return Ok(only(key, value)),
            _ => {}
        }
        let mut slots = Slots::default();
        match node {
            Node::Empty => {}
            Node::Leaf(key, _) => slots.set(usize::from(nibble(&key, self.path.len())), node),
            Node::Inner(hash) => {
                let old = PageRef {
                    hash,
                    page: page.take(),
                };
                slots.load(&**self.map.resolve(&self.path, &old)?);
            }
        }
        self.apply_to_slots(&mut slots, changes)?;
        let top = slots.top();
        match (node, top) {
            (_, Node::Inner(_)) => *page = Some(Arc::new(slots.take_page())),
            (Node::Inner(_), _) => self.removed.push(self.path.clone()),
            _ => {}
        }
        Ok(top)
    }
}

/// A [`MerkleMap`] that is kept entirely in memory.
#[derive(Debug, Clone, Default)]
pub struct StateMap(PageRef);

impl StateMap {
    /// Applies changes, and returns the new root. Of several changes to one key, the last counts.
    pub fn update(&mut self, changes: Vec<MapChange>) -> Digest {
        let Ok(update) = self.updated(changes);
        self.0 = update.root;
        self.root()
    }
}

impl MerkleMap for StateMap {
    type Error = Infallible;

    fn root_page(&self) -> &PageRef {
        &self.0
    }

    /// Never called: all pages hang below the root.
    fn page(&self, _path: &[u8], _hash: &Digest) -> Result<Arc<MapPage>, Infallible> {
        Ok(Arc::default())
    }
}
