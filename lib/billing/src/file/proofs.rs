//! Packs the proofs of a statement file into text (docs/spec/billing.md, "Files").

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use e2l_reader::Answers;
use miniz_oxide::deflate::{CompressionLevel, compress_to_vec_zlib};
use miniz_oxide::inflate::decompress_to_vec_zlib_with_limit;

/// Maximum size of the unpacked proofs, in bytes: enough for about three million events.
pub(super) const MAX_PROOFS: usize = 1 << 30;
/// Maximum length of their text. `e2l verify` reads files of up to 256 MiB.
pub(super) const MAX_TEXT: usize = 240 << 20;

pub fn text_of(bytes: &[u8]) -> String {
    BASE64_STANDARD.encode(bytes)
}

pub fn bytes_of(text: &str) -> Option<Vec<u8>> {
    BASE64_STANDARD.decode(text).ok()
}

/// Returns `None` if the proofs are too large for a file.
pub fn pack(answers: &Answers) -> Option<String> {
    let pieces = (answers.size() <= MAX_PROOFS).then(|| answers.to_pieces());
    let pieces = pieces.filter(|pieces| pieces.len() <= MAX_PROOFS)?;
    let text = text_of(&compress_to_vec_zlib(
        &pieces,
        CompressionLevel::DefaultLevel as u8,
    ));
    (text.len() <= MAX_TEXT).then_some(text)
}

/// Returns `None` if the proofs are malformed or too large.
pub fn unpack(text: &str) -> Option<Answers> {
    let pieces = decompress_to_vec_zlib_with_limit(&bytes_of(text)?, MAX_PROOFS).ok()?;
    Answers::from_pieces(&pieces, MAX_PROOFS)
}
