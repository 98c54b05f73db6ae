//! A page: four levels of the state's Merkle tree, and their stored form.

use crate::encoding::{Digest, Domain};
use std::sync::Arc;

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
    pub(super) fn hash(&self) -> Digest {
        match self {
            Self::Empty => Digest::ZERO,
            Self::Leaf(key, value) => Domain::MapLeaf.hash_pair(key, value),
            Self::Inner(hash) => *hash,
        }
    }

    /// Combines two adjacent subtrees.
    fn over(left: Self, right: Self) -> Self {
        match (left, right) {
            (Self::Empty, only @ (Self::Empty | Self::Leaf(..))) | (only @ Self::Leaf(..), Self::Empty) => {
                only
            }
            (left, right) => Self::Inner(Domain::MapNode.hash_pair(&left.hash(), &right.hash())),
        }
    }
}

/// A [`MapPage`] by its hash, with the page itself if it is in memory.
#[derive(Debug, Clone, Default)]
pub struct PageRef {
    /// The page's hash.
    pub hash: Digest,
    /// The page. `None` if it must be [loaded](crate::MerkleMap::page).
    pub page: Option<Arc<MapPage>>,
}

impl From<Digest> for PageRef {
    fn from(hash: Digest) -> Self {
        Self { hash, page: None }
    }
}

/// A page: four levels of the state's Merkle tree, which are stored together. It has one slot for each of the
/// 16 subtrees below a [path](crate::PagePath). It never changes, so maps of several heights share it.
#[derive(Debug, Clone, Default)]
pub struct MapPage {
    /// Hashed keys and the digests of their values, in the order of their slots.
    leaves: Box<[(Digest, Digest)]>,
    /// The pages below, in the order of their slots.
    pub(super) children: Box<[PageRef]>,
    /// A bit for each slot that has a leaf.
    leaf_slots: u16,
    /// A bit for each slot that has a page below it.
    child_slots: u16,
    is_stored: bool,
    quarters: Quarters,
}

/// The slots in a quarter of a page.
const QUARTER: usize = 4;

/// For each quarter of a page, its hash if that is known and it has several leaves; otherwise zero. A change to one slot
/// of a full page then takes 6 hashes instead of 15.
type Quarters = [Digest; 4];

impl Drop for MapPage {
    fn drop(&mut self) {
        self.prefetch_children();
    }
}

/// A page that is being changed.
#[derive(Default)]
pub(super) struct Slots {
    nodes: [Node; 16],
    quarters: Quarters,
    /// The pages of the inner nodes, where they are in memory.
    pub(super) pages: [Option<Arc<MapPage>>; 16],
}

impl Slots {
    /// Fills empty slots with those of a page. This works in place, because slots take more than a kilobyte.
    pub(super) fn load(&mut self, page: &MapPage) {
        page.prefetch_children();
        self.load_nodes(page);
        for (slot, child) in set_bits(page.child_slots).zip(&page.children) {
            self.pages[slot].clone_from(&child.page);
        }
    }

    fn load_nodes(&mut self, page: &MapPage) {
        for (slot, (key, value)) in set_bits(page.leaf_slots).zip(&page.leaves) {
            self.nodes[slot] = Node::Leaf(*key, *value);
        }
        for (slot, child) in set_bits(page.child_slots).zip(&page.children) {
            self.nodes[slot] = Node::Inner(child.hash);
        }
        self.quarters = page.quarters;
    }

    pub(super) fn node(&self, slot: usize) -> Node {
        self.nodes[slot]
    }

    pub(super) fn set(&mut self, slot: usize, node: Node) {
        (self.nodes[slot], self.quarters[slot / QUARTER]) = (node, Digest::ZERO);
    }

    /// Combines the `width` slots from `first` on into one subtree. `width` must be a power of two that divides `first`.
    fn subtree(&mut self, first: usize, width: usize) -> Node {
        let quarter = first / QUARTER;
        if width == 1 {
            return self.nodes[first];
        } else if width == QUARTER && self.quarters[quarter] != Digest::ZERO {
            return Node::Inner(self.quarters[quarter]);
        }
        let half = width / 2;
        let node = Node::over(self.subtree(first, half), self.subtree(first + half, half));
        if let (QUARTER, Node::Inner(hash)) = (width, node) {
            self.quarters[quarter] = hash;
        }
        node
    }

    /// Combines all slots into one subtree.
    pub(super) fn top(&mut self) -> Node {
        self.subtree(0, self.nodes.len())
    }

    /// Returns the slots of a page.
    pub(super) fn of(page: &MapPage) -> Self {
        let mut slots = Self::default();
        slots.load(page);
        slots
    }

    /// Returns the page with these slots, and moves the pages below into it.
    pub(super) fn take_page(&mut self) -> MapPage {
        let (mut leaf_slots, mut child_slots) = (0_u16, 0_u16);
        for (slot, node) in self.nodes.iter().enumerate() {
            leaf_slots |= u16::from(matches!(node, Node::Leaf(..))) << slot;
            child_slots |= u16::from(matches!(node, Node::Inner(_))) << slot;
        }
        let mut leaves = Vec::with_capacity(leaf_slots.count_ones() as usize);
        let mut children = Vec::with_capacity(child_slots.count_ones() as usize);
        for slot in set_bits(leaf_slots | child_slots) {
            match self.nodes[slot] {
                Node::Empty => {}
                Node::Leaf(key, value) => leaves.push((key, value)),
                Node::Inner(hash) => children.push(PageRef {
                    hash,
                    page: self.pages[slot].take(),
                }),
            }
        }
        MapPage {
            leaves: leaves.into(),
            children: children.into(),
            leaf_slots,
            child_slots,
            is_stored: false,
            quarters: self.quarters,
        }
    }

    /// Returns the page as the root of a map.
    pub(super) fn into_root(mut self) -> PageRef {
        PageRef {
            hash: self.top().hash(),
            page: Some(Arc::new(self.take_page())),
        }
    }
}

/// The tag of a leaf in a stored page. An inner node's tag is its slot number.
const LEAF: u8 = 16;

impl MapPage {
    pub(super) fn child(&self, slot: usize) -> Option<&PageRef> {
        self.children.get(rank(self.child_slots, slot)?)
    }

    pub(super) fn node(&self, slot: usize) -> Node {
        match rank(self.leaf_slots, slot).map(|index| self.leaves[index]) {
            Some((key, value)) => Node::Leaf(key, value),
            None => self
                .child(slot)
                .map_or(Node::Empty, |child| Node::Inner(child.hash)),
        }
    }

    /// Loads the reference counts of the pages below into the processor's cache. These loads overlap, whereas changing
    /// the counts would wait for each cache miss in turn.
    fn prefetch_children(&self) {
        let pages = self.children.iter().filter_map(|child| child.page.as_ref());
        std::hint::black_box(pages.map(Arc::strong_count).min());
    }

    /// Appends the sibling hashes on the path to `slot`, from the top down. Returns the node at which the
    /// path ends.
    pub(super) fn prove(&self, slot: usize, siblings: &mut Vec<Digest>) -> Node {
        let mut slots = Slots::default();
        slots.load_nodes(self);
        let mut width = slots.nodes.len();
        loop {
            let around = &slots.nodes[slot / width * width..][..width];
            let mut held = around.iter().filter(|node| !matches!(node, Node::Empty));
            match (held.next(), held.next()) {
                (None, _) => return Node::Empty,
                (Some(only), None) if width == 1 || matches!(only, Node::Leaf(..)) => return *only,
                _ => width /= 2,
            }
            siblings.push(slots.subtree((slot ^ width) / width * width, width).hash());
        }
    }

    /// Whether the page was read from the store, or has been [written](PageRef::flush) to it. Then all pages below it
    /// are stored too.
    pub fn is_stored(&self) -> bool {
        self.is_stored
    }

    /// Returns this page as a stored one. `children` are its own, with other pages in memory.
    pub(super) fn stored_with(&self, children: Vec<PageRef>) -> Self {
        Self {
            leaves: self.leaves.clone(),
            children: children.into(),
            is_stored: true,
            ..*self
        }
    }

    /// Returns the page's own leaves, as hashed key and value digest.
    pub fn leaves(&self) -> &[(Digest, Digest)] {
        &self.leaves
    }

    /// Iterates over the child pages, with the nibble that extends the path.
    pub fn children(&self) -> impl Iterator<Item = (u8, &PageRef)> {
        set_bits(self.child_slots)
            .map(|slot| slot as u8)
            .zip(&self.children)
    }

    /// Appends the stored form: 65 bytes for each leaf, and 33 for each inner node.
    pub fn write(&self, bytes: &mut Vec<u8>) {
        for (key, value) in self.leaves() {
            bytes.push(LEAF);
            bytes.extend(key.0);
            bytes.extend(value.0);
        }
        for (nibble, child) in self.children() {
            bytes.push(nibble);
            bytes.extend(child.hash.0);
        }
    }

    /// Decodes the stored page at `path`. Returns `None` if it is malformed or does not have the expected
    /// `hash`.
    pub fn read(path: &[u8], hash: &Digest, mut bytes: &[u8]) -> Option<Self> {
        let mut slots = Slots::default();
        let is_below = |key: &Digest| {
            path.iter()
                .enumerate()
                .all(|(depth, step)| nibble(key, depth) == *step)
        };
        while let Some((tag, rest)) = bytes.split_first() {
            let (first, rest) = rest
                .split_first_chunk()
                .map(|(first, rest)| (Digest(*first), rest))?;
            // A lone leaf's hash does not commit to its slot, so the slot is derived from its key.
            let (slot, node, rest) = match *tag {
                LEAF if path.len() < 64 && is_below(&first) => {
                    let (value, rest) = rest.split_first_chunk()?;
                    (
                        nibble(&first, path.len()),
                        Node::Leaf(first, Digest(*value)),
                        rest,
                    )
                }
                slot if path.len() < 63 && first != Digest::ZERO => (slot, Node::Inner(first), rest),
                _ => return None,
            };
            *slots.nodes.get_mut(usize::from(slot))? = node;
            bytes = rest;
        }
        let (top, mut page) = (slots.top(), slots.take_page());
        page.is_stored = true;
        (top.hash() == *hash && (path.is_empty() || matches!(top, Node::Inner(_)))).then_some(page)
    }
}

/// Iterates over the numbers of the bits that are set, in ascending order.
fn set_bits(mut bits: u16) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lowest = bits.trailing_zeros() as usize;
        bits &= bits.checked_sub(1)?;
        Some(lowest)
    })
}

/// If the bit of `slot` is set, returns how many lower bits are.
fn rank(bits: u16, slot: usize) -> Option<usize> {
    (bits >> slot & 1 == 1).then(|| (bits & ((1 << slot) - 1)).count_ones() as usize)
}

pub(super) fn nibble(key: &Digest, depth: usize) -> u8 {
    key.0[depth / 2] >> (4 - 4 * (depth % 2)) & 0xf
}
