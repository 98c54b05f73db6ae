//! A list in blocks: a new item moves only the items of its block.

/// A block with more items is split.
const BLOCK: usize = 1024;

/// A block, and a place in it.
pub type Place = (usize, usize);

/// See the module. No block is empty.
#[derive(Debug, Clone)]
pub struct Blocks<T>(Vec<Block<T>>);

#[derive(Debug, Clone)]
struct Block<T> {
    items: Vec<T>,
    /// Whether [`Blocks::last_open`] has found nothing here since the last new item.
    is_closed: bool,
}

impl<T> Block<T> {
    fn of(items: Vec<T>) -> Self {
        Self {
            items,
            is_closed: false,
        }
    }
}

impl<T> Default for Blocks<T> {
    fn default() -> Self {
        Self(Vec::new())
    }
}

impl<T> Blocks<T> {
    /// The place after the items for which `is_before` holds. These items must come first.
    pub fn partition_point(&self, is_before: impl Fn(&T) -> bool) -> Place {
        let next = self
            .0
            .partition_point(|block| block.items.first().is_some_and(&is_before));
        let number = next.saturating_sub(1);
        let block = self.0.get(number);
        (
            number,
            block.map_or(0, |block| block.items.partition_point(is_before)),
        )
    }

    /// The last item for which `is_before` holds, with its place. These items must come first.
    pub fn last_before(&self, is_before: impl Fn(&T) -> bool) -> Option<(Place, &T)> {
        let (number, next) = self.partition_point(is_before);
        let at = next.checked_sub(1)?;
        Some(((number, at), self.0.get(number)?.items.get(at)?))
    }

    /// The place of the last item that is open. An item that was closed must never be open again.
    pub fn last_open(&mut self, is_open: impl Fn(&T) -> bool) -> Option<Place> {
        let blocks = self.0.iter_mut().enumerate().rev();
        blocks
            .filter(|(_, block)| !block.is_closed)
            .find_map(|(number, block)| {
                let at = block.items.iter().rposition(&is_open);
                block.is_closed = at.is_none();
                Some((number, at?))
            })
    }

    /// The item at a place.
    pub fn get_mut(&mut self, (number, at): Place) -> Option<&mut T> {
        self.0.get_mut(number)?.items.get_mut(at)
    }

    /// The items from a place on.
    pub fn starting_at(&mut self, (number, at): Place) -> impl Iterator<Item = &mut T> {
        let blocks = self.0.iter_mut().skip(number);
        blocks.flat_map(|block| &mut block.items).skip(at)
    }

    /// All items.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().flat_map(|block| &block.items)
    }

    /// Inserts an item at a place that [`partition_point`](Self::partition_point) has returned.
    pub fn insert(&mut self, (number, at): Place, item: T) {
        let Some(block) = self.0.get_mut(number) else {
            self.0 = vec![Block::of(vec![item])];
            return;
        };
        block.items.insert(at, item);
        block.is_closed = false;
        if block.items.len() > BLOCK {
            let later = block.items.split_off(BLOCK / 2);
            self.0.insert(number + 1, Block::of(later));
        }
    }
}
