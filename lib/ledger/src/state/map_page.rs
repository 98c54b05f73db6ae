//! A page: four levels of the state's Merkle tree, and their stored form.

use crate::encoding::{Digest, Domain};

/// A subtree.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Node {
    #[default]
    Empty,
    /// A hashed key, and the digest of its value.
    Leaf(Digest, Digest),
    /// The hash of a subtree with two or more leaves.
    Inner(Digest),
}

impl Node {
    fn hash(&self) -> Digest {
        match self {
            Self::Empty => Digest::ZERO,
            Self::Leaf(key, value) => Domain::MapLeaf.hash_pair(key, value),
            Self::Inner(hash) => *hash,
        }
    }

    /// Combines adjacent slots into one subtree. Their number must be a power of two.
    fn over(slots: &[Self]) -> Self {
        if let [slot] = slots {
            return *slot;
        }
        let (left, right) = slots.split_at(slots.len() / 2);
        match (Self::over(left), Self::over(right)) {
            (Self::Empty, only @ (Self::Empty | Self::Leaf(..))) | (only @ Self::Leaf(..), Self::Empty) => {
                only
            }
            (left, right) => Self::Inner(Domain::MapNode.hash_pair(&left.hash(), &right.hash())),
        }
    }
}

/// A page: four levels of the state's Merkle tree, which are stored together. It has one slot for each of the
/// 16 subtrees below a [path](crate::PagePath), and takes 1,040 bytes of memory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MapPage {
    pub(super) slots: [Node; 16],
}

/// The tag of a leaf in a stored page. An inner node's tag is its slot number.
const LEAF: u8 = 16;

impl MapPage {
    pub(super) fn top(&self) -> Node {
        Node::over(&self.slots)
    }

    pub(super) fn hash(&self) -> Digest {
        self.top().hash()
    }

    /// Appends the sibling hashes on the path to `slot`, from the top down. Returns the node at which the
    /// path ends.
    pub(super) fn prove(&self, slot: usize, siblings: &mut Vec<Digest>) -> Node {
        let mut width = self.slots.len();
        let around = |slot: usize, width: usize| Node::over(&self.slots[slot / width * width..][..width]);
        loop {
            let node = around(slot, width);
            if width == 1 || !matches!(node, Node::Inner(_)) {
                return node;
            }
            width /= 2;
            siblings.push(around(slot ^ width, width).hash());
        }
    }

    /// Iterates over the page's own leaves, as hashed key and value digest.
    pub fn leaves(&self) -> impl Iterator<Item = (&Digest, &Digest)> {
        self.slots.iter().filter_map(|slot| match slot {
            Node::Leaf(key, value) => Some((key, value)),
            _ => None,
        })
    }

    /// Iterates over the child pages, as the nibble that extends the path and the child's hash.
    pub fn children(&self) -> impl DoubleEndedIterator<Item = (u8, &Digest)> {
        (0..16).zip(&self.slots).filter_map(|(nibble, slot)| match slot {
            Node::Inner(hash) => Some((nibble, hash)),
            _ => None,
        })
    }

    /// Appends the stored form: 65 bytes for each leaf, and 33 for each inner node.
    pub fn write(&self, bytes: &mut Vec<u8>) {
        for (key, value) in self.leaves() {
            bytes.push(LEAF);
            bytes.extend(key.0.iter().chain(&value.0));
        }
        for (nibble, hash) in self.children() {
            bytes.push(nibble);
            bytes.extend(hash.0);
        }
    }

    /// Decodes the stored page at `path`. Returns `None` if it is malformed or does not have the expected
    /// `hash`.
    pub fn read(path: &[u8], hash: &Digest, mut bytes: &[u8]) -> Option<Self> {
        let mut page = Self::default();
        while let Some((tag, rest)) = bytes.split_first() {
            let (first, rest) = rest
                .split_first_chunk()
                .map(|(first, rest)| (Digest(*first), rest))?;
            // A lone leaf's hash does not commit to its slot, so the slot is derived from its key.
            let (slot, node, rest) = match *tag {
                LEAF if path.len() < 64 => {
                    let (value, rest) = rest.split_first_chunk()?;
                    (
                        nibble(&first, path.len()),
                        Node::Leaf(first, Digest(*value)),
                        rest,
                    )
                }
                slot if first != Digest::ZERO => (slot, Node::Inner(first), rest),
                _ => return None,
            };
            *page.slots.get_mut(usize::from(slot))? = node;
            bytes = rest;
        }
        let top = page.top();
        (top.hash() == *hash && (path.is_empty() || matches!(top, Node::Inner(_)))).then_some(page)
    }
}

pub(super) fn nibble(key: &Digest, depth: usize) -> u8 {
    key.0[depth / 2] >> (4 - 4 * (depth % 2)) & 0xf
}
