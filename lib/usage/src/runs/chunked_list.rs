//! A sorted list that is stored in chunks, so that an insertion moves only the items of one chunk.

use std::collections::BTreeSet;

/// Maximum number of items in a chunk. A larger chunk is split.
const CHUNK: usize = 1024;

/// The position of an item: the index of its chunk, and its index in that chunk.
pub type ChunkPosition = (usize, usize);

/// A list with cheap insertion in the middle. No chunk is empty.
#[derive(Debug, Clone)]
pub struct ChunkedList<T> {
    chunks: Vec<Vec<T>>,
    /// The indexes of the chunks that may hold an item which [`Self::last_open`] is looking for. It searches
    /// only these chunks.
    open: BTreeSet<usize>,
}

impl<T> Default for ChunkedList<T> {
    fn default() -> Self {
        Self {
            chunks: Vec::new(),
            open: BTreeSet::new(),
        }
    }
}

impl<T> ChunkedList<T> {
    /// Returns the position after the items for which `is_before` is true. These items must come first.
    pub fn partition_point(&self, is_before: impl Fn(&T) -> bool) -> ChunkPosition {
        let next = self
            .chunks
            .partition_point(|chunk| chunk.first().is_some_and(&is_before));
        let number = next.saturating_sub(1);
        let chunk = self.chunks.get(number);
        (number, chunk.map_or(0, |chunk| chunk.partition_point(is_before)))
    }

    /// Returns the last item for which `is_before` is true, with its position. These items must come first.
    pub fn last_before(&self, is_before: impl Fn(&T) -> bool) -> Option<(ChunkPosition, &T)> {
        let (number, next) = self.partition_point(is_before);
        let at = next.checked_sub(1)?;
        Some(((number, at), self.chunks.get(number)?.get(at)?))
    }

    /// Returns the position of the last item for which `is_open` is true. Once `is_open` is false for an
    /// item, it must stay false.
    pub fn last_open(&mut self, is_open: impl Fn(&T) -> bool) -> Option<ChunkPosition> {
        while let Some(&number) = self.open.last() {
            if let Some(at) = self.chunks.get(number)?.iter().rposition(&is_open) {
                return Some((number, at));
            }
            self.open.pop_last();
        }
        None
    }

    /// Returns the item at a position.
    pub fn get_mut(&mut self, (number, at): ChunkPosition) -> Option<&mut T> {
        self.chunks.get_mut(number)?.get_mut(at)
    }

    /// Iterates over the items, starting at a position.
    pub fn starting_at(&mut self, (number, at): ChunkPosition) -> impl Iterator<Item = &mut T> {
        let chunks = self.chunks.iter_mut().skip(number);
        chunks.flatten().skip(at)
    }

    /// Iterates over all items, in order.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.chunks.iter().flatten()
    }

    /// Inserts an item at a position that [`partition_point`](Self::partition_point) has returned.
    pub fn insert(&mut self, (number, at): ChunkPosition, item: T) {
        self.open.insert(number);
        let Some(chunk) = self.chunks.get_mut(number) else {
            self.chunks = vec![vec![item]];
            return;
        };
        chunk.insert(at, item);
        if chunk.len() > CHUNK {
            let later = chunk.split_off(CHUNK / 2);
            self.insert_chunk(number + 1, later);
        }
    }

    fn insert_chunk(&mut self, number: usize, chunk: Vec<T>) {
        self.chunks.insert(number, chunk);
        let moved = self.open.split_off(&number);
        self.open.insert(number);
        self.open.extend(moved.into_iter().map(|later| later + 1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Code that passes all closed blocks for each question needs 120,000 million steps.
    #[test]
    fn many_closed_items_follow_an_open_one() {
        const MANY: usize = 8_000_000;
        let mut chunks = ChunkedList::default();
        for item in 0..MANY {
            let end = chunks.chunks.last().map_or(0, Vec::len);
            chunks.insert((chunks.chunks.len().saturating_sub(1), end), item < CHUNK / 2);
        }
        for _ in 0..MANY {
            assert_eq!(chunks.last_open(|is_open| *is_open), Some((0, CHUNK / 2 - 1)));
        }
    }

    #[test]
    fn the_last_open_item_is_found_wherever_blocks_were_split() {
        let mut chunks: ChunkedList<(u32, bool)> = ChunkedList::default();
        let mut open = BTreeSet::new();
        for step in 0..20_000 {
            let key = step * 7919 % 20_011;
            chunks.insert(chunks.partition_point(|item| item.0 < key), (key, true));
            open.insert(key);
            if step % 2 == 0 {
                let place = chunks.last_open(|item| item.1).unwrap();
                let item = chunks.get_mut(place).unwrap();
                item.1 = false;
                assert_eq!(Some(item.0), open.pop_last());
            }
        }
    }
}
