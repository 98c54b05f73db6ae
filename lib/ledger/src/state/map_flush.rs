//! Hands the changed pages of a Merkle map to its store, and limits how many pages stay in memory.

use super::map::PagePath;
use super::map_page::{MapPage, PageRef, Slots};
use std::sync::Arc;

/// Estimated memory of a page beside its slots, in bytes.
const PAGE_OVERHEAD: usize = size_of::<MapPage>() + 40;

/// Receives a page to store, with its path.
type Write<'a> = dyn FnMut(&[u8], &MapPage) + 'a;

impl PageRef {
    /// Passes each page at or below `path` that is not stored to `write`. Returns the same subtree, with as many of its
    /// upper levels in memory as fit into `max_bytes`.
    pub fn flush(&self, path: &[u8], max_bytes: usize, write: &mut Write<'_>) -> Self {
        let mut levels = Vec::new();
        self.measure(0, &mut levels);
        let sums = levels.iter().scan(0, |sum, bytes| {
            *sum += bytes;
            Some(*sum)
        });
        let kept = sums.take_while(|sum| *sum <= max_bytes).count();
        self.stored(&mut path.to_vec(), kept, write)
    }

    /// Adds the memory of this subtree's pages to that of their levels.
    fn measure(&self, level: usize, levels: &mut Vec<usize>) {
        let Some(page) = &self.page else { return };
        levels.resize(levels.len().max(level + 1), 0);
        levels[level] += PAGE_OVERHEAD + size_of_val(page.leaves()) + size_of_val(&*page.children);
        for child in &page.children {
            child.measure(level + 1, levels);
        }
    }

    fn stored(&self, path: &mut PagePath, levels: usize, write: &mut Write<'_>) -> Self {
        let Some(page) = self.page.as_ref().filter(|page| levels > 0 || !page.is_stored()) else {
            return self.hash.into();
        };
        if !page.is_stored() {
            write(path, page);
        }
        let mut children = Vec::with_capacity(page.children.len());
        for (nibble, child) in page.children() {
            path.push(nibble);
            children.push(child.stored(path, levels.saturating_sub(1), write));
            path.pop();
        }
        let address = |child: &Self| child.page.as_ref().map(Arc::as_ptr);
        if page.is_stored() && children.iter().map(address).eq(page.children.iter().map(address)) {
            return self.clone();
        }
        Self {
            hash: self.hash,
            page: (levels > 0).then(|| Arc::new(page.stored_with(children))),
        }
    }
}

impl MapPage {
    /// [Flushes](PageRef::flush) one slot of this root page. `stored` is the root page in the store, whose other slots
    /// may be older. Returns both roots as they are afterwards: this one, and the stored one.
    pub fn flush_slot(
        &self,
        slot: u8,
        stored: &Self,
        max_bytes: usize,
        write: &mut Write<'_>,
    ) -> (PageRef, PageRef) {
        let (mut own, mut stored, index) = (Slots::of(self), Slots::of(stored), usize::from(slot));
        own.pages[index] = self
            .child(index)
            .and_then(|child| child.flush(&[slot], max_bytes, write).page);
        stored.set(index, own.node(index));
        (own.into_root(), stored.into_root().flush(&[], usize::MAX, write))
    }
}
