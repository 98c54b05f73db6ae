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
//! trusted root.

use super::map_page::{MapPage, Node, nibble};
use super::map_proof::MapProof;
use crate::encoding::Digest;
use std::collections::HashMap;
use std::convert::Infallible;
use std::sync::Arc;

/// A hashed key, and the digest of its new value. `None` removes the key.
pub type MapChange = (Digest, Option<Digest>);

/// The position of a [`MapPage`] in the tree: the prefix that all its keys share, one nibble per byte. Empty
/// for the root page, and at most 63 nibbles long.
pub type PagePath = Vec<u8>;

/// A [`MapPage`] with its hash.
pub type HashedPage = (Digest, Arc<MapPage>);

/// The result of applying changes to a [`MerkleMap`]: the new root, and the [`MapPage`]s to store.
#[derive(Debug, Clone, Default)]
pub struct MapUpdate {
    /// The new root.
    pub root: Digest,
    /// The pages to write. `None` removes a page.
    pub pages: Vec<(PagePath, Option<HashedPage>)>,
}

/// A sparse Merkle tree, stored by the implementor in pages of four levels ([`MapPage`]). The provided
/// methods fail only if [`page`](Self::page) does.
pub trait MerkleMap {
    /// Why a page cannot be read.
    type Error;

    /// Returns the root hash, which is zero for an empty map.
    fn root(&self) -> Digest;

    /// Loads the page at `path`.
    ///
    /// # Errors
    /// The page cannot be read, or does not have the expected `hash`.
    fn page(&self, path: &[u8], hash: &Digest) -> Result<Arc<MapPage>, Self::Error>;

    /// Looks up the digest of the value under a hashed key.
    ///
    /// # Errors
    /// A page cannot be read.
    fn digest(&self, key: &Digest) -> Result<Option<Digest>, Self::Error> {
        Ok(match descend(self, key, |page, nibble| page.slots[nibble])? {
            Node::Leaf(found, value) if found == *key => Some(value),
            _ => None,
        })
    }

    /// Builds a proof of inclusion or of absence for a hashed key.
    ///
    /// # Errors
    /// A page cannot be read.
    fn prove(&self, key: &Digest) -> Result<MapProof, Self::Error> {
        let mut siblings = Vec::new();
        let other = match descend(self, key, |page, nibble| page.prove(nibble, &mut siblings))? {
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
        let mut page = match self.root() {
            Digest::ZERO => MapPage::default(),
            root => MapPage::clone(&*self.page(&[], &root)?),
        };
        let mut updater = Updater {
            map: self,
            path: PagePath::new(),
            update: MapUpdate::default(),
        };
        updater.apply_to_slots(&mut page, &changes)?;
        // The root page is stored even if it has a single leaf, since it has no parent to hold that leaf.
        let (root, mut pages) = (page.hash(), updater.update.pages);
        pages.push((PagePath::new(), Some((root, Arc::new(page)))));
        Ok(MapUpdate { root, pages })
    }
}

/// Follows a key down to a leaf or to an empty subtree. For each page on the way, `step` gets the key's
/// nibble at that depth, and returns the next node.
fn descend<M: MerkleMap + ?Sized>(
    map: &M,
    key: &Digest,
    mut step: impl FnMut(&MapPage, usize) -> Node,
) -> Result<Node, M::Error> {
    let path: [u8; 64] = std::array::from_fn(|depth| nibble(key, depth));
    let mut node = match map.root() {
        Digest::ZERO => Node::Empty,
        root => Node::Inner(root),
    };
    for (depth, nibble) in path.iter().enumerate() {
        let Node::Inner(hash) = node else { break };
        node = step(&*map.page(&path[..depth], &hash)?, usize::from(*nibble));
    }
    Ok(node)
}

/// Applies changes that are sorted by key, with one change for each key.
struct Updater<'a, M: ?Sized> {
    map: &'a M,
    /// Path of the subtree that is being updated.
    path: PagePath,
    update: MapUpdate,
}

impl<M: MerkleMap + ?Sized> Updater<'_, M> {
    fn apply_to_slots(&mut self, page: &mut MapPage, changes: &[MapChange]) -> Result<(), M::Error> {
        let depth = self.path.len();
        for changes in changes.chunk_by(|(one, _), (other, _)| nibble(one, depth) == nibble(other, depth)) {
            let nibble = nibble(&changes[0].0, depth);
            let slot = &mut page.slots[usize::from(nibble)];
            self.path.push(nibble);
            *slot = self.apply(*slot, changes)?;
            self.path.pop();
        }
        Ok(())
    }

    fn apply(&mut self, node: Node, changes: &[MapChange]) -> Result<Node, M::Error> {
        let only =
            |key: &Digest, value: &Option<Digest>| value.map_or(Node::Empty, |value| Node::Leaf(*key, value));
        let mut page = match (node, changes) {
            (Node::Empty, [(key, value)]) => return Ok(only(key, value)),
            (Node::Leaf(held, _), [(key, value)]) if held == *key => return Ok(only(key, value)),
            (Node::Inner(hash), _) => MapPage::clone(&*self.map.page(&self.path, &hash)?),
            _ => MapPage::default(),
        };
        if let Node::Leaf(key, _) = node {
            page.slots[usize::from(nibble(&key, self.path.len()))] = node;
        }
        self.apply_to_slots(&mut page, changes)?;
        let (top, pages) = (page.top(), &mut self.update.pages);
        match (node, top) {
            (_, Node::Inner(hash)) => pages.push((self.path.clone(), Some((hash, Arc::new(page))))),
            (Node::Inner(_), _) => pages.push((self.path.clone(), None)),
            _ => {}
        }
        Ok(top)
    }
}

/// A [`MerkleMap`] that is kept entirely in memory.
#[derive(Debug, Clone, Default)]
pub struct StateMap {
    root: Digest,
    pages: HashMap<PagePath, Arc<MapPage>>,
}

impl StateMap {
    /// Applies changes, and returns the new root. Of several changes to one key, the last counts.
    pub fn update(&mut self, changes: Vec<MapChange>) -> Digest {
        let Ok(update) = self.updated(changes);
        for (path, page) in update.pages {
            match page {
                Some((_, page)) => self.pages.insert(path, page),
                None => self.pages.remove(&path),
            };
        }
        self.root = update.root;
        self.root
    }
}

impl MerkleMap for StateMap {
    type Error = Infallible;

    fn root(&self) -> Digest {
        self.root
    }

    fn page(&self, path: &[u8], _hash: &Digest) -> Result<Arc<MapPage>, Infallible> {
        Ok(self.pages.get(path).cloned().unwrap_or_default())
    }
}
