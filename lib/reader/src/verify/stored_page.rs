//! An encoded page of a log, compressed while it is kept in memory. A large bill keeps all of its events that way.

use borsh::io::{Read, Result, Write};
use borsh::{BorshDeserialize, BorshSerialize};
use bytes::Bytes;

/// Cheap to clone. Its own encoding is that of the page's bytes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StoredPage {
    packed: Bytes,
    length: usize,
}

impl StoredPage {
    pub fn of(page: &[u8]) -> Self {
        Self {
            packed: lz4_flex::block::compress(page).into_boxed_slice().into(),
            length: page.len(),
        }
    }

    pub fn length(&self) -> usize {
        self.length
    }

    pub fn bytes(&self) -> Vec<u8> {
        // It was compressed here, so this cannot fail.
        lz4_flex::block::decompress(&self.packed, self.length).unwrap_or_default()
    }
}

impl BorshSerialize for StoredPage {
    fn serialize<W: Write>(&self, writer: &mut W) -> Result<()> {
        self.bytes().serialize(writer)
    }
}

impl BorshDeserialize for StoredPage {
    fn deserialize_reader<R: Read>(reader: &mut R) -> Result<Self> {
        Vec::<u8>::deserialize_reader(reader).map(|page| Self::of(&page))
    }
}
