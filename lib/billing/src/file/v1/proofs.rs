//! Unpacks the proofs of a file of version 1: LZ4, in hexadecimal.

use crate::file::proofs::{MAX_PROOFS, MAX_TEXT};
use e2l_reader::Answers;

/// The highest compression ratio that LZ4 can reach. A file that claims a higher ratio is refused before
/// memory is allocated.
const MAX_COMPRESSION_RATIO: usize = 255;

/// Returns `None` if the proofs are malformed or too large.
pub fn unpack(text: &str) -> Option<Answers> {
    let packed = hex::decode(text).ok()?;
    let size = u32::from_le_bytes(*packed.first_chunk()?) as usize;
    (size <= MAX_PROOFS && text.len() <= MAX_TEXT && size / MAX_COMPRESSION_RATIO <= packed.len())
        .then_some(())?;
    Answers::from_whole(&lz4_flex::block::decompress_size_prepended(&packed).ok()?)
}
